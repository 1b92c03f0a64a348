# SPDX-License-Identifier: Apache-2.0
"""Untidy input to the command line: encodings, endless input, typos and control characters."""
import gzip
import json
import subprocess
import unittest
from pathlib import Path

from tests.support.command_line import PROGRAM, main
from tests.support.demo import SINK_TOML, DaemonTest, DemoDaemon
from tests.support.waiting import wait_for

ENCODINGS = ("utf-8", "utf-8-sig", "utf-16", "utf-32")


class Produce(DaemonTest):
    def setUp(self):
        self.topic = "input/" + self.id().rsplit(".", 1)[1]
        self.daemon.run_json("topic", "create", self.topic)

    def payloads(self):
        return [json.loads(line)["payload"] for line in self.daemon.run("consume", self.topic)[1].splitlines()]

    def test_encodings_and_crlf_give_the_same_records(self):
        for encoding in ENCODINGS:
            self.daemon.run_json("produce", self.topic, "--lines", stdin="one\r\n\0\0上 two".encode(encoding))
            self.daemon.run_json("produce", self.topic, stdin='{"payload":"é"}\r\n\r\n'.encode(encoding))
        self.daemon.run_json("produce", self.topic, "--lines", "--encoding", "windows-1252", stdin=b"\x80\n")
        self.assertEqual(self.payloads(), ["one", "上 two", "é"] * len(ENCODINGS) + ["€"])

    def test_an_open_pipe_is_sent_promptly(self):
        command = [PROGRAM, "produce", self.topic, "--lines", "--config", self.daemon.config]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0) as producer:
            producer.stdin.write(b"a\nb")
            wait_for(lambda: self.payloads() == ["a"], "first line", 30)
            producer.stdin.write(b"c\n")
            wait_for(lambda: self.payloads() == ["a", "bc"], "second line", 30)
        self.assertEqual(producer.returncode, 0)

    def test_bad_input_names_its_cause(self):
        for arguments, stdin, cause in (
            (["--lines"], gzip.compress(b"one\n"), "gzip"),
            (["--lines", "/dev/zero"], b"", "base.limit"),
            (["--lines"], b"x" * (9 << 20), "base.limit"),
            (["--encoding", "klingon"], b"one\n", "klingon"),
            ([], b'{"level":"info"}\n', "--lines"),
            (["no\x1b[2J\nfile"], b"", r"no\x1b[2J\nfile"),
        ):
            code, _, err = self.daemon.run("produce", self.topic, *arguments, stdin=stdin)
            self.assertEqual(code, 1, err)
            self.assertIn(cause, err)
        self.assertEqual(self.payloads(), [])

    def test_state_import_refuses_endless_input(self):
        self.assertIn("exceeds the limit", self.daemon.run("state", "import", "numbers", "/dev/zero")[2])


class Offline(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)

    def check(self, contents, name="drain"):
        Path(self.daemon.root, f"connectors.d/{name}.toml").write_bytes(contents)
        return self.daemon.run("check")[:2]

    def test_config_and_referenced_files_may_be_in_any_unicode_encoding(self):
        referenced = Path(self.daemon.root, "topic")
        text = SINK_TOML.replace("random", f"${{file:{referenced}}}").replace("\n", "\r\n")
        for encoding in ENCODINGS:
            referenced.write_bytes("random\r\n".encode(encoding))
            code, out = self.check(text.encode(encoding))
            self.assertEqual(code, 0, out)

    def test_unusable_config_names_its_cause(self):
        deep = b"a." * 100_000 + b"a"
        for contents, cause in (
            (gzip.compress(SINK_TOML.encode()), "gzip"),
            (SINK_TOML.encode() + b"\0" * 100, "drain.toml:8:1: error: the file contains NUL"),
            (b"\n" + deep + b" = 1", "drain.toml:2:64: error: this key or value exceeds the nesting limit of 32"),
            (b"[" + b'"=".' * 100_000 + b"a]", "nesting limit"),
            (b'x = """a""""\n' + deep + b" = 1", "nesting limit"),
            (b"x = '\\' # it's\n" + deep + b" = 1", "nesting limit"),
            (b"a = " + b"[" * 100_000, "nesting limit"),
            (b"x = ['" + b"." * 99 + b"', " + b"1.5, " * 99 + b"] # " + b"[" * 99, "unknown key `x`"),
        ):
            code, out = self.check(contents)
            self.assertEqual(code, 5, out)
            self.assertIn(cause, out)

    def test_the_daemon_survives_a_deeply_nested_key(self):
        deep = "a." * 100_000 + "a = 1\n"
        self.daemon.start()
        self.daemon.write("connectors.d/deep.toml", deep)
        self.assertIn("nesting limit", "".join(self.daemon.run("reload")[1:]))
        self.assertTrue(self.daemon.is_ready())
        self.daemon.stop()
        Path(self.daemon.config).write_text(deep)
        code, out, err = self.daemon.run("run")
        self.assertEqual(code, 5, err)
        self.assertIn("nesting limit", out + err)

    def test_control_characters_in_a_file_name_are_escaped(self):
        for out in (self.check(b"=", name="a\x1b\nb")[1], self.daemon.run("doctor")[1]):
            self.assertIn(r"a\x1b\nb.toml", out)
            self.assertNotIn("\x1b", out)

    def test_a_typo_is_named_with_the_nearest_match(self):
        for arguments, message in (
            (["chekc"], "unknown command `chekc`; did you mean `check`?"),
            (["topic", "lsit"], "unknown command `lsit`; did you mean `list`?"),
            (["check", "--jsno"], "unknown option `--jsno`; did you mean `--json`?"),
            (["a\x1b\nb"], r"unknown command `a\x1b\nb`"),
        ):
            code, _, err = self.daemon.run(*arguments)
            self.assertEqual(code, 2)
            self.assertIn(message, err)


if __name__ == "__main__":
    main()
