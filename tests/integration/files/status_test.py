# SPDX-License-Identifier: Apache-2.0
"""What check, doctor and why say about files. Restrictions are set up in a private user namespace."""

import subprocess

from tests.integration.files.files_fixture import FilesTest
from tests.support.command_line import main
from tests.support.waiting import wait_for


class Status(FilesTest):
    def confined(self, setup):
        """The wrapper that runs `setup` and then its arguments without capabilities."""
        script = f'{setup} && exec setpriv --bounding-set=-all "$@"'
        return ["unshare", "--map-root-user", "--mount", "sh", "-c", script, "sh"]

    def start_confined(self, setup="true"):
        self.daemon.start(wrapper=self.confined(setup))

    def failing_doctor(self, setup="true"):
        done = subprocess.run(self.confined(setup) + self.daemon.command_line("doctor"), cwd=self.root,
                              capture_output=True, text=True, timeout=60, check=False)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        return done.stdout + done.stderr

    def why(self):
        return self.daemon.run("connector", "why", "in")[1]

    def test_unreadable_file_is_named_until_it_is_readable(self):
        path = self.append("in/secret.log", "line\n")
        path.chmod(0)
        self.source("in", "in/*.log")
        message = f"{path}: Permission denied"
        self.assertIn(message, self.failing_doctor())
        self.start_confined()
        wait_for(lambda: message in self.why(), "condition", 30)
        self.assertIn(message, self.failing_doctor())
        path.chmod(0o600)
        self.assertEqual(self.payloads_until("in", "line"), ["line"])
        wait_for(lambda: message not in self.why(), "cleared condition", 30)

    def test_missing_directory_and_partial_line_are_named(self):
        self.source("in", "misspelt/*.log")
        self.assertIn("misspelt does not exist", self.daemon.run("doctor")[1])
        self.daemon.start()
        wait_for(lambda: "misspelt does not exist" in self.why(), "condition", 30)
        self.append("misspelt/app.log", "half")
        wait_for(lambda: "app.log (4 bytes) is waiting" in self.why(), "partial line", 30)
        self.assertNotIn("does not exist", self.why())

    def test_read_only_output_names_the_systemd_setting(self):
        self.sink("out", "out/app.log")
        self.assertIn("ReadWritePaths", self.failing_doctor("mount -t tmpfs -o ro none out"))

    def test_sources_share_half_of_the_descriptor_limit(self):
        keys = ("a", "b", "c")
        for key in keys:
            for number in range(400):
                self.append(f"{key}/{number}.log", f"{key} {number}\n")
            self.source(key, f"{key}/*.log")
        self.daemon.start(wrapper=("prlimit", "--nofile=1024:1024"))
        wait_for(lambda: self.daemon.serving(keys), "the sources")
        wait_for(lambda: all(self.daemon.status(key)["source"]["appended"] == 400 for key in keys), "every line")

        def open_files():
            text = self.daemon.request("GET", "/metrics")
            return [float(line.split()[-1]) for line in text.splitlines() if 'name="open_files"' in line]
        wait_for(lambda: len(open_files()) == 3 and max(open_files()) <= 512 // 3, "equal shares")
        for key in keys:
            for number in range(400):
                self.append(f"{key}/{number}.log", "more\n")
        wait_for(lambda: all(self.daemon.status(key)["source"]["appended"] == 800 for key in keys), "the lines of closed files")
        self.assertNotIn("Too many open files", self.daemon.log())

    def test_source_polls_without_inotify(self):
        self.append("in/app.log", "one\n")
        self.source("in", "in/*.log")
        self.start_confined("echo 0 > /proc/sys/user/max_inotify_instances")
        wait_for(lambda: "polling once a second" in self.why(), "warning", 30)
        self.append("in/app.log", "two\n")
        self.assertEqual(self.payloads_until("in", "two"), ["one", "two"])

    def test_paths_are_relative_to_the_connector_file(self):
        self.append("in/app.log", "one\n")
        output = self.append("out.txt", "")
        self.connector("in", "file_source", paths=["../in/*.log"])
        self.connector("out", "file_sink", topic="in", path="../out.txt", format="raw")
        self.daemon.start()
        self.assertEqual(wait_for(output.read_text, "output", 30), "one\n")

    def test_check_rejects_an_unknown_encoding(self):
        self.source("in", "in/*.log", encoding="klingon")
        code, out, err = self.daemon.run("check")
        self.assertNotEqual(code, 0)
        self.assertIn('unknown encoding "klingon"', out + err)


if __name__ == "__main__":
    main()
