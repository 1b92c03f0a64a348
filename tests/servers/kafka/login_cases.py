# SPDX-License-Identifier: Apache-2.0
"""SCRAM, OAUTHBEARER and MSK IAM. kafka_test.py runs these cases."""
import base64
import ctypes
import json
import os
import shutil
import subprocess
import time
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

from tests.servers.kafka.kafka_case import CURRENT_LIBRDKAFKA, MSK_SIGNER, KafkaCase
from tests.servers.kafka.oidc_provider import CLIENT_SECRET, OidcProvider
from tests.servers.kafka.sasl_gateway import SaslGateway
from tests.support.command_line import BUILD
from tests.support.kafka_broker import PASSWORD, USER
from tests.support.quiet_server import QuietHandler, QuietServer

AWS_SECRET = "made-up/secret+key"


def presigned_request(token):
    url = urlsplit(base64.urlsafe_b64decode(token + "=" * (-len(token) % 4)).decode())
    return {**dict(parse_qsl(url.query)), "url": url._replace(query="").geturl(), "User-Agent": "any"}


class ContainerAgent(QuietServer):
    """Issues made-up AWS credentials that last four seconds. The session token ends with their expiry."""

    def __init__(self):
        class Handler(QuietHandler):
            def do_GET(self):
                expires = int(time.time()) + 4
                body = json.dumps({"AccessKeyId": "ASIAMADEUP", "SecretAccessKey": AWS_SECRET, "Token": f"made/up+token=={expires}",
                                   "Expiration": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(expires))})
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body.encode())

        super().__init__(Handler)


