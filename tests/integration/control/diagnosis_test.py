# SPDX-License-Identifier: Apache-2.0
"""`check`, `doctor`, `why` and `status` name what is wrong, with true times and counts."""
import json
import os
import re
import socket
import subprocess
import unittest

from tests.support.command_line import PROGRAM, main
from tests.support.demo import DemoDaemon
from tests.support.waiting import wait_for

# Without capabilities, root obeys file modes like any other user.
UNPRIVILEGED = ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] if os.geteuid() == 0 else []


class Diagnosis(unittest.TestCase):
    def setUp(self):
        self.daemon = DemoDaemon({})
        self.addCleanup(self.daemon.remove)
        self.root = self.daemon.root
        self.daemon.log_path = self.root / "daemon.out"  # the cases read *.log

    def connector(self, plugin, config, extra=""):
        head = f'key = "c"\ntype = "{plugin.split("_")[1]}"\nplugin = "{plugin}"\nstreams = [{{stream = "s", topic = "t"}}]\n'
        self.daemon.write("connectors.d/c.toml", f"{head}{extra}\n[plugin_config]\n{config}\n")

    def says(self, *arguments, code=0, prefix=UNPRIVILEGED):
        command = [*prefix, PROGRAM, *arguments, "--config", self.daemon.config]
        done = subprocess.run(command, capture_output=True, text=True, timeout=90, check=False)
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def start(self):
        self.daemon.start(wrapper=UNPRIVILEGED)

    def eventually(self, pattern, *arguments):
        wait_for(lambda: re.search(pattern, self.says(*arguments)), pattern, 30)

    def test_check_runs_the_plugins_own_validation(self):
        self.connector("http_sink", 'url = "localhost/events"')
        self.assertIn("c.toml:7:7: error: `plugin_config.url`", self.says("check", code=5))
        self.connector("http_sink", 'url = "http://localhost/"\nheaders = {X-A = "a\\r\\nX-B: b"}')
        self.assertIn("`plugin_config.headers", self.says("check", code=5))

    def test_check_rejects_settings_that_the_sink_does_not_support(self):
        for extra, message in (("workers = 2", "only one worker"), ('ordering = "key"', 'set ordering = "partition"')):
            self.connector("file_sink", f'path = "{self.root}/out"', extra)
            self.assertIn(message, self.says("check", code=5))

    def test_a_pattern_without_a_match_is_named(self):
        self.connector("file_source", 'paths = ["../misspelt/*.log"]')
        self.assertRegex(self.says("doctor"), "warning .*misspelt")
        self.start()
        self.eventually("warning: .*misspelt", "why", "c")
        self.assertRegex(self.says("doctor"), "warning .*misspelt")

    def test_an_unreadable_file_is_named(self):
        self.daemon.write("secret.log", "line\n")
        (self.root / "secret.log").chmod(0)
        self.connector("file_source", 'paths = ["../*.log"]')
        self.assertRegex(self.says("doctor", code=1), "secret.log.*Permission denied")
        self.start()
        self.eventually("secret.log.*Permission denied", "why", "c")
        self.assertNotIn("no records are waiting", self.says("why", "c"))
        self.assertRegex(self.says("doctor", code=1), "secret.log.*Permission denied")

    def test_a_failing_back_end_shows_its_attempts(self):
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.connector("http_sink", f'url = "http://127.0.0.1:{closed.getsockname()[1]}/"')
            self.start()
            self.eventually(r"(?s)connect attempts +[1-9].*next retry +\d", "why", "c")
            self.assertRegex(self.says("doctor", code=1), "connector c +FAILED")

    def test_a_response_that_ends_in_its_headers_is_an_error(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            server.settimeout(60)
            command = [PROGRAM, "consume", "s/t", "--server", f"http://127.0.0.1:{server.getsockname()[1]}"]
            with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as client:
                with server.accept()[0] as connection:
                    connection.recv(65536)
                    connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Ty")
                self.assertIn("closed before the end of the response headers", client.communicate(timeout=60)[1])
        self.assertNotEqual(client.returncode, 0)

    def test_a_read_only_output_names_the_systemd_settings(self):
        (self.root / "out").mkdir()
        self.connector("file_sink", 'path = "../out/lines"')
        read_only = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o ro tmpfs "$0" && exec "$@"', str(self.root / "out")]
        report = self.says("doctor", code=1, prefix=read_only)
        self.assertIn("ReadWritePaths", report)
        self.assertIn("PrivateTmp", report)

    def test_an_unreadable_data_directory_is_not_reported_as_a_missing_daemon(self):
        (self.root / "data").mkdir(mode=0)
        self.addCleanup((self.root / "data").chmod, 0o700)
        self.assertIn(f"{self.root}/data/http.port: Permission denied", self.says("topic", "list", code=1))

    def test_status_shows_plain_numbers_and_true_times(self):
        for number in range(12):
            self.daemon.write(f"{number}.log", "line\n")
        self.connector("file_source", 'paths = ["../*.log"]')
        self.start()
        self.eventually(r"open_files +12\n", "connector", "status", "c")
        self.eventually(r"running for ([2-9]|\d\d)s", "why", "c")

    def test_index_sync_is_a_topic_option_that_survives_a_restart(self):
        self.connector("null_sink", "")
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + "[defaults.topic]\nindex_sync = true\n")
        self.start()
        self.eventually("s/t", "topic", "list")
        self.says("topic", "create", "s/on", "--index-sync")
        self.says("topic", "create", "s/off")
        self.daemon.stop()
        self.start()
        for topic, expected in (("s/t", True), ("s/on", True), ("s/off", False)):
            self.assertIs(json.loads(self.says("topic", "describe", topic, "--json"))["options"]["index_sync"], expected)


if __name__ == "__main__":
    main()
