# SPDX-License-Identifier: Apache-2.0
"""What the Python base classes do for every connector: the connectivity check, and finding the record at a bug. It needs sdk/python on PYTHONPATH."""
import contextlib
import itertools
import sqlite3
import subprocess
import sys
import tempfile
import textwrap
import unittest
from pathlib import Path

import sluice
from sluice.testing import SinkDriver, SourceDriver

from tests.integration.python.paging_model import http_error
from tests.integration.python.paging_test import at, values
from tests.support.command_line import BUILD, main

CONFIG = {"connect": {"max_attempts": 4}}


class Settings(sluice.Settings):
    connect: sluice.RetryPolicy = sluice.setting("Retries.")


class Paged(sluice.PagedSource[Settings]):
    def fetch(self, cursor):
        return []


class Chunked(sluice.ChunkedSink[Settings]):
    def push(self, batch, records):
        pass


class PlainSink(sluice.Sink[Settings]):
    def write(self, batch, result):
        result.deliver_all()


class PlainSource(sluice.Source[Settings]):
    open = poll = on_result = lambda *_: None


class Queue(sluice.QueueSource[Settings]):
    disconnect = fetch = acknowledge = lambda *_: None


BASES = Paged, Chunked, PlainSink, PlainSource, Queue


def start(base, state=None, **members):
    connector = type("Scripted", (base,), members)
    return SinkDriver(connector, CONFIG) if issubclass(base, sluice.Sink) else SourceDriver(connector, CONFIG, state)


class Server:
    """Fails its first requests."""

    def __init__(self, failures, status=503):
        self.failures, self.status, self.requests = failures, status, 0

    def request(self):
        self.requests += 1
        if self.requests <= self.failures:
            raise http_error(self.status)
        return []


