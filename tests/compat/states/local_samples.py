# SPDX-License-Identifier: Apache-2.0
"""The samples of connectors that need no server."""
import base64
import contextlib
import fcntl
import json
import os
import shutil
import socket
import sqlite3
from pathlib import Path

from tests.compat.states.sample import SLOW, SinkSample, SourceSample, rows
from tests.support.catalogue import ndjson
from tests.support.ports import reserve_port

# The state of file_source holds a hash of each file's path, so every run uses this directory.
INPUT = Path("/tmp/sluice-frozen-input")


def reserve_input(case):
    """Gives the test an empty INPUT until it ends."""
    lock = os.open(INPUT.parent, os.O_RDONLY)
    case.addCleanup(os.close, lock)
    fcntl.flock(lock, fcntl.LOCK_EX)  # another build may run these tests too
    shutil.rmtree(INPUT, ignore_errors=True)
    INPUT.mkdir()
    case.addCleanup(shutil.rmtree, INPUT)


def varint(number):
    return bytes([number]) if number < 0x80 else bytes([number & 0x7F | 0x80]) + varint(number >> 7)


def rebind(envelope, files):
    """Replaces the device and inode numbers in a state with those of the new files. All other bytes stay as they are."""
    old, position = base64.b64decode(envelope["bytes_base64"]), 12

    def take():
        nonlocal position
        start = position
        position = next(i for i in range(start, len(old)) if old[i] < 0x80) + 1
        return sum((byte & 0x7F) << 7 * i for i, byte in enumerate(old[start:position]))

    has_csv_columns, count = divmod(int.from_bytes(old[8:12], "little"), 1 << 31)
    columns = take() if has_csv_columns else 0
    position += 8 * columns
    here = {inode: (INPUT / name).stat() for name, (_, inode) in files.items()}
    new, old_inode, new_inode = old[:position], 0, 0
    for _ in range(count):
        tag = take()
        has_device = bool(tag & 2)
        if has_device:
            take()
        old_inode ^= take()
        status = here[old_inode]
        new += varint(tag) + (varint(status.st_dev) if has_device else b"") + varint(status.st_ino ^ new_inode) + varint(take())
        new += old[position:position + 12]
        new_inode, position = status.st_ino, position + 12
        if envelope["state_version"] >= 3:
            new += varint(take())
    envelope["bytes_base64"] = base64.b64encode(new + old[position:]).decode()


class Random(SourceSample):
    plugin, file = "random_source", "random_source.json"

    def payloads(self):
        return [record["payload"] for record in self.daemon.consume()]

    def record(self):
        self.connect({"count": 6, "seed": 7})
        state = self.state_after(6)
        self.daemon.command("connector", "resume", self.name)
        self.connect({"count": 10, "seed": 7})
        self.state_after(10)
        self.freeze(state=state, following=self.payloads()[6:])

    def test_continues_the_sequence(self):
        frozen = self.thaw()
        self.resume_from(frozen["state"], {"count": 10, "seed": 7})
        self.state_after(4)
        self.assertEqual(self.payloads(), frozen["following"])


class Tail(SourceSample):
    plugin = "file_source"
    settings: dict
    logs: dict  # the name of each log, and the id of its first row

    def setUp(self):
        reserve_input(self)
        super().setUp()

    def write(self, first, end, suffix=""):
        """Each log is longer than the 2 KiB that its fingerprint covers."""
        for name, base in self.logs.items():
            (INPUT / name).parent.mkdir(exist_ok=True)
            (INPUT / (name + suffix)).write_text(ndjson(rows(base + first, base + end)), encoding="utf-8")

    def unread(self, end):
        return [row for base in self.logs.values() for row in rows(base + 100, base + end)]

    def record(self):
        self.write(0, 100)
        self.connect(self.settings)
        state = self.state_after(100 * len(self.logs))
        self.freeze(state=state, files={name: [(INPUT / name).stat().st_dev, (INPUT / name).stat().st_ino] for name in self.logs})

    def test_continues_files_that_grew(self):
        frozen = self.thaw()
        self.write(0, 105)
        for envelope in frozen["state"]["splits"] or [frozen["state"]["state"]]:
            rebind(envelope, frozen["files"])
        self.resume_from(frozen["state"], self.settings)
        self.expect_exactly(self.unread(105))

    def test_finds_files_that_were_rotated_by_copying(self):
        """The state is unchanged here. Its path hashes and fingerprints identify the copies."""
        self.write(0, 105, ".1")
        self.write(105, 110)
        self.resume_from(self.thaw()["state"], self.settings)
        self.expect_exactly(self.unread(110))


