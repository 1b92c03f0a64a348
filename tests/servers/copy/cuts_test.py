# SPDX-License-Identifier: Apache-2.0
"""Copies and moves of many tables, whose connections are cut in the middle of a pipeline, and which are killed.

A disturbed command may fail, and then running it again must complete the work. SLUICE_TEST_ROUNDS sets the length. Needs sdk/python in PYTHONPATH.
"""
import os
import random

from tests.servers.copy.pair_case import for_each_pair
from tests.support.command_line import main
from tests.support.seed import choose_seed
from tests.support.unreliable_network import UnreliableNetwork
from tests.support.waiting import wait_for

SEED = choose_seed()
ROUNDS = int(os.environ.get("SLUICE_TEST_ROUNDS", 3))


class Cuts:
    sizes = (20, 0, 3000, 1, *[50] * 8)

    def setUp(self):
        super().setUp()
        self.chance = random.Random(f"{SEED} {self.id()}")
        self.network = self.enterContext(UnreliableNetwork(self.chance))
        self.lengths = dict.fromkeys(self.network.proxies, 60)  # the long chunks of a whole command

    def tearDown(self):
        print(self.network, flush=True)

    def urls(self):
        return self.network.source.reroute(self.source.url), self.network.target.reroute(self.target.url)

    def disturb(self, start, has_ended=lambda: False):
        """Starts a command, cuts one of its connections, and sometimes kills it at that moment."""
        proxy, kills = self.chance.choice(self.network.proxies), self.chance.random() < 0.3
        proxy.cut_a_pipeline(self.chance, self.lengths[proxy])
        process = start()
        wait_for(lambda: not proxy.planned_cut or process.poll() is not None or has_ended(), "a cut", 240)
        self.network.cancel_cuts()
        if kills:
            process.kill()
        return process

    def complete(self, *options):
        """A command that is killed while it cleans up has completed its work, so the next one refuses. The caller checks the rows."""
        may_be_complete = False
        for _ in range(2):
            process = self.disturb(lambda: self.start(*self.urls(), *options, "--json"))
            out, err = process.communicate(timeout=240)
            print(f"exit code {process.returncode}: {out}{err}", flush=True)
            self.assertIn(process.returncode, (0, 1, -9))
            if process.returncode == 0 or (process.returncode == -9 and out):
                return
            may_be_complete |= process.returncode == -9 and not any((work / "attempt.json").exists() for work in self.work_directories())
        process = self.start(*self.urls(), *options, "--json")
        out, err = process.communicate(timeout=240)
        print(f"exit code {process.returncode}: {out}{err}", flush=True)
        if not (may_be_complete and ("copy.not_empty" in err or "no unfinished copy" in err)):
            self.assertEqual(process.returncode, 0, err)

    def repeat(self, check, *options):
        self.summary(*options)
        self.lengths = {proxy: proxy.long_chunks for proxy in self.network.proxies}
        for _ in range(ROUNDS):
            self.target = self.target_kind()
            self.complete(*options)
            check()
        self.assertTrue(any(proxy.broken for proxy in self.network.proxies))

    def test_a_copy(self):
        self.repeat(self.assert_copied)
        self.change_source()
        self.complete("--replace")
        self.assert_copied()

    def test_a_move(self):
        self.repeat(self.assert_moved, "--with-schema")

    def test_a_followed_move(self):
        def is_ready():
            return "Ready to finish" in self.printed()

        process = self.disturb(lambda: self.start_following("--with-schema"), is_ready)
        self.change_source()
        wait_for(lambda: process.poll() is not None or is_ready(), "the move to fail or to be ready", 240)
        print(self.printed(), flush=True)
        process.kill()
        process.wait()
        process = self.start_following("--with-schema")
        self.wait_until_ready(process)
        for _ in range(ROUNDS):
            self.network.plan_cuts()
            self.wait_while_running(process, lambda: self.change_source() or not self.network.has_planned_cuts(), "the cuts")
        self.wait_for_rows(process)
        self.stop(process)
        self.change_source()
        self.complete("--with-schema", "--follow", "--finish")
        self.assert_moved()
        self.assertEqual(self.source.slots_and_publications(), [])


globals().update(for_each_pair(Cuts))

if __name__ == "__main__":
    main(buffer=True)
