# SPDX-License-Identifier: Apache-2.0
"""Group members on librdkafka, and single requests encoded by kafka-python."""
from confluent_kafka import Consumer
from kafka.protocol.admin import SaslAuthenticateRequest, SaslHandShakeRequest
from kafka.protocol.commit import GroupCoordinatorRequest, OffsetCommitRequest, OffsetFetchRequest

from tests.support.kafka_wire import Wire
from tests.support.waiting import wait_for

LOAD_IN_PROGRESS, NOT_AVAILABLE, NOT_COORDINATOR = 14, 15, 16


class Member:
    """A consumer that the test polls. It commits only when told to."""

    def __init__(self, servers, group, topic, **settings):
        defaults = {"bootstrap.servers": servers, "group.id": group, "auto.offset.reset": "earliest", "enable.auto.commit": False,
                    "heartbeat.interval.ms": 100, "fetch.wait.max.ms": 50, "log_level": 0}
        self.values, self.errors, self.revoked, self.rebalances = [], [], [], 0
        self.consumer = Consumer(defaults | {name.replace("_", "."): value for name, value in settings.items()})
        self.consumer.subscribe([topic], on_assign=self.on_assign, on_revoke=self.on_revoke)

    def on_assign(self, *_):
        self.rebalances += 1

    def on_revoke(self, _, partitions):
        self.revoked += [it.partition for it in partitions]

    def poll(self):
        while (message := self.consumer.poll(0)) is not None:
            if message.error():
                self.errors.append(message.error())
            else:
                self.values.append(message.value().decode())

    def partitions(self):
        return sorted(it.partition for it in self.consumer.assignment())

    def commit(self):
        return [it.error for it in self.consumer.commit(asynchronous=False) if it.error]

    def close(self):
        if self.consumer is not None:
            self.consumer.close()
        self.consumer = None


def poll_until(members, condition, what):
    def polled():
        for member in members:
            member.poll()
        return condition()
    return wait_for(polled, what, seconds=60)


class Connection:
    def __init__(self, address):
        host, port = address.rsplit(":", 1)
        self.wire, self.expected = Wire(int(port), host), None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.wire.socket.close()

    def send(self, request):
        self.wire.send(request.API_KEY, request.API_VERSION, request.encode())
        self.expected = request.RESPONSE_TYPE

    def receive(self):
        return self.expected.decode(self.wire.receive().rest)

    def call(self, request):
        self.send(request)
        return self.receive()

    def log_in(self, name, secret):
        self.call(SaslHandShakeRequest[1]("PLAIN"))
        assert self.call(SaslAuthenticateRequest[0](f"\0{name}\0{secret}".encode())).error_code == 0

    def coordinator(self):
        """Its address, or None."""
        found = self.call(GroupCoordinatorRequest[0]("any"))
        return None if found.error_code else f"{found.host}:{found.port}"

    def commit(self, group, topic, offset, partition=0):
        """Returns the error code."""
        return self.call(OffsetCommitRequest[2](group, -1, "", -1, [(topic, [(partition, offset, "")])])).topics[0][1][0][1]

    def fetch(self, group, topic, partition=0):
        """Returns the offset and the error code."""
        _, offset, _, error = self.call(OffsetFetchRequest[1](group, [(topic, [partition])])).topics[0][1][0]
        return offset, error
