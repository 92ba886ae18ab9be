"""Follows the advice of `restore --deleted` after each accident, and compares the rows."""

import os
import re
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from accidents import ACCIDENTS, HIVE, ICEBERG, OLD, PARQUET
from cases import Case, ids, read
from session import hadoop, hdfs, list_files, spark

SCREEN_LINES = 24
UNDECIDED = "Nothing was changed"


def run(line: str, may_ask: bool = False) -> str:
    """Runs a command. With `may_ask`, status 1 is accepted if the command leaves a choice to the operator."""
    result = subprocess.run(["bash", "-c", line], check=False, capture_output=True, text=True)
    print(f"$ {line}\n{result.stdout}{result.stderr}", end="")
    asks = may_ask and re.search(f"Choose|{UNDECIDED}", result.stdout)
    assert result.returncode == 0 or (result.returncode == 1 and asks), f"the status is {result.returncode}"
    assert not re.search("CANNOT BE|--dry-run|hdfs dfs ", result.stdout)
    return result.stdout


@contextmanager
def neighbour(table: str, is_busy: bool = True) -> Iterator[Callable[[int], None]]:
    """Keeps appending to a table, and checks its rows at the end. Yields a wait for more appends."""
    stop = threading.Event()
    appended = threading.Condition()
    rows = read(table, PARQUET) if is_busy else []

    def append() -> None:
        while not stop.wait(0.5):
            spark.range(len(rows), len(rows) + 1, 1, 1).write.mode("append").parquet(table)
            with appended:
                rows.append(len(rows))
                appended.notify()

    def await_appends(count: int) -> None:
        goal = len(rows) + count
        with appended:
            assert not is_busy or appended.wait_for(lambda: len(rows) >= goal, 120), job.result(0)

    if not is_busy:
        stop.set()
    with ThreadPoolExecutor() as pool:
        job = pool.submit(append)
        try:
            await_appends(1)
            yield await_appends
        finally:
            stop.set()
        job.result()
    assert not is_busy or read(table, PARQUET) == rows


def choose_command(case: Case) -> str:
    paths = case.accident.paths.replace("TABLE", case.table).replace("DB", case.database)
    listing = f"journalnode restore --from $PLACE --deleted {paths}"
    if case.restores_moment:
        return f"{listing} --to-txid {case.txids.start - 1} --apply"
    advice = run(listing, may_ask=True)
    assert len(advice.splitlines()) <= SCREEN_LINES
    commands = []
    for row in re.finditer(r"^  (journalnode restore .* --(only|to-txid) (\d+).*--apply)", advice, re.MULTILINE):
        first_txid = int(row[3]) + (row[2] == "to-txid")
        if first_txid in case.txids:
            commands.append(row[1])
    assert len(commands) == 1, f"the accident in {case.txids} has {len(commands)} commands"
    return commands[0]


def recover_files(case: Case) -> None:
    damaged = case.read_tables()
    assert all(rows != OLD + case.later_rows for rows in damaged) or case.accident.writes_first
    run("journalnode archive --to $PLACE --once")
    command = choose_command(case)
    if UNDECIDED not in run(f"{command} --yes", may_ask=True):
        return
    assert case.read_tables() == damaged, "Spark sees old files before the choice"
    newer = re.findall(r"^    (\d+@\w+) (.*)", run(command.replace("--apply", "--all")), re.MULTILINE)
    wrong = [time for time, path in newer if path.strip("'") in case.wrong_files]
    choice = f"replace --move-aside {','.join(wrong)}" if wrong else "keep"
    run(f"{command} --newer {choice} --yes")


