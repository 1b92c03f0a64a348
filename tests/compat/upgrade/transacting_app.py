# SPDX-License-Identifier: Apache-2.0
"""Two transactional producers that run until standard input ends. Usage: transacting_app.py SERVERS

Each transaction writes its number to both partitions of a topic, and as the offset of the group with that topic's name. Every third one is aborted.
The producer of s.paid does not pause. That of s.held keeps each transaction open until the next line of input. The output has each outcome.
"""
import itertools
import os
import sys
import threading
import traceback
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import KafkaException

from tests.integration.kafka_groups.transacting import Writer, consumer


def repeat(call):
    """Repeats a call whose outcome is unknown, as librdkafka asks. Returns False if the transaction must be aborted."""
    while True:
        try:
            call()
        except KafkaException as error:
            if error.args[0].txn_requires_abort():
                return False
            if not error.args[0].retriable():
                raise
        else:
            return True


def transact(servers, topic, hold):
    """`hold` runs inside each transaction, and returns whether another one follows."""
    writer, group = Writer(servers, topic, transaction_timeout_ms=900_000), consumer(servers, group=topic)
    for number in itertools.count(1):
        # Writer.begin also requests metadata, and librdkafka does not move that request to another node if its node stops.
        writer.producer.begin_transaction()
        writer.send(topic, [str(number)], (0, 1))
        has_offset = repeat(lambda: writer.add_offset(group, topic, number))
        continues = hold()
        committed = has_offset and number % 3 and repeat(writer.commit)
        assert committed or repeat(writer.abort)
        os.write(1, f"{topic} {number} {'committed' if committed else 'aborted'}\n".encode())
        if not continues:
            return


def exit_on_error(future):
    """The main thread may be waiting for input, and would not notice the failure."""
    if error := future.exception():
        traceback.print_exception(error)
        os._exit(1)


def main(servers):
    done = threading.Event()
    with ThreadPoolExecutor() as pool:
        paid = pool.submit(transact, servers, "s.paid", lambda: not done.wait(0.05))
        paid.add_done_callback(exit_on_error)
        try:
            transact(servers, "s.held", sys.stdin.readline)
        finally:
            done.set()


if __name__ == "__main__":
    main(sys.argv[1])
