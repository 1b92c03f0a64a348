# SPDX-License-Identifier: Apache-2.0
"""The RabbitMQ examples lose nothing through outages, timeouts and kills. SLUICE_TEST_SEED repeats the points of the kills."""
import os
import random
import signal
from pathlib import Path

from tests.servers.rabbitmq.job import Job
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.waiting import wait_for

SEED = choose_seed()
BACKLOG = 400


class Faults(Job):
    def interrupt(self, *faults, query=""):
        """Causes each fault in the middle of a backlog. The pause collects it, and small polls keep the source busy with it."""
        rng = random.Random(SEED)
        self.start(query, source_options="[batching]\nmax_records = 2")
        self.transfer()
        for fault in faults:
            self.pause_source()
            self.send(BACKLOG)
            point = rng.randrange(1, BACKLOG // 10)
            with self.broker.channel() as channel:
                self.daemon.command("connector", "resume", "source")
                wait_for(lambda: channel.queue_declare(self.outbox, passive=True).method.message_count >= point, "the first messages", interval=0.002)
            fault()
            print("duplicates so far:", self.transfer())
        self.assert_all_are_acknowledged()

    def pause_source(self):
        self.daemon.command("connector", "pause", "source")
        wait_for(lambda: self.broker.status(self.inbox).consumer_count == 0, "the source to disconnect", interval=0.2)

    def restart_broker(self, how):
        self.broker.stop(how)
        self.broker.start()

    def kill_daemon(self):
        self.daemon.kill()
        self.daemon.start()

    def kill_plugin(self, name):
        children = [pid for file in Path(f"/proc/{self.daemon.process.pid}/task").glob("*/children") for pid in file.read_text().split()]
        [pid] = [pid for pid in children if name in Path(f"/proc/{pid}/cmdline").read_text()]
        os.kill(int(pid), signal.SIGKILL)

    def stall_daemon(self):
        self.daemon.process.send_signal(signal.SIGSTOP)
        wait_for(lambda: self.broker.status(self.inbox).consumer_count == 0, "the broker to drop the source", interval=0.5)
        self.daemon.process.send_signal(signal.SIGCONT)

    def test_daemon_stalls_until_the_broker_drops_the_source(self):
        self.interrupt(self.stall_daemon, query="?heartbeat=2")

    def test_broker_restarts(self):
        self.interrupt(lambda: self.restart_broker(signal.SIGTERM))

    def test_broker_is_killed(self):
        self.interrupt(*[lambda: self.restart_broker(signal.SIGKILL)] * 2)

    def test_daemon_is_killed(self):
        self.interrupt(*[self.kill_daemon] * 3)

    def test_plugin_processes_are_killed(self):
        self.interrupt(*[lambda: self.kill_plugin("rabbitmq_source"), lambda: self.kill_plugin("rabbitmq_sink")] * 2)

    def test_start_with_the_broker_down(self):
        self.send(5)
        self.broker.stop()
        self.start()
        for key in "source", "sink":
            self.wait_for_error(key, "AMQPConnectionError")
        self.broker.start()
        self.assertEqual(self.transfer(), 0)

    def test_idle_past_the_heartbeat_timeout(self):
        self.start("?heartbeat=2")
        self.transfer()
        for _ in range(2):
            timeouts = self.broker.log().count("missed heartbeats")
            wait_for(lambda: self.broker.log().count("missed heartbeats") > timeouts, "the broker to drop the sink", interval=0.2)
            self.transfer()

    def test_pause_and_clean_stop_repeat_nothing(self):
        self.send(BACKLOG)
        self.start(source_options="[batching]\nmax_records = 2")
        wait_for(lambda: self.daemon.delivered("sink"), "the first message")
        self.pause_source()
        self.daemon.command("connector", "resume", "source")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.assertEqual(self.transfer(), 0)


if __name__ == "__main__":
    main(buffer=True)