def register_iceberg_table(case: Case, recovered: set[str]) -> None:
    """Takes the steps of the manual for a catalog that no longer points to the recovered files."""
    def register(name: str, file: str) -> None:
        spark.sql(f"CALL iceberg.system.register_table('{case.name}.{name}', '{file}')")

    case.use_database()
    if case.accident.loses_history:
        # The metadata files are numbered: 0 is from the creation, 1 from the overwrite, and 2 from the expiry.
        log = spark.sql(f"SELECT file FROM {case.name}.t.metadata_log_entries ORDER BY timestamp").collect()
        register("t_old", log[1].file)
        first = spark.sql(f"SELECT snapshot_id FROM {case.name}.t_old.snapshots ORDER BY committed_at").first().snapshot_id
        assert ids(spark.sql(f"SELECT * FROM t_old VERSION AS OF {first}")) == OLD
    else:
        newest = max(path for path in recovered if path.endswith(".metadata.json"))
        register("t_old" if case.has_later_work else "t", newest)
        if case.has_later_work:
            spark.sql("INSERT INTO t SELECT * FROM t_old")
    spark.sql("DROP TABLE IF EXISTS t_old")


def check_rows(case: Case) -> None:
    accident = case.accident
    expected = OLD if case.restores_moment else accident.rows + case.later_rows
    first, *others = case.read_tables()
    assert first == expected, f"Spark reads {len(first)} rows, and misses {len(set(expected) - set(first))} of {len(expected)}"
    assert all(rows == OLD for rows in others), "another table lacks its old rows"
    if accident.layout == HIVE:
        assert ids(spark.table(f"spark_catalog.{case.name}.t")) == expected
    if accident.loses_history and accident.layout != ICEBERG:
        assert ids(spark.read.format("delta").option("versionAsOf", 0).load(case.table)) == OLD


def cause(case: Case) -> None:
    case.create_tables()
    with neighbour(f"{case.database}/neighbour", case.accident.has_neighbour) as await_appends:
        case.cause_accident()
        await_appends(2)


def recover(case: Case) -> None:
    if case.has_later_work:
        case.do_later_work()
    before = list_files(case.database)
    with neighbour(f"{case.database}/neighbour", case.accident.has_neighbour):
        recover_files(case)
    after = list_files(case.database)
    moved = case.later_files.items() - after.items()
    assert not moved, f"later files are no longer in place: {sorted(moved)}"
    assert not case.obsolete_paths & after.keys(), "a later rename was undone"
    hidden = [path for path in after if "/.recovered-" in path]
    assert not hidden, f"old files are still hidden: {hidden}"
    if case.accident.layout == ICEBERG:
        register_iceberg_table(case, after.keys() - before.keys())
    check_rows(case)


def passes(case: Case, step: Callable[[Case], None]) -> bool:
    print(f"=== {case.name}: {step.__name__}")
    try:
        step(case)
    except Exception:  # noqa: BLE001 - one run reports all failures
        traceback.print_exc(file=sys.stdout)
        return False
    return True


def all_cases() -> Iterator[Case]:
    for accident in ACCIDENTS:
        yield Case(accident.name, accident)
        yield Case(f"{accident.name}_later", accident, has_later_work=True)
        if accident.has_moment_case:
            yield Case(f"{accident.name}_moment", accident, restores_moment=True)


def main() -> int:
    cases = [case for case in all_cases() if re.search(os.environ.get("SPARK_ACCIDENTS", ""), case.name)]
    assert cases, "SPARK_ACCIDENTS matches no case"
    hdfs.mkdirs(hadoop.Path("/data"))
    hdfs.allowSnapshot(hadoop.Path("/data"))
    with neighbour("/data/failover") as await_appends:
        print("kill the active NameNode")
        await_appends(5)
    unnoticed = [case for case in cases if case.has_later_work and passes(case, cause)]
    passed = [case for case in cases if not case.has_later_work and passes(case, cause) and passes(case, recover)]
    passed += [case for case in unnoticed if passes(case, recover)]
    failed = [case.name for case in cases if case not in passed]
    print(f"passed: {len(passed)}, failed: {failed}")
    return len(failed)


if __name__ == "__main__":
    sys.exit(main())
