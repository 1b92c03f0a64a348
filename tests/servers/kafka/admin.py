# SPDX-License-Identifier: Apache-2.0
"""Changes the topics and ACLs of a test broker over the wire protocol, because each of Kafka's tools starts a JVM."""
import socket
import struct

from tests.support.waiting import wait_for

TOPIC, GROUP = 2, 3
ALL, READ, WRITE, DESCRIBE = 2, 3, 4, 8
LITERAL, ALLOW, TIMEOUT_MS = 3, 3, 30_000


def string(text):
    return struct.pack(">h", len(text)) + text.encode()


def framed(message):
    return struct.pack(">i", len(message)) + message


def read_frame(stream):
    """Returns b"" at the end of the stream."""
    size = stream.read(4)
    return size and stream.read(int.from_bytes(size, "big"))


class Admin:
    def __init__(self, broker):
        self.broker = broker

    def request(self, api, version, element):
        """Sends a request whose body starts with an array of one element, and returns the element of the response."""
        with socket.create_connection(("127.0.0.1", self.broker.ports["PLAINTEXT"]), 60) as link, link.makefile("rb") as stream:
            link.sendall(framed(struct.pack(">hhi", api, version, 1) + string("test") + struct.pack(">i", 1) + element))
            return read_frame(stream)[12:]

    def change_topic(self, api, version, name, rest, exists):
        assert self.request(api, version, string(name) + rest).startswith(string(name) + b"\0\0")
        wait_for(lambda: (f'"{name}"'.encode() in self.broker.kcat("-L")) == exists, f"the change of topic {name}")

    def create_topic(self, name, partitions=1):
        self.change_topic(19, 2, name, struct.pack(">ihiii?", partitions, 1, 0, 0, TIMEOUT_MS, False), exists=True)

    def delete_topic(self, name):
        self.change_topic(20, 1, name, struct.pack(">i", TIMEOUT_MS), exists=False)

    def allow(self, user, operation, name, kind=TOPIC):
        """A resource with an ACL denies everything else."""
        acl = bytes([kind]) + string(name) + bytes([LITERAL]) + string(f"User:{user}") + string("*") + bytes([operation, ALLOW])
        assert self.request(30, 1, acl).startswith(b"\0\0")