class Connect(unittest.TestCase):
    def attempts(self, base, members, failures, status=503):
        """Returns the number of requests, and whether the connector opened. `members` gets the server."""
        server = Server(failures, status)
        with contextlib.suppress(sluice.ConnectorError):
            start(base, **members(server))
            return server.requests, True
        return server.requests, False

    def test_every_base_class_applies_the_policy(self):
        hooks = [(base, "connect") for base in BASES] + [(Paged, "fetch")]
        for (base, name), (failures, status, expected) in itertools.product(hooks, ((3, 503, (4, True)), (9, 503, (4, False)), (9, 401, (1, False)))):
            with self.subTest(base.__name__, name=name, failures=failures, status=status):
                self.assertEqual(self.attempts(base, lambda server, name=name: {name: lambda *_: server.request()}, failures, status), expected)

    def test_a_connect_without_a_request_is_followed_by_fetch(self):
        def members(server):
            return {"connect": lambda self: setattr(self, "server", server), "fetch": lambda self, cursor: (yield from self.server.request())}

        self.assertEqual(self.attempts(Paged, members, 9), (4, False))

    def test_a_connectors_own_retries_are_not_multiplied(self):
        for function, (base, name) in itertools.product((sluice.check_connectivity, sluice.retry), [*((base, "connect") for base in BASES), (Paged, "fetch"), (Chunked, "open")]):
            def members(server, function=function, name=name):
                return {name: lambda self, *_: function(self.context, sluice.RetryPolicy(max_attempts=2), server.request)}

            with self.subTest(base.__name__, name=name, function=function.__name__):
                self.assertEqual(self.attempts(base, members, 9), (2, False))

    def test_a_source_with_its_own_check_is_not_probed(self):
        start(Paged, connect=lambda self: sluice.check_connectivity(self.context, self.settings.connect, list), fetch=lambda *_: self.fail("probed"))

    def test_a_sink_that_calls_its_own_connect_connects_once(self):
        for open_sink in (lambda self: self.connect(), lambda self: sluice.check_connectivity(self.context, self.settings.connect, self.connect)):
            self.assertEqual(self.attempts(Chunked, lambda server, open_sink=open_sink: {"open": open_sink, "connect": lambda _: server.request()}, 0), (1, True))

    def test_connect_follows_an_open_that_does_not_call_it(self):
        def members(server):
            return {"open": lambda self: setattr(self, "server", server), "connect": lambda self: self.server.request()}

        self.assertEqual(self.attempts(Chunked, members, 2), (3, True))

    def test_a_helper_named_connect_keeps_working(self):
        def push(self, batch, records):
            self.topic = batch.partition.topic
            self.connect()

        start(Chunked, connect=lambda self, host: None)
        start(Chunked, connect=property(lambda _: self.fail("read")))
        start(Chunked, connect=lambda self: self.topic, push=push).write([sluice.Record("a")])

    def test_a_sink_that_connects_for_each_push_gets_no_further_connection(self):
        calls = []

        def push(self, batch, records):
            with self.connect():
                calls.append("push")

        start(Chunked, connect=lambda _: contextlib.nullcontext(calls.append("connect")), push=push).write([sluice.Record("a")])
        self.assertEqual(calls, ["connect", "push"])

    def test_a_connect_that_open_reaches_through_super_runs_once(self):
        calls = []

        class Base(Chunked):
            def connect(self):
                calls.append("connect")

        class Shop(Base):
            def open(self):
                super().connect()

        start(Shop)
        self.assertEqual(calls, ["connect"])

    def test_the_check_takes_no_page_from_a_source_that_drains(self):
        start(Paged, drains=True, fetch=lambda *_: self.fail("probed"))

    def test_a_source_may_prepare_fetch_after_the_open_of_its_base(self):
        def open_source(self, state):
            Paged.open(self, state)
            self.rows = at(1)

        self.assertEqual(values(start(Paged, open=open_source, fetch=lambda self, cursor: self.rows).drain()), ["1"])

    def test_a_source_may_prepare_fetch_in_poll(self):
        def poll(self, writer):
            self.rows = at(1)
            Paged.poll(self, writer)

        self.assertEqual(values(start(Paged, poll=poll, fetch=lambda self, cursor: self.rows).drain()), ["1"])

    def test_the_page_of_the_check_is_emitted_once_and_not_requested_again(self):
        pages = iter([sluice.Page(at(1, 2), next_token="A"), sluice.Page(at(3))])
        driver = start(Paged, fetch=lambda *_: next(pages, []), unique_cursors=True)
        self.assertEqual(values(driver.drain()), ["1", "2", "3"])

    def test_an_item_that_follows_the_check_arrives_in_the_first_poll(self):
        rows = [[5, 1]]
        driver = start(Paged, fetch=lambda *_: at(*rows))
        driver.drain()
        driver.restart()
        rows.append([6, 1])
        self.assertEqual(values(driver.drain()), ["[6, 1]"])

    def test_an_expired_stored_token_does_not_fail_every_start(self):
        def fetch(self, cursor):
            if self.page_request.page_token:
                raise sluice.PageTokenExpired
            return sluice.Page([sluice.Record("a")])

        driver = start(Paged, b'{"cursor":null,"token":"old"}', fetch=fetch)
        self.assertRaises(sluice.PageTokenExpired, driver.poll)
        self.assertEqual(values(driver.drain()), ["a"])


class WithFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def sluice(self, plugin, *words):
        (self.folder / "shop.py").write_text("import sqlite3\nimport sluice\n" + textwrap.dedent(plugin))
        done = subprocess.run([BUILD / "bin/sluice", *words], cwd=self.folder, capture_output=True, text=True, timeout=300)
        return done.returncode, done.stdout + done.stderr