class Login(KafkaCase):
    def serve(self, server):
        self.addCleanup(server.stop)
        return server

    def mirror(self, name, settings, listener):
        self.produce(name, b"key|first\n", "-K|")
        return (self.connector("source", "in", f'topics = ["{name}"]\n{self.tls}{settings}', listener)
                | self.connector("sink", "out", f'topic = "{name}.copy"\n{self.tls}{settings}', listener))

    def assert_next_record_is_mirrored(self, name):
        self.produce(name, b"key|next\n", "-K|")
        self.assert_mirrored(name, f"{name}.copy")

    def test_scram_works_after_the_command_that_the_hint_names(self):
        self.prepare(self.mirror("scram", f'sasl.mechanism = "SCRAM-SHA-256"\nusername = "{USER}"\npassword = "{PASSWORD}"\n'
                                 "connect.max_attempts = 1", "SASL_SSL"))
        if ctypes.CDLL("librdkafka.so.1").rd_kafka_version() < 0x02060100 and not Path(BUILD, "lib/sluice/lib/librdkafka.so.1").exists():
            self.assertIn("run `sudo sluice-librdkafka install`", self.daemon.output("doctor"))
        programs = self.daemon.root / "bin"
        programs.mkdir()
        for name in ("sluice", "sluice-plugin-host", "sluice-librdkafka"):
            shutil.copy(Path(BUILD, "bin", name), programs)
        subprocess.run([programs / "sluice-librdkafka", "install"], check=True, stdout=subprocess.DEVNULL)
        self.daemon.build = self.daemon.root
        self.daemon.deploy("out", 'isolation = "process"\n' + self.daemon.read("connectors.d/out.toml"))
        self.daemon.start()
        self.assert_mirrored("scram", "scram.copy")

    def test_a_download_with_the_wrong_checksum_is_not_installed(self):
        self.prepare({})
        command, cache = Path(BUILD, "bin/sluice-librdkafka"), {**os.environ, "XDG_CACHE_HOME": str(self.daemon.root)}
        wheel = Path(subprocess.check_output([command, "--help"], env=cache, text=True).splitlines()[-1].strip())
        wheel.parent.mkdir(parents=True)
        wheel.write_text("truncated")
        done = subprocess.run([command, "install", self.daemon.root], env=cache, capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, list(self.daemon.root.glob("lib/sluice/lib/*"))), (1, []))
        self.assertIn("wrong checksum", done.stderr)

    def assert_oidc_tokens_are_renewed(self, name, **variables):
        provider = self.serve(OidcProvider(self.signing_key, lifetime=3))
        self.start(self.mirror(name, provider.settings(), "OIDC"), **variables)
        self.assert_mirrored(name, f"{name}.copy")
        expiry = max(provider.expiries)
        self.wait(lambda: time.time() > expiry, "the end of the first tokens, while the sink is idle")
        self.assert_next_record_is_mirrored(name)
        self.assertNotIn("invalid_token", self.daemon.log())
        return provider

    def test_oidc_tokens_are_renewed_also_after_an_outage_of_the_endpoint(self):
        provider = self.assert_oidc_tokens_are_renewed("oidc")
        provider.down = True
        self.assertIn("503", self.condition("out", "kafka.token_renewal")["text"])
        expiry = max(provider.expiries)
        self.wait(lambda: time.time() > expiry, "the end of all tokens")
        provider.down = False
        self.assert_next_record_is_mirrored("oidc")
        self.wait(lambda: not self.daemon.status("out")["conditions"], "the end of the warning")
        self.assertEqual(self.daemon.stop(), 0)
        self.assertNotRegex(self.daemon.log(), f"{CLIENT_SECRET}|eyJ")

    def test_oidc_with_the_current_librdkafka(self):
        self.assert_oidc_tokens_are_renewed("oidc-current", **CURRENT_LIBRDKAFKA)

    def test_doctor_names_the_fault_of_a_token_login(self):
        provider = self.serve(OidcProvider(self.signing_key, lifetime=600))
        self.admin.create_topic("tokens")
        cases = {"fixed": (f'token = "{self.signing_key.token(int(time.time()) + 600)}"', "opened successfully"),
                 "secret": (provider.settings(secret="outdated"), "cannot get an OAuth2 token"),
                 "audience": (provider.settings(scope="other"), "invalid_token")}
        self.prepare({key: self.connector("sink", key, f'topic = "tokens"\nconnect.max_attempts = 1\n{self.tls}{login}', "OIDC")[key]
                      for key, (login, _) in cases.items()})
        report = self.daemon.output("doctor")
        for key, (_, finding) in cases.items():
            self.assertRegex(report, f"connector {key} .*{finding}")

    def test_sasl_extensions_reach_the_server(self):
        self.serve(SaslGateway(self.broker, lambda fields: fields == {"auth": "Bearer t0ken", "logicalCluster": "lkc-1", "identityPoolId": "p-2"}))
        self.start(self.mirror("pool", 'token = "t0ken"\nsasl.extensions = { logicalCluster = "lkc-1", identityPoolId = "p-2" }', "GATEWAY"))
        self.assert_mirrored("pool", "pool.copy")

    def test_msk_tokens_equal_those_of_the_aws_signer_and_follow_expiring_credentials(self):
        tokens, expired = [], []

        def expiry_of(token):
            return int(presigned_request(token)["X-Amz-Security-Token"].rpartition("=")[2])

        def accepts(fields):
            token = fields["auth"].removeprefix("Bearer ")
            (tokens if time.time() < expiry_of(token) else expired).append(token)
            return token in tokens

        gateway, agent = self.serve(SaslGateway(self.broker, accepts)), self.serve(ContainerAgent())
        self.start(self.mirror("msk", 'sasl.mechanism = "AWS_MSK_IAM"\n'
                               f'aws = {{ region = "eu-west-1", provider = "container", container_url = "{agent.url}" }}', "GATEWAY"))
        self.assert_mirrored("msk", "msk.copy")
        expiry = expiry_of(tokens[-1])
        self.wait(lambda: time.time() > expiry, "the end of the first credentials")
        gateway.disconnect_all()
        self.assert_next_record_is_mirrored("msk")
        self.assertEqual(expired, [])
        self.assertGreater(expiry_of(tokens[-1]), expiry)

        self.assertRegex(tokens[-1], r"^[\w-]+$")
        ours = presigned_request(tokens[-1])
        theirs = subprocess.check_output(["/usr/bin/python3", "-P", Path(__file__).with_name("msk_token.py"), "eu-west-1", ours["X-Amz-Date"],
                                          "ASIAMADEUP", AWS_SECRET, ours["X-Amz-Security-Token"]], env={"PYTHONPATH": MSK_SIGNER}, text=True)
        self.assertEqual(ours, presigned_request(theirs.strip()))
