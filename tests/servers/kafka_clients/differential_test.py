# SPDX-License-Identifier: Apache-2.0
"""Sends the same random requests to Apache Kafka and to Sluice, and compares the responses field by field.

SLUICE_TEST_SEED repeats a run, and SLUICE_TEST_STEPS sets its length. A run continues until it has covered every call.
"""
import contextlib
import os
import random
import re
import tempfile
import unittest
from pathlib import Path

from tests.servers.kafka_clients.differential.cluster_calls import ClusterCalls
from tests.servers.kafka_clients.differential.differences import DIFFERENCES
from tests.servers.kafka_clients.differential.group_calls import GroupCalls
from tests.servers.kafka_clients.differential.pair import DivergedError, Pair
from tests.servers.kafka_clients.differential.probes import PROBES
from tests.servers.kafka_clients.differential.record_calls import RecordCalls
from tests.servers.kafka_clients.differential.topic_calls import TopicCalls
from tests.servers.kafka_clients.differential.transaction_calls import TRANSACTION_TIMEOUT_MAX_MS, TransactionCalls
from tests.servers.kafka_clients.differential.world import World
from tests.support.command_line import BUILD, SOURCE, main
from tests.support.daemon import Daemon
from tests.support.kafka_broker import Broker
from tests.support.kafka_listener import LISTENER
from tests.support.seed import choose_seed

STEPS = int(os.environ.get("SLUICE_TEST_STEPS") or 3000)
EPISODE_STEPS = 600  # then all topics and groups are deleted
EXTRA_STEPS_MAX = 40_000
# Nothing expires or is compacted during a run.
KAFKA_SETTINGS = f"""num.partitions=1
log.retention.ms=604800000
log.initial.task.delay.ms=86400000
log.cleaner.enable=false
offsets.retention.check.interval.ms=86400000
group.coordinator.append.linger.ms=0
transaction.max.timeout.ms={TRANSACTION_TIMEOUT_MAX_MS}
transaction.abort.timed.out.transaction.cleanup.interval.ms=100
"""
SLUICE_SETTINGS = LISTENER + 'default_retention = "7d"\n'
# login_test.py has the first two. admin_calls_test.py has the others, which describe or need Kafka's own controller and coordinator.
NOT_SENT = {"SaslHandshake", "SaslAuthenticate", "DescribeQuorum", "ConsumerGroupHeartbeat"}
# On a healthy Kafka broker without an authorizer or tokens.
NEVER_FAIL = {"ListGroups", "DescribeLogDirs", "ListPartitionReassignments"}
NEVER_SUCCEED = {"DescribeAcls", "DescribeDelegationToken"}


def uncovered(pair: Pair) -> list[str]:
    apis = sorted(pair.sluice.versions.keys() - NOT_SENT)
    return ([f"a successful {api}" for api in apis if api not in NEVER_SUCCEED and not pair.outcomes[api][0]] +
            [f"a failed {api}" for api in apis if api not in NEVER_FAIL and not pair.outcomes[api].keys() - {0}] +
            [f"the difference {name!r}" for name in DIFFERENCES if not pair.excused[name]])


def run_episode(world: World) -> None:
    world.clear()
    with contextlib.closing(GroupCalls(world)) as groups:
        records = RecordCalls(world)
        transactions = TransactionCalls(world, records, groups)
        parts = (TopicCalls(world), records, groups, transactions, ClusterCalls(world))
        for _ in range(EPISODE_STEPS):
            weights = {step: weight for part in parts for step, weight in part.steps().items()}
            world.rng.choices(list(weights), list(weights.values()))[0]()
            transactions.end_after_deletions()
        transactions.end_all()


def report(pair: Pair) -> str:
    """The first mismatch of each field."""
    first = {each.api + re.sub(r"\[.*?\]", "[]", each.path): each for each in reversed(pair.mismatches)}
    return "".join(f"\n\n{each.api} v{each.version} {each.path}\n  Kafka:   {each.kafka!r:.500}\n  Sluice:  {each.sluice!r:.500}\n"
                   f"  request: {each.request!r:.1500}" for each in reversed(first.values()))


class Differential(unittest.TestCase):
    def test_the_reference_lists_the_same_differences(self):
        section = (SOURCE / "docs/reference/kafka-api.md").read_text().split("## Differences from Kafka\n")[1].split("\n## ")[0]
        self.assertEqual(re.findall(r"^\| (.+?) \|", section, re.MULTILINE)[1:], list(DIFFERENCES))

    def test_responses_are_equal_apart_from_the_listed_differences(self):
        rng = random.Random(choose_seed())
        print(f"SLUICE_TEST_STEPS={STEPS}", flush=True)
        kafka = Broker(Path(self.enterContext(tempfile.TemporaryDirectory())), settings=KAFKA_SETTINGS)
        self.addCleanup(kafka.kill)
        daemon = self.enterContext(Daemon(BUILD, settings=SLUICE_SETTINGS)).start()
        pair = self.enterContext(contextlib.closing(Pair(kafka.ports["PLAINTEXT"], daemon.port("kafka"), rng)))
        world = World(pair, rng)
        try:
            for probe in PROBES:
                world.clear()
                probe(world)
            for done in range(0, STEPS + EXTRA_STEPS_MAX, EPISODE_STEPS):
                if pair.mismatches or (done >= STEPS and not uncovered(pair)):
                    break
                run_episode(world)
        except DivergedError:
            pass  # the mismatch is reported below
        finally:
            print(f"compared {pair.calls} calls; differences: {dict(pair.excused)}{report(pair)}", flush=True)
        self.assertEqual(len(pair.mismatches), 0, "the responses differ, as printed above")
        self.assertEqual(uncovered(pair), [])
        self.assertEqual(daemon.stop(), 0, daemon.log())


if __name__ == "__main__":
    main()
