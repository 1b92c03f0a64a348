# SPDX-License-Identifier: Apache-2.0
"""What a job file expands to, and the errors for a wrong one."""
import json
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main

CAPTURE = '[source]\nplugin = "postgres_cdc_source"\nconnection = "postgres://localhost/shop"\n'
CLICKHOUSE = '[sink]\nplugin = "clickhouse_sink"\nurl = "http://localhost:8123"\n'
POSTGRES = '[sink]\nplugin = "postgres_sink"\nconnection = "host=localhost dbname=copy"\n'
FILE = '[sinks.archive]\nplugin = "file_sink"\npath = "out.txt"\n'


class Syntax(unittest.TestCase):
    def check(self, text, *flags, name="orders.toml", code=0):
        file = Path(self.enterContext(tempfile.TemporaryDirectory()), name)
        file.write_text(text)
        file.chmod(0o644)
        done = subprocess.run([Path(BUILD, "bin/sluice"), "check", file, *flags], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        self.assertEqual(list(file.parent.iterdir()), [file])
        return done.stdout

    def expand(self, text, **options):
        report = json.loads(self.check(text, "--expand", "--json", **options))
        # foreign_rows_test.py covers the warning about a new mirror of edition 2.
        self.assertEqual([found for found in report["findings"] if "keep_existing_rows" not in found["message"]], [])
        return [entry["definition"] for entry in report["expansion"]]

    def test_two_addresses_make_a_verified_mirror(self):
        source, sink = self.expand(CAPTURE + CLICKHOUSE)
        self.assertEqual((source["key"], source["edition"], source["plugin_config"]["slot"]), ("orders_source", 2, "sluice_orders"))
        self.assertEqual(source["plugin_config"]["mirror_protocol"], 3)
        self.assertEqual(sink["streams"], [{"stream": "orders", "topic_pattern": "*.*"}])
        self.assertEqual((sink["plugin_config"]["mode"], sink["request_snapshots"], sink["verify"]["interval"]), ("cdc", True, "1d"))

    def test_a_windows_file_gives_the_same_result(self):
        self.assertEqual(self.expand("\ufeff" + (CAPTURE + CLICKHOUSE).replace("\n", "\r\n")), self.expand(CAPTURE + CLICKHOUSE))

    def test_the_name_comes_from_the_file(self):
        for name, key, stream in (("Web Shop-2.toml", "web_shop_2", "web_shop_2"), ("01.toml", "job_01", "job_01"), ("dlq.toml", "dlq", "dlq-job")):
            source, _ = self.expand(CAPTURE + CLICKHOUSE, name=name)
            self.assertEqual((source["key"], source["streams"][0]["stream"]), (f"{key}_source", stream))

    def test_the_sink_follows_a_layout_that_the_user_chose(self):
        self.assertEqual(self.expand(CAPTURE + POSTGRES)[1]["streams"][0]["topic"], "records")
        self.assertEqual(self.expand(CAPTURE + "whole_transactions = false\n" + POSTGRES)[1]["streams"][0]["topic_pattern"], "*.*")
        self.assertEqual(self.expand(CAPTURE + "whole_transactions = true\n" + CLICKHOUSE)[1]["streams"][0]["topic"], "records")

    def test_tables_that_share_a_topic_keep_their_own_names(self):
        job = CAPTURE + "whole_transactions = true\n" + CLICKHOUSE
        self.assertEqual(self.expand(job)[1]["plugin_config"]["table"], "{plain_name}")
        self.assertEqual(self.expand(job + 'table = "a.{topic}"\n')[1]["plugin_config"]["table"], "a.{field.source.schema}.{field.source.table}")

    def test_a_sink_that_is_no_mirror_gets_no_bulk_changes(self):
        source, mirror, archive = self.expand(CAPTURE + POSTGRES + FILE)
        self.assertEqual(source["plugin_config"]["mirror_protocol"], 2)
        self.assertEqual(archive["streams"], mirror["streams"])
        self.assertNotIn("request_snapshots", archive)

    def test_a_further_sink_does_not_change_the_records_of_the_first(self):
        alone = '[source]\nplugin = "syslog_source"\nport = 5514\n' + FILE
        *unchanged, table = self.expand(alone + POSTGRES.replace("[sink]", "[sinks.table]"))
        self.assertEqual(unchanged, self.expand(alone))
        self.assertEqual(table["transforms"], [{"type": "parse_syslog"}])

    def test_keys_go_to_the_plugin_or_the_daemon(self):
        source, sink = self.expand('[source]\nplugin = "redis_source"\naddress = "localhost:6379"\nkey = "in"\nconnector.stall_after = "9s"\n'
                                   + FILE + 'failure.record = "stop"\n[topic]\npartitions = 3\n')
        self.assertEqual((source["key"], source["plugin_config"]["key"], source["stall_after"]), ("orders_source", "in", "9s"))
        self.assertEqual((source["streams"][0]["partitions"], sink["failure"]), (3, {"record": "stop"}))
        self.assertNotIn("verify", self.expand(CAPTURE + POSTGRES + "verify = false\n")[1])

    def test_the_printed_expansion_is_toml_without_passwords(self):
        said = self.check(CAPTURE.replace("//", "//ann:hunter22@") + CLICKHOUSE, "--expand")
        self.assertNotIn("hunter22", said)
        self.assertIn("world-readable", said)
        self.assertEqual(tomllib.loads("#" + said.split("# From")[1])["key"], "orders_source")

    def test_a_mongodb_url_is_a_secret_only_with_a_login(self):
        for login in "", "ann:hunter22@":
            said = self.check(f'[source]\nplugin = "mongodb_source"\nurl = "mongodb://{login}localhost:1,localhost:2/?replicaSet=rs"\ndatabase = "shop"\n' + FILE)
            self.assertEqual("world-readable" in said, bool(login))

    def test_a_file_without_an_edition_has_edition_2(self):
        job = CAPTURE + POSTGRES
        self.assertEqual(self.expand(job), self.expand("edition = 2\n" + job))
        self.assertEqual([end["edition"] for end in self.expand(job) + self.expand("edition = 3\n" + job)], [2, 2, 3, 3])

    def test_an_older_edition_is_told_what_it_lacks(self):
        self.assertRegex(self.check("edition = 1\n" + CAPTURE + POSTGRES, "--expand"), "edition = 4 would add .*create_tables = true")

    def test_mistakes_are_named_with_their_line(self):
        for text, message in (
            (CAPTURE, r"needs a \[source\] and a \[sink\]"),
            (CAPTURE + CLICKHOUSE.replace("[sink]", "[[sink]]"), r":4:.*\[sinks.NAME\]"),
            (CAPTURE + CLICKHOUSE.replace("[sink]", "[snk]"), ":4:.*did you mean `sink`"),
            (CAPTURE + CLICKHOUSE + "databse = 'x'", ":7:.*did you mean `database`"),
            (CAPTURE + "[sink]\nurl = 'x'", ":4:.*needs a `plugin`"),
            (CAPTURE + "[sink]\nplugin = 'file_source'", ":5:.*has no sink"),
            (CAPTURE + "[sink]\nplugin = 'influxdb_sink'", "accepts only JSON objects"),
            (CAPTURE + FILE.replace("archive", "source"), ":4:.*a name of its own"),
            (CAPTURE + "streams = []\n" + CLICKHOUSE, ":4:.*remove `streams`"),
            ("edition = 5\n" + CAPTURE + CLICKHOUSE, ":1:.*from 1 to 4"),
            ("name = '../x'\n" + CAPTURE + CLICKHOUSE, ":1:.*needs a `name`"),
            ("data_dir = 'x'\n" + CAPTURE + CLICKHOUSE, r":1:.*\[daemon\]"),
            (CAPTURE + "".join(FILE.replace("archive", f"a{n}") for n in range(640)), "at most 64"),
        ):
            with self.subTest(message):
                self.assertRegex(self.check(text, code=5), message)

    def test_a_value_of_the_wrong_type_is_an_error(self):
        for key in ("transforms", "verify", "plugin_config", "connector", "streams", "mode"):
            for value in ("nan", "[[1]]"):
                self.assertIn("error: ", self.check(CAPTURE + CLICKHOUSE + f"{key} = {value}\n", code=5))


if __name__ == "__main__":
    main()
