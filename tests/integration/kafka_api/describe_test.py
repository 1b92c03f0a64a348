# SPDX-License-Identifier: Apache-2.0
"""The read-only administration requests, for limited keys and in a cluster."""
import struct
import unittest

from tests.support.cluster import eventually
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.kafka_listener import LISTENER, KafkaCluster, kafka_address
from tests.support.kafka_wire import Wire, batch, records, sized, string

SECRET = "a-secret-that-is-long-enough-for-"
KEYS = (f'api_keys = [{{ name = "ops", role = "admin", key = "{SECRET}ops" }},\n'
        f'{{ name = "shop", role = "read_only", streams = ["shop"], key = "{SECRET}shop" }}]\nsocket = "api.sock"\n')
READ, DESCRIBE, DESCRIBE_CONFIGS = 1 << 3, 1 << 8, 1 << 10
UNKNOWN_TOPIC, DENIED, UNSUPPORTED_VERSION, SECURITY_DISABLED = 3, 29, 35, 54


def compact(text):
    return bytes([len(text) + 1]) + text.encode()


def array(items):
    return bytes([len(items) + 1]) + b"".join(items)


class Flexible:
    """The response to a request in a flexible version. Every length must be below 127."""

    def __init__(self, wire, key, version, body):
        self.fields = wire.call(key, version, b"\0" + body + b"\0")
        self.take("x")

    def take(self, layout):
        return self.fields.take(layout)

    def each(self):
        return range(self.take("B")[0] - 1)

    def string(self):
        return self.take(f"{len(self.each())}s")[0].decode()

    def integers(self):
        return list(self.take(f"{len(self.each())}i"))


def sizes(wire, topics=None):
    named = [string(topic) + struct.pack(f">i{len(indexes)}i", len(indexes), *indexes) for topic, indexes in topics or []]
    response = wire.call(35, 1, struct.pack(">i", -1 if topics is None else len(named)) + b"".join(named))
    assert response.take("iih") == (0, 1, 0)
    response.string()
    return {response.string(): dict(response.take("iq9x") for _ in range(*response.take("i"))) for _ in range(*response.take("i"))}


def page(wire, names, limit=2000, cursor=None):
    """Returns each topic's name, error, partitions and authorized operations, and the next cursor."""
    position = b"\1" + compact(cursor[0]) + struct.pack(">ix", cursor[1]) if cursor else b"\xff"
    response = Flexible(wire, 75, 0, array([compact(name) + b"\0" for name in names]) + struct.pack(">i", limit) + position)
    response.take("i")
    topics = []
    for _ in response.each():
        (error,), name, _, indexes = response.take("h"), response.string(), response.take("17x"), []
        for _ in response.each():
            indexes += response.take("2xi8x")
            for _ in range(5):
                response.integers()
            response.take("x")
        topics.append((name, error, indexes, *response.take("ix")))
    return topics, (response.string(), *response.take("i")) if response.take("b") == (1,) else None


def producers(wire, topic):
    """Returns the error, and the id, epoch and last sequence of each producer of partition 0."""
    response = Flexible(wire, 61, 0, array([compact(topic) + array([bytes(4), bytes(4)]) + b"\0"]))
    assert (response.take("ib"), response.string(), response.take("bi")) == ((0, 2), topic, (2, 0))
    (error,), _ = response.take("h"), response.string()
    return error, [response.take("qii21x") for _ in response.each()]


def brokers(wire, fenced=False):
    """Returns whether each broker is fenced, and the authorized operations."""
    response = Flexible(wire, 60, 2, struct.pack(">?b?", True, 1, fenced))
    assert response.take("ihbb") == (0, 0, 0, 1)
    response.string()
    response.take("i")
    found = [(*response.take("i"), response.string(), *response.take("ix?x")) for _ in response.each()]
    return {broker: is_fenced for broker, _, _, is_fenced in found}, response.take("i")[0]


def quorum(wire):
    """Returns the leader, the high watermark and each voter's log end."""
    response = Flexible(wire, 55, 0, array([compact("__cluster_metadata") + array([bytes(5)]) + b"\0"]))
    assert (response.take("hb"), response.string(), response.take("bi2x")) == ((0, 2), "__cluster_metadata", (2, 0))
    return *response.take("i4xq"), dict(response.take("iqx") for _ in response.each())


