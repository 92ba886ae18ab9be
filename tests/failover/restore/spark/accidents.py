"""The accidents that Spark causes."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field

from session import delete, hadoop, hdfs, snapshot, spark, trash

OLD = list(range(2000))
NEW = list(range(5000, 5400))
OLD_ROWS = "SELECT id, int(id % 3) day FROM range(0, 2000, 1, 2)"
NEW_ROWS = "SELECT id, 1 day FROM range(5000, 5400, 1, 2)"
OTHER_DAYS = "SELECT id, int(id % 3) + 1 day FROM range(5000, 5400, 1, 1)"
PARQUET = "USING parquet"
PARTITIONED = "USING parquet PARTITIONED BY (day)"
HIVE = "STORED AS textfile"
DELTA = "USING delta PARTITIONED BY (day)"
ICEBERG = "USING iceberg PARTITIONED BY (day)"


def failing_overwrite(table: str) -> None:
    try:
        spark.sql("SELECT raise_error('bug') IS NULL id").write.mode("overwrite").parquet(table)
    except Exception as error:
        if "bug" not in str(error):
            raise
    else:
        raise AssertionError("the job has not failed")


def retry(table: str) -> None:
    failing_overwrite(table)
    snapshot()
    failing_overwrite(table)


def delete_during_job(table: str) -> None:
    slow = "SELECT id, if(id < 5001, 1, length(reflect('java.lang.Thread', 'sleep', 5000L))) day FROM range(5000, 5002, 1, 2)"

    def append() -> None:
        spark.addTag("slow")
        spark.sql(slow).write.mode("append").parquet(table)

    with ThreadPoolExecutor() as pool:
        job = pool.submit(append)
        while not hdfs.globStatus(hadoop.Path(f"{table}/_temporary/0/task_*/part-*")):
            assert not job.done(), job.exception()
        delete(table)
        spark.interruptTag("slow")


def delete_partitions(remove: Callable[[str], object]) -> Callable[[str], object]:
    return lambda table: [remove(f"{table}/day={day}") for day in (0, 1)]


def compact_in_place(table: str) -> None:
    old = spark.read.parquet(table)
    files = old.inputFiles()
    old.coalesce(1).write.mode("append").parquet(table)
    for file in files:
        delete(file)


def compact_and_swap(table: str) -> None:
    spark.sql(NEW_ROWS).coalesce(1).write.parquet(table + "_new")
    trash(table)
    assert hdfs.rename(hadoop.Path(table + "_new"), hadoop.Path(table))


def overwrite(rows: str, mode: str) -> Callable[[str], object]:
    return lambda table: (
        spark.sql(rows).write.mode("overwrite").option("partitionOverwriteMode", mode).partitionBy("day").parquet(table)
    )


def sql(*statements: str) -> Callable[[str], object]:
    return lambda _: [spark.sql(one.format(db=spark.catalog.currentDatabase())) for one in statements]


def vacuum_early(table: str) -> None:
    """Deletes the files of an old version that a reader still needs. The current version stays healthy."""
    spark.sql("DELETE FROM t WHERE day = 2")
    assert hdfs.exists(hadoop.Path(f"{table}/_delta_log/_last_checkpoint"))
    snapshot()
    spark.sql("VACUUM t RETAIN 0 HOURS")


def expire_snapshots(_table: str) -> None:
    spark.sql(f"INSERT OVERWRITE t {NEW_ROWS}")
    snapshot()
    spark.sql(f"CALL iceberg.system.expire_snapshots('{spark.catalog.currentDatabase()}.t', TIMESTAMP '2100-01-01')")


@dataclass
class Accident:
    name: str
    layout: str
    cause: Callable[[str], object]
    # The argument of --deleted, in the syntax of the shell.
    paths: str = "TABLE"
    has_snapshot: bool = True
    has_neighbour: bool = False
    # Whether the accident leaves wrong files. If so, the operator replaces them.
    overwrites: bool = False
    # Whether the new files arrive before the old files go.
    writes_first: bool = False
    # Whether jobs can still write to the table after the accident.
    allows_loads: bool = True
    # Whether only old versions of the table are lost. Time travel must then return the old rows.
    loses_history: bool = False
    # The rows of each table after the recovery, without the later work.
    rows: list[int] = field(default_factory=OLD.copy)
    # Whether another case returns the table to the moment before the accident, with --to-txid.
    has_moment_case: bool = False
    tables: tuple[str, ...] = ("t",)


ACCIDENTS = [
    Accident("hive_overwrite", HIVE, sql(f"INSERT OVERWRITE t {NEW_ROWS}"), "'TABLE/*'", overwrites=True),
    Accident("hive_purged", f"{HIVE} TBLPROPERTIES ('auto.purge' = 'true')", sql(f"INSERT OVERWRITE t {NEW_ROWS}"), overwrites=True),
    Accident("hive_partitions", f"{HIVE} PARTITIONED BY (day)", sql(f"INSERT OVERWRITE t {OTHER_DAYS}"),
             overwrites=True, has_moment_case=True),
    Accident("dynamic_overwrite", PARTITIONED, overwrite(NEW_ROWS, "dynamic"), "TABLE/day=1", overwrites=True),
    Accident("dynamic_table_named", PARTITIONED, overwrite(NEW_ROWS, "dynamic"), overwrites=True),
    Accident("dynamic_new_days", PARTITIONED, overwrite(OTHER_DAYS, "dynamic"), "DB", has_neighbour=True,
             overwrites=True, has_moment_case=True),
    Accident("static_overwrite", PARTITIONED, overwrite(OTHER_DAYS, "static"), overwrites=True),
    Accident("drop_database", PARQUET, sql("DROP DATABASE {db} CASCADE"), "DB", tables=("t", "u")),
    Accident("drop_purged", PARQUET, sql("DROP TABLE t PURGE", "DROP TABLE u PURGE", "DROP DATABASE {db}"), "DB", tables=("t", "u")),
    Accident("drop_to_trash", PARTITIONED, sql("DROP TABLE t"), "TABLE/..", has_snapshot=False, has_neighbour=True),
    Accident("retried", PARQUET, retry),
    Accident("running_job", PARQUET, delete_during_job),
    Accident("two_partitions", PARTITIONED, delete_partitions(delete), "'DB/*'", has_neighbour=True),
    Accident("trashed_partitions", PARTITIONED, delete_partitions(trash), "TABLE/day={0..1}", has_snapshot=False),
    Accident("appended", PARTITIONED, sql("ALTER TABLE t DROP PARTITION (day=1)", f"INSERT INTO t {OTHER_DAYS}"), rows=OLD + NEW),
    Accident("truncated", PARTITIONED, sql("TRUNCATE TABLE t")),
    Accident("compaction_in_place", PARQUET, compact_in_place, overwrites=True, writes_first=True),
    Accident("compaction_by_swap", PARQUET, compact_and_swap, has_snapshot=False, overwrites=True),
    Accident("delta_log", DELTA, lambda table: delete(f"{table}/_delta_log"), allows_loads=False),
    Accident("delta_vacuum", DELTA, sql(f"INSERT OVERWRITE t {NEW_ROWS}", "VACUUM t RETAIN 0 HOURS"),
             loses_history=True, rows=NEW, has_moment_case=True),
    Accident("delta_early_vacuum", f"{DELTA} TBLPROPERTIES (delta.checkpointInterval = 1)", vacuum_early,
             loses_history=True, rows=[row for row in OLD if row % 3 != 2]),
    Accident("iceberg_purged", ICEBERG, sql("DROP TABLE t PURGE")),
    Accident("iceberg_expired", ICEBERG, expire_snapshots, loses_history=True, rows=NEW),
]
