# SPDX-License-Identifier: Apache-2.0
"""Keeps one gRPC connection and repeats each request until it is acknowledged, as a Collector does. Each input line is a list of rows. Usage: PORT"""
import functools
import json
import sys

import grpc

from tests.servers.otlp.messages import SIGNALS, log_records, log_request
from tests.support.waiting import wait_for

BATCH = 100
TIMEOUT = 10


def requests():
    for rows in map(json.loads, sys.stdin):
        for first in range(0, len(rows), BATCH):
            batch = rows[first:first + BATCH]
            request = log_request(*["a row"] * len(batch))
            for record, row in zip(log_records([request]), batch, strict=True):
                record.attributes.add(key="id", value={"int_value": row["id"]})
                record.attributes.add(key="text", value={"string_value": row["text"]})
            yield request.SerializeToString()


class Agent:
    def __init__(self, port):
        self.connect = functools.partial(grpc.insecure_channel, f"127.0.0.1:{port}", [("grpc.use_local_subchannel_pool", 1)])
        self.channel = self.connect()

    def export(self, request):
        """Returns whether the request was acknowledged."""
        try:
            self.channel.unary_unary(f"/{SIGNALS['logs'].service}/Export")(request, timeout=TIMEOUT)
        except grpc.RpcError as error:
            if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                raise
            self.channel.close()  # gRPC would keep a stalled connection
            self.channel = self.connect()
            return False
        return True


if __name__ == "__main__":
    agent = Agent(sys.argv[1])
    for body in requests():
        wait_for(functools.partial(agent.export, body), "an acknowledgement", 300, 0.2)
