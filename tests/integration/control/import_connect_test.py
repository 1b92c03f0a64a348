# SPDX-License-Identifier: Apache-2.0
"""`sluice import connect`, with Kafka's file connectors."""
import json
import unittest

from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

MQTT = {"name": "meter", "connector.class": "MqttSource", "mqtt.server.uri": "tcp://127.0.0.1:1", "mqtt.topics": "a", "mqtt.username": "ann"}


class ImportConnect(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.folder = self.daemon.root / "connectors.d"
        self.sink = {"name": "out", "connector.class": "FileStreamSink", "topics": "lines", "file": f"{self.daemon.root}/out.txt"}

    def load(self, config, *options, code=0):
        return self.daemon.cli("import", "connect", "-", *options, code=code, stdin=config if isinstance(config, str) else json.dumps(config))

    def test_kafkas_quick_start_copies_a_file(self):
        self.daemon.write("in[1].txt", "one\n\ntwo \"é\"\r\n")
        self.load(f"name=local-file-source\nconnector.class=FileStreamSource\ntasks.max=1\nfile={self.daemon.root}/in[1].txt\ntopic=lines\n")
        self.load(self.sink)
        self.daemon.command("check")
        self.daemon.start()
        wait_for(lambda: self.daemon.delivered("out") == 3, "three lines")
        self.assertEqual(self.daemon.read("out.txt"), 'one\n\ntwo "é"\n')

    def test_a_refusal_names_its_key_and_writes_nothing(self):
        output = self.load({**self.sink, "transforms": "a", "transforms.a.type": "com.example.Mask", "note": "x"}, code=5)
        self.assertRegex(output, r"transforms\.a\.type +refused .*com\.example\.Mask")
        self.assertRegex(output, r"note +unknown")
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_a_setting_that_the_plugin_rejects_fails_the_import(self):
        self.assertIn("plugin_config.path", self.load({**self.sink, "file": "/a/"}, code=5))
        self.assertEqual(list(self.folder.iterdir()), [])

    def test_another_connector_is_never_replaced(self):
        self.load(self.sink)
        text = self.daemon.read("connectors.d/out.toml")
        self.assertIn("up to date", self.load(self.sink))
        self.assertIn("already exists", self.load({**self.sink, "topics": "other"}, code=1))
        (self.folder / "out.toml").rename(self.folder / "renamed.toml")
        self.assertIn("already defines", self.load(self.sink, code=1))
        self.assertEqual([file.read_text() for file in self.folder.iterdir()], [text])

    def test_a_password_is_neither_printed_nor_world_readable(self):
        config = {**MQTT, "mqtt.password": "hunter2$${x"}
        self.assertNotIn("hunter2", self.load(config, "--dry-run") + self.load(config, "--dry-run", "--json"))
        self.assertEqual(list(self.folder.iterdir()), [])
        self.assertNotIn("hunter2", self.load(config))
        self.assertEqual((self.folder / "meter.toml").stat().st_mode & 0o777, 0o640)

    def test_a_properties_file_of_secrets_is_read_by_the_daemon_and_may_be_missing_at_import(self):
        self.assertIn("cannot be resolved", self.load({**MQTT, "mqtt.password": f"${{file:{self.daemon.root}/secrets:mqtt}}"}))
        self.daemon.write("secrets", "other=1\n")
        self.assertIn("does not have this key", self.daemon.cli("check", code=5))
        self.daemon.write("secrets", "mqtt = hunter2\n")
        self.daemon.command("check")

    def test_a_stopped_connector_stays_stopped(self):
        self.load({"name": "out", "config": self.sink, "initial_state": "STOPPED"})
        self.assertIn("enabled = false", self.daemon.read("connectors.d/out.toml"))

    def test_malformed_and_oversized_files_are_refused(self):
        for text, problem in [("", "no connector.class"), ('{"name": ', "not valid JSON"), ("[" * 100_000, "not valid JSON"),
                              ("a=" + "x" * 300_000, "larger than 256 KiB"), ("connector.class=FileStreamSink", "--name")]:
            self.assertIn(problem, self.load(text, code=1))


if __name__ == "__main__":
    main()