class OneNode(unittest.TestCase):
    def log_in(self, daemon, name):
        wire = self.enterContext(Wire(daemon.port("kafka")))
        wire.call(17, 1, string("PLAIN"))
        self.assertEqual(wire.call(36, 0, sized(f"\0{name}\0{SECRET}{name}".encode())).take("h"), (0,))
        return wire

    def test_responses_are_true_and_show_a_key_only_its_streams(self):
        daemon = self.enterContext(Daemon(BUILD, settings=LISTENER + "default_partitions = 3\n", http_settings=KEYS))
        daemon.api_socket = daemon.root / "api.sock"
        daemon.start()
        ops, shop = self.log_in(daemon, "ops"), self.log_in(daemon, "shop")
        ops.call(3, 1, struct.pack(">i", 3) + string("hr.pay") + string("shop.a") + string("shop.b"))
        before = sizes(ops)
        self.assertEqual(ops.produce("shop.a", batch(records([b"v", b"w"]), 2, (7, 1, 0))), (0, 0))

        with self.subTest("sizes"):
            after = sizes(ops)
            self.assertGreater(after["shop.a"].pop(0), before["shop.a"].pop(0))
            self.assertEqual(after, before)
            self.assertEqual(list(after), ["hr.pay", "shop.a", "shop.b"])
            self.assertEqual(list(sizes(shop)), ["shop.a", "shop.b"])
            named = [("shop.b", [1, 1, -1, 3]), ("shop.b", [1]), ("shop.none", [0]), ("hr.pay", [0])]
            self.assertEqual(sizes(shop, named), {"shop.b": {1: after["shop.b"][1]}})
        with self.subTest("producers"):
            self.assertEqual([producers(shop, topic) for topic in ("shop.a", "shop.b", "shop.none", "hr.pay", "hr.none")],
                             [(0, [(7, 1, 1)]), (0, []), (UNKNOWN_TOPIC, []), (DENIED, []), (DENIED, [])])
        with self.subTest("pages"):
            reader = READ | DESCRIBE | DESCRIBE_CONFIGS
            self.assertEqual(page(shop, [], 4), ([("shop.a", 0, [0, 1, 2], reader), ("shop.b", 0, [0], reader)], ("shop.b", 1)))
            self.assertEqual(page(shop, [], 4, ("shop.b", 1)), ([("shop.b", 0, [1, 2], reader)], None))
            self.assertEqual(page(shop, [], 3)[1], ("shop.b", 0))
            self.assertEqual([topic[1] for topic in page(shop, ["hr.pay", "hr.none", "shop.none"])[0]], [DENIED, DENIED, UNKNOWN_TOPIC])
        with self.subTest("config resources"):
            response = Flexible(shop, 74, 1, array([]))
            self.assertEqual(response.take("ih"), (0, 0))
            self.assertEqual([(response.string(), *response.take("bx")) for _ in response.each()], [("shop.a", 2), ("shop.b", 2), ("0", 4)])
        with self.subTest("cluster"):
            self.assertEqual(brokers(shop), ({0: False}, DESCRIBE | DESCRIBE_CONFIGS))
            self.assertEqual(shop.call(29, 1, b"\1\xff\xff\1\xff\xff\xff\xff\1\1").take("ih"), (0, SECURITY_DISABLED))
        with self.subTest("the new group protocol"):
            self.assertNotIn("group.protocol", daemon.log())
            response = Flexible(shop, 68, 1, compact("billing") + compact("member") + bytes(15))
            self.assertEqual(response.take("ih"), (0, UNSUPPORTED_VERSION))
            self.assertIn("set group.protocol=classic", response.string())
            daemon.wait_for_log("`billing`: Sluice does not support group.protocol=consumer")
        self.assertEqual(daemon.stop(), 0, daemon.log())


class ThreeNodes(unittest.TestCase):
    def test_each_node_reports_its_replicas_and_a_stopped_node_is_fenced(self):
        cluster = KafkaCluster(BUILD)
        self.addCleanup(cluster.remove)
        cluster.form()
        cluster.nodes[0].create_topic("kafka/t")
        wires = [self.enterContext(Wire(*reversed(kafka_address(node)))) for node in cluster.nodes]
        data = batch(records([b"v"]), 1, (5, 0, 0))
        eventually(lambda: (0, 0) in [wire.produce("t", data) for wire in wires], "a primary")
        eventually(lambda: all(producers(wire, "t") == (0, [(5, 0, 0)]) and sizes(wire)["t"][0] > 0 for wire in wires), "every replica")

        def reports_all_voters(wire):
            leader, high_watermark, ends = quorum(wire)
            return cluster.nodes[leader] is cluster.primary("catalog") and ends == dict.fromkeys(range(3), high_watermark)
        eventually(lambda: all(map(reports_all_voters, wires)), "the quorum")
        cluster.nodes[2].kill()
        eventually(lambda: brokers(wires[0], fenced=True)[0] == {0: False, 1: False, 2: True}, "the fenced broker")
        self.assertEqual(list(brokers(wires[0])[0]), [0, 1])
        eventually(lambda: quorum(wires[0])[2].get(2) == -1, "the unknown log end")


if __name__ == "__main__":
    main()
