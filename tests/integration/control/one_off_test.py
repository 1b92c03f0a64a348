# SPDX-License-Identifier: Apache-2.0
"""`run --until-drained`: when a job ends, its exit code, `--strict`, `--fresh`, and `dlq list` without a daemon."""
import gzip
import itertools
import json
import unittest
import urllib.parse

from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import happens_within, wait_for

JSON_ONLY = 'input_format = "json"\n'
TOKENS = 'paging = { type = "token", field = "next", parameter = "page" }'


class JobCase(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.files()
        self.sink()

    def files(self, config='paths = ["../*.in"]', top=""):
        self.daemon.deploy("in", connector("in", "file_source", "s/t", top, config))

    def sink(self, top=""):
        self.daemon.deploy("out", connector("out", "file_sink", "s/t", top, 'path = "../out.txt"\nformat = "raw"'))

    def job(self, *flags, code=0):
        return self.daemon.cli("run", "--until-drained", *flags, code=code)

    def append(self, name, text):
        with (self.daemon.root / name).open("a") as file:
            file.write(text)

    def output(self):
        return self.daemon.read("out.txt").splitlines()


class End(JobCase):
    def api(self, respond, config):
        """Serves `respond(page number)` to an http_source."""
        class Handler(QuietHandler):
            def do_GET(self):
                query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query))
                body = json.dumps(respond(int(query.get("page", 0)))).encode()
                self.send_response(200)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.daemon.deploy("in", connector("in", "http_source", "s/t", config=f'url = "{server.url}"\nrecords_field = "items"\n{config}'))

    def statuses(self, statuses):
        """Serves the statuses to an http_source, and then 204."""
        class Handler(QuietHandler):
            def do_GET(self):
                self.answer(*next(statuses, (204,)))

        server = QuietServer(Handler)
        self.addCleanup(server.stop)
        self.daemon.deploy("in", connector("in", "http_source", "s/t", config=f'url = "{server.url}"\nconnect.max_attempts = 1'))

    def test_a_server_that_refuses_every_request_fails_the_job(self):
        for status in (401, 404):
            self.statuses(itertools.repeat((status,)))
            self.assertIn(f"cannot drain: in: the server answered {status}", self.job(code=1))

    def test_an_outage_a_brief_refusal_and_a_rate_limit_are_awaited(self):
        for replies in ([(404,), (503,), (404,), (404,)], [(403, {"Retry-After": "1"})] * 3):
            self.statuses(iter(replies))
            self.job()

    def test_reads_past_empty_pages(self):
        pages = [[1], *[[]] * 150, [2]]
        self.api(lambda page: {"items": pages[page], "next": str(page + 1) if page + 1 < len(pages) else None}, f'{TOKENS}\npoll_interval = "1h"')
        self.job("--strict")
        self.assertEqual(self.output(), ["1", "2"])

    def test_endless_empty_pages_fail_the_job(self):
        self.api(lambda page: {"items": [], "next": str(page + 1)}, f'{TOKENS}\npoll_interval = "1h"')
        self.assertIn("stopped after 1000 empty pages", self.job(code=1))

    def test_a_source_that_is_never_idle_ends_the_job_unless_an_idle_time_is_given(self):
        numbers = itertools.count()
        self.api(lambda _: {"items": [next(numbers)]}, 'poll_interval = "2s"')
        self.job()
        before = len(self.output())
        process = self.daemon.spawn("--until-drained", "--idle-seconds", "3600")
        wait_for(lambda: len(self.output()) >= before + 2, "a second pass")
        self.assertIsNone(process.poll())
        self.assertEqual(self.daemon.stop(), 1)

    def test_a_slow_source_is_awaited_and_a_flush_interval_is_not(self):
        self.daemon.deploy("in", connector("in", "random_source", "s/t", 'isolation = "process"', "count = 3\nrate = 1"))
        self.sink('batching.flush_interval = "1h"')
        self.assertIn("drained: 3 read, 3 delivered", self.job("--idle-seconds", "0.1"))

    def test_waits_for_every_split_with_more_workers_than_splits(self):
        for name, count in (("a", 1), ("b", 2), ("c", 3000)):
            (self.daemon.root / name).mkdir()
            self.daemon.write(f"{name}/x.in", "line\n" * count)
        for workers in (2, 5):
            self.files('paths = ["../*/x.in"]\nsplit_by_folder = true', f"workers = {workers}\nbatching.max_records = 100")
            self.assertIn("drained: 3003 read, 3003 delivered", self.job("--fresh", "--strict"))

    def test_reads_a_last_line_without_a_newline_and_reports_its_continuation(self):
        self.files('paths = ["../*.in"]\npartial_line_wait = "1d"')
        self.append("a.in", "one\ntw")
        self.job("--strict")
        self.append("a.in", "o\nthree\n")
        self.assertIn("split into two records", self.job("--strict", code=1))
        self.assertEqual(self.output(), ["one", "tw", "o", "three"])

    def test_a_continued_csv_row_fails_the_job(self):
        self.files('paths = ["../*.in"]\nformat = "csv"')
        self.append("a.in", "id,name\n1,tea")
        self.assertIn("1 read", self.job())
        self.append("a.in", "pot\n")
        self.assertIn("continues a row", self.job(code=1))

    def test_a_file_that_is_open_for_writing_is_still_growing(self):
        with (self.daemon.root / "a.in").open("wb", buffering=0) as file:
            file.write(b"one\ntw")
            process = self.daemon.spawn("--until-drained")
            wait_for(self.output, "the first line", tolerate=(FileNotFoundError,))
            self.assertFalse(happens_within(lambda: process.poll() is not None, 4))
            file.write(b"o")
        self.assertEqual(process.wait(120), 0, self.daemon.log())
        self.assertEqual(self.output(), ["one", "two"])

    def test_unread_input_fails_after_the_rest_is_delivered(self):
        self.files('paths = ["../*.in"]\npartial_line_wait = "never"')
        self.append("a.in", "one\ntw")
        (self.daemon.root / "b.in").write_bytes(gzip.compress(b"packed\n"))
        log = self.job(code=1)
        self.assertRegex(log, r"cannot drain: in: the last 2 bytes of \S*a\.in were not read")
        self.assertRegex(log, r"cannot drain: in: \S*b\.in is skipped because it is compressed")
        self.assertEqual(self.output(), ["one"])

    def test_an_error_ends_a_source_that_cannot_finish(self):
        (self.daemon.root / "b.in").write_bytes(gzip.compress(b"packed\n"))
        with (self.daemon.root / "a.in").open("wb", buffering=0) as file:
            file.write(b"one\ntw")
            self.assertIn("incomplete: 1 read, 1 delivered", self.job(code=1))


