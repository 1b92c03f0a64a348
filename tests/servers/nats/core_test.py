# SPDX-License-Identifier: Apache-2.0
"""Core NATS, on a server without JetStream whose user may use no inbox."""
import json
import os
import signal
import subprocess

from tests.servers.mirror_conformance.servers import shared
from tests.servers.nats.adapter import Server
from tests.support import catalogue, catalogue_brokers
from tests.support.catalogue import PASSWORD, ndjson
from tests.support.command_line import BUILD, main
from tests.support.connector_files import job_section

LOSS = "nats.subscription_lost"


def rows(first, count, size=0):
    return [{"id": n, "text": "x" * size} for n in range(first, first + count)]


class CoreServer(Server):
    def prepare(self):
        super().prepare()
        permissions = '{publish: {deny: denied}, subscribe: {deny: [denied, "_INBOX.>"]}}'
        self.configure(f'max_pending: 8MB\nauthorization {{timeout: 60, users: [{{user: sluice, password: "{PASSWORD}", permissions: {permissions}}}]}}')


class Core:
    build, connection, expect_error = BUILD, catalogue_brokers.BrokerCase.connection, catalogue_brokers.BrokerCase.expect_error

    @property
    def server(self):
        return shared(CoreServer)

    def subscribe(self, subject, count):
        """Returns a process that prints this many messages."""
        command = [self.server.directory / "client", f"nats://sluice:{PASSWORD}@127.0.0.1:{self.server.port}", "listen", subject, str(count)]
        listener = self.enterContext(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        self.assertEqual(listener.stdout.readline(), "\n")
        return listener

    def listen(self, subject, count):
        """Returns a function that waits for the messages."""
        listener = self.subscribe(subject, count)
        return lambda: [line.rstrip("\n").split(" ", 3) for line in listener.stdout]


class Source(Core, catalogue.SourceCase):
    plugin = "nats_source"

    def start(self, options="", **settings):
        self.connect(self.connection() | {"subject": self.name + ".>"} | settings, options)
        self.wait_until_running()

    def send(self, rows):
        self.server.client("send", self.name + ".eu", "shop", stdin=ndjson(rows))

    def losses(self):
        return [condition for condition in self.status()["conditions"] if condition["code"] == LOSS]

    def expect_loss_and_recovery(self):
        self.wait(self.losses, "the loss")

        def is_subscribed():
            self.send(rows(-1, 1))
            return rows(-1, 1)[0] in self.read()

        self.wait(is_subscribed, "the new subscription")
        self.assertEqual([loss["severity"] for loss in self.losses() if loss["lasting"]], ["warning"])

    def test_a_denied_subject_is_an_error(self):
        self.expect_error(self.connection() | {"subject": "denied"}, "nats.access_denied")

    def test_a_clean_stop_stores_the_backlog_and_stays_healthy(self):
        self.start("rate_limit.records_per_second = 100\nbatching.max_records = 20")
        self.send(rows(0, 5000))  # fits in the sockets' buffers
        self.assertLess(self.progress(), 5000)
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait_until_running()
        self.assertEqual(self.read(), rows(0, 5000))
        self.expect_healthy()

    def test_a_restart_of_the_server_is_reported(self):
        self.start()
        self.server.stop()
        self.server.start()
        self.expect_loss_and_recovery()

    def test_kills_of_both_ends_keep_what_was_stored(self):
        self.start()
        sent = []
        for victim in "daemon", "server", "daemon":
            sent += rows(len(sent), 100)
            self.send(sent[-100:])
            self.wait(lambda: sent[-1] in self.read(), "the messages")
            if victim == "server":
                self.server.stop()
                self.server.start()
                self.expect_loss_and_recovery()
            else:
                self.daemon.kill()
                self.daemon.start()
                self.wait_until_running()
        self.assertEqual([row for row in self.read() if row["id"] >= 0], sent)

    def test_a_silent_server_is_reported(self):
        self.start(timeout="2s")
        os.kill(self.server.process.pid, signal.SIGSTOP)
        try:
            self.wait(self.losses, "the loss")
        finally:
            os.kill(self.server.process.pid, signal.SIGCONT)
        self.expect_loss_and_recovery()

    def test_a_pause_is_reported(self):
        self.start()
        self.daemon.command("connector", "pause", self.name)
        self.wait(lambda: self.status()["state"] == "paused", "the pause")
        self.daemon.command("connector", "resume", self.name)
        self.expect_loss_and_recovery()

    def test_a_slow_consumer_is_reported(self):
        self.start()
        os.kill(self.daemon.process.pid, signal.SIGSTOP)
        try:
            self.send(rows(0, 400, 100_000))
        finally:
            os.kill(self.daemon.process.pid, signal.SIGCONT)
        self.assertIn("Slow Consumer", (self.server.directory / "server.log").read_text())
        self.expect_loss_and_recovery()

    def test_a_job_writes_events_and_relays_messages(self):
        url, relayed = f"nats://sluice:{PASSWORD}@127.0.0.1:{self.server.port}", self.listen("copy." + self.name + ".>", 2)
        self.daemon.deploy("job", "edition = 4\n" + job_section("source", "nats_source", url=url, subject=self.name + ".*")
                           + job_section("sinks.file", "file_sink", path="../out.ndjson")
                           + job_section("sinks.relay", "nats_sink", url=url, subject="copy.{key}", allow_separators=True, jetstream=False))
        self.daemon.command("reload")
        self.name, subject = "job_source", self.name + ".eu"
        self.wait_until_running()
        self.server.client("send", subject, "shop", stdin='{"id": 1}\ntext\n')
        self.assertEqual(relayed(), [["copy." + subject, "message", "shop", body] for body in ('{"id": 1}', "text")])
        self.wait(lambda: self.daemon.delivered("job_file") == 2, "the file")
        events = [json.loads(line) for line in self.daemon.read("out.ndjson").splitlines()]
        self.assertEqual([(event["subject"], event.get("id") or event["message"]) for event in events], [(subject, 1), (subject, "text")])


class Sink(Core, catalogue.SinkCase):
    plugin = "nats_sink"

    def test_a_record_is_delivered_when_the_server_has_accepted_it(self):
        sent, settings = rows(0, 3000), self.connection() | {"subject": self.name}
        self.send(sent)
        self.expect_error(settings | {"subject": "denied", "jetstream": False}, "nats.access_denied")
        received = self.listen(self.name, len(sent))
        self.connect(settings | {"jetstream": False})
        self.assertEqual([json.loads(message[3]) for message in received()], sent)
        self.wait(lambda: self.progress() == len(sent), "the commit")
        self.server.stop()
        self.server.start()
        received = self.listen(self.name, 1)
        self.deliver([{"payload": "after the restart"}])
        self.assertEqual(received()[0][3], "after the restart")
        self.expect_healthy()

    def test_kills_of_the_daemon_skip_no_message(self):
        sent, seen = rows(0, 3000), set()
        listener = self.subscribe(self.name, 10 * len(sent))
        self.addCleanup(listener.kill)
        self.send(sent)
        self.connect(self.connection() | {"subject": self.name, "jetstream": False}, "rate_limit.records_per_second = 500\nbatching.max_records = 20")
        kills = [500, 1000, 1500]
        for line in listener.stdout:
            seen.add(json.loads(line.split(" ", 3)[3])["id"])
            if len(seen) == len(sent):
                break
            if kills and len(seen) == kills[0]:
                del kills[0]
                self.daemon.kill()
                self.daemon.start()
        self.assertEqual(len(seen), len(sent))


if __name__ == "__main__":
    main()
