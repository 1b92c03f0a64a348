# SPDX-License-Identifier: Apache-2.0
"""Jobs collect the logs of real containers into SQLite, from Docker's files and through its fluentd driver. Usage: logs_test.py BUILD_DIR"""
import json
import re
import shutil
import signal
import sqlite3
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from tests.servers.docker.server import IMAGE, Docker
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.ports import reserve_port
from tests.support.waiting import wait_for

SECRET = "test-only-secret"
SHOP = "com.docker.compose.project=shop"
PARSE = 'transforms = [{ type = "parse_container_log" }]\n'


def count_to(last):
    return f'n=0; while [ $n -lt {last} ]; do n=$((n + 1)); echo "line $n"; done'


class Logs(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.docker = Docker(Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="sluice-docker-"))))
        cls.docker.prepare()
        cls.addClassCleanup(cls.docker.stop)
        cls.docker.start()
        cls.docker.provision()

    def setUp(self):
        self.addCleanup(self.remove_containers)
        self.daemon = self.enterContext(Daemon(BUILD))
        self.database = self.daemon.root / "logs.db"

    def remove_containers(self):
        if found := self.docker.cli("ps", "--all", "--quiet").split():
            self.docker.cli("rm", "--force", *found)

    def deploy(self, source, steps=""):
        self.daemon.deploy("logs", "edition = 4\n" + steps + source + job_section("sink", "sqlite_sink", path=str(self.database)))

    def job(self, docker, files="*/*-json.log*", steps=PARSE, **settings):
        self.deploy(job_section("source", "file_source", paths=[f"{self.docker.containers}/{files}"], docker=docker, **settings), steps)

    def drain(self):
        self.daemon.cli("run", "--until-drained", "--strict")

    def query(self, sql):
        with closing(sqlite3.connect(self.database)) as connection:
            return connection.execute(sql).fetchall()

    def wait_for_rows(self, count):
        wait_for(lambda: self.daemon.delivered("logs_sink") >= count, f"{count} rows")

    def warnings(self):
        return [(found["code"], found["subject"]) for found in self.daemon.status("logs_source")["conditions"] if found["severity"] != "info"]

    def test_events_have_the_name_image_and_labels_but_no_environment(self):
        self.docker.run("web", "echo 'Grüße'; echo failed >&2", "--env", f"PASSWORD={SECRET}", "--label", SHOP, "--label", 'a.b="x=1"')
        self.docker.run("plain", "echo other")
        self.job({"metadata": True}, files="**/*")
        self.drain()
        self.assertEqual(self.query("SELECT container_name, container_image, stream, message, container_labels ->> '$.\"a.b\"' FROM logs ORDER BY 4"),
                         [("web", IMAGE, "stdout", "Grüße", '"x=1"'), ("web", IMAGE, "stderr", "failed", '"x=1"'),
                          ("plain", IMAGE, "stdout", "other", None)])
        [(time, own)] = self.query("SELECT timestamp, time FROM logs WHERE container_name = 'plain'")
        self.assertEqual([time, own], [self.docker.cli("logs", "--timestamps", "plain")[:26].replace("T", " ")] * 2)
        self.assertNotIn(SECRET, str(self.query("SELECT * FROM logs")))

    def test_unparsed_lines_and_their_rotated_files_have_the_metadata(self):
        self.docker.run("web", count_to(600), "--log-opt", "max-size=16k", "--log-opt", "max-file=9", "--log-opt", "compress=true")
        self.assertTrue(list(self.docker.containers.glob("*/*.gz")))
        self.job({"names": ["web"]}, steps="")
        self.drain()
        self.assertEqual(self.query("SELECT container_name, container_labels, log FROM logs ORDER BY rowid"),
                         [("web", "{}", f"line {n}\n") for n in range(1, 601)])

    def test_containers_are_chosen_by_name_and_label(self):
        for name, labels in {"shop-web-1": [SHOP, "tier=front"], "shop-db-1": [SHOP], "shop-sluice-1": [SHOP], "blog-web-1": ["tier=front"]}.items():
            self.docker.run(name, "echo up", *(f"--label={label}" for label in labels))
        for docker, expected in (({"names": ["*-db-*", "blog-web-1"]}, ["blog-web-1", "shop-db-1"]),
                                 ({"labels": [SHOP, "tier"]}, ["shop-web-1"]),
                                 ({"labels": [SHOP], "exclude_names": ["shop-sluice-*"]}, ["shop-db-1", "shop-web-1"]),
                                 ({"exclude_labels": ["tier=front", "com.docker.compose.project=sho"]}, ["shop-db-1", "shop-sluice-1"])):
            with self.subTest(docker), Daemon(BUILD) as self.daemon:
                self.database = self.daemon.root / "logs.db"
                self.job(docker)
                self.drain()
                self.assertEqual([name for name, in self.query("SELECT container_name FROM logs ORDER BY 1")], expected)

    def test_split_by_folder_is_refused(self):
        self.job({"metadata": True}, split_by_folder=True)
        self.assertIn("cannot be combined with the docker settings", self.daemon.cli("check", code=5))

    def test_no_pattern_or_link_leads_to_the_environment(self):
        self.docker.run("web", "echo up", "--env", f"PASSWORD={SECRET}")
        [config] = self.docker.containers.glob("*/config.v2.json")
        link, copy = self.daemon.root / "link.json", self.daemon.root / "copy.ndjson"
        link.symlink_to(config)
        self.deploy(job_section("source", "file_source", paths=[str(link), f"{self.docker.containers}/*/*json*"], format="lines"))
        self.drain()
        shown = str(self.query("SELECT * FROM logs"))
        self.assertIn("stdout", shown)
        for source in (config, link, f"{config.parent}/*.json"):
            shown += str(self.daemon.run("copy", source, copy)) + (copy.read_text() if copy.exists() else "")
            copy.unlink(missing_ok=True)
        self.assertNotIn(SECRET, shown)

    def test_a_mounted_directory_of_one_container_has_its_metadata(self):
        self.docker.run("web", "echo up")
        shutil.copytree(next(self.docker.containers.iterdir()), self.daemon.root / "mounted")
        self.deploy(job_section("source", "file_source", paths=[f"{self.daemon.root}/mounted/*-json.log"], docker={"metadata": True}), PARSE)
        self.drain()
        self.assertEqual(self.query("SELECT container_name, message FROM logs"), [("web", "up")])

    def start_with_one_row(self, docker):
        self.docker.run("first", "echo up")
        self.job(docker)
        self.daemon.start()
        self.wait_for_rows(1)

    def losses(self):
        return re.findall(r"the container (\S+) was removed", self.daemon.latest_log())

    def test_short_lived_containers_are_read_or_reported(self):
        self.job({"metadata": True})
        self.daemon.start()
        wait_for(lambda: self.daemon.status("logs_source")["conditions"], "the notice that no container exists")
        self.assertEqual(self.warnings(), [])
        for n in range(10):
            self.docker.run(f"task-{n}", f"echo {n}", "--rm")
        # A starved daemon can miss one, but must then say so.
        wait_for(lambda: self.daemon.delivered("logs_sink") + len(self.losses()) >= 10, "a row or a warning for each container")
        rows = self.query("SELECT container_name, message FROM logs")
        self.assertLessEqual(set(rows), {(f"task-{n}", str(n)) for n in range(10)})
        self.assertEqual((len(set(rows)) + len(self.losses()), bool(self.warnings())), (10, bool(self.losses())))

    def test_a_container_that_comes_and_goes_during_a_pause_is_reported(self):
        for name in ("known", "unstarted", "other"):
            self.docker.cli("create", "--name", name, "--network", "none", IMAGE, "/bin/sh", "-c", "echo lost")
        self.start_with_one_row({"exclude_names": ["other"]})
        self.docker.run("second", "echo up")
        self.wait_for_rows(2)
        self.daemon.process.send_signal(signal.SIGSTOP)  # a paused source would still open files now and then
        for name in ("known", "other"):
            self.docker.cli("start", "--attach", name)
        unknown = self.docker.cli("create", "--network", "none", IMAGE, "/bin/sh", "-c", "echo lost")
        self.docker.cli("start", "--attach", unknown)
        self.docker.cli("rm", "first", "known", "unstarted", "other", unknown)
        self.daemon.process.send_signal(signal.SIGCONT)
        wait_for(self.warnings, "the warning")
        self.docker.run("last", "echo up")
        self.wait_for_rows(3)
        self.assertEqual((self.warnings(), sorted(self.losses())), ([("file.deleted_unread", "")], sorted(["known", unknown])))

    def test_a_running_container_that_is_removed_while_the_daemon_is_stopped_is_reported(self):
        for name in ("removed", "kept"):
            self.docker.run(name, "echo up; read line", "--detach", "--interactive")
        self.start_with_one_row({"metadata": True})
        self.wait_for_rows(3)
        self.assertEqual(self.daemon.stop(), 0)
        self.docker.cli("rm", "--force", "first", "removed")
        for count, losses in ((4, ["removed"]), (5, [])):
            self.docker.run(f"later-{count}", "echo up")
            self.daemon.start()
            wait_for(lambda count=count: self.query("SELECT count(*) FROM logs") == [(count,)], "the row")
            self.assertEqual((self.warnings(), self.losses()), ([("file.deleted_unread", "")], losses))
            self.assertEqual(self.daemon.stop(), 0)

    def test_a_later_exclusion_ends_a_stored_position(self):
        for name in ("web", "sluice"):
            self.docker.run(name, "echo up")
        self.job({"metadata": True})
        self.drain()
        self.docker.cli("start", "--attach", "web")
        self.docker.cli("start", "--attach", "sluice")
        self.job({"exclude_names": ["sluice"]})
        self.drain()
        self.assertEqual(self.query("SELECT container_name, count(*) FROM logs GROUP BY 1 ORDER BY 1"), [("sluice", 1), ("web", 2)])

    def test_a_running_job_follows_a_rename_and_finishes_a_removed_container(self):
        self.docker.run("first", "echo up")
        self.job({"metadata": True})
        self.daemon.start()
        self.wait_for_rows(1)
        self.docker.cli("rename", "first", "second")
        self.docker.run("later", "echo new")
        self.wait_for_rows(2)  # so a scan has followed the rename
        self.daemon.command("connector", "pause", "logs_source")
        wait_for(lambda: self.daemon.status("logs_source")["state"] == "paused", "the pause")
        self.docker.cli("start", "--attach", "second")
        self.docker.cli("rm", "second")
        self.daemon.command("connector", "resume", "logs_source")
        self.wait_for_rows(3)
        self.assertEqual(self.query("SELECT container_name, container_image FROM logs ORDER BY rowid"),
                         [("first", IMAGE), ("later", IMAGE), ("second", IMAGE)])
        self.assertEqual(self.warnings(), [])

    def test_a_selected_container_with_another_driver_is_reported(self):
        for name, driver in {"web": "json-file", "binary": "local", "excluded": "local", "silent": "none"}.items():
            self.docker.run(name, "echo up", "--log-driver", driver)
        self.job({"exclude_names": ["excluded"]})
        self.daemon.start()
        self.wait_for_rows(1)
        self.assertEqual(self.warnings(), [("file.docker_driver", "binary")])
        self.docker.cli("rm", "binary")
        wait_for(lambda: not self.warnings(), "the end of the warning")

    def test_a_log_waits_for_its_metadata(self):
        self.docker.run("web", "echo up", "--env", f"PASSWORD={SECRET}")
        [config] = self.docker.containers.glob("*/config.v2.json")
        text = config.read_text()
        config.write_text(text[:text.index(SECRET) + len(SECRET)])
        self.job({"metadata": True})
        self.daemon.start()
        wait_for(lambda: "config.v2.json" in json.dumps(self.daemon.status("logs_source")["conditions"]), "the error")
        self.assertNotIn(SECRET, str(self.daemon.status("logs_source")) + self.daemon.latest_log())
        config.write_text(text)
        self.wait_for_rows(1)
        self.assertEqual(self.query("SELECT container_name, message FROM logs"), [("web", "up")])

    def test_the_fluentd_driver_sends_to_forward_source(self):
        port = reserve_port()
        self.deploy(job_section("source", "forward_source", port=port))
        self.daemon.start()
        wait_for(lambda: self.daemon.status("logs_source")["state"] == "running", "the listener")
        for name, acknowledged in (("sure", "true"), ("unsure", "false")):
            self.docker.run(name, count_to(50), "--log-driver=fluentd", f"--log-opt=fluentd-address=127.0.0.1:{port}", "--log-opt=tag=shop.{{.Name}}",
                            f"--log-opt=fluentd-request-ack={acknowledged}", f"--log-opt=fluentd-sub-second-precision={acknowledged}")
        self.wait_for_rows(100)
        self.assertEqual(self.query("SELECT tag, container_name, log FROM logs ORDER BY rowid"),
                         [(f"shop.{name}", f"/{name}", f"line {n}") for name in ("sure", "unsure") for n in range(1, 51)])
        self.assertEqual(self.warnings(), [])


if __name__ == "__main__":
    main()
