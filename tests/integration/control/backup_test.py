# SPDX-License-Identifier: Apache-2.0
"""`sluice backup` and `sluice restore` with a real daemon and file_sink."""
import json
import re
import shutil
import signal
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from tests.support.command_line import main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

SINK = """key = "out"
type = "sink"
plugin = "file_sink"
streams = [{{stream = "s", topic = "t"}}]
plugin_config = {{path = "{path}", flush_interval = "10ms"}}
"""
HTTP_SINK = """key = "out"
type = "sink"
plugin = "http_sink"
streams = [{{stream = "s", topic = "t"}}]
plugin_config = {{url = "http://127.0.0.1:{port}/"}}
"""


class BackupCase(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)
        self.root = Path(self.daemon.root)
        self.backup = self.root / "backup"

    def produce(self, *payloads, topic="s/t"):
        self.daemon.run_json("produce", topic, "--lines", stdin="\n".join(payloads).encode())

    def consume(self, topic="s/t"):
        code, out, err = self.daemon.run("consume", topic)
        self.assertEqual(code, 0, err)
        return [json.loads(line)["payload"] for line in out.splitlines()]

    def restore(self, backup):
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        self.daemon.run_json("restore", str(backup))
        self.daemon.start()

    def refused(self, text, *arguments, code=1):
        result = self.daemon.run(*map(str, arguments))
        self.assertEqual(result[0], code, result)
        self.assertIn(text, result[2])


class DedupKeys(BackupCase):
    def setUp(self):
        super().setUp()
        self.daemon.write("connectors.d/out.toml", SINK.format(path=self.root / "out.json"))
        self.daemon.start()
        wait_for(lambda: self.status()["state"] == "running", "running sink", 60)
        self.deliver("A0", "A1", "A2")

    def status(self):
        return self.daemon.get("/api/v1/connectors/out")

    def deliver(self, *payloads):
        self.produce(*payloads)
        end = len(self.consume())
        wait_for(lambda: [p["committed_next"] for p in self.status()["partitions"]] == [end], "commit", 30)

    def expect_output(self, payloads):
        records = [json.loads(line) for line in self.daemon.read("out.json").splitlines()]
        self.assertEqual([r["payload"] for r in records], payloads.split())
        self.assertEqual(len({r["id"] for r in records}), len(records))

    def test_restoring_the_same_backup_twice_reuses_no_key(self):
        self.assertTrue(self.daemon.run_json("backup", str(self.backup))["online"])
        self.deliver("B0", "B1", "B2")
        self.restore(self.backup)
        self.deliver("C0", "C1", "C2", "C3", "C4")
        self.restore(self.backup)
        self.deliver("D0")
        self.expect_output("A0 A1 A2 B0 B1 B2 C0 C1 C2 C3 C4 D0")
        self.assertTrue(self.daemon.run_json("connector", "audit", "out")["consistent"])

    def test_a_copy_put_back_by_hand_is_refused_until_it_is_restored_in_place(self):
        self.daemon.stop()
        shutil.copytree(self.daemon.data, self.backup)
        self.daemon.start()
        self.deliver("B0", "B1", "B2")
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        self.backup.rename(self.daemon.data)
        for payloads in (["C0", "C1", "C2", "C3"], ["C4"]):
            self.daemon.start()
            wait_for(lambda: self.status()["state"] == "error", "refusal", 30)
            self.assertEqual(self.status()["last_error"]["code"], "pipeline.position_beyond_log")
            self.produce(*payloads)
            self.daemon.stop()
        self.daemon.run_json("restore", "--in-place")
        self.daemon.start()
        self.deliver("D0")
        self.expect_output("A0 A1 A2 B0 B1 B2 C0 C1 C2 C3 C4 D0")


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        payload = self.rfile.read(int(self.headers["Content-Length"])).decode()
        self.server.requests.append((self.headers["Idempotency-Key"], payload))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class IdempotencyKeys(BackupCase):
    def test_http_sink_sends_new_records_under_new_keys_after_a_restore(self):
        server = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        server.requests = []
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.daemon.write("connectors.d/out.toml", HTTP_SINK.format(port=server.server_port))

        def deliver(*payloads):
            wait_for(lambda: self.daemon.get("/api/v1/connectors/out")["state"] == "running", "running sink", 60)
            self.produce(*payloads)
            wait_for(lambda: set(payloads) <= {payload for _, payload in server.requests}, "delivery", 60)

        self.daemon.start()
        deliver("A0", "A1", "A2")
        self.daemon.stop()
        shutil.copytree(self.daemon.data, self.backup)
        self.daemon.start()
        deliver("B0", "B1", "B2")
        self.restore(self.backup)
        deliver("C0", "C1", "C2", "C3", "C4")
        self.assertEqual(" ".join(sorted(dict(server.requests).values())), "A0 A1 A2 B0 B1 B2 C0 C1 C2 C3 C4")


