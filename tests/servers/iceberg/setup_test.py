# SPDX-License-Identifier: Apache-2.0
"""iceberg_sink's settings, certificates and credentials, and the limits on what a catalog may choose."""
import ssl
import sys

from tests.servers.iceberg.job import SinkCase
from tests.servers.iceberg.servers import CommitProxy, shared_catalog
from tests.support.certificates import make_certificate, write_certificate
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector_file
from tests.support.daemon import Daemon


class Setup(SinkCase):
    def check(self, daemon, command="check", **settings):
        daemon.deploy("lake", connector_file("lake", "iceberg_sink", 'topic = "events"', **shared_catalog().settings("unused") | settings))
        code, out, err = daemon.run(command)
        self.assertNotEqual(code, 0, out)
        return out + err

    def test_check_names_what_to_install(self):
        daemon = self.enterContext(Daemon(BUILD))
        daemon.write("sluice.toml", daemon.read("sluice.toml") + f'python = "{sys.executable}"\n')
        self.assertIn("pip install", self.check(daemon))

    def test_check_names_a_bad_setting(self):
        for name, value in {"table": "a.b", "partition_by": ["week(at)"], "columns.a": "varchar", "url": "localhost", "namespace": "a..b",
                            "acknowledge_gaps_before": "today", "tables.a.partition_by": ["week(at)"], 'tables."a.b".columns.a': "int",
                            "s3.secret_access_key": ""}.items():
            with self.subTest(name):
                self.assertIn(name.removeprefix("s3.").split(".")[0], self.check(self.daemon, **{name: value}))

    def test_the_catalog_needs_a_trusted_certificate_and_the_token(self):
        certificate, key = self.daemon.root / "certificate.pem", self.daemon.root / "key.pem"
        ca, ca_key = make_certificate(self.daemon.root, "ca")  # without keyUsage, as `openssl req -x509` makes it
        write_certificate(certificate, key, "test", "-CA", ca, "-CAkey", ca_key)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        proxy = self.enterContext(CommitProxy(tls, token="right-token"))
        trusted = {"url": proxy.url, "tls.ca_file": ca}
        self.assertIn("certificate verify failed", self.check(self.daemon, "doctor", url=proxy.url))
        other_ca, _ = make_certificate(self.daemon.root, "other")
        self.assertIn("certificate verify failed", self.check(self.daemon, "doctor", **trusted | {"tls.ca_file": other_ca}))
        self.assertIn("refused the request", self.check(self.daemon, "doctor", token="wrong-token", **trusted))
        signed = {"rest.sigv4-enabled": "true", "rest.signing-region": "eu-west-1", "client.access-key-id": "id", "client.secret-access-key": "key"}
        signing = {f'properties."{name}"': value for name, value in signed.items()}
        self.assertIn("refused the request", self.check(self.daemon, "doctor", **signing, **trusted))
        self.start(token="right-token", **trusted)
        self.write_numbers(0, 1)
        self.assertEqual(self.table.values("n"), [0])

    def test_the_catalog_cannot_choose_code_or_replace_the_storage_settings(self):
        proxy = self.enterContext(CommitProxy())
        proxy.properties = {"py-io-impl": "absent.FileIO", "s3.endpoint": proxy.url, "s3.access-key-id": "other", "s3.session-token": "other",
                            "auth": {"type": "custom", "impl": "absent.Manager"}}
        self.start(url=proxy.url)
        self.write_numbers(0, 1)
        self.table.catalog.request("POST", self.table.path, {"requirements": [], "updates": [
            {"action": "set-properties", "updates": {"write.py-location-provider.impl": "absent.Provider"}}]})
        self.write_numbers(1, 2)
        self.assertEqual((self.table.values("n"), self.status()["last_error"]), ([0, 1], None))

    def test_a_local_location_is_refused(self):
        self.start(**{'table_properties."write.data.path"': f"file://{self.daemon.root}/local"})
        self.produce({"n": 0})
        self.wait(lambda: "only S3" in (self.status()["last_error"] or {}).get("text", ""), "the error")
        self.assertFalse((self.daemon.root / "local").exists())

    def test_a_wrong_storage_key_is_retried_and_not_shown(self):
        self.start(s3__secret_access_key="wrong-secret")
        self.produce({"n": 0})
        self.wait(lambda: (self.status()["last_error"] or {}).get("code") == "iceberg.storage", "the error")
        self.assertNotIn("wrong-secret", self.daemon.log())
        self.start()
        self.settle()
        self.assertEqual((self.table.values("n"), self.conditions()), ([0], {}))


if __name__ == "__main__":
    main()
