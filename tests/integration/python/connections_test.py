# SPDX-License-Identifier: Apache-2.0
"""Libraries' exceptions, and the conformance cases that break connections. It needs sdk/python on PYTHONPATH."""
import contextlib
import decimal
import functools
import socket
import sqlite3
import struct
import threading
import unittest
import urllib.error

import sluice
from sluice.errors import classify
from sluice.testing import FaultProxy, SinkConformance, SourceConformance, TestContext
from sluice.testing._address import proxied

from tests.integration.python.line_server import LineServer
from tests.integration.python.plugins.lines import Client, DriverError, LineSink, LineSource
from tests.support.command_line import main

IDLE = "test_connection_dropped_when_idle_loses_nothing"
IN_CALL = "test_connection_dropped_during_a_call_loses_nothing"
DOWN = "test_server_down_at_the_start_or_later_loses_nothing"


def throw(error, cause=None):
    raise error from cause


def outcome(call, *arguments):
    try:
        call(*arguments)
    except BaseException as raised:
        error = classify(raised, "write")
        return type(error), error.code


class Errors(unittest.TestCase):
    RETRIED, FATAL = (sluice.ConnectorError, "plugin.library_error"), (sluice.FatalError, "plugin.exception")

    def test_an_error_of_a_library_is_retried(self):
        for error in (DriverError(), type("KafkaError", (RuntimeError,), {})(), sqlite3.OperationalError(), sqlite3.InterfaceError(), EOFError(),
                      ExceptionGroup("", [DriverError(), ExceptionGroup("", [OSError()])])):
            self.assertEqual(outcome(throw, error), self.RETRIED, repr(error))
        self.assertEqual(outcome(throw, Exception(), BrokenPipeError()), self.RETRIED)
        self.assertEqual(outcome(threading.Thread().join), self.RETRIED)  # a RuntimeError from the standard library

    def test_a_bug_or_a_data_error_is_fatal(self):
        for error in (KeyError(), TypeError(), AttributeError(), AssertionError(), ImportError(), NotImplementedError(), RecursionError(), RuntimeError(),
                      Exception(), SystemExit(), struct.error(), decimal.InvalidOperation(), type("Invalid", (DriverError, ValueError), {})(),
                      sqlite3.DataError(), sqlite3.ProgrammingError(), type("UniqueViolation", (sqlite3.IntegrityError,), {})(),
                      ExceptionGroup("", [DriverError(), KeyError()]), ExceptionGroup("", [sluice.RecordError("a", "b")])):
            self.assertEqual(outcome(throw, error), self.FATAL, repr(error))

    def attempts(self, function, error, expected):
        context = TestContext()
        self.assertRaises(expected, function, context, sluice.RetryPolicy(), lambda: throw(error))
        return len(context.sleeps) + 1

    def test_the_connectivity_check_retries_any_exception(self):
        for error in DriverError(), KeyError(), RuntimeError(), sqlite3.ProgrammingError(), sluice.AmbiguousError("a", "b"), sluice.RecordError("a", "b"):
            is_own = isinstance(error, sluice.errors.SluiceError)
            self.assertEqual(self.attempts(sluice.check_connectivity, error, sluice.ConnectorError if is_own else type(error)), 3, repr(error))
            if not is_own:
                self.assertIsInstance(sluice.errors.classify(error, "open"), sluice.ConnectorError)

    def test_the_connectivity_check_does_not_retry_a_refusal(self):
        for error in sluice.ConfigError("/a", "b"), sluice.FatalError("plugin.exception", "b"), sluice.CancelledError(), MemoryError():
            self.assertEqual(self.attempts(sluice.check_connectivity, error, type(error)), 1)
        self.assertEqual(self.attempts(sluice.check_connectivity, urllib.error.HTTPError("", 404, "", {}, None), sluice.ConnectorError), 1)

    def test_retry_keeps_the_class_of_the_exception(self):
        self.assertEqual([self.attempts(sluice.retry, kind(), kind) for kind in (DriverError, KeyError)], [3, 1])


class WithServer(unittest.TestCase):
    server_setting = "port"

    def setUp(self):
        self.server = self.enterContext(LineServer())

    def config(self):
        return {"port": self.server.port}

    def assert_detects(self, cases, message, **members):
        """`members` make the connector faulty."""
        self.connector = type("Faulty", (type(self).connector,), members)
        make_job = type(self)._job

        def impatient_job(config):
            """Counts calls instead of seconds, so that a busy machine gives the same result."""
            job = make_job(self, config)
            job.finish = lambda: any(job.step() for _ in range(20)) or throw(job._failure(job._diagnosis()))
            return job

        self._job = impatient_job
        for case in cases:
            self.setUp()
            with self.subTest(case=case, message=message):
                self.assertRaisesRegex(AssertionError, message, getattr(self, case))

    def global_client(self):
        @functools.cache
        def client(port):
            made = Client(port)
            self.addCleanup(made.socket.close)
            return made

        return lambda connector: setattr(connector, "client", client(connector.settings.port))


def on_error(method, handler):
    def wrapped(*arguments):
        try:
            return method(*arguments)
        except DriverError:
            return handler(*arguments)

    return wrapped


