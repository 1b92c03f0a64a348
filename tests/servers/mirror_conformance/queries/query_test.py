# SPDX-License-Identifier: Apache-2.0
"""A destination's own queries give the source's answers, after a job file that holds only plugins, addresses and logins.

Usage: BUILD DESTINATION [-k from_SOURCE] [-k healthy|odd|keyed|migrated], with sdk/python in PYTHONPATH.
"""
import importlib
import os
import unittest

from tests.servers.matrix.ends import PARQUET_LIBRARIES, TABLE
from tests.servers.mirror_conformance.queries.columns import COLUMNS, HEALTHY_ROWS, ODD_VALUES
from tests.servers.mirror_conformance.queries.origins import ORIGINS
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

PATIENCE = float(os.environ.get("SLUICE_TEST_TIMEOUT", 480))
DESTINATIONS = ("clickhouse", "iceberg", "mongodb", "mysql", "opensearch", "parquet", "postgres", "sqlite")
ORIGINAL = "_sluice_original_"
MISFIT_CODES = ("value.rounded", "value.replaced")


def parsed(operation, column, found):
    """Leaves out the rows of odd values."""
    if operation in ("max", "sum"):
        return column.parse(found)
    return found if operation == "type" else [key for key in found if key <= len(HEALTHY_ROWS)]


