# SPDX-License-Identifier: Apache-2.0
"""What the Redis, MQTT, NATS and AMQP adapters share."""
from tests.support.catalogue import PASSWORD, Case, Json
from tests.support.server import Server


class Broker(Server):
    tls_port: int  # requires a client certificate


class BrokerCase(Case):
    server: Broker
    conformance_program = "queue_connectors_test"

    def connection(self) -> Json:
        return {"address": f"127.0.0.1:{self.server.port}", "username": "sluice", "password": PASSWORD}

    def with_tls(self, settings: Json, ca: str) -> Json:
        tls = {"enabled": True, "ca_file": ca, "cert_file": self.server.tls.client_cert, "key_file": self.server.tls.client_key}
        return settings | {"address": f"127.0.0.1:{self.server.tls_port}", "tls": tls}

    def expect_error(self, settings: Json, text: str) -> None:
        self.connect(settings)
        self.wait_for_error(text)
        self.assertEqual((self.progress(), self.dead_lettered()), (0, 0))

    def check_tls_mistakes(self) -> None:
        """Checks a sink with a host name that the certificate lacks, a missing file, and the system's CAs."""
        settings = self.create()
        trusted = self.with_tls(settings, self.server.tls.ca)
        rows = [{"id": 1, "text": "x" * 90_000}]
        self.send(rows)
        self.expect_error(trusted | {"address": f"127.1:{self.server.tls_port}"}, "certificate verify failed")
        self.expect_error(self.with_tls(settings, str(self.server.directory / "missing.pem")), "cannot ")
        self.expect_error(self.with_tls(settings, ""), "certificate verify failed")
        self.connect(trusted)
        self.expect(rows)

    def test_conformance(self) -> None:
        assert self.server.process
        suite = self.plugin.title().replace("_", "")
        self.gtest(self.conformance_program, f"--gtest_filter=*{suite}*", SLUICE_TEST_PID=self.server.process.pid)
