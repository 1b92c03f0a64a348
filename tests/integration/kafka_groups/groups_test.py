# SPDX-License-Identifier: Apache-2.0
"""Consumer groups on one daemon, with librdkafka, kcat and kafka-python."""
import json
import unittest
from urllib.parse import quote

from confluent_kafka import KafkaError
from kafka import KafkaAdminClient, KafkaConsumer, TopicPartition
from kafka.protocol.admin import DeleteGroupsRequest, DescribeGroupsRequest, ListGroupsRequest
from kafka.protocol.group import HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, SyncGroupRequest

from tests.integration.kafka_groups.clients import Member, Connection, poll_until
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.metrics import parse_metrics
from tests.support.waiting import wait_for


class GroupTest(unittest.TestCase):
    """Each test has a topic and a group of its own name."""

    @classmethod
    def setUpClass(cls):
        cls.daemon = cls.enterClassContext(Daemon(BUILD, settings=LISTENER)).start()

    @classmethod
    def tearDownClass(cls):
        assert cls.daemon.stop() == 0, cls.daemon.log_tail()

    def setUp(self):
        self.group = self._testMethodName
        self.topic, self.kafka_topic = f"shop/{self.group}", f"shop.{self.group}"
        self.daemon.post("topics", name=self.topic, partitions=2)

    @property
    def address(self):
        return bootstrap(self.daemon)

    def produce(self, values, partition=0):
        self.daemon.request("POST", f"topics/{self.topic}/records?partition={partition}", "\n".join(json.dumps({"payload": it}) for it in values))

    def member(self, **settings):
        member = Member(self.address, self.group, self.kafka_topic, **settings)
        self.addCleanup(member.close)
        return member

    def wire(self):
        wire = self.enterContext(Connection(self.address))
        wait_for(lambda: wire.coordinator() and wire.fetch("any", self.kafka_topic)[1] == 0, "a coordinator")
        return wire

    def describe(self):
        return self.daemon.get(f"groups/{quote(self.group, safe='')}")

    def kcat(self):
        return kcat(self.address, "-G", self.group, "-X", "auto.offset.reset=earliest", "-X", "fetch.wait.max.ms=10", "-e", self.kafka_topic).split()