class Copies(BackupCase):
    def setUp(self):
        super().setUp()
        self.daemon.start()
        self.daemon.run_json("topic", "create", "s/t", "--segment-bytes", str(1 << 20))

    def test_a_backup_under_load_cuts_all_partitions_at_one_instant(self):
        self.daemon.run_json("topic", "create", "s/wide", "--partitions", "8", "--no-fsync")
        size = str(1 << 20)
        self.daemon.run_json("topic", "create", "s/trimmed", "--segment-bytes", size, "--retention-bytes", size, "--compression", "none")
        done, acknowledged = threading.Event(), []

        def append(topic, record):
            status, _, text = self.daemon.http_post(f"/api/v1/topics/s/{topic}/records", json.dumps(record), "application/x-ndjson")
            self.assertEqual(status, 200, text)

        def write():
            while not done.is_set():
                number = len(acknowledged)
                append("wide", {"payload": str(number), "partition": number * 3 % 8})
                acknowledged.append(number)
                if number % 8 == 0:
                    append("trimmed", {"payload": "x" * 300_000})

        at_least = {}
        with ThreadPoolExecutor() as pool:
            writer = pool.submit(write)
            try:
                wait_for(lambda: len(acknowledged) > 100 or writer.done(), "load", 60)
                for name in "abc":
                    at_least[name] = len(acknowledged)
                    self.daemon.run_json("backup", str(self.backup / name))
            finally:
                done.set()
            writer.result()
        for name, count in at_least.items():
            self.restore(self.backup / name)
            numbers = sorted(map(int, self.consume("s/wide")))
            self.assertEqual(numbers, list(range(max(count, len(numbers)))))
            self.produce("writable", topic="s/trimmed")

    def test_a_killed_daemon_is_backed_up_whole_without_purged_or_deleted_records(self):
        payloads = [letter * 600_000 for letter in "abcde"]
        for payload in payloads:
            self.produce(payload)
            if payload[0] == "b":
                self.daemon.run_json("topic", "purge", "s/t", "--yes")
        self.daemon.run_json("topic", "create", "s/gone")
        self.daemon.run_json("topic", "delete", "s/gone", "--yes")
        self.daemon.stop(signal.SIGKILL)
        summary = self.daemon.run_json("backup", str(self.backup))
        self.assertEqual((summary["online"], summary["topics"]), (False, 1))
        self.restore(self.backup)
        self.assertEqual(self.consume(), payloads[2:])

    def test_nothing_is_overwritten(self):
        self.produce("kept")
        self.daemon.run_json("backup", str(self.backup))
        self.assertEqual(self.backup.stat().st_mode & 0o007, 0)
        self.refused("is not empty", "backup", self.backup)
        self.refused("is inside", "backup", self.root / "data/copy")
        self.refused("storage.locked", "restore", self.backup, code=7)
        self.refused("storage.locked", "restore", "--in-place", code=7)
        self.refused("name the backup", "restore", code=2)
        self.daemon.stop()
        self.refused("is not empty", "restore", self.backup)
        self.assertIn("not a data directory", self.daemon.run("run", environment={"SLUICE__DATA_DIR": str(self.backup)})[2])
        self.daemon.start()
        self.assertEqual(self.consume(), ["kept"])

    def test_a_cluster_members_directory_is_refused(self):
        self.daemon.stop()
        self.daemon.write("data/member", "")
        self.refused("cluster member", "backup", self.backup)
        self.refused("cluster member", "restore", "--in-place")

    def test_corruption_fails_a_backup_of_a_running_daemon(self):
        self.produce("precious")
        self.produce("later")
        segment = next(self.root.glob("data/groups/1-*/*.log"))
        with segment.open("r+b") as file:
            file.seek(file.read().index(b"precious"))
            file.write(b"X")
        self.refused(f"{segment} is corrupt", "backup", self.backup)

    def test_a_restore_names_a_topic_whose_records_can_expire(self):
        self.daemon.cli("topic", "create", "s/aged", "--age", "7d")
        self.daemon.cli("backup", self.backup)
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        self.assertIn("1 topic(s), such as s/aged", self.daemon.cli("restore", self.backup))

    def test_a_backup_that_lost_any_one_file_is_refused(self):
        self.daemon.run_json("topic", "create", "s/long", "--segment-bytes", str(1 << 20), "--compression", "none")
        for letter in "abcde":
            self.produce(letter * 600_000, topic="s/long")
        self.daemon.stop()
        self.daemon.run_json("backup", str(self.backup))
        shutil.rmtree(self.daemon.data)
        self.assertGreater(len(list(self.backup.glob("groups/2-*/*.log"))), 2)
        for path in list(self.backup.glob("groups/2-*/*")):
            aside = path.rename(self.root / "aside")
            self.refused(f"{path} is missing", "restore", self.backup)
            aside.rename(path)

    def test_a_backup_to_a_full_disk_fails_and_can_be_repeated(self):
        self.produce("".join(map(str, range(100_000))))
        limited = ["sh", "-c", 'trap "" XFSZ; ulimit -f 64; exec "$@"', "sh", *self.daemon.command_line("backup", self.backup)]
        self.assertEqual(subprocess.run(limited, capture_output=True, check=False).returncode, 1)
        self.refused("nor a complete backup", "backup", "--verify", self.backup)
        self.daemon.run_json("backup", str(self.backup))

    def test_a_damaged_backup_is_refused_and_leaves_the_target_usable(self):
        self.produce("precious")
        self.daemon.run_json("backup", str(self.backup))
        self.daemon.stop()
        shutil.rmtree(self.daemon.data)
        damages = {
            "flipped": lambda log: log.write_bytes(log.read_bytes().replace(b"precious", b"Precious")),
            "truncated": lambda log: log.write_bytes(log.read_bytes()[:4096]),
            "no-segment": Path.unlink,
            "no-partition": lambda log: shutil.rmtree(log.parent),
            "no-manifest": lambda log: (log.parents[2] / "origin/manifest").unlink(),
            "short-manifest": lambda log: (log.parents[2] / "origin/manifest").write_text(""),
            "other-id": lambda log: (file := log.parents[2] / "origin/format").write_text(re.sub("[0-9a-f]{32}", "1" * 32, file.read_text(), count=1)),
            "unfinished": lambda log: shutil.rmtree(log.parents[2] / "origin"),
        }
        for name, damage in damages.items():
            with self.subTest(name):
                copy = shutil.copytree(self.backup, self.root / name)
                damage(next(copy.glob("groups/1-*/*.log")))
                self.refused(str(copy), "restore", copy)
                self.refused(str(copy), "backup", "--verify", copy)
        self.assertEqual(self.daemon.run_json("backup", "--verify", str(self.backup))["topics"], 1)
        self.daemon.run_json("restore", str(self.backup))
        self.daemon.start()
        self.assertEqual(self.consume(), ["precious"])


if __name__ == "__main__":
    main()
