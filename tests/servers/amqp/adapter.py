# SPDX-License-Identifier: Apache-2.0
"""amqp_source and amqp_sink against Debian's RabbitMQ, checked with pika. The server needs tests/servers/rabbitmq/install.sh."""
import itertools
import json

from tests.servers.rabbitmq.broker import Broker
from tests.support import catalogue
from tests.support.catalogue import PASSWORD, timed
from tests.support.catalogue_brokers import BrokerCase
from tests.support.ports import reserve_port

MESSAGE_BYTES_MAX = 1_000_000


def rows(first, count, text=""):
    return [{"id": n, "text": text} for n in range(first, first + count)]


class Server(Broker):
    def prepare(self):
        self.tls_port = reserve_port()
        self.url = f"amqp://sluice:{PASSWORD}@127.0.0.1:{self.port}"
        settings = {"default_user": "sluice", "default_pass": PASSWORD, "max_message_size": MESSAGE_BYTES_MAX,
                    "listeners.ssl.1": f"127.0.0.1:{self.tls_port}", "ssl_options.cacertfile": self.tls.ca, "ssl_options.certfile": self.tls.cert,
                    "ssl_options.keyfile": self.tls.key, "ssl_options.verify": "verify_peer", "ssl_options.fail_if_no_peer_cert": "true"}
        with (self.directory / "rabbitmq.conf").open("a") as file:
            file.writelines(f"{name} = {value}\n" for name, value in settings.items())

    def start(self):
        self.port_mapper.start()  # ends with this process
        super().start()

    def limit_messages(self, size):
        self.control("eval", f"application:set_env(rabbit, max_message_size, {size}).")

    def add_exchange(self, name, kind="topic"):
        with self.channel() as channel:
            channel.exchange_declare(name, kind, durable=True)

    def bind(self, queue, exchange, key, arguments=None):
        with self.channel() as channel:
            channel.queue_bind(queue, exchange, key, arguments)

    def route(self, exchange, key, body, properties=None):
        with self.channel() as channel:
            channel.confirm_delivery()
            channel.basic_publish(exchange, key, body, properties)

    def consume(self, queue):
        """Takes the messages that are ready, and returns the delivery, properties and body of each."""
        with self.channel() as channel:
            count = channel.queue_declare(queue, passive=True).method.message_count
            messages = list(itertools.islice(channel.consume(queue), count))
            if messages:
                channel.basic_ack(messages[-1][0].delivery_tag, multiple=True)
            return messages


class AmqpCase(BrokerCase):
    conformance_program = "amqp_connectors_test"

    def publish(self, rows):
        self.server.publish(self.name, [json.dumps(row, ensure_ascii=False) for row in rows])

    def codes(self):
        return [condition["code"] for condition in self.status()["conditions"]]


class Source(AmqpCase, catalogue.SourceCase):
    plugin, bulk_client, bench_rows = "amqp_source", "pika, consume and ack", 100_000

    def create(self, **arguments):
        return self.connection() | {"queue": self.server.declare(self.name, arguments)}

    def send(self, rows):
        self.publish(rows)

    def bulk(self, rows):
        self.send(rows)
        return timed(lambda: self.server.consume(self.name))

    def test_a_clean_stop_under_load_repeats_nothing(self):
        sent = rows(0, 3000, "x" * 1000)
        settings = self.create()
        self.send(sent)
        self.connect(settings, "rate_limit.records_per_second = 1000\nbatching.max_records = 20")
        self.wait(self.progress, "progress")
        self.assertEqual(self.daemon.stop(), 0)
        self.daemon.start()
        self.wait(lambda: len({row["id"] for row in self.read()}) == len(sent), "all rows")
        self.assertEqual(self.read(), sent)

    def test_a_deleted_queue_is_reported_until_it_is_back(self):
        self.connect(self.create())
        self.wait_until_running()
        self.server.delete(self.name)
        self.wait_for_error("amqp.not_found")
        self.create()
        self.send(rows(0, 3))
        self.expect(rows(0, 3))
        self.expect_healthy()

    def test_bindings_follow_the_settings_and_a_lost_queue_is_reported(self):
        settings = self.connection() | {"queue": self.name, "exchange": self.name}
        self.expect_error(settings | {"routing_keys": ["a.*"]}, "amqp.not_found")
        self.server.add_exchange(self.name)

        def send(first):
            self.wait(lambda: self.status()["state"] == "running" and self.server.status(self.name).consumer_count, "the consumer")
            for row, key in zip(rows(first, 3), ("a.1", "b.1", "c.1"), strict=True):
                self.server.route(self.name, key, json.dumps(row))

        self.connect(settings | {"routing_keys": ["a.*", "b.*"]})
        send(0)
        self.expect(rows(0, 2))
        self.connect(settings | {"routing_keys": ["b.*", "c.*"]})
        send(3)
        self.expect(rows(0, 2) + rows(4, 2))
        self.expect_healthy()
        self.server.delete(self.name)
        self.wait(lambda: "amqp.queue_lost" in self.codes(), "the loss")
        send(6)
        self.expect(rows(0, 2) + rows(4, 2) + rows(7, 2))

    def test_a_quorum_queue_is_read(self):
        self.server.add_exchange(self.name)
        self.connect(self.create(**{"x-queue-type": "quorum"}) | {"exchange": self.name, "routing_keys": ["#"]})
        self.send(rows(0, 2500))
        self.expect(rows(0, 2500))

    def test_a_stream_and_a_missing_virtual_host_are_refused(self):
        self.expect_error(self.create(**{"x-queue-type": "stream"}), "rabbit_stream_queue")
        self.expect_error(self.connection() | {"queue": self.name, "vhost": "missing"}, "amqp.access_denied")

    def test_empty_and_large_messages_and_unreadable_headers_do_not_stop_the_queue(self):
        self.connect(self.create())
        self.server.publish(self.name, ["", "x" * 500_000])
        self.server.publish(self.name, ["nested"], headers={"list": [[n] for n in range(1001)]})
        self.server.publish(self.name, ["last"])
        self.wait(lambda: len(self.daemon.consume()) == 3 and self.server.total(self.name) == 0, "the acknowledgements")
        self.assertEqual(([record["payload"] for record in self.daemon.consume()], self.dead_lettered()), (["", "x" * 500_000, "last"], 1))

    def test_a_message_above_the_size_of_a_record_is_kept_in_parts(self):
        self.addCleanup(self.server.limit_messages, MESSAGE_BYTES_MAX)
        self.server.limit_messages(10_000_000)
        self.connect(self.create())
        huge = "".join(f"{n:09}" for n in range(1_000_000))
        self.server.publish(self.name, ["first", huge, "last"])
        self.wait(lambda: len(self.daemon.consume()) == 2 and self.server.total(self.name) == 0, "the acknowledgements")
        parts = [json.loads(line) for line in self.daemon.command("consume", f"dlq/dlq.{self.name}").splitlines()]
        self.assertEqual([header["value"] for part in parts for header in part["headers"] if header["name"] == "record.part"],
                         ["1/3", "2/3", "3/3"])
        self.assertTrue("".join(part["payload"] for part in parts) == huge)