class Clients(GroupTest):
    def test_the_lag_of_a_stopped_group_is_unknown_in_an_added_partition(self):
        self.assertEqual(self.wire().commit(self.group, self.kafka_topic, 0), 0)
        self.daemon.post(f"topics/{self.topic}/partitions", total=3)
        self.assertEqual([(row["partition"], row["lag_records"]) for row in self.describe()["partitions"]], [(0, 0), (2, None)])

    def test_members_share_partitions_and_hand_over_their_offsets(self):
        first, second = members = [self.member(), self.member()]
        poll_until(members, lambda: len(first.partitions()) == len(second.partitions()) == 1, "one partition each")
        self.produce("ab", 0)
        self.produce("cd", 1)
        poll_until(members, lambda: len(first.values) == len(second.values) == 2, "the records")
        self.assertEqual(first.commit() + second.commit(), [])
        group = self.describe()
        self.assertEqual((group["state"], group["lag_records"]), ("Stable", 0))
        self.assertCountEqual([it["member_id"] for it in group["partitions"]], [it["member_id"] for it in group["members"]])
        self.assertIn("group.active", self.daemon.cli("group", "reset", self.group, "--offset", "earliest", "--yes", code=1))
        self.assertIn("group.active", self.daemon.cli("group", "delete", self.group, "--yes", code=1))
        self.assertIn("group.active", self.daemon.cli("group", "delete", self.group, "--topic", self.topic, "--yes", code=1))
        given_up = second.partitions()[0]
        second.close()
        poll_until([first], lambda: first.partitions() == [0, 1], "both partitions")
        self.produce("e", given_up)
        poll_until([first], lambda: "e" in first.values, "the new record")
        self.assertEqual(first.values[2:], ["e"])

    def test_a_cooperative_rebalance_revokes_only_what_moves(self):
        first = self.member(partition_assignment_strategy="cooperative-sticky")
        poll_until([first], lambda: first.partitions() == [0, 1], "both partitions")
        second = self.member(partition_assignment_strategy="cooperative-sticky")
        poll_until([first, second], second.partitions, "a partition for the second member")
        self.assertEqual(first.revoked, second.partitions())
        self.assertCountEqual(first.partitions() + second.partitions(), [0, 1])

    def test_a_static_member_restarts_without_a_rebalance_and_fences_its_duplicate(self):
        first, second = self.member(group_instance_id="a"), self.member(group_instance_id="b")
        poll_until([first, second], lambda: len(first.partitions()) == len(second.partitions()) == 1, "one partition each")
        generation, owned = self.describe()["generation"], first.partitions()
        first.close()
        restarted = self.member(group_instance_id="a")
        poll_until([restarted, second], lambda: restarted.partitions() == owned, "the same partition")
        duplicate = self.member(group_instance_id="a")
        poll_until([restarted, duplicate, second], lambda: restarted.errors and duplicate.partitions() == owned, "the fencing")
        self.assertIn("fenced", restarted.errors[0].str())
        self.assertEqual((self.describe()["generation"], second.revoked), (generation, []))

    def test_kcat_and_kafka_python_continue_from_each_other(self):
        self.produce("abc")
        self.assertEqual(self.kcat(), list("abc"))
        self.produce("de")
        consumer = KafkaConsumer(self.kafka_topic, bootstrap_servers=self.address, group_id=self.group, api_version=(2, 0), fetch_max_wait_ms=10,
                                 consumer_timeout_ms=60_000)
        self.addCleanup(consumer.close)
        self.assertEqual([next(consumer).value for _ in range(2)], [b"d", b"e"])
        consumer.commit()
        admin = KafkaAdminClient(bootstrap_servers=self.address, api_version=(2, 0))
        self.addCleanup(admin.close)
        self.assertIn((self.group, "consumer"), admin.list_consumer_groups())
        self.assertEqual(admin.list_consumer_group_offsets(self.group)[TopicPartition(self.kafka_topic, 0)].offset, 5)
        described = self.wire().call(DescribeGroupsRequest[0]([self.group, "missing"])).groups
        self.assertEqual([(it[0], it[2], len(it[5])) for it in described], [(0, "Stable", 1), (0, "Dead", 0)])
        consumer.close()
        self.produce("f")
        self.assertEqual(self.kcat(), ["f"])

    def test_a_member_that_disconnects_during_a_rebalance_is_expelled(self):
        def join(member_id=""):
            return JoinGroupRequest[1](self.group, 1000, 1000, member_id, "connect", [("sessioned", b"\xff")])
        survivor = self.wire()
        joined = survivor.call(join())
        assigned = survivor.call(SyncGroupRequest[0](self.group, joined.generation_id, joined.member_id, [(joined.member_id, b"\0\xfe")]))
        self.assertEqual((assigned.error_code, assigned.member_assignment), (0, b"\0\xfe"))
        with Connection(self.address) as vanishing:
            vanishing.send(join())
            wait_for(lambda: survivor.call(HeartbeatRequest[0](self.group, joined.generation_id, joined.member_id)).error_code, "a rebalance")
        survivor.call(LeaveGroupRequest[0](self.group, joined.member_id))
        wait_for(lambda: self.describe()["state"] == "Empty", "an empty group")

    def test_a_recreated_topic_has_no_offsets(self):
        wire = self.wire()
        self.assertEqual([wire.commit(self.group, self.kafka_topic, 7, partition) for partition in (0, 2, -1)], [0, 3, 3])
        self.daemon.command("topic", "delete", self.topic, "--yes")
        self.assertEqual(self.describe()["partitions"], [])
        self.daemon.post("topics", name=self.topic)
        self.assertEqual(wire.commit("other", self.kafka_topic, 1), 0)
        self.assertEqual([wire.fetch(group, self.kafka_topic) for group in (self.group, "other")], [(-1, 0), (1, 0)])