class Job(unittest.TestCase):
    def run_case(self, case, source):
        """Reports all faults of the case together."""
        self.adapter = importlib.import_module(f"tests.servers.mirror_conformance.queries.{type(self).__name__}").Adapter
        self.daemon = self.enterContext(Daemon(BUILD))
        self.source, self.faults = source, []
        self.origin, self.destination = ORIGINS[source](self.daemon, self.addCleanup), self.adapter.destination(self.daemon, self.addCleanup)
        if case is Job.keyed:
            self.origin.types = self.origin.key_types
        self.columns = [column for column in COLUMNS if column.name in self.origin.types]
        name = self.origin.name if self.origin.routes else TABLE
        self.keys = [f"{name}_source", f"{name}_sink"]
        self.daemon.deploy(name, self.origin.section("source") + self.destination.section("sink"))
        case(self)
        if self.faults:
            self.fail("\n" + "\n".join(self.faults))

    def load(self, rows, *flags):
        self.origin.add([{name: row[name] for name in ("id", *self.origin.types)} for row in rows])
        self.drain(*flags)

    def drain(self, *flags):
        self.assertEqual(self.daemon.spawn("--until-drained", "--idle-seconds", "2", *flags).wait(PATIENCE), 0, self.daemon.log_tail())

    def open_copy(self, rows):
        self.copy = self.adapter(self.destination)
        self.assertEqual(self.copy.ask("sort", "id", None), [row["id"] for row in rows], self.daemon.log_tail())

    def answer(self, operation, column, operand):
        try:
            return parsed(operation, column, self.copy.ask(operation, column.name, operand))
        except Exception as error:  # each client has its own classes
            return repr(error)[:300]

    def compare_answers(self, without=(), without_kinds=()):
        lacks = self.copy.lacks | getattr(self.origin, "lacks", {})
        questions = [(operation, column, *rest) for column in self.columns if column.kind not in without_kinds for operation, *rest in column.questions()
                     if operation not in without and f"{operation} {column.kind}" not in lacks and f"{operation} {column.name}" not in lacks]
        own = {}
        if hasattr(self.origin, "answers"):
            own = self.origin.answers([(operation, column.name, operand) for operation, column, operand, _ in questions if operation != "type"])
        for operation, column, operand, computed in questions:
            expected = parsed(operation, column, own[operation, column.name]) if (operation, column.name) in own else computed
            if (found := self.answer(operation, column, operand)) != expected:
                self.faults.append(f"{operation} of {column.name} ({self.copy.types.get(column.name)}) gives {found}, not {expected}")

    def check_originals(self, odd_values):
        """Returns the columns that have an original."""
        originals = {name.removeprefix(ORIGINAL): self.copy.texts(name) for name in self.copy.types if name.startswith(ORIGINAL)}
        kept = {(name, key): text for name, texts in originals.items() for key, text in enumerate(texts, 1) if text is not None}
        # Another spelling of the same value is not reported.
        for key, row in enumerate([*HEALTHY_ROWS, *(HEALTHY_ROWS[0] | {odd.column: None} for odd in odd_values.values())], 1):
            for column in self.columns:
                value = row[column.name]
                if getattr(value, "keeps_original", False) and column.kind not in self.copy.own_kinds and kept.pop((column.name, key), None) != value.text:
                    self.faults.append(f"{column.name} of row {key} has lost its spelling {value.text}")
        names = {name for name, _ in kept}
        for column in self.columns:
            for key, row in enumerate(HEALTHY_ROWS, 1):
                lacks_null = {f"null {column.kind}", f"null {column.name}"} & self.copy.lacks.keys()
                if row[column.name] is None and lacks_null and kept.pop((column.name, key), None) != "null":
                    self.faults.append(f"{column.name} of row {key} has lost its null")
        for key, odd in odd_values.items():
            text = kept.pop((odd.column, key), None) or self.copy.texts(odd.column)[key - 1]
            if odd.mark not in str(text).lower():
                self.faults.append(f"{odd.column} has lost {odd.value}: it has {text}")
        self.faults += [f"{name} of row {key} fits, but has the original {text}" for (name, key), text in kept.items()]
        return names

    def check_status(self, misfits):
        conditions = [found for key in self.keys for found in self.daemon.status(key)["conditions"]]
        self.faults += [f"the status shows {found}" for found in conditions if found["severity"] != "info" and found["code"] not in MISFIT_CODES]
        reported = {found["subject"].split(".")[-1] for found in conditions if found["code"] in MISFIT_CODES}
        if reported != misfits:
            self.faults.append(f"the status names {sorted(reported)}, but {sorted(misfits)} have originals")

    def verify(self):
        wait_for(lambda: self.daemon.serving(self.keys), "the job to run")

        def finished_run():
            result = self.daemon.run("mirror", "verify", *self.keys)
            return "snapshot has not finished" not in result[1] and result

        # A changed label can make the source read a table again.
        code, *output = wait_for(finished_run, "the snapshots to finish", PATIENCE, interval=0.5)
        if code or "not compared" in "".join(output):
            self.faults.append("mirror verify: " + "".join(output))

    def healthy(self):
        self.load(HEALTHY_ROWS, "--strict")
        self.open_copy(HEALTHY_ROWS)
        self.compare_answers()
        self.check_originals({})

    def odd(self):
        """Odd values arrive both with the table's first rows and later."""
        odd_values = dict(enumerate((odd for odd in ODD_VALUES if self.source in odd.sources.split()), len(HEALTHY_ROWS) + 1))
        rows = [*HEALTHY_ROWS, *(HEALTHY_ROWS[0] | {"id": key, odd.column: odd.value} for key, odd in odd_values.items())]
        self.load(rows[1::2])
        self.load(rows[::2])
        self.open_copy(rows)
        self.compare_answers(without=("max", "sum"), without_kinds=("code", "compound", "opaque", "shape"))
        misfits = self.check_originals(odd_values)

        self.daemon.start()
        wait_for(lambda: self.daemon.serving(self.keys[1:]), "the sink to run")
        if self.copy.is_mirror and self.origin.plugin.endswith("_cdc"):
            self.verify()
        self.check_status(misfits)

    def keyed(self):
        """Every column but `id` is in the key."""
        rows = HEALTHY_ROWS[:-1]
        self.load(rows, "--strict")
        follows = self.adapter.is_mirror and self.origin.plugin.endswith("_cdc")
        if follows:
            self.origin.sql(self.origin.key_changes)
            self.drain("--strict")
        self.open_copy(rows)
        self.compare_answers()
        if follows:
            self.daemon.start()
            self.verify()
            self.check_status(set())

    def migrated(self):
        """Labels change, and values with a notation identify rows."""
        self.origin.sql(self.origin.migrations[0])
        self.load(HEALTHY_ROWS)
        if "sort enum" in self.adapter.lacks:
            self.origin.sql(self.origin.migrations[1])
        else:
            self.daemon.start()
            wait_for(lambda: self.daemon.serving(self.keys), "the job to run")
            # The source describes the table before its labels change.
            self.origin.sql(f"UPDATE {TABLE} SET small = small + 1")
            self.verify()
            self.origin.sql(self.origin.migrations[1])
            self.verify()
            self.daemon.stop()
        self.origin.sql(self.origin.migrations[2])
        self.drain()
        self.open_copy(HEALTHY_ROWS)
        self.columns = [column for column in self.columns if column.kind in ("enum", "choice", "set", "list")]
        self.compare_answers()
        self.daemon.start()
        self.verify()
        self.faults += [f"the status shows {found}" for key in self.keys for found in self.daemon.status(key)["conditions"] if found["severity"] != "info"]


def test_of(case, source):
    return lambda self: self.run_case(case, source)


TESTS = {f"test_{case.__name__}_from_{source}": test_of(case, source) for case in (Job.healthy, Job.odd) for source in ORIGINS}
del TESTS["test_odd_from_polling"]  # its cursor would miss the later rows
TESTS |= {f"test_keyed_from_{source}": test_of(Job.keyed, source) for source in ("postgres", "mysql", "polling")}
MIRROR_TESTS = TESTS | {f"test_migrated_from_{source}": test_of(Job.migrated, source) for source in ("postgres", "mysql")}
globals().update({name: type(name, (Job,), TESTS if name == "parquet" else MIRROR_TESTS) for name in DESTINATIONS})

if __name__ == "__main__":
    os.environ["LD_LIBRARY_PATH"] = ":".join(filter(None, [str(PARQUET_LIBRARIES), os.environ.get("LD_LIBRARY_PATH")]))
    main()