class Methods(WithFolder):
    def test_flush_runs_before_the_records_are_committed(self):
        held, stored = [], []
        driver = start(Chunked, push=lambda self, batch, records: held.extend(records), flush=lambda self: stored.extend(held))
        driver.write([sluice.Record("a")])
        self.assertEqual(driver.committed, 0)
        driver.flush()
        self.assertEqual((driver.committed, values(stored)), (1, ["a"]))

    def test_a_helper_named_flush_keeps_working(self):
        driver = start(Chunked, push=lambda self, batch, records: self.flush(records), flush=lambda self, records: None)
        driver.write([sluice.Record("a")])
        self.assertEqual(driver.committed, 1)

    def test_a_flush_that_ends_every_push_is_not_repeated(self):
        def push(self, batch, records):
            self.rows = records
            self.flush()
            self.context.log.debug("sent")

        driver = start(Chunked, push=push, flush=lambda _: None)
        driver.write([sluice.Record("a")])
        self.assertEqual(driver.committed, 1)  # so the daemon has nothing to flush

    def test_a_push_that_may_leave_records_after_its_flush_buffers(self):
        def when_full(self, batch, records):
            if len(records) > 9:
                self.flush()

        def unless_short(self, batch, records):
            if len(records) < 9:
                return
            self.flush()

        def beforehand(self, batch, records):
            self.flush()
            self.rows = records

        for push in when_full, unless_short, beforehand:
            driver = start(Chunked, push=push, flush=lambda _: None)
            driver.write([sluice.Record("a")])
            self.assertEqual(driver.committed, 0, push.__name__)

    def test_a_helper_is_recognised_behind_a_decorator(self):
        code, output = self.sluice("""
            def logged(method):
                return lambda *arguments: method(*arguments)
            class Shop(sluice.ChunkedSink):
                @logged
                def push(sink, batch, records): sink.flush(records)
                def flush(self, rows): pass
            """, "plugin", "inspect", "./shop.py")
        self.assertEqual(code, 0, output)

    def test_a_helper_named_write_blocks_gets_no_blocks(self):
        self.assertFalse(start(Chunked, push=lambda self, batch, records: self.write_blocks(records), write_blocks=lambda *_: None).sink.takes_blocks())

    def test_disconnect_and_write_blocks_need_no_second_declaration(self):
        calls = []
        with start(Chunked, disconnect=lambda self: calls.append("disconnect"), write_blocks=lambda *_: None) as driver:
            self.assertTrue(driver.sink.takes_blocks())
        self.assertEqual(calls, ["disconnect"])

    def test_the_annotations_of_a_hook_are_not_evaluated(self):
        calls = []
        names = {"calls": calls} | ({"Unimported": None} if sys.version_info < (3, 14) else {})
        exec("def disconnect(self) -> Unimported: calls.append('disconnect')", names)
        with start(Chunked, disconnect=names["disconnect"]):
            pass
        self.assertEqual(calls, ["disconnect"])

    def test_a_coroutine_is_refused(self):
        async def coroutine(*_):
            pass

        for base, name in (Queue, "acknowledge"), (Queue, "disconnect"), (PlainSink, "write_blocks"):
            self.assertRaisesRegex(TypeError, "ordinary function", type, "Lazy", (base,), {name: coroutine})

    def test_a_method_that_cannot_run_is_refused_unless_the_plugin_calls_it(self):
        for base, caller, name, remedy in (("ChunkedSink", "push", "flush", "flush(self)"), ("PagedSource", "fetch", "acknowledge", "QueueSource")):
            plugin = f"class Shop(sluice.{base}):\n    def {name}(self, rows): pass\n    def {caller}(self, *rows): "
            code, output = self.sluice(plugin + "pass", "plugin", "inspect", "./shop.py")
            self.assertTrue(code and f"Shop.{name} would never run" in output and remedy in output, output)
            code, output = self.sluice(plugin + f"self.{name}(rows)", "plugin", "inspect", "./shop.py")
            self.assertEqual(code, 0, output)


