# SPDX-License-Identifier: Apache-2.0
"""Rotation by logrotate and by the kubelet, on both sides."""

import gzip
import itertools
import signal
import time

from tests.integration.files.files_fixture import FilesTest
from tests.support.command_line import main
from tests.support.waiting import wait_for

MODES = {
    "create": ["create"],
    "nocreate": ["nocreate"],
    "copy": ["copy"],
    "copytruncate": ["copytruncate"],
    "copytruncate_compress": ["copytruncate", "compress"],
    "renamecopy": ["renamecopy"],
    "compress": ["create", "compress"],
    "delaycompress": ["create", "compress", "delaycompress"],
    "dateext": ["create", "dateext", "dateformat -%Y%m%d-{round}"],
    "olddir": ["create", "olddir old", "createolddir"],
}


def lines(round_number):
    return [f"round {round_number} line {n}" for n in range(100)]


def text(round_number):
    return "".join(line + "\n" for line in lines(round_number))


class Rotation(FilesTest):
    def rotate(self, mode, round_number):
        self.logrotate(f"{mode}/app.log", [directive.format(round=round_number) for directive in MODES[mode]])

    def write_all(self, round_number, rotate=False):
        for mode in MODES:
            self.append(f"{mode}/app.log", text(round_number))
            if rotate:
                self.rotate(mode, round_number)

    def test_source_reads_each_line_once_in_every_mode(self):
        keys = []
        for mode in MODES:
            self.source(f"{mode}_all", f"{mode}/**/app.log*", gzip=True, rotated_wait="200ms")
            keys.append(f"{mode}_all")
            # A stopped source cannot follow a file into a directory that it does not watch.
            if mode != "olddir":
                self.source(mode, f"{mode}/app.log", gzip=True, rotated_wait="200ms")
                keys.append(mode)

        def write_and_check(round_number):
            self.write_all(round_number)
            wanted = [line for n in range(round_number + 1) for line in lines(n)]
            for key in keys:
                with self.subTest(key=key, round=round_number):
                    got = self.payloads_until(key, wanted[-1])
                    if key == "olddir_all":
                        self.assertCountEqual(got, wanted)
                    else:
                        self.assertEqual(got[::100], wanted[::100])
                        self.assertEqual(got, wanted)

        self.daemon.start()
        write_and_check(0)
        for round_number in (1, 3):
            self.write_all(round_number, rotate=True)
            write_and_check(round_number + 1)
        self.daemon.stop(signal.SIGKILL)
        self.write_all(5, rotate=True)
        self.write_all(6, rotate=True)
        self.daemon.start()
        write_and_check(7)
        self.daemon.stop()
        self.daemon.start()
        write_and_check(8)

    def test_source_finds_rotations_of_a_log_last_seen_empty(self):
        modes = [mode for mode in MODES if mode not in ("copy", "olddir")]
        for mode in modes:
            self.append(f"{mode}/app.log", "")
            self.append(f"{mode}/other.log", "started\n")
            self.source(mode, f"{mode}/*.log", gzip=True)
        self.daemon.start()
        for mode in modes:
            self.payloads_until(mode, "started")
        self.daemon.stop(signal.SIGKILL)
        for round_number in range(4):
            self.write_all(round_number, rotate=round_number < 3)
        self.daemon.start()
        wanted = ["started"] + [line for n in range(4) for line in lines(n)]
        for mode in modes:
            self.assertEqual(self.payloads_until(mode, wanted[-1]), wanted, mode)

    def test_source_gives_no_warning_between_the_steps_of_a_rotation(self):
        self.append("app.log", "A\n")
        self.source("in", "app.log")
        self.daemon.start()
        self.payloads_until("in", "A")
        (self.daemon.root / "app.log").rename(self.daemon.root / "app.log.1")
        conditions = wait_for(lambda: self.daemon.status("in")["conditions"], "the missing file")
        self.assertEqual([(each["code"], each["severity"]) for each in conditions], [("file.no_match", "info")])

    def test_source_reports_an_unread_archive_until_gzip_is_set(self):
        for key in ("behind", "current"):
            self.append(f"{key}/app.log", "A\n")
            self.source(key, f"{key}/*.log")
        self.daemon.start()
        for key in ("behind", "current"):
            self.payloads_until(key, "A")
        self.daemon.stop()
        self.append("behind/app.log", "B\n")
        for key in ("behind", "current"):
            self.logrotate(f"{key}/app.log", MODES["compress"])
            self.append(f"{key}/app.log", "C\n")
        self.daemon.start()
        for key in ("behind", "current"):
            self.assertEqual(self.payloads_until(key, "C"), ["A", "C"])
        warning = "behind/app.log.1.gz has 2 bytes"
        wait_for(lambda: warning in self.daemon.run("connector", "why", "behind")[1], "condition", 60)
        self.assertIn(warning, self.daemon.read("daemon.log"))
        self.assertNotIn("current/app.log.1.gz", self.daemon.read("daemon.log"))
        self.source("behind", "behind/*.log", gzip=True)
        self.daemon.run_json("reload")
        self.assertEqual(self.payloads_until("behind", "B"), ["A", "C", "B"])

    def test_source_follows_the_kubernetes_layout(self):
        target = self.append("pods/shop_1/web/0.log", "1\n")
        (self.root / "containers").mkdir()
        (self.root / "containers/web.log").symlink_to(target)
        self.source("whole", "containers/*.log")
        self.source("split", "containers/*.log", split_by_folder=True)

        def rotate(number):
            self.append(target, f"{number}\n")
            target.rename(f"{target}.20300102-10000{number}")
            self.append(target, f"{number + 1}\n")

        def check(last):
            for key in ("whole", "split"):
                self.assertEqual(self.payloads_until(key, str(last)), [str(n + 1) for n in range(last)])

        self.daemon.start()
        check(1)
        rotate(2)
        check(3)
        self.daemon.stop()
        rotate(4)
        time.sleep(0.05)  # generations are ordered by modification time
        rotate(6)
        self.daemon.start()
        check(7)

    def output(self, mode):
        files = (self.root / mode).rglob("app.log" if mode == "copy" else "app.log*")
        read = [gzip.decompress(f.read_bytes()) if f.suffix == ".gz" else f.read_bytes() for f in files if "position" not in f.name]
        return [line for content in read for line in content.decode().splitlines()]

    def delivered(self, key):
        return sum(p["accounting"]["delivered"] for p in self.daemon.get(f"/api/v1/connectors/{key}")["partitions"])

    def test_sink_writes_each_line_once_in_every_mode(self):
        self.source("in", "in.log")
        for mode in MODES:
            self.sink(mode, f"{mode}/app.log", topic="in")
        self.daemon.start()
        wanted = []
        for round_number, stopped in enumerate([False, True, False]):
            self.append("in.log", text(round_number))
            wanted.extend(lines(round_number))
            wait_for(lambda: all(self.delivered(mode) == len(wanted) for mode in MODES), "delivery", 60)
            if stopped:
                self.daemon.stop()
            for mode in MODES:
                self.assertCountEqual(self.output(mode), wanted, mode)
                self.assertEqual(self.daemon.read(f"{mode}/app.log").splitlines(), wanted if mode == "copy" else lines(round_number))
                self.rotate(mode, round_number)
            if stopped:
                self.daemon.start()

    def test_busy_sink_loses_nothing(self):
        modes = ["copytruncate", "compress"]
        self.source("in", "in.log")
        for mode in modes:
            self.sink(mode, f"{mode}/app.log", topic="in", flush_interval="1ms")
        self.daemon.start()
        wanted = set()
        for round_number, mode in zip(range(100), itertools.cycle(modes)):
            self.append("in.log", text(round_number))
            wanted.update(lines(round_number))
            self.rotate(mode, round_number)
        wait_for(lambda: all(self.delivered(mode) == len(wanted) for mode in modes), "delivery", 60)
        for mode in modes:
            self.assertEqual(wanted - set(self.output(mode)), set(), mode)


if __name__ == "__main__":
    main()
