# SPDX-License-Identifier: Apache-2.0
"""The exact records of snapshots, changes and a CSV file with every type, from the sources that a release's `sluice init` configured."""
import re

from tests.compat.states.every_type import CSV, SPECIAL_ROWS, TABLES
from tests.compat.states.init_job import InitSample
from tests.compat.states.source_databases import MysqlSource

NOTES = "CREATE TABLE notes (body text); INSERT INTO notes VALUES ('twin'), ('twin');"
CHANGES = """
BEGIN; UPDATE items SET c_text = 'changed' WHERE id = 1; INSERT INTO notes VALUES ('new'); UPDATE notes SET body = 'newer' WHERE body = 'new'; COMMIT;
UPDATE items SET id = 20 WHERE id = 2; DELETE FROM items WHERE id = 3; DELETE FROM notes WHERE body = 'newer';
"""
# Each group is a time, a position or an identity that differs between runs.
VARYING = (r'"(?:ts_ms|txId|lsn|commit_lsn|index|version)":(\d+)', r'"gtid":"0-1-(\d+)"', r"^sluice.marker: (?:commit|end) (\d+ \d+)$",
           r"^postgres.generation: ([0-9a-f]{16})$", r'"origin":"([0-9a-f]{16})"', r'^sluice.table: .*?"id":"(\d+)"', r'"publication":"\[([0-9a-f]{32})/',
           r"^key: ([0-9a-f]+-[0-9a-f]+)-1$")


def mask(line):
    for pattern in VARYING:
        line = re.sub(pattern, lambda found: found.string[found.start():found.start(1)] + "N" + found.string[found.end(1):found.end()], line)
    return line


def snapshots_by_table(record):
    """A sort key. The snapshots of two tables may interleave, and all changes come after them."""
    found = re.search(r'^sluice.table: .*"name":"(\w+)".*"phase":"snapshot"', "\n".join(record), re.MULTILINE)
    return (0, found[1]) if found else (1, "")


def comparable(topics):
    return [f"{topic} {mask(line)}" for topic, records in topics.items() for record in sorted(records, key=snapshots_by_table) for line in record]


class Records(InitSample):
    """Compares text, so the order of members and headers, and the spelling of values, must stay."""

    sink = "postgres_sink"  # `sluice init` configures the source for this sink

    def run_source(self, file):
        raise NotImplementedError

    def lines(self, record):
        headers = [f"{header['name']}: {header['value']}" for header in record["headers"] or []]
        return [f"{name}: {record.get(name)}" for name in ("key", "format", "payload")] + headers

    def written(self, file):
        self.run_source(file)
        return {topic: list(map(self.lines, records)) for topic, records in self.read_topics().items()}

    def record(self):
        file = self.init(self.plugin, self.sink)["source"]
        self.freeze(file=file, topics=self.written(file))

    def test_the_source_writes_the_same_bytes(self):
        frozen = self.thaw()
        for new, old in zip(comparable(self.written(frozen["file"])), comparable(frozen["topics"]), strict=True):
            self.assertEqual(new, old)


class Csv(Records):
    plugin, file = "file_source", "csv-records.json.xz"

    def run_source(self, file):
        (self.daemon.root / "input").mkdir()
        self.daemon.write("input/items.csv", CSV)
        self.deploy(self.name, file, {})
        self.start_daemon()
        self.wait(lambda: self.progress() >= 3, "three rows")
        self.pause()

    def lines(self, record):
        return [line.replace(str(self.daemon.root.resolve()), "JOB") for line in super().lines(record)]


class Changes(Records):
    def start_source(self, file, **settings):
        table = TABLES[self.plugin]
        self.source = self.source_type(self, table.preamble + table.create("items") + table.insert("items", 1) + SPECIAL_ROWS[self.plugin].format(4) + NOTES)
        self.deploy("capture", file, self.source.settings | settings)

    def run_source(self, file):
        self.start_source(file, idle_interval="200ms")
        self.start_daemon()
        self.wait(lambda: len(self.table_states("capture")) == 2, "both tables")
        self.wait_for_capture()
        self.source.sql(TABLES[self.plugin].insert("items", 6) + SPECIAL_ROWS[self.plugin].format(9) + CHANGES)
        self.wait_for_capture()


class Postgres(Changes):
    plugin, file = "postgres_cdc_source", "postgres-records.json.xz"


class PostgresByTable(Postgres):
    file, sink = "postgres-records-by-table.json.xz", "clickhouse_sink"


class Mysql(Changes):
    plugin, file, source_type = "mysql_cdc_source", "mysql-records.json.xz", MysqlSource


class SnapshotOnly(Changes):
    """The mode of `sluice copy`."""

    def run_source(self, file):
        self.start_source(file, snapshot_only=True, slot=None, publication=None, failover_slot=None, cascades=None)
        self.daemon.command("run", "--until-drained", "--strict")
        self.start_daemon()


class PostgresSnapshot(SnapshotOnly, Postgres):
    file = "postgres-records-snapshot.json.xz"


class MysqlSnapshot(SnapshotOnly, Mysql):
    file = "mysql-records-snapshot.json.xz"
