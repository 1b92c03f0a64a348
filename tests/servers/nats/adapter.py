# SPDX-License-Identifier: Apache-2.0
"""nats_source and nats_sink against Debian's nats-server, checked with libnats."""
import json
import os
from pathlib import Path

from tests.servers.nats.nkeys import Key
from tests.support import catalogue
from tests.support.catalogue import PASSWORD, ndjson, run, timed
from tests.support.catalogue_brokers import Broker, BrokerCase


class Server(Broker):
    def prepare(self):
        self.tls_port = self.port
        run("cc", "-O1", Path(__file__).with_name("client.c"), "-lnats", "-o", self.directory / "client")
        self.configure(f'jetstream {{store_dir: "{self.directory}"}}\nallow_non_tls: true\n'
                       f'tls {{cert_file: "{self.tls.cert}", key_file: "{self.tls.key}", ca_file: "{self.tls.ca}", verify: true, timeout: 60}}\n'
                       f'authorization {{timeout: 60, users: [{{user: sluice, password: "{PASSWORD}", permissions: {{publish: {{deny: denied}}}}}}]}}')

    def configure(self, text):
        (self.directory / "nats.conf").write_text(f'listen: "127.0.0.1:{self.port}"\n{text}\n')

    def command(self):
        return ["/usr/sbin/nats-server", "-c", "nats.conf"]

    def client(self, *words, stdin=""):
        return run(self.directory / "client", f"nats://sluice:{PASSWORD}@127.0.0.1:{self.port}", *words, stdin=stdin)

    def api(self, subject, **request):
        response = json.loads(self.client("request", f"$JS.API.{subject}", json.dumps(request) if request else ""))
        assert "error" not in response, response
        return response

    def add_stream(self, name, **options):
        self.api(f"STREAM.CREATE.{name}", name=name, **options)

    def count(self, stream):
        return self.api(f"STREAM.INFO.{stream}")["state"]["messages"]

    def publish(self, subject, rows):
        """Returns the seconds that libnats took."""
        lines = ndjson(rows)
        return timed(lambda: self.client("publish", subject, os.urandom(30).hex(), stdin=lines))


class Source(BrokerCase, catalogue.SourceCase):
    plugin, bulk_client, bench_rows = "nats_source", "libnats, fetch and ack", 100_000

    def create(self, **options):
        self.server.add_stream(self.name, **options)
        return self.connection() | {"stream": self.name}

    def connect(self, settings, options=""):
        # The crash test, which sets a rate limit, waits for redeliveries four times.
        super().connect(settings | ({"ack_wait": "1s"} if "rate_limit" in options else {}), options)

    def send(self, rows):
        self.server.publish(self.name, rows)

    def bulk(self, rows):
        self.send(rows)
        return timed(lambda: self.server.client("consume", self.name, len(rows)))

    def add_consumer(self, name, **config):
        self.server.api(f"CONSUMER.DURABLE.CREATE.{self.name}.{name}", stream_name=self.name, config={"durable_name": name, **config})

    def test_missing_stream_and_existing_consumers(self):
        self.expect_error(self.connection() | {"stream": "missing"}, "nats.no_stream")
        settings, rows = self.create(), [{"id": n, "text": ""} for n in range(50)]
        self.send(rows)
        self.add_consumer("lossy", ack_policy="explicit", max_deliver=1)
        self.expect_error(settings | {"consumer": "lossy"}, "max_deliver")
        self.add_consumer("small", ack_policy="explicit", max_ack_pending=10, max_batch=3)
        self.connect(settings | {"consumer": "small"})
        self.expect(rows)

    def test_a_stream_that_is_recreated_with_its_consumer_is_reported(self):
        rows = [{"id": n, "text": ""} for n in range(10)]
        self.connect(self.create())
        self.send(rows[:2])
        self.expect(rows[:2])
        self.daemon.stop()
        self.server.api(f"STREAM.UPDATE.{self.name}", name=self.name, max_msgs=100)
        self.server.stop()
        self.server.start()
        self.send(rows[2:3])
        self.daemon.start()
        self.wait(lambda: rows[2] in self.read(), "the message after the update")
        self.assertEqual(self.status()["conditions"], [])
        self.daemon.stop()
        self.server.api(f"STREAM.DELETE.{self.name}")
        self.create()
        self.add_consumer(f"sluice-{self.name}", ack_policy="explicit")
        self.send(rows[3:])
        self.daemon.start()
        self.wait_for_error("was replaced")

    def test_filtered_work_queue_and_a_deleted_consumer(self):
        rows = [{"id": n, "text": ""} for n in range(3)]
        self.connect(self.create(retention="workqueue", subjects=[self.name, f"{self.name}.other"]) | {"subject": self.name})
        self.send(rows[:1])
        self.server.publish(f"{self.name}.other", rows[2:])
        self.wait(lambda: self.server.count(self.name) == 1, "the acknowledgement")
        self.server.api(f"CONSUMER.DELETE.{self.name}.sluice-{self.name}")
        self.send(rows[1:2])
        self.expect(rows[:2])


