# SPDX-License-Identifier: Apache-2.0
"""Editing or renaming a job file neither starts its source over nor abandons its slot."""
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.postgres_server import Postgres
from tests.support.waiting import wait_for

ARCHIVE = '[sinks.archive]\nplugin = "file_sink"\npath = "../out.txt"\n'
LINES = """[source]
plugin = "file_source"
paths = ["in.log"]
[sink]
plugin = "file_sink"
path = "out.txt"
format = "raw"
[daemon]
http.address = "127.0.0.1:0"
runtime_dir = "run"
"""


class InADaemon(unittest.TestCase):
    def setUp(self):
        self.server = self.enterContext(Postgres())
        self.server.sql("postgres", "CREATE DATABASE shop; CREATE DATABASE one; CREATE DATABASE two")
        self.server.sql("shop", "CREATE TABLE t (id serial PRIMARY KEY); INSERT INTO t DEFAULT VALUES")
        self.source = f'[source]\nplugin = "postgres_cdc_source"\nconnection = "{self.server.uri("shop")}"\n'
        self.job = self.source + self.mirror("sink", "one")
        self.daemon = self.enterContext(Daemon(BUILD, {"orders": self.job})).start()
        self.follows("one")
        self.first_row = self.server.sql("one", "SELECT tableoid, xmin FROM t WHERE id = 1")

    def tearDown(self):
        self.follows("one")
        self.assertEqual(self.server.sql("shop", "SELECT slot_name FROM pg_replication_slots WHERE NOT temporary"), "sluice_orders")

    def mirror(self, header, database):
        return f'[{header}]\nplugin = "postgres_sink"\nconnection = "{self.server.uri(database)}"\n'

    def follows(self, database):
        self.server.sql("shop", "INSERT INTO t DEFAULT VALUES")
        wait_for(lambda: self.server.sql(database, "SELECT to_regclass('t')") and self.server.digest(database, "t") == self.server.digest("shop", "t"),
                 f"equal rows in {database}", interval=0.2)

    def reload(self, text, name="orders", code=0):
        self.daemon.deploy(name, text)
        return self.daemon.cli("reload", code=code)

    def assert_no_new_snapshot(self):
        self.follows("one")
        self.assertEqual(self.server.sql("one", "SELECT tableoid, xmin FROM t WHERE id = 1"), self.first_row)

    def test_sinks_are_added(self):
        self.job = "# moves every line\n" + self.job + self.mirror("sinks.second", "two")
        self.reload(self.job)
        self.assertNotIn("orders_source changed", self.daemon.log())
        self.follows("two")
        self.reload(self.job + ARCHIVE)
        wait_for(lambda: self.daemon.delivered("orders_archive") > 0, "events in the file")
        self.assert_no_new_snapshot()
        shown = self.daemon.cli("connector", "show", "orders_archive")
        self.assertIn("out.txt", shown)
        self.assertNotIn("postgres", shown)

    def test_edits_that_would_start_over_are_refused(self):
        for text, advice in ((self.source + ARCHIVE, "whole_transactions = true"), ('name = "shop"\n' + self.job, 'name = "orders"'),
                             (self.source + self.mirror("sinks.main", "one"), "[sinks.sink]"), (self.job + ARCHIVE + "pth = 1", "did you mean")):
            self.assertIn(advice, self.reload(text, code=5))
            self.assert_no_new_snapshot()
        (self.daemon.root / "connectors.d/orders.toml").unlink()
        self.assertIn('name = "orders"', self.reload(self.job, "shop", code=5))
        self.assert_no_new_snapshot()
        self.reload('name = "orders"\n' + self.job, "shop")
        self.assert_no_new_snapshot()


class ByItself(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.root / "in.log").write_text("one\n")
        self.first_log = self.run_job("first.toml", LINES)
        self.assertIn("1 read", self.first_log)

    def run_job(self, name, text, code=0):
        (self.root / name).write_text(text)
        done = subprocess.run([Path(BUILD, "bin/sluice"), "run", self.root / name, "--until-drained"], capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def test_a_missing_edition_is_logged_at_the_first_start_only(self):
        self.assertEqual(self.first_log.count("first.toml names no edition, so it has the defaults of edition 2; write `edition = 4`"), 1)
        self.assertNotIn("edition", self.run_job("first.toml", LINES))
        self.assertNotIn("edition", self.run_job("first.toml", LINES.replace("[daemon]", '[sinks.other]\nplugin = "null_sink"\n[daemon]')))
        self.assertNotIn("edition", self.run_job("second.toml", 'edition = 2\nname = "second"\n' + LINES.replace("out.txt", "two.txt")))

    def test_a_renamed_file_continues_under_its_old_name(self):
        (self.root / "first.toml").unlink()
        self.assertIn('name = "first"', self.run_job("second.toml", LINES, code=5))
        self.run_job("second.toml", 'name = "first"\n' + LINES)
        self.assertEqual((self.root / "out.txt").read_text(), "one\n")

    def test_a_new_name_or_deleted_data_starts_a_new_job(self):
        (self.root / "first.toml").unlink()
        self.assertIn("1 read", self.run_job("second.toml", 'name = "second"\n' + LINES.replace("out.txt", "two.txt")))
        (self.root / "second.toml").unlink()
        shutil.rmtree(self.root / "sluice-data/second")
        self.assertIn("1 read", self.run_job("second.toml", 'name = "second"\n' + LINES.replace("out.txt", "three.txt")))
        self.assertIn('name = "first"', self.run_job("third.toml", LINES, code=5))
        self.assertIn("has run as the job `second`", self.run_job("second.toml", 'name = "first"\n' + LINES, code=5))

    def test_another_data_directory_is_refused_until_the_data_has_moved(self):
        self.assertIn("sluice-data/first", self.run_job("first.toml", LINES + 'data_dir = "new"', code=5))
        (self.root / "sluice-data/first").rename(self.root / "new")
        self.run_job("first.toml", LINES + 'data_dir = "new"')
        self.assertEqual((self.root / "out.txt").read_text(), "one\n")

    def test_routed_records_are_delivered_after_their_step_is_removed(self):
        with (self.root / "in.log").open("a") as file:
            file.write("two\n")
        self.run_job("first.toml", LINES.replace("[daemon]", 'enabled = false\n[[transforms]]\ntype = "route"\ntopic = "other"\n[daemon]'))
        self.run_job("first.toml", LINES)
        self.assertEqual((self.root / "out.txt").read_text(), "one\ntwo\n")

    def test_two_files_do_not_share_one_job(self):
        self.assertIn("belong to first.toml", self.run_job("First.toml", LINES, code=5))


if __name__ == "__main__":
    main()
