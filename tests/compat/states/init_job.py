# SPDX-License-Identifier: Apache-2.0
"""Jobs with the connector files that a release's `sluice init` wrote, and the same jobs from a job file."""
import json
import tomllib

from tests.compat.states.capture import CaptureSample
from tests.compat.states.every_type import TABLES
from tests.compat.states.sample import pack
from tests.compat.states.source_databases import ManagedPostgresSource
from tests.support.catalogue import run
from tests.support.connector_files import toml


class InitSample(CaptureSample):
    source_type = ManagedPostgresSource

    def init(self, source, sink):
        """Returns the parsed connector files by their type. Only a recorder calls this."""
        folder = self.daemon.root / "init"
        run(self.daemon.program, "init", "--source", source, "--sink", sink, "--topic", "test/capture", "--dir", folder)
        files = [tomllib.loads(path.read_text(encoding="utf-8")) for path in sorted(folder.glob("connectors.d/*.toml"))]
        return {file["type"]: file for file in files}

    def deploy(self, key, file, addresses):
        file = file | {"key": key, "plugin_config": file["plugin_config"] | addresses}
        self.daemon.deploy(key, "".join(f"{name} = {toml(value)}\n" for name, value in file.items()))

    def read_topics(self, since=None):
        return {topic: self.consume(topic.removeprefix("test/"), (since or {}).get(topic, 0)) for topic in sorted(self.topic_ends())}


class InitMirror(InitSample):
    """A mirror of a table with every type. A subclass supplies the sink's addresses in `settings`, and `dump` and `load` as for a MirrorJob."""

    settings: dict

    def described_tables(self):
        """Returns the `types` and the `rows` of each mirrored table by its name in the target, without the sink's tracking data."""
        raise NotImplementedError

    def setUp(self):
        super().setUp()
        table = TABLES[self.source_type.plugin]
        self.source = self.source_type(self, table.preamble + table.create("items") + table.insert("items", 1))
        self.delivered = table.insert("items", 4)
        self.undelivered = "UPDATE items SET c_text = 'undelivered' WHERE id = 4; DELETE FROM items WHERE id = 6;"
        self.unread = table.insert("items", 7) + "UPDATE items SET id = 10 WHERE id = 5;"
        self.migration = ("ALTER TABLE items ADD COLUMN added decimal(6, 1); UPDATE items SET added = 9.5 WHERE id = 7;" +
                          table.create("later") + table.insert("later", 1))
        self.files, self.archive = self.daemon.root / "files", self.file.replace(".json.xz", ".tar.xz")

    def start_job(self, files):
        self.deploy("capture", files["source"], self.source.settings | {"idle_interval": "200ms"})
        self.deploy(self.name, files["sink"], self.settings)
        self.start_daemon()

    def settle(self, table):
        self.wait(lambda: table in self.table_states(self.source_key), f"the table {table}")
        self.wait_for_capture()
        self.wait_for_sink()

    def proceed(self, files, topic_ends):
        """Continues the stopped job through changes, a new column and a new table. Returns the target's tables."""
        self.source.sql(self.unread)
        self.start_job(files)
        self.daemon.command("connector", "resume", self.name)
        self.settle("items")
        self.source.sql(self.migration)
        self.settle("later")
        events = [json.loads(record["payload"]) for records in self.read_topics(topic_ends).values() for record in records if record["payload"]]
        self.assertEqual("".join(event["op"] for event in events if event["source"]["table"] == "items"), "cccdcu", "a snapshot or a repeated event")
        self.assertEqual((self.warnings(self.source_key), self.warnings(), self.dead_lettered()), ([], [], 0))
        tables = self.described_tables()
        self.assertEqual([len(tables[name]["rows"]) for name in sorted(tables)], [8, 3])
        return tables

    def record(self):
        files = self.init(self.source.plugin, self.plugin)
        self.files.mkdir()
        self.source.begin()
        self.start_job(files)
        self.settle("items")
        self.source.sql(self.delivered)
        self.settle("items")
        self.pause()
        self.source.sql(self.undelivered)
        self.wait_for_capture()
        topic_ends = self.topic_ends()
        self.stop_daemon()
        self.source.save(self.files)
        target = self.dump()
        pack(self.release / self.archive, self.daemon.root, self.files.name)
        self.source.server.stop()
        self.source.server.start()
        self.freeze(files=files, topic_ends=topic_ends, target=target, tables=self.proceed(files, topic_ends))

    def test_continues_with_the_released_names_types_and_values(self):
        frozen = self.thaw()
        self.unpack(self.archive)
        self.load(frozen["target"])
        self.source.restore(self.delivered + self.undelivered, self.files)
        self.assertEqual(self.proceed(frozen["files"], frozen["topic_ends"]), frozen["tables"])


class JobSource(ManagedPostgresSource):
    """Has the slot that the job `test` derives from its name."""

    def __init__(self, case, schema):
        super().__init__(case, schema, "sluice_test")


class JobFileMirror(InitMirror):
    """The job file `test.toml` has only the two addresses and a short interval. A subclass supplies the sink's address in `address`."""

    name, source_key, source_type = "test_sink", "test_source", JobSource
    edition: str  # the file's first line
    address: dict

    def init(self, source, sink):
        return {"source": {"plugin": source}, "sink": {"plugin": sink}}

    def start_job(self, files):
        source = files["source"] | {"connection": self.source.settings["connection"], "idle_interval": "200ms"}
        self.daemon.deploy("test", f"{self.edition}\nsource = {toml(source)}\nsink = {toml(files['sink'] | self.address)}\n")
        self.start_daemon()