class Sink(BrokerCase, catalogue.SinkCase):
    plugin, bulk_client, bench_rows, duplicates = "nats_sink", "libnats, async publish with IDs", 100_000, False
    poison = {"payload": "x" * 100_001}

    def create(self):
        self.server.add_stream(self.name, max_msg_size=100_000, allow_rollup_hdrs=True)
        return self.connection() | {"subject": self.name}

    def read(self):
        return [json.loads(line) for line in self.server.client("consume", self.name, self.server.count(self.name)).splitlines()]

    def bulk(self, rows):
        return self.server.publish(self.name, rows)

    def test_tls_mistakes(self):
        self.check_tls_mistakes()

    def test_denied_subject_and_missing_stream_move_no_offset(self):
        rows = [{"id": 1, "text": ""}]
        self.send(rows)
        self.expect_error(self.connection() | {"subject": "denied"}, "nats.access_denied")
        self.expect_error(self.connection() | {"subject": self.name}, "nats.no_stream")
        self.create()
        self.expect(rows)

    def test_keys_and_headers_never_become_commands(self):
        def with_header(name, value):
            return {"key": self.name, "payload": "", "headers": [{"name": name, "value": value}]}

        self.server.add_stream(self.name + "b", subjects=[self.name + ".b"])
        self.connect(self.create() | {"subject": "{key}", "allow_separators": True})
        good = [{"key": key, "payload": ""} for key in (self.name, self.name + ".b")] * 100
        bad = [{"key": key, "payload": ""} for key in (f"$JS.API.STREAM.PURGE.{self.name}", "a b", "a\r\nPING", "a.>", "a..b", "a" * 5000)]
        bad += [with_header("a", "b\r\nc: d"), with_header("a: b", "c")]
        self.deliver([*good, *bad, with_header("Nats-Rollup", "all"), with_header("a", "Nats-Rollup: all")])
        self.assertEqual((self.server.count(self.name), self.server.count(self.name + "b"), self.dead_lettered()), (102, 100, len(bad)))

    def test_token_nkey_and_jwt(self):
        directory = self.server.directory / self.name
        directory.mkdir()
        server = Server(directory)
        self.addCleanup(server.stop)
        operator, account, user = (Key(directory, kind) for kind in ("operator", "account", "user"))
        unlimited = {"subs": -1, "data": -1, "payload": -1}
        creds = directory / "user.creds"
        creds.write_text(f"\ufeff-----BEGIN NATS USER JWT-----\n{account.issue(user, **unlimited)}\n------END NATS USER JWT------\n\n"
                         f"-----BEGIN USER NKEY SEED-----\n{user.seed}\n------END USER NKEY SEED------\n", encoding="utf-8", newline="\r\n")
        trust = (f'operator: "{operator.issue(operator)}"\nresolver: MEMORY\n'
                 f'resolver_preload: {{{account.public}: "{operator.issue(account, limits=unlimited | {"conn": -1})}"}}')
        address = {"address": f"127.0.0.1:{server.port}"}
        for config, login in ((f'authorization {{token: "{PASSWORD}"}}', {"token": PASSWORD}),
                              (f"authorization {{users: [{{nkey: {user.public}}}]}}", {"credentials": user.seed}),
                              (trust, {"credentials": f"${{file:{creds}}}"})):
            server.stop()
            server.configure(config)
            server.start()
            self.expect_error(address, "nats.access_denied")
            self.connect(address | login)
            self.wait_until_running()
