# SPDX-License-Identifier: Apache-2.0
"""A change to the configuration either takes effect at a reload, or is named in the output and the metrics."""
import http.client
import shutil
import signal
import ssl
import unittest
from pathlib import Path

from tests.support.certificates import make_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.metrics import parse_metrics
from tests.support.ports import reserve_port
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

WATCH = '[reload]\nwatch = true\ninterval = "100ms"'
REJECTED = 'sluice_connector_config_rejected{connector="out"}'
SUCCESSFUL = "sluice_config_last_reload_successful"
CHANGED = "sluice_config_changed_files"
SHOP = """import pathlib
import sluice

class Keys(sluice.Settings):
    identity: pathlib.Path = sluice.setting("A credential.")
    trusted: list[pathlib.Path] = sluice.setting("Credentials.")
    journal: pathlib.Path = sluice.setting("An output.")

class Shop(sluice.ChunkedSink[Keys]):
    def push(self, batch, records):
        with self.settings.journal.open("ab") as file:
            file.writelines(record.payload for record in records)
"""


class Accepting(QuietHandler):
    def do_HEAD(self):
        self.answer(200)

    def do_POST(self):
        self.read_body()
        self.answer(200, {"Connection": "close"})


class ConfigurationChanges(unittest.TestCase):
    def prepare(self, settings=""):
        self.daemon = self.enterContext(Daemon(BUILD, settings=settings))
        self.root = self.daemon.root

    def start(self, key, text):
        self.daemon.deploy(key, text)
        self.daemon.start()
        wait_for(lambda: self.daemon.serving([key]), key)

    def metrics(self, *names):
        samples = parse_metrics(self.daemon.request("GET", "/metrics"))
        return [samples[name] for name in names]

    def actions(self):
        return [row["action"] for row in self.daemon.post("reload")["connectors"]]

    def produce(self, payload):
        self.daemon.post("topics/s/t/records", payload=payload)

    def webhook(self, directory):
        self.port = reserve_port()
        tls = f'tls = {{ cert_file = "../{directory}/tls.pem", key_file = "../{directory}/tls.key" }}'
        return connector("hook", "webhook_source", "s/t", config=f"port = {self.port}\n{tls}")

    def new_pair(self, directory):
        (self.root / directory).mkdir()
        return make_certificate(self.root / directory, "tls")

    def await_certificate(self, certificate):
        def is_served():
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=10, context=ssl.create_default_context(cafile=certificate))
            try:
                connection.connect()
            finally:
                connection.close()
            return True
        wait_for(is_served, f"the certificate {certificate}", tolerate=(OSError,))

    def test_a_reload_restarts_a_sink_whose_ca_file_changed(self):
        self.prepare()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*make_certificate(self.root, "ca"))
        server = QuietServer(Accepting, context)
        self.addCleanup(server.stop)
        self.start("out", connector("out", "http_sink", "s/t", config=f'url = "{server.url}"\ntls.ca_file = "../ca.pem"'))
        (self.root / "ca.pem").touch()
        self.assertEqual(self.actions(), ["unchanged"])
        context.load_cert_chain(*make_certificate(self.root, "ca"))
        self.assertEqual(self.metrics(CHANGED), [1])
        self.assertEqual(self.actions(), ["changed"])
        self.produce("after")
        wait_for(lambda: self.daemon.delivered("out") == 1, "a delivery with the new CA")
        self.assertEqual((self.metrics(CHANGED), self.actions()), ([0], ["unchanged"]))

    def test_a_reload_watches_every_declared_path_that_holds_a_credential(self):
        self.prepare()
        self.daemon.write("shop.py", SHOP)
        self.daemon.write("journal", "first\n")

        def renew_der():
            (self.root / "ca.bin").write_bytes(ssl.PEM_cert_to_DER_cert(Path(make_certificate(self.root, "other")[0]).read_text()))

        make_certificate(self.root, "me")
        renew_der()
        paths = 'identity = "../me.pem"\ntrusted = ["../ca.bin"]\njournal = "../journal"'
        self.start("out", connector("out", "shop_sink", "s/t", config=paths).replace("shop_sink", str(self.root / "shop.py")))
        self.produce("second")
        wait_for(lambda: self.daemon.delivered("out") == 1, "the record")
        self.assertEqual((self.metrics(CHANGED), self.actions()), ([0], ["unchanged"]))
        for renew in renew_der, lambda: make_certificate(self.root, "me"):
            renew()
            self.assertEqual((self.metrics(CHANGED), self.actions(), self.actions()), ([1], ["changed"], ["unchanged"]))

    def test_a_half_replaced_certificate_leaves_the_listener_running(self):
        self.prepare()
        old, new = self.new_pair("old"), self.new_pair("new")
        live = shutil.copytree(self.root / "old", self.root / "live")
        self.start("hook", self.webhook("live"))
        whole = self.daemon.read("new/tls.pem")
        for text, problem in ("", "empty"), (whole[:200], "truncated"), (whole, "does not match"):
            self.daemon.write("live/tls.pem", text)
            self.assertRegex(self.daemon.cli("reload", code=5), f"(?s)invalid edit ignored.*{problem}")
            self.await_certificate(old[0])
        shutil.copy(new[1], live)
        self.assertEqual(self.actions(), ["changed"])
        self.await_certificate(new[0])

    def test_watching_follows_each_rotation_of_a_kubernetes_secret(self):
        self.prepare(WATCH)
        pairs = [self.new_pair(f"..{number}") for number in range(3)]
        (self.root / "..data").symlink_to("..0")
        self.start("hook", self.webhook("..data"))
        for number in 1, 2:
            (self.root / "..data_tmp").symlink_to(f"..{number}")
            (self.root / "..data_tmp").rename(self.root / "..data")
            self.await_certificate(pairs[number][0])
        wait_for(lambda: self.daemon.log().count("connector hook changed") == 2, "one restart for each rotation")

    def test_sighup_applies_an_imported_schema_and_a_growing_output_restarts_nothing(self):
        self.prepare()
        inner = 'syntax = "proto3"; message Inner {{ string {} = 1; }}'
        self.daemon.write("inner.proto", inner.format("before"))
        self.daemon.write("outer.proto", 'syntax = "proto3"; import "inner.proto"; message Outer { Inner inner = 1; }')
        decoded = 'input_format = { type = "protobuf", schema = "../outer.proto", message = "Outer" }'
        self.start("out", connector("out", "file_sink", "s/t", decoded, 'path = "../out"\nformat = "raw"'))
        self.produce("\n\x03\n\x01x")
        wait_for(lambda: self.daemon.delivered("out") == 1, "the first record")
        self.assertEqual(self.actions(), ["unchanged"])
        self.daemon.write("inner.proto", inner.format("after"))
        self.daemon.process.send_signal(signal.SIGHUP)
        self.daemon.wait_for_log("connector out changed")
        self.produce("\n\x03\n\x01x")
        wait_for(lambda: self.daemon.delivered("out") == 2, "the second record")
        self.assertEqual(self.daemon.read("out").splitlines(), ['{"inner":{"before":"x"}}', '{"inner":{"after":"x"}}'])

    def test_show_and_the_metrics_tell_the_file_from_what_runs(self):
        self.prepare()
        running, edited = (connector("out", "null_sink", "s/t", f'stall_after = "{time}"') for time in ("11s", "22s"))
        self.start("out", running)
        self.assertEqual(self.daemon.run("connector", "show", "out")[2], "")
        self.assertEqual(self.metrics(CHANGED, REJECTED, SUCCESSFUL), [0, 0, 1])

        self.daemon.deploy("out", edited)
        self.daemon.cli("reload", "--dry-run")
        self.assertRegex(self.daemon.cli("connector", "show", "out"), "(?s)11s.*the file has changed")
        self.assertEqual(self.metrics(CHANGED, REJECTED, SUCCESSFUL), [1, 0, 1])
        self.daemon.deploy("out", "key = ")
        self.daemon.cli("reload", code=5)
        self.assertRegex(self.daemon.cli("connector", "show", "out"), r"(?s)11s.*was rejected.*out\.toml:1")
        self.assertEqual(self.metrics(CHANGED, REJECTED, SUCCESSFUL), [0, 1, 0])

        # Undoing the edit changes no connector, and must still end the alert.
        self.daemon.deploy("out", running)
        self.assertEqual(self.actions(), ["unchanged"])
        self.assertEqual(self.metrics(CHANGED, REJECTED, SUCCESSFUL), [0, 0, 1])
        (self.root / "connectors.d/out.toml").rename(self.root / "connectors.d/renamed.toml")
        self.assertIn("11s", self.daemon.cli("connector", "show", "out"))
        self.assertEqual(self.metrics(CHANGED), [2])

    def test_a_failed_connector_keeps_its_metrics(self):
        self.prepare()
        self.daemon.deploy("out", connector("out", "null_sink", "s/t", "workers = -1"))
        self.daemon.start()
        self.assertEqual(self.metrics('sluice_connector_state{connector="out",state="error"}', REJECTED, SUCCESSFUL), [1, 1, 0])

    def test_settings_that_need_a_restart_are_named(self):
        self.prepare()
        self.daemon.start()
        original = self.daemon.read("sluice.toml")
        edits = '[log]\nlevel = "debug"\n[recovery]\nscrub_rate = "16MiB"\n[defaults.restart]\nenabled = false\n'
        self.daemon.write("sluice.toml", f"shards = 3\n{original}{edits}")
        for _ in range(2):
            self.assertRegex(self.daemon.cli("reload"), r"restart the daemon to apply .*: `log\.level`, `shards`\n")
        self.assertEqual(self.metrics("sluice_config_restart_required", SUCCESSFUL), [2, 1])
        self.daemon.write("sluice.toml", "shards =")
        self.daemon.post("reload")
        self.assertEqual(self.metrics(SUCCESSFUL), [0])
        self.daemon.write("sluice.toml", original)
        self.assertNotIn("restart", self.daemon.cli("reload"))
        self.assertEqual(self.metrics("sluice_config_restart_required", SUCCESSFUL), [0, 1])
        self.assertIn("standalone", self.daemon.cli("connector", "move", "out", "n2", code=1))


if __name__ == "__main__":
    main()
