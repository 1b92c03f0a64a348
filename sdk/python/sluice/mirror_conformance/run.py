# SPDX-License-Identifier: Apache-2.0
"""Takes all cases through the phases together, with one source database and one daemon."""
import concurrent.futures
import contextlib
import json
import re
import secrets
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from .cases import VERIFIED, Case, Script
from .destination import Destination, Row
from .job import Job, Product, Status
from .processes import SuiteError, wait
from .sources import Source
from .values import SourceTable

WHOLE_JOB = "job"  # stands for a case in failures that name no table


def _names(text: str, table: str) -> bool:
    return re.search(rf"(?<![\w.])(\w+\.)?{table}\b", text) is not None


class Run:
    def __init__(self, product: Product, source: Source, adapter: type[Destination], cases: Sequence[Case], directory: Path,
                 patience: float) -> None:
        """`patience` is the number of seconds to wait without progress."""
        self.product, self.source, self.adapter, self.directory, self.patience = product, source, adapter, directory, patience
        self.cases = {case.name: case for case in cases}  # those that have neither failed nor ended as held
        self.tables = {case.name: case.name for case in cases}  # the present name of each case's table
        self.failures: dict[str, str] = {}
        self.blocked: set[str] = set()
        self.least_rows: dict[str, int] = {}
        self.expected: dict[str, SourceTable] = {}
        self.phase = ""
        self.database = f"conformance_{secrets.token_hex(4)}"
        self.other_database = f"other_{secrets.token_hex(4)}"
        source.create(self.database)
        self.destination = self.new_destination("first")
        self.job = Job(product, directory / "job", source, self.database, self.destination)

    def execute(self, report: Callable[[str], None]) -> None:
        phases = {"snapshot": self.load, "first changes": self.change, "second changes": self.change_again, "second job": self.start_second_job,
                  "kill -9": self.crash, "verify": self.verify, "new target": self.move}
        try:
            for self.phase, phase in phases.items():
                started = time.monotonic()
                if self.cases and WHOLE_JOB not in self.failures and phase():
                    report(f"{self.phase}: {time.monotonic() - started:.1f} s")
        finally:
            self.job.kill()
        for name in set(self.cases) & set(self.adapter.cannot_express):
            self.fail(name, "it is listed in cannot_express, but its table was never held")

    # The phases return whether they had something to do.

    def load(self) -> bool:
        self.apply(self.scripts(lambda case: case.setup))
        self.job.start()
        return self.converge()

    def change(self) -> bool:
        self.least_rows = {name: len(self.expected[name].rows) for name, case in self.cases.items() if case.keeps_rows}
        if "held_table" in self.cases:
            self.destination.block(self.copy_of("held_table"))
            self.blocked.add("held_table")
        self.tables |= {name: case.renamed_to for name, case in self.cases.items() if case.renamed_to}
        self.apply(self.scripts(lambda case: case.first))
        return self.converge()

    def change_again(self) -> bool:
        self.apply(self.scripts(lambda case: case.second))
        if self.blocked:
            self.converge()
            self.destination.unblock(self.copy_of(self.blocked.pop()))
        self.converge()
        self.least_rows = {}
        return True

    def start_second_job(self) -> bool:
        """Another database has a table of the same name, and its job has the same destination."""
        if "second_job" not in self.cases:
            return False
        self.source.create(self.other_database)
        self.source.sql(self.other_database, "CREATE TABLE second_job (id int PRIMARY KEY, v varchar(20), n int);"
                                             "INSERT INTO second_job VALUES (1, 'intruder', 0), (50, 'intruder', 0);")
        second = Job(self.product, self.directory / "second_job", self.source, self.other_database, self.destination)

        def is_settled() -> bool:
            second.flush()
            has_own_copy = any(self.other_database in name for name in self.destination.tables())
            return has_own_copy or any(_names(text, "second_job") for text in second.status().complaints if text.startswith(second.sink_key))

        try:
            second.start()
            if not wait(is_settled, self.patience, 0.2):
                self.fail("second_job", f"the second job does not say that the table is taken: {second.status()}")
        finally:
            second.kill()
        if "second_job" in self.cases and (difference := self.difference("second_job")):
            self.fail("second_job", f"the second job has changed the table: {difference}")
        self.apply([("second_job", "DELETE FROM $t WHERE id = 2;")])
        return self.converge()

    def crash(self) -> bool:
        rounds = max(max(len(case.crashes), name == "dropped_target") for name, case in self.cases.items())
        for number in range(rounds):
            self.kill_while_applying([(name, case.crashes[number]) for name, case in self.cases.items() if number < len(case.crashes)])
            if number == rounds - 1 and "dropped_target" in self.cases:
                self.destination.drop(self.copy_of("dropped_target"))
            self.job.start()
        return rounds > 0 and self.converge()

    def verify(self) -> bool:
        if "verify" not in self.cases:
            return False
        for name, result in self.verified([name for name in VERIFIED if name in self.cases]).items():
            if result != "equal":
                self.fail(name, f"`mirror verify` says of an equal table: {result}")
        if "verify" in self.cases:
            self.destination.delete_row(self.copy_of("verify"), 2)
            if not (result := self.verified(["verify"])["verify"]).startswith("differ"):
                self.fail("verify", f"`mirror verify` says of a table that lacks a row: {result}")
            elif (result := self.verified(["verify"], "--repair")["verify"]) != "equal":
                self.fail("verify", f"`mirror verify --repair` says: {result}")
        return self.converge()

    def move(self) -> bool:
        if "new_target" not in self.cases:
            return False
        self.job.kill()
        self.destination = self.new_destination("second")
        self.job.point_at(self.destination)
        self.job.start()
        return self.converge()

    # Steps

    def new_destination(self, suffix: str) -> Destination:
        (self.directory / suffix).mkdir()
        return self.adapter(f"copy_{secrets.token_hex(4)}", self.directory / suffix)

    def scripts(self, part: Callable[[Case], Script]) -> list[tuple[str, Script]]:
        return [(name, part(case)) for name, case in self.cases.items()]

    def sql(self, scripts: Iterable[tuple[str, Script]]) -> str:
        return "\n".join((script if isinstance(script, str) else script[self.source.dialect]).replace("$t", name) for name, script in scripts)

    def apply(self, scripts: Iterable[tuple[str, Script]]) -> None:
        self.source.sql(self.database, self.sql(scripts))

    def kill_while_applying(self, scripts: Sequence[tuple[str, Script]]) -> None:
        """Kills the daemon once the first of the changes has arrived."""
        def rows() -> list[str] | None:
            self.job.flush()
            with contextlib.suppress(Exception):  # of any client
                return sorted(str(row) for name, _ in scripts for row in self.rows(name))
            return None

        before = rows()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(self.apply, scripts)
            wait(lambda: not scripts or rows() != before, self.patience, 0.01)
            self.job.kill()
            writer.result()

    def verified(self, names: Sequence[str], *options: str) -> dict[str, str]:
        """Gives "equal", or the result and its details."""
        done = self.job.command("mirror", "verify", "--json", *options, self.job.source_key, self.job.sink_key, *map(self.tables.__getitem__, names))
        try:
            tables = {table["table"].split(".")[-1]: table for table in json.loads(done.stdout)["tables"]}
            found = {name: tables[self.tables[name]] for name in names}
        except (KeyError, ValueError):
            return {"verify": f"exit code {done.returncode}: {done.stdout}{done.stderr}"}
        return {name: "equal" if table["result"] == "equal" else f"{table['result']} {table}" for name, table in found.items()}

    # Checks

    def fail(self, name: str, text: str) -> None:
        self.failures.setdefault(name, f"{self.phase}: {text}")
        self.cases.pop(name, None)
        self.least_rows.pop(name, None)

    def copy_of(self, table: str) -> str:
        for name in sorted(self.destination.tables(), key=len):  # a view may have the name with its schema
            if name.split(".")[-1] == table and self.other_database not in name:
                return name
        raise SuiteError(f"the destination has no table {table}")

    def rows(self, name: str) -> list[Row]:
        return list(self.destination.rows(self.copy_of(self.tables[name])))

    def difference(self, name: str) -> str:
        try:
            difference = self.expected[self.tables[name]].difference(self.rows(name))
            if not difference and self.tables[name] != name and any(table.split(".")[-1] == name for table in self.destination.tables()):
                return "the copy under the old name still exists"
        except Exception as error:  # of any client
            return f"{type(error).__name__}: {error}"
        return difference

    def watch_readers(self, names: Iterable[str]) -> None:
        for name in set(names) & set(self.least_rows):
            try:
                seen = f"{count} rows" if (count := len(self.rows(name))) < self.least_rows[name] else ""
            except Exception as error:  # of any client
                seen = f"the error {error}"
            if seen:
                self.fail(name, f"a reader got {seen} from a table of {self.least_rows[name]} rows")

    def complaints(self, name: str, status: Status) -> list[str]:
        return [text for text in status.complaints if _names(text, name) or _names(text, self.tables[name])]

    def is_held(self, name: str, status: Status) -> bool:
        return status.sink_states.get(self.tables[name]) == "held" and bool(self.complaints(name, status))

    def status_problem(self, name: str, status: Status) -> str:
        table = self.tables[name]
        source, sink = status.source_states.get(table), status.sink_states.get(table)
        if name in self.blocked:
            return "" if self.is_held(name, status) else f"the table rejects a row, but is {sink} with the warnings {status.complaints}"
        complaints = self.complaints(name, status)
        if source == sink == "streaming" and not complaints:
            return ""
        return "; ".join([f"the table is {source} at the source and {sink} at the sink", *complaints])

    def converge(self) -> bool:
        """Waits until every copy is equal and streaming, and nothing complains. The cases that do not get there fail."""
        self.expected = self.source.read(self.database)
        unequal = {name: "" for name in self.cases if self.tables[name] in self.expected and name not in self.blocked}
        problems: dict[str, str] = {}
        fewest = len(self.cases) + 2

        def has_advanced() -> bool:
            nonlocal problems
            self.job.flush()
            self.watch_readers(unequal)
            status = self.job.status()
            for name in [name for name in self.cases if name in self.adapter.cannot_express and self.is_held(name, status)]:
                del self.cases[name]
            problems = {name: self.status_problem(name, status) for name in self.cases if self.tables[name] in self.expected}
            for name in [name for name in unequal if problems.get(name) == ""]:
                unequal[name] = problems[name] = self.difference(name)
                if not unequal[name]:
                    del unequal[name]
            problems[WHOLE_JOB] = "; ".join(text for text in status.complaints
                                            if not any(text in self.complaints(name, status) for name in self.tables))
            problems = {name: text for name, text in problems.items() if text}
            return len(problems) < fewest

        while fewest and wait(has_advanced, self.patience, 0.15):
            fewest = len(problems)
        for name, text in problems.items():
            is_explained = name not in unequal or unequal[name] == text
            self.fail(name, text if is_explained else f"{text}; {self.difference(name) or 'its rows are equal'}")
        return True
