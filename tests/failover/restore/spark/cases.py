"""A case is an accident in a database of its own, with or without ordinary work after the accident."""

import re
import time
from dataclasses import dataclass, field
from typing import Any

from accidents import DELTA, HIVE, ICEBERG, OLD_ROWS, Accident
from pyspark.errors import AnalysisException  # type: ignore[import-not-found]
from session import hadoop, hdfs, last_txid, list_files, put, snapshot, spark

# In the edit log, a pause separates the accident from the later work. In a full run, other cases fill that pause.
PAUSE_SECONDS = 15
LATER = list(range(9000, 9020))
LATER_LOADS = ["SELECT id, 7 day FROM range(9000, 9010, 1, 1)", "SELECT id, 8 day FROM range(9010, 9020, 1, 1)"]


def ids(frame: Any) -> list[int]:
    return sorted(row.id for row in frame.select("id").collect())


def read(table: str, layout: str) -> list[int]:
    """Reads the files without the metastore, which no longer knows a dropped table."""
    reader: Any = spark.read.schema("id long")
    if layout.startswith(DELTA):
        spark._jvm.org.apache.spark.sql.delta.DeltaLog.clearCache()
        reader = spark.read.format("delta")
    elif layout.startswith(HIVE):
        reader = reader.format("csv").option("sep", "\x01")
    try:
        return ids(reader.load(table))
    except AnalysisException as error:
        if not re.search("PATH_NOT_FOUND|DELTA_TABLE_NOT_FOUND|DELTA_MISSING", str(error)):
            raise
        return []


@dataclass
class Case:
    name: str
    accident: Accident
    has_later_work: bool = False
    restores_moment: bool = False
    # The transactions of the accident. An operator recognizes them by their time.
    txids: range = range(0)
    accident_time: float = 0
    # The files that the accident has written in place of the lost files.
    wrong_files: set[str] = field(default_factory=set)
    later_rows: list[int] = field(default_factory=list)
    later_files: dict[str, int] = field(default_factory=dict)
    # The files that the later work has deleted or renamed on purpose.
    obsolete_paths: set[str] = field(default_factory=set)

    @property
    def database(self) -> str:
        return f"/data/{self.name}" if self.accident.layout == ICEBERG else f"/data/{self.name}.db"

    @property
    def table(self) -> str:
        return f"{self.database}/t"

    def use_database(self) -> None:
        catalog = "iceberg" if self.accident.layout == ICEBERG else "spark_catalog"
        spark.sql(f"CREATE DATABASE IF NOT EXISTS {catalog}.{self.name}")
        spark.sql(f"USE {catalog}.{self.name}")

    def read_tables(self) -> list[list[int]]:
        if self.accident.layout == ICEBERG:
            name = f"iceberg.{self.name}.t"
            return [ids(spark.table(name)) if spark.catalog.tableExists(name) else []]
        return [read(f"{self.database}/{table}", self.accident.layout) for table in self.accident.tables]

    def create_tables(self) -> None:
        self.use_database()
        for table in self.accident.tables:
            spark.sql(f"CREATE TABLE {table} {self.accident.layout} AS {OLD_ROWS}")
        if self.has_later_work:
            put(f"{self.database}/notes/status")
            put(f"{self.database}/notes/draft")

    def cause_accident(self) -> None:
        if self.accident.has_snapshot:
            snapshot()
        first_txid = last_txid() + 1
        before = list_files(self.table)
        self.accident.cause(self.table)
        self.txids = range(first_txid, last_txid() + 1)
        if self.accident.overwrites or self.restores_moment:
            self.wrong_files = {path for path, _ in list_files(self.table).items() - before.items()}
        self.accident_time = time.monotonic()

    def do_later_work(self) -> None:
        """Loads the damaged table twice, adds another table, and overwrites and renames files next to the tables."""
        time.sleep(max(0, self.accident_time + PAUSE_SECONDS - time.monotonic()))
        before = list_files(self.database)
        self.use_database()
        if self.accident.allows_loads:
            self.load_table()
        spark.sql(LATER_LOADS[0]).write.parquet(f"{self.database}/later")
        if f"{self.database}/notes/status" in before:
            put(f"{self.database}/notes/status")
            assert hdfs.rename(hadoop.Path(f"{self.database}/notes/draft"), hadoop.Path(f"{self.database}/notes/final"))
        after = list_files(self.database)
        self.later_files = dict(after.items() - before.items())
        self.obsolete_paths = before.keys() - after.keys()
        snapshot()

    def load_table(self) -> None:
        spark.sql(f"CREATE TABLE IF NOT EXISTS t (id long, day int) {self.accident.layout}")
        for rows in LATER_LOADS:
            spark.sql(f"INSERT INTO t {rows}")
        if "PARTITIONED" in self.accident.layout and not self.accident.layout.startswith((DELTA, ICEBERG)):
            # A repeated load deletes files on purpose. If those files came back, their rows would appear twice.
            snapshot()
            spark.sql(f"INSERT OVERWRITE t PARTITION (day = 8) SELECT id FROM ({LATER_LOADS[1]})")
        self.later_rows = LATER