class Result(JobCase):
    def test_dead_letters_are_explained_and_fail_a_strict_job_until_it_starts_afresh(self):
        self.sink(JSON_ONLY)
        self.append("a.in", "1\n{\n[\n")
        log = self.job()
        self.assertRegex(log, r"2 dead letter\(s\) with pipeline\.transform_failed, such as: .*input_format")
        self.assertIn("sluice dlq list out", log)
        self.assertIn("because it has dead letters", self.job("--strict", code=1))
        self.sink()
        self.assertIn("discarded the topic s/t with 3 record(s)", self.job("--strict", "--fresh"))
        self.assertEqual(self.output(), ["1", "1", "{", "["])

    def test_strict_counts_the_records_that_this_run_skipped(self):
        self.sink(JSON_ONLY + 'failure.record = "skip"')
        self.append("a.in", "1\n{\n")
        self.assertIn("skipped 1 record(s)", self.job("--strict", code=1))
        self.job("--strict")

    def test_strict_fails_on_a_pattern_without_a_match(self):
        self.files('paths = ["../a.in", "../b.in"]')
        self.append("a.in", "1\n")
        self.assertNotIn("b.in", self.job())
        self.assertRegex(self.job("--strict", code=1), r"no file matches \S*b\.in")

    def test_fresh_keeps_what_it_cannot_load_again(self):
        self.append("a.in", "1\n")
        self.daemon.start().command("topic", "create", "s/manual")
        self.daemon.command("produce", "s/manual", "--lines", stdin="typed\n")
        wait_for(lambda: self.daemon.delivered("out") == 1, "the record")
        self.job("--fresh", code=7)
        self.daemon.stop()
        self.daemon.deploy("broken", "key = ")
        self.assertIn("nothing was discarded", self.job("--fresh", code=1))
        (self.daemon.root / "connectors.d/broken.toml").unlink()
        self.job()
        self.assertEqual(self.output(), ["1"])
        self.assertIn("kept the topic s/manual", self.job("--fresh"))
        self.assertIn("typed", self.daemon.start().command("consume", "s/manual"))

    def test_fresh_keeps_the_dead_letters_of_a_topic_that_it_keeps(self):
        self.daemon.deploy("out", connector("out", "file_sink", "s/manual", JSON_ONLY, 'path = "../out.txt"'))
        self.daemon.start()
        wait_for(lambda: self.daemon.serving(["out"]), "the sink")
        self.daemon.command("produce", "s/manual", "--lines", stdin="{\n")
        self.daemon.stop()
        self.append("a.in", "1\n")
        for flags in ((), ("--fresh",)):
            self.assertIn("because it has dead letters", self.job("--strict", *flags, code=1))

    def test_fresh_discards_routed_topics(self):
        self.files(top='transforms = [{type = "route", topic = "t_{to}"}]')
        self.append("a.in", '{"to": "a"}\n')
        self.job()
        self.assertIn("discarded the topic s/t_a with 1 record(s)", self.job("--fresh"))

    def test_dlq_list_needs_no_daemon_and_changes_nothing(self):
        def lists():
            return [self.daemon.command("dlq", "list", "out", *options) for options in ([], ["--json"], ["--json", "--offset", "3", "--limit", "1"])]

        def stored():
            return {path: path.read_bytes() for path in self.daemon.data.rglob("*") if path.is_file() and path.name != "reserve"}

        def add_dead_letters(total):
            self.append("a.in", "{\n[\n")
            wait_for(lambda: self.daemon.run_json("dlq", "list", "out").get("high_watermark") == total, "the dead letters")

        self.sink(JSON_ONLY)
        self.daemon.start()
        add_dead_letters(2)
        self.daemon.command("dlq", "purge", "out", "--yes")
        add_dead_letters(4)
        self.daemon.command("dlq", "edit", "out", "2", "--payload", "7")
        online = lists()
        self.assertIn("(replaced)", online[0])
        self.daemon.kill()
        self.assertEqual(lists(), online)
        self.daemon.start()
        online = lists()  # recovery has added an offset gap
        self.assertEqual(self.daemon.stop(), 0)
        before = stored()
        self.assertEqual(lists(), online)
        self.assertIn("check the key", self.daemon.cli("dlq", "list", "absent", code=1))
        self.assertEqual(stored(), before)


if __name__ == "__main__":
    main()
