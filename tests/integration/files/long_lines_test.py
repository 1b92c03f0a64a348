# SPDX-License-Identifier: Apache-2.0
"""A line that fits into a record arrives whole, and a line that a limit cuts, splits or skips is named."""
import gzip
import json
import re
import unittest
from pathlib import Path

from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

LONG = "x" * 1_500_000
TRACE = {"start_pattern": r"^\S", "timeout": "100ms"}


def container_log(*messages):
    """CRI's format, with each message in parts of 16 KiB."""
    return "".join(f"2026-01-01T00:00:00Z stdout {'P' if at + 16384 < len(text) else 'F'} {text[at:at + 16384]}\n"
                   for text in messages for at in range(0, len(text), 16384))


class LongLines(unittest.TestCase):
    def job(self, name, content, edition=3, **settings):
        daemon = self.enterContext(Daemon(BUILD))
        (daemon.root / name).write_bytes(content.encode() if isinstance(content, str) else content)
        daemon.deploy("job", f"edition = {edition}\n" + job_section("source", "file_source", paths=[f"../{name}"], **settings)
                      + job_section("sink", "file_sink", path="../out", format="raw"))
        return daemon

    def drain(self, daemon, code):
        return daemon.cli("run", "--until-drained", "--strict", code=code)

    def assert_has(self, daemon, text):
        self.assertTrue(text in daemon.read("out"), "the output lacks the whole record")

    def test_a_line_arrives_whole_in_every_edition(self):
        text = f"first\n{LONG}\n{'y' * 8_380_000}\nlast\n"
        for edition in (1, 2, 3):
            with self.subTest(edition):
                daemon = self.job("in.log", text, edition)
                self.assertIn("4 read, 4 delivered, 0 dead letters", self.drain(daemon, 0))
                self.assert_has(daemon, text)

    def test_a_record_arrives_whole_in_every_format(self):
        trace = "Error" + f"\n {LONG[:3000]}" * 500
        cases = [("in.jsonl", json.dumps({"text": LONG}) + "\n", {}, LONG),
                 ("in.json", json.dumps([{"text": LONG}], indent=1), {}, LONG),
                 ("in.csv", f'id,text\n1,"{LONG}\n{LONG}"\n', {}, f"{LONG}\\n{LONG}"),
                 ("in.log.gz", gzip.compress(f"{LONG}\n".encode()), {}, LONG),
                 ("utf16.log", f"{LONG}\n".encode("utf-16"), {}, LONG),
                 ("trace.log", trace + "\n", {"multiline": TRACE}, trace),
                 ("pod.log", container_log(LONG), {}, f"stdout F {LONG}")]
        for name, content, settings, expected in cases:
            with self.subTest(name):
                daemon = self.job(name, content, **settings)
                self.assertIn("1 read, 1 delivered, 0 dead letters", self.drain(daemon, 0))
                self.assert_has(daemon, expected)

    def test_a_huge_line_is_a_dead_letter_and_is_not_held_in_memory(self):
        daemon = self.job("in.log", "first\n").start()
        wait_for(lambda: daemon.delivered("job_sink") == 1, "the first line")

        def peak_mib():
            return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{daemon.process.pid}/status").read_text())[1]) >> 10

        with (daemon.root / "in.log").open("a") as file:
            file.write(LONG * 6 + "\nsecond\n")
        wait_for(lambda: daemon.delivered("job_sink") == 2, "the line after a long one")
        before = peak_mib()
        with (daemon.root / "in.log").open("a") as file:
            file.writelines([LONG] * 100 + ["\nlast\n"])
        wait_for(lambda: daemon.delivered("job_sink") == 3, "the line after a huge one")
        self.assertLess(peak_mib() - before, 120)
        self.assertEqual(daemon.stop(), 0)
        self.assertEqual(daemon.read("out"), "first\nsecond\nlast\n")
        self.assertRegex(self.drain(daemon, 1), r"(?s)2 dead letter\(s\) with record.too_large.*the last one has 150000000 bytes")

    def test_a_limit_that_changes_a_record_fails_a_strict_job(self):
        small = {"max_line_bytes": "20KiB"}
        lines = ["Error", *[" " + "y" * 9000] * 3]
        cases = [("cut.log", f"a\n{LONG}\n", small, "file.line_cut: .* were cut; the last one has 1500000 bytes and ends at byte 1500003"),
                 ("skip.log", f"a\n{LONG}\n", small | {"long_line": "skip"}, "file.line_too_long: .* were skipped"),
                 ("stop.log", f"a\n{LONG}\n", small | {"long_line": "stop"}, "the line at byte 2 is longer than max_line_bytes"),
                 ("cut.log.gz", gzip.compress(f"a\n{LONG}\n".encode()), small, "file.line_cut: .* were cut"),
                 ("row.csv", f"id,text\n1,{LONG}\n", small, "longer than max_line_bytes"),
                 ("value.json", json.dumps([{"text": LONG}], indent=1), small, "longer than max_line_bytes"),
                 ("size.log", "\n".join(lines) + "\n", small | {"multiline": TRACE}, "file.record_split: records that exceed `max_line_bytes`"),
                 ("count.log", "Error\n" + " at\n" * 1000, {"multiline": TRACE}, "file.record_split: records that exceed `multiline.max_lines`"),
                 ("parts.log", container_log("y" * 40_000), small, "file.record_split: records that exceed `max_line_bytes`"),
                 ("group.log", container_log(*lines), small | {"format": "container", "multiline": TRACE}, "file.record_split: .*`max_line_bytes`")]
        for name, content, settings, expected in cases:
            with self.subTest(name):
                self.assertRegex(self.drain(self.job(name, content, **settings), 1), expected)
        quoted = self.job("cell.csv", 'id,text\n1,"' + "a\n" * 1000 + '"\n', edition=1)
        self.assertRegex(self.drain(quoted, 1), "file.record_split: .* in a quoted cell")

    def test_a_group_above_the_record_limit_is_split_and_loses_nothing(self):
        lines = ["Error", *[" " + "y" * 99] * 90_000]
        for form, content in ("lines", "\n".join(lines) + "\n"), ("container", container_log(*lines)):
            with self.subTest(form):
                daemon = self.job("in.log", content, format=form, multiline=TRACE | {"max_lines": 100_000, "timeout": "1m"})
                self.assertIn("2 read, 2 delivered, 0 dead letters", self.drain(daemon, 1))
                self.assertEqual(daemon.read("out").count("y" * 99), 90_000)

    def test_a_split_container_message_is_not_blamed_on_its_writer(self):
        self.assertNotIn("file.partial_line", self.drain(self.job("in.log", container_log("y" * 40_000), max_line_bytes="20KiB"), 1))

    def test_records_that_just_reach_a_limit_raise_no_warning(self):
        daemon = self.job("in.log", "Error\n at\n at\n" + "y" * 100 + "\nNext\n", max_line_bytes="100B", multiline=TRACE | {"max_lines": 3})
        self.assertIn("3 read, 3 delivered", self.drain(daemon, 0))

    def test_a_daemon_keeps_the_warning_until_it_is_acknowledged(self):
        for rule, code in (("cut", "file.line_cut"), ("skip", "file.line_too_long")):
            with self.subTest(rule):
                daemon = self.job("in.log", "y" * 101 + "\nlast\n", max_line_bytes="100B", long_line=rule).start()
                wait_for(lambda: "last" in daemon.read("out"), "the last line", tolerate=(FileNotFoundError,))
                self.assertEqual(daemon.stop(), 0)
                daemon.start()
                wait_for(lambda: daemon.serving(["job_source"]), "the source")
                self.assertEqual([found["code"] for found in daemon.status("job_source")["conditions"]], [code])
                daemon.command("connector", "acknowledge", "job_source", code)
                wait_for(lambda: not daemon.status("job_source")["conditions"], "the end of the warning")


if __name__ == "__main__":
    main()