def raising(method, kind):
    return on_error(method, lambda *_: throw(kind("lines.lost", "no connection")))


class SinkConforms(WithServer, SinkConformance):
    connector = LineSink

    def stored(self):
        return self.server.rows

    def test_detects_a_swallowed_error(self):
        self.assert_detects((IDLE, IN_CALL), r"records \[\d+, .* were lost", flush=on_error(LineSink.flush, lambda _: None))

    def test_detects_a_reconnection_that_forgets_the_transaction(self):
        def reconnect(sink):
            sink.client.socket.close()
            sink.open()
            raise sluice.ConnectorError("lines.lost", "reconnected")

        self.assert_detects((IDLE, IN_CALL), "were lost", flush=on_error(LineSink.flush, reconnect))

    def test_detects_the_wrong_class_of_error(self):
        for kind, message in {sluice.RecordError: "became a dead letter", sluice.FatalError: "would stop", sluice.AmbiguousError: "does not reopen"}.items():
            self.assert_detects((IDLE, IN_CALL, DOWN), f"^after.*{message}.*raise ConnectorError.*{kind.__name__}", write=raising(LineSink.write, kind))

    def test_detects_a_start_that_gives_up(self):
        connect = raising(lambda sink: setattr(sink, "client", Client(sink.settings.port)), sluice.ConfigError)
        self.assert_detects((DOWN,), "start with the server down, the daemon would stop", open=connect)

    def test_detects_a_global_connection(self):
        self.assert_detects((IDLE, IN_CALL, DOWN), "instead of a global", open=self.global_client(), close=lambda _: None)

    def test_detects_a_connection_past_the_proxy(self):
        self.assert_detects((IDLE, DOWN), "never connected", open=lambda sink: setattr(sink, "client", Client(self.server.port)))

    def test_detects_a_false_claim_of_idempotence(self):
        self.assert_detects((IN_CALL,), "during a response, a retry stored duplicates", replay_idempotent=True)

    def test_a_sink_that_raises_connector_errors_is_reopened(self):
        self.connector = type("Wrapping", (LineSink,), {name: raising(getattr(LineSink, name), sluice.ConnectorError) for name in ("write", "flush")})
        getattr(self, IDLE)()

    def test_a_sink_that_never_recovers_fails_after_the_timeout(self):
        self.connector, self.recovery_timeout = type("Stuck", (LineSink,), {"flush": lambda _: throw(DriverError())}), 0.1
        self.assertRaisesRegex(AssertionError, "did not recover within 0.1 s", getattr(self, IDLE))


class SourceConforms(WithServer, SourceConformance):
    connector = LineSource

    def produce(self, count):
        self.server.rows += range(count)

    def test_detects_a_swallowed_error(self):
        self.assert_detects((IDLE, IN_CALL, DOWN), "items were lost.*swallow", fetch=on_error(LineSource.fetch, lambda *_: []))

    def test_detects_a_fatal_error(self):
        self.assert_detects((IDLE, IN_CALL, DOWN), "would stop", fetch=raising(LineSource.fetch, sluice.FatalError))

    def test_detects_a_global_connection(self):
        self.assert_detects((IDLE, IN_CALL, DOWN), "instead of a global", connect=self.global_client(), close=lambda _: None)

    def test_a_suite_without_a_server_has_no_connection_cases(self):
        self.assertFalse(hasattr(type("Local", (SourceConformance,), {}), IDLE))


class Proxy(WithServer):
    def test_each_fault_reaches_every_client(self):
        proxy = self.enterContext(FaultProxy("127.0.0.1", self.server.port))

        def clients():
            return [self.enterContext(socket.create_connection(("127.0.0.1", proxy.port), 60)) for _ in range(2)]

        pair = clients()
        proxy.hang_up()
        self.assertEqual([each.recv(9) for each in pair], [b"", b""])
        for direction, rows in ("request", []), ("response", [1]):
            pair = clients()
            proxy.drop_next(direction)
            pair[1].sendall(b"put 1\n")
            for each in pair:
                self.assertRaises(ConnectionResetError, each.recv, 9)
            self.assertEqual(self.server.rows, rows)
        proxy.refuse()
        self.assertRaises(ConnectionRefusedError, clients)

    def test_only_the_address_of_a_setting_changes(self):
        for form in "127.0.0.1:{}", "amqp://a:1@localhost:{}/%2F?b=c:2", "redis://:p@ss@127.0.0.1:{}", "port={} user=a host=127.0.0.1":
            with proxied({"a": {"b": [form.format(self.server.port)]}}, "a.b.0") as (proxy, config), contextlib.closing(Client(proxy.port)):
                self.assertEqual(config, {"a": {"b": [form.format(proxy.port)]}})

    def test_a_setting_without_an_address_is_explained(self):
        for config, message in ({}, "no such key"), ({"url": "amqp://a:1@localhost/"}, "with a port"), ({"url": True}, "with a port"):
            self.assertRaisesRegex(AssertionError, message, proxied(config, "url").__enter__)


if __name__ == "__main__":
    main()