class Sink(AmqpCase, catalogue.SinkCase):
    plugin, bulk_client, bench_rows = "amqp_sink", "pika, publish in a transaction", 100_000
    poison = {"payload": "{}", "headers": [{"name": "amqp.priority", "value": "high"}]}

    def create(self, **arguments):
        self.taken = []
        return self.connection() | {"routing_key": self.server.declare(self.name, arguments)}

    def read(self):
        self.taken += [json.loads(body) for _, _, body in self.server.consume(self.name) if body]  # a tombstone is empty
        return list(self.taken)

    def bulk(self, rows):
        return timed(lambda: self.publish(rows))

    def test_tls_mistakes(self):
        self.check_tls_mistakes()

    def test_a_missing_exchange_or_queue_moves_no_offset(self):
        self.send(rows(0, 5))
        self.expect_error(self.connection() | {"exchange": self.name}, "amqp.not_found")
        self.expect_error(self.connection() | {"routing_key": self.name}, "amqp.unroutable")
        self.create()
        self.expect(rows(0, 5))
        self.expect_healthy()

    def test_a_record_with_an_unroutable_key_is_a_dead_letter(self):
        settings = self.create() | {"exchange": self.name, "routing_key": "{field.text}"}
        self.server.add_exchange(self.name)
        self.server.bind(self.name, self.name, "even")
        sent = [{"id": n, "text": "odd" if n % 2 else "even"} for n in range(200)]
        self.send(sent)
        self.connect(settings)
        self.expect(sent[::2])
        self.wait(lambda: self.dead_lettered() == 100, "the dead letters")
        self.server.bind(self.name, self.name, "odd")
        self.daemon.command("dlq", "retry", self.name)
        self.wait(lambda: len(self.read()) >= len(sent), "the retried records")
        self.assertCountEqual(self.read(), sent)

    def test_a_message_that_closes_the_channel_is_dead_lettered_alone(self):
        settings = self.create()
        self.send(rows(0, 10))
        self.daemon.produce([{"payload": "x" * (MESSAGE_BYTES_MAX + 1)}])
        self.send(rows(10, 10))
        self.daemon.produce([{"payload": "{}", "headers": [{"name": "amqp.expiration", "value": "soon"}]},
                             {"payload": "{}", "headers": [{"name": "large", "value": "x" * 60_000}] * 3}])
        self.send(rows(20, 10))
        self.connect(settings)
        self.wait(lambda: self.progress() == 33, "all records")
        self.expect(rows(0, 30), duplicates=True)
        self.assertEqual(self.dead_lettered(), 3)

    def test_a_full_queue_makes_the_sink_wait(self):
        self.send(rows(0, 15))
        self.connect(self.create(**{"x-max-length": 10, "x-overflow": "reject-publish"}))
        self.wait_for_error("refused")
        self.assertLess(self.progress(), 15)
        self.read()
        self.expect(rows(0, 15), duplicates=True)
        self.assertEqual(self.dead_lettered(), 0)

    def test_a_memory_alarm_makes_the_sink_wait_without_repeats(self):
        settings = self.with_tls(self.create(), self.server.tls.ca) | {"timeout": "4s"}
        sent = rows(0, 200, "x" * 100_000)  # more than the sockets buffer
        self.send(sent[:100])
        self.send(sent[100:])
        self.addCleanup(self.server.control, "set_vm_memory_high_watermark", "0.4")
        self.server.control("set_vm_memory_high_watermark", "0")
        self.connect(settings)
        self.wait(lambda: "amqp.blocked" in self.codes(), "the alarm")
        self.server.control("eval", "timer:sleep(9000).")  # two timeouts
        self.assertIn("amqp.blocked", self.codes())
        self.assertIsNone(self.status()["last_error"])
        self.server.control("set_vm_memory_high_watermark", "0.4")
        self.expect(sent)
        self.expect_healthy()