class Administration(GroupTest):
    def test_reset_and_delete(self):
        self.produce("abcd")
        reset = ["group", "reset", self.group]
        self.assertIn("group.not_found", self.daemon.cli(*reset, "--offset", "1", "--yes", code=1))
        self.assertIn("use 0 to 0", self.daemon.output(*reset, "--topic", self.topic, "--offset", "1", "--yes"))
        self.daemon.cli(*reset, "--topic", self.topic, "--partition", "0", "--offset", "1", "--yes")
        self.assertIn("nothing was changed", self.daemon.cli(*reset, "--offset", "latest"))
        self.assertRegex(self.daemon.cli("group", "list"), rf"{self.group} +Empty +0 +1 +3 +0\n")
        self.assertEqual(self.kcat(), list("bcd"))
        self.daemon.cli(*reset, "--time", "2001-01-01T00:00:00Z", "--yes")
        self.assertRegex(self.daemon.cli("group", "describe", self.group), rf"{self.topic} +0 +0 +4 +4 +0 +-\n")
        self.assertIn("nothing was changed", self.daemon.cli("group", "delete", self.group))
        self.daemon.cli("group", "delete", self.group, "--topic", self.topic, "--yes")
        self.assertEqual(self.describe()["partitions"], [])
        self.daemon.cli("group", "delete", self.group, "--yes")
        self.assertIn("group.not_found", self.daemon.cli("group", "describe", self.group, code=1))

    def test_records_deleted_before_their_commit_stay_visible(self):
        self.produce("abcde")
        self.assertEqual(self.wire().commit(self.group, self.kafka_topic, 2), 0)
        self.daemon.command("topic", "purge", self.topic, "--yes")
        self.produce("f")
        labels = f'{{group="{self.group}",topic="{self.topic}",partition="0"}}'
        for lag in (1, 0):
            metrics = parse_metrics(self.daemon.request("GET", "/metrics"))
            self.assertEqual([metrics[f"sluice_consumer_group_{name}{labels}"] for name in ("lag_records", "expired_records_total")], [lag, 3])
            self.assertIn("3 record(s) were deleted", self.daemon.cli("group", "describe", self.group))
            self.assertEqual(self.kcat(), ["f"] * lag)

    def test_group_names_stay_text(self):
        wire = self.wire()
        for name in ("a/b c?d#e%2F", "..", 'q"\\\n\x1b[31m', "grüße"):
            self.assertEqual(wire.commit(name, self.kafka_topic, 0), 0)
            self.assertEqual(self.daemon.run_json("group", "describe", name)["name"], name)
        self.assertNotIn("\x1b", self.daemon.cli("group", "list"))
        parse_metrics(self.daemon.request("GET", "/metrics"))

    def test_commits_and_deletions_survive_a_kill_and_show_without_the_listener(self):
        wire = self.wire()
        self.assertEqual([wire.commit(group, self.kafka_topic, 0) for group in (self.group, "deleted")], [0, 0])
        self.assertEqual(wire.call(DeleteGroupsRequest[0](["deleted", "missing"])).results, [("deleted", 0), ("missing", 69)])
        self.daemon.kill()
        self.daemon.write_config("", "", "run")
        names = [group["name"] for group in self.daemon.start().get("groups")["groups"]]
        self.assertEqual((self.group in names, "deleted" in names), (True, False))
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.write_config(LISTENER, "", "run")
        self.daemon.start()
        self.assertEqual(self.wire().fetch(self.group, self.kafka_topic), (0, 0))


class Access(unittest.TestCase):
    def test_a_limited_key_reaches_only_the_groups_of_its_streams(self):
        keys = ", ".join(f'{{ name = "{it}", role = "read_only", streams = ["{it}"], key = "{it * 8}" }}' for it in ("shop", "logs"))
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER, http_settings=f'socket = "api.sock"\napi_keys = [{keys}]'))
        daemon.api_socket = daemon.root / "api.sock"
        daemon.start()
        address = bootstrap(daemon)
        for topic in ("shop/orders", "logs/lines"):
            daemon.post("topics", name=topic)
        daemon.request("POST", "topics/shop/orders/records", '{"payload": "a"}')

        def login(name):
            return {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": "PLAIN", "sasl_username": name, "sasl_password": name * 8}
        member = Member(address, "billing", "shop.orders", **login("shop"))
        self.addCleanup(member.close)
        poll_until([member], lambda: member.values, "the record")
        self.assertEqual(member.commit(), [])
        intruder = Member(address, "billing", "logs.lines", **login("logs"))
        self.addCleanup(intruder.close)
        self.assertEqual(poll_until([intruder], lambda: intruder.errors, "a refusal")[0].code(), KafkaError.GROUP_AUTHORIZATION_FAILED)
        self.assertEqual(daemon.get("groups/billing")["generation"], 1)
        member.close()

        wire = self.enterContext(Connection(address))
        wire.log_in("logs", "logs" * 8)
        self.assertEqual([wire.commit("tail", topic, 0) for topic in ("logs.lines", "shop.orders")], [0, 29])
        self.assertEqual(wire.commit("billing", "logs.lines", 0), 30)
        self.assertEqual([wire.fetch("billing", topic) for topic in ("logs.lines", "shop.orders")], [(-1, 30), (-1, 29)])
        self.assertEqual(wire.call(ListGroupsRequest[0]()).groups, [("tail", "")])
        self.assertEqual(wire.call(DeleteGroupsRequest[0](["tail"])).results, [("tail", 30)])


if __name__ == "__main__":
    main()