class Bugs(WithFolder):
    def test_a_sink_stops_at_the_record_and_stores_each_earlier_one_once(self):
        for buffers, size, bad in itertools.product((False, True), (1, 100, 1000), (0, 1, 99, 100, 249)):
            stored = []

            def push(self, batch, records, buffers=buffers, stored=stored):
                for record in records:
                    self.held.append(record.json()["id"])
                if not buffers:
                    flush(self, stored)

            def flush(self, stored=stored):
                assert self.held, "the daemon never flushes an empty buffer"
                stored += self.held
                self.held = []

            driver = start(Chunked, open=lambda self: setattr(self, "held", []), push=push, chunk_records=size, **({"flush": flush} if buffers else {}))
            with self.subTest(buffers=buffers, size=size, bad=bad):
                with self.assertRaisesRegex(sluice.FatalError, f"at offset {bad} of test/records partition 0: KeyError"):
                    driver.write(sluice.Record({} if n == bad else {"id": n}) for n in range(250))
                self.assertEqual((stored, driver.committed, driver.dead_letters, driver.context.lasting_conditions), (list(range(bad)), bad, [], {}))

    def test_an_outage_divides_no_chunk(self):
        for error in ConnectionResetError(), sqlite3.OperationalError("locked"), http_error(503), sluice.FatalError("shop.gone", "gone"):
            sizes = []

            def push(self, batch, records, error=error, sizes=sizes):
                sizes.append(len(records))
                raise error

            driver = start(Chunked, push=push)
            self.assertRaises(sluice.SluiceError, driver.write, map(sluice.Record, "abcd"))
            self.assertRaises(sluice.SluiceError, driver.write)
            self.assertEqual(sizes, [4, 4])

    def test_a_bug_that_no_single_record_causes_stops_the_sink(self):
        for members in {}, {"flush": lambda _: None}:
            driver = start(Chunked, push=lambda self, batch, records: {1: None}[len(records)], chunk_records=4, **members)
            with self.assertRaisesRegex(sluice.FatalError, "KeyError at the offsets 0 to 3 .* smaller chunks"):
                driver.write(map(sluice.Record, "abcdefgh"))
            self.assertEqual((driver.committed, driver.context.lasting_conditions), (4, {}))

    def test_a_bug_on_a_closed_connection_only_replaces_the_sink(self):
        (self.folder / "in.log").write_text("1\n2\n3\n")
        (self.folder / "job.toml").write_text('edition = 4\n[source]\nplugin = "file_source"\npaths = ["in.log"]\n[sink]\nplugin = "./shop.py"\n')
        code, output = self.sluice(f"""
            import pathlib
            class Shop(sluice.ChunkedSink):
                client = []
                def push(self, batch, records):
                    if not (failed := pathlib.Path("{self.folder}/failed")).exists():
                        failed.touch()
                        self.client = None
                        raise ConnectionResetError
                    self.client.extend(records)
            """, "run", "job.toml", "--until-drained")
        self.assertTrue(code == 0 and "3 delivered, 0 dead letters" in output, output)

    def test_the_daemon_stops_a_sink_with_an_open_transaction_at_the_record(self):
        (self.folder / "in.log").write_text("".join("{}\n" if n == 42 else f'{{"id": {n}}}\n' for n in range(60)))
        (self.folder / "job.toml").write_text('edition = 4\n[source]\nplugin = "file_source"\npaths = ["in.log"]\n[sink]\nplugin = "./shop.py"\n')
        code, output = self.sluice(f"""
            class Shop(sluice.ChunkedSink):
                def connect(self):
                    self.db = sqlite3.connect("{self.folder}/out.db")
                    self.db.execute("create table if not exists rows (id)")
                def push(self, batch, records):
                    for record in records:
                        self.db.execute("insert into rows values (?)", [record.json()["id"]])
                def flush(self):
                    self.db.commit()
            """, "run", "job.toml", "--until-drained")
        self.assertTrue(code and "at offset 42 of job/job partition 0: KeyError" in output and "42 delivered, 0 dead letters" in output, output)
        with contextlib.closing(sqlite3.connect(self.folder / "out.db")) as db:
            self.assertEqual([n for (n,) in db.execute("select id from rows")], list(range(42)))


if __name__ == "__main__":
    main()
