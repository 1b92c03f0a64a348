# SPDX-License-Identifier: Apache-2.0
"""`sluice init` writes a valid job for every plugin."""
import gzip
import itertools
import json
import os
import re
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, PROGRAM, main

PYTHON_PLUGIN = """
import sluice

class Settings(sluice.Settings):
    mode: str = sluice.setting("Mode.", default="plain")
    session: str = sluice.setting("Session.", default="")

class Acme(sluice.Sink[Settings]):
    job_declaration = {!r}

    def write(self, batch, result):
        pass
"""


class Init(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory(prefix='sluice "init" ')))

    def sluice(self, *arguments, code=0, log=False):
        done = subprocess.run([PROGRAM, *arguments], cwd=self.root, capture_output=True, text=True, timeout=120, check=False,
                              env={**os.environ, "SLUICE__HTTP__ADDRESS": "127.0.0.1:0"})
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stderr if code or log else done.stdout

    def init(self, source, sink, *arguments, code=0):
        return self.sluice("init", "--source", source, "--sink", sink, "--plugin-path", f"{BUILD}/plugins", *arguments, code=code)

    def job(self, source, sink):
        """The connector files of a new job."""
        result = json.loads(self.init(source, sink, "--topic", "shop/capture", "--dir", f"{source}-{Path(sink).stem}", "--json"))
        return [tomllib.loads((self.root / name).read_text()) for name in result["files"][1:]]

    def test_every_plugin_is_valid_and_its_optional_lines_can_be_uncommented(self):
        sources, sinks = (sorted(path.stem for path in Path(BUILD, "plugins").glob(f"*_{kind}.so")) for kind in ("source", "sink"))
        self.assertTrue(sources and sinks)
        sources.remove("random_source")  # some sinks refuse its payloads
        # Some sinks refuse change events, so they come first, and the sources of those last.
        sinks.sort(key=lambda sink: sink not in ("influxdb_sink", "loki_sink", "otlp_sink"))
        sources.sort(key=lambda source: "cdc" in source or source == "mongodb_source")
        for number, (source, sink) in enumerate([("random", "null"), *itertools.zip_longest(sources, sinks, fillvalue="file")]):
            with self.subTest(source=source, sink=sink):
                result = json.loads(self.init(source, sink, "--dir", f"jobs/{number}", "--full", "--json"))
                self.assertEqual((result["ok"], result["findings"]), (True, []))
                for name in result["files"][1:]:
                    uncommented = tomllib.loads(re.sub(r"(?m)^#(?=\S)", "", (self.root / name).read_text()))
                    self.assertEqual(uncommented["streams"][0]["stream"], "main")

    def test_a_file_job_runs_as_written(self):
        self.init("file", "file")
        (self.root / "input/app.log").write_text("one\ntwo\n")
        self.assertIn("shutting down: draining", self.sluice("run", "--until-drained", "--idle-seconds", "2", log=True))
        lines = (self.root / "output/records.ndjson").read_text().splitlines()
        self.assertEqual([json.loads(line)["payload"] for line in lines], ["one", "two"])

    def test_a_file_job_reads_tables_as_rows_and_logs_as_lines(self):
        self.init("file", "file")
        files = {"a.csv": b'id,name\n1,"tea, green"', "b.CSV": "\ufeffid;name\r\n2;caf\u00e9\r\n".encode(), "c.tsv": b"id\tname\n3\tcup\n",
                 "d.csv.gz": gzip.compress(b"id,name\n4,pot\n"), "e.json": b'[{"id":5}]', "f.jsonl": b'{"id":6}\n', "g.log": b"up,fine\n"}
        for name, content in files.items():
            (self.root / "input" / name).write_bytes(content)
        self.sluice("run", "--until-drained", "--strict")
        with (self.root / "input/c.tsv").open("a") as file:
            file.write("7\tlid\n")
        (self.root / "input/c.tsv").rename(self.root / "input/c.tsv.1")
        self.sluice("run", "--until-drained", "--strict")
        lines = (self.root / "output/records.ndjson").read_text().splitlines()
        rows = [{"id": key, "name": name} for key, name in zip((1, 2, 3, 4, 7), ("tea, green", "caf\u00e9", "cup", "pot", "lid"), strict=True)]
        payloads = [json.loads(line)["payload"] for line in lines]
        self.assertCountEqual([json.loads(text) if text.startswith("{") else text for text in payloads], [*rows, {"id": 5}, {"id": 6}, "up,fine"])

    def test_a_sink_follows_the_tables_of_change_capture(self):
        source, sink = self.job("postgres_cdc", "null")
        self.assertEqual(sink["streams"], [{"stream": "shop", "topic_pattern": "*.*"}])
        self.assertNotIn("mirror_protocol", source["plugin_config"])
        self.assertNotIn("request_snapshots", sink)

    def test_new_files_name_the_newest_edition(self):
        for directory, options in ("pair", []), ("job", ["--job", "orders"]):
            files = json.loads(self.init("file", "stdout", "--dir", directory, "--json", *options))["files"]
            editions = {tomllib.loads((self.root / name).read_text()).get("edition") for name in files if not name.endswith("sluice.toml")}
            self.assertEqual(editions, {4})

    def test_the_examples_of_the_help_write_one_job_file(self):
        for words in ["--help"], ["init", "--help"]:
            name, *options = re.search(r"(?m)^  sluice init (.*)", self.sluice(*words))[1].split()
            result = json.loads(self.sluice("init", name, *options, "--json"))
            self.assertEqual((result["files"], result["findings"]), ([f"{name}.toml"], []))
            job = tomllib.loads((self.root / f"{name}.toml").read_text())
            self.assertEqual((job["edition"], job["source"]["plugin"]), (4, "file_source"))

    def test_a_job_file_names_each_server_with_a_url(self):
        for plugin in "postgres", "mysql", "kafka", "redis", "mqtt", "nats", "amqp":
            if (BUILD / f"plugins/{plugin}_sink.so").exists():
                self.assertEqual(json.loads(self.sluice("init", plugin, "--source", plugin, "--sink", plugin, "--json"))["findings"], [])
                job = tomllib.loads((self.root / f"{plugin}.toml").read_text())
                self.assertEqual([job[end]["url"].split(":")[0] for end in ("source", "sink")], [plugin, plugin])
        self.init("file", "postgres", "--job", "released")
        self.assertIn("connection", tomllib.loads((self.root / "released.toml").read_text())["sink"])

    def test_the_edition_chooses_the_names_of_tables(self):
        for edition, table in ("1", "{topic}"), ("2", "{plain_name}"), ("3", "{plain_name}"), ("4", "{plain_name}"):
            result = json.loads(self.init("postgres_cdc", "clickhouse", "--edition", edition, "--dir", edition, "--json"))
            self.assertEqual(tomllib.loads((self.root / result["files"][-1]).read_text())["plugin_config"]["table"], table)

    def test_a_mirror_gets_the_settings_that_keep_it_equal(self):
        sources = {"postgres_cdc": {"failover_slot": True}, "mysql_cdc": {"cascades": "snapshot"}}
        sinks = {"postgres": ["create_tables"], "mysql": ["create_tables"], "mongodb": ["follow_migrations"],
                 "clickhouse": ["create_tables", "follow_migrations"], "elasticsearch": ["apply_truncates", "follow_migrations"]}
        for (source_name, own), (sink_name, flags) in itertools.product(sources.items(), sinks.items()):
            with self.subTest(source=source_name, sink=sink_name):
                source, sink = self.job(source_name, sink_name)
                is_sql = sink_name in ("postgres", "mysql")
                self.assertLessEqual((own | {"mirror_protocol": 3, "large_events": "split"}).items(), source["plugin_config"].items())
                self.assertEqual(source["plugin_config"].get("whole_transactions", False), is_sql)
                self.assertEqual(sink["streams"], [{"stream": "shop", **({"topic": "capture"} if is_sql else {"topic_pattern": "*.*"})}])
                self.assertTrue(sink["request_snapshots"])
                self.assertEqual(sink["verify"]["interval"], "1d")
                self.assertEqual(source["streams"][0]["retention"], {"age": "1d", "bytes": "64MiB"})
                self.assertLessEqual((dict.fromkeys(flags, True) | {"mode": "cdc"}).items(), sink["plugin_config"].items())

    def test_a_third_party_sink_that_can_be_verified_is_a_mirror(self):
        source, sink = self.job("postgres_cdc", Path(BUILD, "templates/mirror_template/mirror_template.so").resolve())
        self.assertEqual((source["plugin_config"]["mirror_protocol"], sink["request_snapshots"]), (3, True))

    def test_each_job_has_its_own_slot_and_publication(self):
        first, second = (self.job("postgres_cdc", sink)[0]["plugin_config"] for sink in ("postgres", "null"))
        self.assertNotEqual(first["slot"], second["slot"])
        self.assertNotEqual(first["publication"], second["publication"])

    def python_sink(self, declaration):
        (self.root / "acme.py").write_text(PYTHON_PLUGIN.format(declaration))
        return str(self.root / "acme.py")

    def test_files_are_short_unless_full(self):
        self.init("file", "postgres", "--dir", "short")
        self.init("file", "postgres", "--dir", "full", "--full")
        for name in ("file_source", "postgres_sink"):
            short, full = ((self.root / f"{job}/connectors.d/{name}.toml").read_text() for job in ("short", "full"))
            self.assertLess(len(short.splitlines()), 35, short)
            self.assertEqual(tomllib.loads(short), tomllib.loads(full))
        self.assertIn("\n#offsets_table = ", full)

    def test_a_tap_sends_changes_to_a_mirror_and_rows_to_other_sinks(self):
        source, sink = self.job("singer", "postgres")
        self.assertEqual((source["plugin_config"]["records"], sink["plugin_config"]["mode"]), ("changes", "cdc"))
        self.assertEqual(sink["streams"], [{"stream": "shop", "topic_pattern": "*"}])
        self.assertNotIn("verify", sink)
        source, sink = self.job("singer", "file")
        self.assertNotIn("records", source["plugin_config"])
        self.assertEqual(sink["streams"], [{"stream": "shop", "topic_pattern": "*"}])

    def test_a_sink_without_keys_is_called_a_log(self):
        self.assertIn("Note: file_sink writes a log, not a table", self.init("postgres", "file", "--dir", "log"))
        self.assertIn("Note: influxdb_sink writes a log", self.init("postgres", "influxdb", "--dir", "rows"))

    def test_a_source_of_rows_is_said_to_send_no_deletes(self):
        self.assertIn("Note: postgres_source does not send deletes or rows that are written at or before its cursor, so postgres_sink can",
                      self.init("postgres", "postgres", "--dir", "table"))
        self.assertIn("Note: influxdb_source does not send updates or deletes", self.init("influxdb", "influxdb", "--dir", "points"))
        for source, sink in (("postgres_cdc", "postgres"), ("singer", "postgres"), ("file", "postgres")):
            self.assertNotIn("Note:", self.init(source, sink, "--dir", f"{source}_{sink}"))

    def test_a_pair_that_cannot_work_is_refused_with_the_reason(self):
        self.assertIn("`postgres_cdc_source` produces change events, but `influxdb_sink` accepts only JSON objects; choose another pair, or add a "
                      '[[transforms]] step with type = "unwrap_envelope"',
                      self.init("postgres_cdc", "influxdb", code=1))
        self.assertIn("accepts only change events", self.init("file", str(BUILD / "templates/mirror_template/mirror_template.so"), code=1))
        self.assertEqual(list(self.root.iterdir()), [])

    def test_a_job_file_selects_all_schemas_and_guards_a_users_mirror(self):
        self.init("postgres_cdc", str(BUILD / "templates/mirror_template/mirror_template.so"), "--job", "shop", "--dir", "own")
        expansion = self.sluice("check", "own/shop.toml", "--expand")
        self.assertIn('tables = ["*.*"]', expansion)
        self.assertIn("keep_existing_rows = ", expansion)  # its value is masked

    def test_a_users_plugin_declares_its_modes_and_unique_names(self):
        plugin = self.python_sink('unique_names = ["session"]\nstart.process.call_timeout = "9m"\n'
                                  'accepts.bytes = {}\naccepts.rows.plugin_config.mode = "merge"')
        plain, keyed = (self.job(source, plugin)[1] for source in ("file", "postgres"))
        self.assertEqual([sink["plugin_config"].get("mode") for sink in (plain, keyed)], [None, "merge"])
        self.assertNotEqual(plain["plugin_config"]["session"], keyed["plugin_config"]["session"])
        self.assertEqual(plain["process"], {"call_timeout": "9m"})

    def test_a_plugin_that_declares_nothing_takes_any_source(self):
        self.assertEqual(self.job("postgres_cdc", self.python_sink(""))[1]["streams"], [{"stream": "shop", "topic_pattern": "*.*"}])

    def test_an_invalid_declaration_is_explained(self):
        for declaration, reason in {"accepts = [": "job.toml", "accepts.tables = {}": "`tables` is not one of", 'produces = "rows"': "no key `produces`",
                                    "accepts.rows.wants = [1]": "list of strings", "start = 1": "table", 'directory = "../x"': "plain name"}.items():
            with self.subTest(declaration):
                self.assertRegex(self.init("file", self.python_sink(declaration), code=1), f"job declaration of `acme` is invalid: .*{reason}")

    def test_mistakes_write_nothing(self):
        self.assertRegex(self.init("null_sink", "null", code=1), "not an installed source plugin; choose one of .*file_source")
        self.assertIn("no name", self.init("file", "null", "--topic", "no name", code=1))
        existing = self.root / "connectors.d/null_sink.toml"
        existing.parent.mkdir()
        existing.write_text("mine")
        self.assertIn("null_sink.toml already exists", self.init("file", "null", code=1))
        self.assertEqual((sorted(self.root.rglob("*")), existing.read_text()), ([existing.parent, existing], "mine"))


if __name__ == "__main__":
    main()
