# SPDX-License-Identifier: Apache-2.0
"""Logs are rotated and deleted while their source is paused. Run it under `unshare --map-root-user --mount`."""

import contextlib
import shutil
import signal
import subprocess
import time

from tests.integration.files.files_fixture import FilesTest
from tests.integration.files.rotation_test import MODES, lines, text
from tests.support.command_line import main
from tests.support.waiting import wait_for

LOST = "file.deleted_unread"
MIB = 1 << 20
LATE_SECONDS = 3.1  # the check leaves a source alone that has scanned within three seconds


class Pause(FilesTest):
    def setUp(self):
        super().setUp()
        self.keys = []
        self.volume = self.root / "logs"
        self.volume.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", self.volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.volume], check=True)

    def follow(self, key, pattern="app.log", **config):
        self.keys.append(key)
        self.append(f"logs/{key}/app.log", text(0))
        self.source(key, f"logs/{key}/{pattern}", **config)

    def start_and_pause(self):
        self.daemon.start()
        for key in self.keys:
            self.payloads_until(key, lines(0)[-1])
            self.daemon.command("connector", "pause", key)
        wait_for(lambda: all(self.daemon.status(key)["state"] == "paused" for key in self.keys), "the pause")

    def fill_volume(self):
        self.append("logs/other", bytes(10 * MIB))

    def rotate(self, round_number, keep):
        """Rotates each log, and writes the round to the new file."""
        time.sleep(0.02)  # generations are ordered by modification time
        for key in self.keys:
            self.logrotate(f"logs/{key}/app.log", [f"rotate {keep}", *MODES[key.removesuffix("_all")]])
            self.append(f"logs/{key}/app.log", text(round_number))

    def check(self):
        """Runs the periodic check now."""
        time.sleep(LATE_SECONDS)
        for key in self.keys:
            self.daemon.post(f"connectors/{key}/actions/check_resources")

    @contextlib.contextmanager
    def frozen(self):
        """Keeps the daemon from running a check."""
        self.daemon.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.daemon.process.send_signal(signal.SIGCONT)

    def resume_and_expect(self, rounds):
        for key in self.keys:
            self.daemon.command("connector", "resume", key)
        wanted = [line for number in rounds for line in lines(number)]
        for key in self.keys:
            with self.subTest(key=key):
                got = self.payloads_until(key, wanted[-1])
                self.assertEqual(got[::100], wanted[::100])
                self.assertEqual(got, wanted)

    def warnings(self, key):
        return {each["code"]: each["text"] for each in self.daemon.status(key)["conditions"] if each["severity"] != "info"}

    def assert_healthy(self):
        self.assertEqual({key: self.warnings(key) for key in self.keys}, {key: {} for key in self.keys})

    def assert_loss(self, key, message):
        wait_for(lambda: message in self.warnings(key).get(LOST, ""), f"the warning {message!r}")
        self.assertIn(LOST, self.daemon.run("status")[1])

    def test_deleted_generations_are_read_in_order(self):
        for mode in ("create", "compress", "delaycompress", "renamecopy", "copytruncate"):
            self.follow(mode, compression="auto")
            self.follow(f"{mode}_all", "app.log*", compression="auto")
        self.start_and_pause()
        for number in range(1, 5):
            self.rotate(number, keep=1)
            self.check()
            self.assert_healthy()
        self.resume_and_expect(range(5))
        self.assert_healthy()

    def test_daemon_checks_a_paused_source_by_itself(self):
        self.follow("compress")
        self.start_and_pause()
        self.rotate(1, keep=1)
        wait_for(lambda: 'name="open_files"} 2' in self.daemon.request("GET", "/metrics"), "the new file", 90)
        self.rotate(2, keep=0)
        self.resume_and_expect(range(3))
        self.assert_healthy()

    def test_kept_generations_raise_no_warning_on_a_full_volume(self):
        for mode in ("create", "compress", "delaycompress", "renamecopy"):
            self.follow(mode, compression="auto")
            self.follow(f"{mode}_all", "app.log*", compression="auto")
        self.fill_volume()
        self.start_and_pause()
        for number in range(1, 6):
            self.rotate(number, keep=9)
            if number < 4:
                self.check()
        self.resume_and_expect(range(6))
        self.assert_healthy()

    def test_deleted_generation_is_freed_and_reported_on_a_full_volume(self):
        self.follow("create")
        self.fill_volume()
        self.start_and_pause()
        self.rotate(1, keep=0)
        path = self.append("logs/create/app.log", "x" * MIB + "\n")
        size = path.stat().st_size
        self.check()
        self.assert_healthy()
        self.rotate(2, keep=0)
        used = shutil.disk_usage(self.volume).used
        self.check()
        self.assertLessEqual(shutil.disk_usage(self.volume).used, used - MIB)
        self.resume_and_expect([0, 2])
        self.assert_loss("create", f"{path} was deleted or moved away with {size} unread bytes")
        self.daemon.command("connector", "acknowledge", "create", LOST)
        wait_for(lambda: not self.warnings("create"), "the acknowledgement")

    def test_log_from_an_earlier_pause_stays_open_on_a_full_volume(self):
        self.follow("create")
        self.fill_volume()
        self.start_and_pause()
        self.rotate(1, keep=0)
        self.check()
        self.resume_and_expect(range(2))
        self.daemon.command("connector", "pause", "create")
        wait_for(lambda: self.daemon.status("create")["state"] == "paused", "the second pause")
        self.append("logs/create/app.log", text(2))
        self.rotate(3, keep=0)
        self.check()
        self.assert_healthy()
        self.resume_and_expect(range(4))

    def test_short_lived_files_raise_no_warning(self):
        self.follow("in", "*")
        self.daemon.start()
        self.append("logs/in/scratch", "seen\n")
        self.payloads_until("in", "seen")
        with self.frozen():
            for _ in range(3):
                self.append("logs/in/scratch", "temporary\n").unlink()
                backup = (self.volume / "in/app.log").rename(self.volume / "in/app.log~")
                self.append("logs/in/app.log", "saved\n")
                backup.unlink()
        self.payloads_until("in", "saved")
        self.assertNotIn("was written and deleted", self.daemon.log())
        self.assert_healthy()

    def test_closed_generation_is_reported_only_if_it_is_deleted(self):
        self.follow("in", "*.log", max_files=1, compression="auto")
        self.start_and_pause()
        for name in ("deleted", "compressed", "renamed"):
            self.append(f"logs/in/{name}.log", f"{name}\n")
        time.sleep(0.02)  # the newest file stays open
        self.append("logs/in/app.log", text(1))
        self.check()
        self.logrotate("logs/in/compressed.log", MODES["compress"])
        self.logrotate("logs/in/renamed.log", MODES["create"])
        self.check()
        self.assert_healthy()
        (self.volume / "in/deleted.log").unlink()
        self.daemon.command("connector", "resume", "in")
        for line in ("compressed", "renamed"):
            self.payloads_until("in", line)
        self.assert_loss("in", "deleted.log was deleted or moved away with 8 unread bytes")

    def test_generation_between_two_checks_is_reported(self):
        for mode in ("create", "compress", "renamecopy"):
            self.follow(mode, compression="auto")
        self.start_and_pause()
        with self.frozen():
            for number in range(1, 5):
                self.rotate(number, keep=1)
        self.resume_and_expect([0, 3, 4])
        for key in self.keys:
            self.assert_loss(key, f"{key}/app.log was written and deleted before the source could open it; 2 files were lost")

    def test_deleted_unread_archive_is_reported(self):
        self.follow("compress")
        self.start_and_pause()
        with self.frozen():
            self.rotate(1, keep=1)
            self.rotate(2, keep=1)
        self.check()
        self.assertEqual(list(self.warnings("compress")), ["file.unread_archive"])
        self.rotate(3, keep=1)
        self.resume_and_expect([0, 2, 3])
        self.assert_loss("compress", f"app.log.1.gz was deleted or moved away with {len(text(1))} unread bytes")

    def test_restart_reports_a_deleted_generation_that_was_open(self):
        self.follow("create")
        self.start_and_pause()
        self.rotate(1, keep=0)
        self.check()
        self.rotate(2, keep=0)
        self.daemon.stop()
        self.daemon.start()
        self.assert_loss("create", f"with {len(text(1))} unread bytes")


if __name__ == "__main__":
    main()