class Files(Tail):
    file, settings, logs = "file_source.json", {"paths": [f"{INPUT}/*.log"]}, {"app.log": 0, "web.log": 1000}


class Splits(Tail):
    file, logs = "file_source-splits.json", {"a/app.log": 0, "b/app.log": 1000}
    settings = {"paths": [f"{INPUT}/*/*.log"], "split_by_folder": True}


class Syslog(SourceSample):
    plugin, file = "syslog_source", "syslog_source.json"

    def setUp(self):
        super().setUp()
        self.settings = {"port": reserve_port(), "protocol": "udp", "queue_bytes": "64KiB"}

    def send(self, rows):
        with socket.socket(type=socket.SOCK_DGRAM) as sender:
            for row in rows:
                sender.sendto(json.dumps(row).encode(), ("127.0.0.1", self.settings["port"]))

    def record(self):
        self.connect(self.settings)
        self.wait_until_running()
        self.pause()
        self.send(rows(0, 10_000))
        self.daemon.command("connector", "resume", self.name)
        self.wait(lambda: self.warnings() and self.daemon.run_json("state", "show", self.name)["state"], "the stored loss")
        self.freeze(state=self.state_after(1))

    def test_still_reports_dropped_datagrams(self):
        self.resume_from(self.thaw()["state"], self.settings)
        self.wait_until_running()
        self.send(rows(0, 2))
        self.expect(rows(0, 2))
        self.wait_for_error("syslog.dropped")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait_until_running()
        self.assertNotIn("dropped", self.daemon.run_json("state", "show", self.name)["state"]["bytes"])
        self.wait_for_error("the kernel dropped 9280 UDP messages")
        self.daemon.command("connector", "acknowledge", self.name)
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait_until_running()
        self.expect_healthy()


class Sqlite(SourceSample):
    plugin, file = "sqlite_source", "sqlite_source.json"

    def setUp(self):
        super().setUp()
        self.settings = {"path": str(self.daemon.root / "shop.db"), "table": "items"}
        self.sql("CREATE TABLE items (id INTEGER PRIMARY KEY, text TEXT);" +
                 "".join("INSERT INTO items VALUES ({id}, '{text}');".format(**row) for row in rows(0, 30)))

    def sql(self, script):
        with contextlib.closing(sqlite3.connect(self.settings["path"])) as database:
            database.executescript(script)

    def record(self):
        self.connect(self.settings, SLOW)
        self.freeze(state=self.state_after(3), emitted=len(self.read()))
        self.assertLess(len(self.read()), 30)

    def test_skips_the_emitted_rows(self):
        frozen = self.thaw()
        self.resume_from(frozen["state"], self.settings)
        self.expect_exactly(rows(frozen["emitted"], 30))

    def test_stops_if_an_emitted_row_has_changed(self):
        self.sql("UPDATE items SET text = 'changed' WHERE id = 1")
        self.resume_from(self.thaw()["state"], self.settings)
        self.wait_for_error("sqlite.error")
        self.assertEqual(self.read(), [])


class Output(SinkSample):
    plugin, file = "file_sink", "file_sink.json"

    def setUp(self):
        super().setUp()
        self.path = self.daemon.root / "out"
        self.position = self.daemon.root / "out.position"

    def record(self):
        self.deliver({"path": str(self.path)}, early=True)
        self.stop_daemon()
        self.freeze(position=self.position.read_text(), output=self.path.read_text(encoding="utf-8").splitlines(keepends=True))

    def test_cuts_a_torn_line_and_resumes_at_the_position(self):
        frozen = self.thaw()
        self.position.write_text(frozen["position"])
        self.path.write_text("".join(frozen["output"]) + '{"id":"torn', encoding="utf-8")
        self.deliver({"path": str(self.path)})
        lines = self.path.read_text(encoding="utf-8").splitlines(keepends=True)
        self.assertEqual(lines[:len(self.EARLY)], frozen["output"])
        self.assertCountEqual([json.loads(json.loads(line)["payload"]) for line in lines], self.ALL)


class Printed(SinkSample):
    plugin, file = "stdout_sink", "stdout_sink.json"

    def ids(self):
        records = [json.loads(line) for line in self.daemon.latest_log().splitlines() if line.startswith('{"id"')]
        return {record["key"]: [record["id"], record["record_id"]] for record in records}

    def record(self):
        self.deliver({}, early=True)
        self.freeze(ids=self.ids())

    def test_repeats_records_with_the_same_ids(self):
        self.deliver({})
        frozen, ids = self.thaw()["ids"], self.ids()
        self.assertEqual(({key: ids[key] for key in frozen}, len(frozen), len(ids)), (frozen, len(self.EARLY), len(self.ALL)))
