# SPDX-License-Identifier: Apache-2.0
"""What jobs of the bundled plugins resolve to. It starts no job and no server."""
import functools
import json
import os
import re
import subprocess
import tempfile
import tomllib
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from tests.servers.matrix.ends import PARQUET_LIBRARIES
from tests.support.catalogue import CACHE
from tests.support.command_line import PROGRAM, SOURCE, main
from tests.support.connector_files import job_section

SOURCES, SINKS = (sorted(path.parent.name for path in SOURCE.glob(f"connectors/{kind}/*/README.md")) for kind in ("sources", "sinks"))
ADDRESSES = {"address", "brokers", "bucket", "command", "connection", "database", "directory", "host", "namespace", "path", "port", "s3", "url",
             "username"}
WHAT_TO_READ = {"cursor_columns", "index", "key", "measurement", "paths", "queue", "stream", "table", "topics"}


def sluice(*words):
    return subprocess.run([PROGRAM, *words], capture_output=True, text=True, timeout=300, check=False)


@functools.cache
def schema(plugin):
    return json.loads(sluice("plugin", "inspect", plugin, "--json").stdout)["connectors"][0]["config_schema"]


def declaration(plugin):
    return tomllib.loads(schema(plugin).get("x-sluice-job", ""))


def bare_end(name, **settings):
    """An end with the addresses that `init` gives as examples. None removes one."""
    if name == "parquet":
        return job_section("sink", "s3_sink", directory="lake", format="parquet", **settings)
    kind = name.rsplit("_", 1)[1]
    start = declaration(name).get("start", {}).get("plugin_config", {})
    addresses = {key: value for key, value in start.items() if key in ADDRESSES or (kind == "source" and key in WHAT_TO_READ)}
    return job_section(kind, name, **{key: value for key, value in (addresses | settings).items() if value is not None}).replace('"../', '"')


def comparable(definition):
    """Removes what differs by design: the key, random names, the file's depth, a job's pattern for routed topics, and repeated defaults."""
    out = json.loads(re.sub(r"sluice_[0-9a-f]{8}", "sluice_data", json.dumps(definition)).replace('"../', '"'))
    fields = schema(out["plugin"]).get("properties", {})
    settings = {name: value for name, value in out.get("plugin_config", {}).items() if value != fields[name].get("default")}
    return out | {"key": "", "streams": out["streams"][:1], "plugin_config": settings}


def without_events(ends):
    """Removes what a job file derives for events, which connector files do not get."""
    derived = {"webhook_source": "mode", "kafka_source": "metadata_headers", "influxdb_sink": "tags", "http_sink": "payload_only",
               "sqlite_sink": "add_key_columns"}
    parses_for_events = ends[0]["plugin"] == "syslog_source" and ends[1]["plugin"] in ("file_sink", "http_sink", "loki_sink", "otlp_sink", "s3_sink",
                                                                                       "stdout_sink")
    for end in ends:
        end["plugin_config"].pop(derived.get(end["plugin"], "record_envelope"), None)
        if end["plugin"] == "http_sink":
            end["plugin_config"].pop("format", None)
        for key in ("event", "transforms", "failure") if parses_for_events else ("event",):
            end.pop(key, None)
    return ends


class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def expand(self, config):
        """Returns the source and the sink."""
        done = sluice("check", "--config", config, "--expand", "--json")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return sorted((comparable(entry["definition"]) for entry in json.loads(done.stdout)["expansion"]), key=lambda end: end["type"] == "sink")

    def write(self, text):
        (self.root / "data.toml").write_text(text)
        return self.root / "data.toml"


@mock.patch.dict(os.environ, LD_LIBRARY_PATH=str(PARQUET_LIBRARIES))
class EveryPair(Case):
    def compare(self, source, sink):
        folder, init = self.root / f"{source}-{sink}", ("init", "--source", source, "--sink", sink)
        folder.mkdir()
        bare = folder / "data.toml"
        # `init` names the format of its example file, records.ndjson.
        bare.write_text("edition = 4\n" + bare_end(source) + (bare_end(sink, format="ndjson") if sink == "file_sink" else bare_end(sink)))
        job = sluice(*init, "--dir", folder / "job", "--job", "data")
        if job.returncode != 0:
            for refused in job, sluice(*init, "--dir", folder / "files"), sluice("check", bare):
                self.assertNotEqual(refused.returncode, 0)
                self.assertIn("accepts only", refused.stdout + refused.stderr)
            return
        expected = self.expand(bare)
        self.assertEqual(self.expand(folder / "job/data.toml"), expected)
        is_mongodb_mirror = source == "mongodb_source" and expected[0]["plugin_config"].get("envelope") == "sluice"
        declared = declaration(source)["variants"]["mongodb_tables"] if is_mongodb_mirror else declaration(source)
        done = sluice(*init, "--dir", folder / "files", "--topic", "data/records" if "topics" in declared else "data/data")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        # Only a job file knows all its sinks, and so frees delivered records of every kind.
        if declared.get("produces") != "changes":
            del expected[0]["streams"][0]["retention"], expected[0]["streams"][0]["segment_bytes"]
        # The connector files of these sinks keep their released table names.
        if name := {"iceberg_sink": "table", "mongodb_sink": None if is_mongodb_mirror else "collection"}.get(sink):
            self.assertEqual(expected[1]["plugin_config"].pop(name), "{plain_name}")
        # Only a job file captures every schema.
        if source == "postgres_cdc_source":
            settings = expected[0]["plugin_config"]
            self.assertEqual((settings["tables"], settings.pop("skip_foreign_schemas")), (["*.*"], True))
            settings["tables"] = ["public.*"]
        self.assertEqual(without_events(self.expand(folder / "files/sluice.toml")), without_events(expected))

    def test_init_writes_what_a_bare_job_file_resolves_to(self):
        results = {}
        for sink in *SINKS, "parquet":
            python = CACHE / ("delta/bin" if sink == "delta_sink" else "iceberg/python/bin")
            with mock.patch.dict(os.environ, PATH=f"{python}:{os.environ['PATH']}"), ThreadPoolExecutor(2) as pool:
                results |= {(source, sink): pool.submit(self.compare, source, sink) for source in SOURCES}
        for pair, result in results.items():
            with self.subTest(pair):
                result.result()


class ExplicitSettings(Case):
    """No derived setting may contradict one that the user wrote."""

    def source(self, plugin, **settings):
        return self.expand(self.write(bare_end(plugin, **settings) + bare_end("postgres_sink")))

    def sink(self, plugin, **settings):
        return self.expand(self.write(bare_end("postgres_cdc_source") + bare_end(plugin, **settings)))[1]["plugin_config"]

    def test_only_formats_that_read_csv_get_its_settings(self):
        for plugin in "file_source", "s3_source":
            for name in set(schema(plugin)["properties"]["format"]["enum"]) - {"parquet"}:  # it needs a library
                with self.subTest(plugin=plugin, format=name):
                    self.assertEqual("csv" in self.source(plugin, format=name)[0]["plugin_config"], name in ("auto", "csv"))
            self.assertNotIn("format", self.source(plugin, detect_format=False)[0]["plugin_config"])

    def test_a_named_publication_keeps_its_tables(self):
        self.assertNotIn("tables", self.source("postgres_cdc_source", publication="own")[0]["plugin_config"])

    def test_debeziums_envelope_gets_no_markers(self):
        for plugin in "postgres_cdc_source", "mysql_cdc_source":
            source, sink = self.source(plugin, envelope="debezium", topic_prefix="shop")
            self.assertNotIn("mirror_protocol", source["plugin_config"])
            self.assertEqual((sink["plugin_config"]["mode"], sink["streams"][0]["topic_pattern"]), ("cdc", "*.*"))

    def test_the_described_key_follows_key_field(self):
        self.assertIn('key("sku")', str(self.source("http_source", key_field="sku")[0]["transforms"]))
        self.assertNotIn("transforms", self.source("http_source", key_field="item.id")[0])

    def test_items_without_a_key_are_appended(self):
        for settings in {"key_field": ""}, {"format": "lines"}:
            source, sink = self.source("http_source", **settings)
            self.assertEqual((source.get("transforms"), sink["plugin_config"].get("mode")), (None, None))

    def test_a_step_is_not_derived_if_the_user_wrote_it(self):
        steps = [{"type": "parse_syslog"}]
        self.assertEqual(self.source("syslog_source", transforms=steps)[0]["transforms"], steps)

    def test_a_payload_column_or_insert_mode_stores_change_events_as_they_are(self):
        for plugin in "clickhouse_sink", "elasticsearch_sink", "mongodb_sink", "mysql_sink", "postgres_sink":
            (payload,) = declaration(plugin)["accepts"]["bytes"]["plugin_config"]
            for settings in {payload: "event"}, {"mode": "insert"}:
                with self.subTest(plugin=plugin, **settings):
                    self.assertEqual(self.sink(plugin, **settings).keys() & {"mode", "follow_migrations", "apply_truncates"}, set())

    def test_named_objects_get_no_path_or_compression(self):
        settings = self.sink("s3_sink", object_template="{kafka_topic}/{partition}-{offset}.json")
        self.assertEqual(settings.keys() & {"path_template", "compression"}, set())


if __name__ == "__main__":
    main()
