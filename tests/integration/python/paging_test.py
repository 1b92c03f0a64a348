# SPDX-License-Identifier: Apache-2.0
"""Tokens, links, numbered pages, newest-first listings and children in the Python SDK. It needs sdk/python on PYTHONPATH."""
import contextlib
import itertools
import random
import unittest
from datetime import timedelta

import sluice
from sluice.results import SourceWriter
from sluice.testing import SourceDriver

from tests.integration.python.paging_model import Api, http_error
from tests.support.command_line import main
from tests.support.seed import choose_seed

NEWEST_FIRST = list(itertools.product(("number", "time", "opaque"), ("token", "cursor", "numbered")))
HOUR = timedelta(hours=1)


def source_of(fetch, children=None, **members):
    """`fetch` gets the PageRequest."""
    members |= {"fetch": lambda self, cursor: fetch(self.page_request), "poll_interval": timedelta(0)}
    return SourceDriver(type("Scripted", (sluice.PagedSource,), members | ({"fetch_children": staticmethod(children)} if children else {})), {})


def plain(names):
    return [sluice.Record(name) for name in names]


def at(*cursors):
    return [sluice.Record(str(cursor), cursor=cursor) for cursor in cursors]


def values(records):
    return [record.payload.decode() for record in records]


def severities(driver):
    return {code: condition["severity"] for (code, _), condition in driver.context.conditions.items()}


def drain_despite_errors(driver, **limits):
    for _ in range(50):
        with contextlib.suppress(sluice.ConnectorError):
            return driver.drain(**limits)
    return driver.drain(**limits)


def token_sources(pages):
    """Sources that read `pages`, which maps a token to the records and the next token, in both ways of naming a token."""
    yield source_of(lambda request: sluice.Page(plain(pages[request.page_token][0]), next_token=pages[request.page_token][1]))
    yield source_of(lambda request: sluice.Page(plain(pages[request.after][0]), cursor=pages[request.after][1]))


class Tokens(unittest.TestCase):
    def test_the_last_page_is_delivered_once_and_may_grow(self):
        pages = {None: ("a", "A")}
        for driver, end in zip(token_sources(pages), (None, "")):
            pages |= {None: ("a", "A"), "A": ("bbc", end)}
            for _ in range(6):
                driver.poll(max_records=1)
                driver.restart()
            self.assertEqual(values(driver.records), list("abbc"))
            pages |= {"A": ("nbbc", "B"), "B": ("d", end)}
            self.assertEqual((values(driver.drain()), severities(driver)), (list("nd"), {}))

    def test_records_may_have_cursors_beside_the_page_cursor(self):
        pages = {None: ([1, 2], "A"), "A": ([3, 4], None)}
        driver = source_of(lambda request: sluice.Page(at(*pages[request.after][0]), cursor=pages[request.after][1]))
        driver.drain()
        pages["A"][0].append(5)
        driver.restart()
        driver.drain()
        self.assertEqual(values(driver.records), list("12345"))

    def test_a_back_end_with_tokens_may_ignore_the_cursor(self):
        items = list(range(1, 8))

        def fetch(request):
            first = request.page_token or 0
            return sluice.Page(at(*items[first:first + 2]), next_token=first + 2 if first + 2 < len(items) else None)

        driver = source_of(fetch)
        driver.drain()
        items += [8, 9]
        driver.drain()
        self.assertEqual((values(driver.records), severities(driver)), (list("123456789"), {}))

    def test_each_listing_may_end_with_the_cursor_of_the_next_and_reuse_the_tokens(self):
        def fetch(request):
            version, number = request.after or 0, request.page_token or 0
            if version == 2:
                return sluice.Page([], cursor=2)
            return sluice.Page(plain([f"{version}{number}"]), **({"next_token": number + 1} if number < 2 else {"cursor": version + 1}))

        driver = source_of(fetch)
        self.assertEqual((values(driver.drain()), severities(driver)), (["00", "01", "02", "10", "11", "12"], {}))

    def test_a_cursor_that_two_pages_share_is_refused(self):
        driver = source_of(lambda request: [sluice.Record("other", cursor=2)] if request.page_token else sluice.Page(at(1, 2), next_token="A"))
        self.assertRaisesRegex(sluice.ConnectorError, "several records", driver.drain)

    def test_a_last_page_may_repeat_its_token(self):
        for driver in token_sources({None: ("a", "A"), "A": ("b", "A")}):
            self.assertEqual((values(driver.drain()), severities(driver)), (list("ab"), {}))

    def test_a_cycle_of_tokens_is_an_error(self):
        for driver in token_sources({None: ("a", "A"), "A": ("b", "B"), "B": ("c", "A")}):
            self.assertEqual((values(driver.drain()), severities(driver)), (list("abc"), {"paging.stuck": "error"}))

    def test_an_expired_token_restarts_a_listing_without_cursors(self):
        api = Api("none", newest_first=False)
        api.insert(4)
        driver = api.driver()
        driver.drain()
        api.generation += 1
        self.assertRaises(sluice.PageTokenExpired, driver.drain)
        self.assertEqual((len(driver.drain()), severities(driver)), (4, {"paging.token_expired": "warning"}))

    def test_endless_empty_pages_slow_down_or_fail_a_one_off_job(self):
        for is_one_off, requests, conditions in ((False, 101, {}), (True, 1000, {"paging.stuck": "error"})):
            tokens = itertools.count()
            driver = source_of(lambda _, tokens=tokens: sluice.Page([], next_token=next(tokens)))
            driver.context.is_one_off = is_one_off
            while not driver.context.finished:
                driver.poll()
            self.assertEqual((next(tokens), severities(driver)), (requests, conditions))

    def test_the_next_link_stays_at_its_origin(self):
        url = "http://localhost/v1/items"
        for header, path in ((r'</a>; rel="prev", </b?x=1,2;3> ; REL = "last Next"', "/b?x=1,2;3"), ("<?page=2#x>; rel=next", "/v1/items?page=2"),
                             (r'</a>; title="\", </b>; rel=next", </c>;rel=next', "/c")):
            self.assertEqual(sluice.next_link(header, url), "http://localhost" + path)
        for header in (None, '</a>; rel="next-archive"; title=next, <b'):
            self.assertIsNone(sluice.next_link(header, url))
        for target in ("http://localhost:81/", "https://localhost/", "//127.0.0.1/", "http://[/"):
            self.assertRaises(sluice.ConnectorError, sluice.next_link, f"<{target}>; rel=next", url)
            self.assertRaises(sluice.ConnectorError, sluice.page_url, url, target)
        self.assertEqual(sluice.page_url(url, None), url)


class Numbered(unittest.TestCase):
    def test_a_page_that_always_begins_with_another_item_is_an_error(self):
        responses = itertools.count()
        driver = source_of(lambda request: sluice.fetch_numbered(request.page_token, lambda n: plain("ab" if n == 1 else [str(next(responses))])))
        self.assertRaisesRegex(sluice.ConnectorError, "begins with another record", driver.drain)

    def test_a_page_number_that_is_ignored_is_an_error(self):
        driver = source_of(lambda request: sluice.fetch_numbered(request.page_token, lambda _: plain("ab")))
        self.assertRaisesRegex(sluice.ConnectorError, "pages 2 and 3 are the same", driver.drain)

    def test_a_missing_page_ends_the_listing(self):
        def read(number):
            if number > 0:
                raise http_error(404)
            return plain("ab")

        self.assertEqual(values(source_of(lambda request: sluice.fetch_numbered(request.page_token, read, first=0)).drain()), list("ab"))


class NewestFirst(unittest.TestCase):
    def test_ties_that_fill_many_pages_are_emitted_once(self):
        for count, size, conditions in ((10, 3, {}), (12_000, 4000, {"paging.ties": "warning"})):
            api = Api("time", size=size, lookback=timedelta(0))
            api.insert(count, tick=0)
            driver = api.driver()
            self.assertEqual(len(driver.drain(max_records=5000)), count)
            api.insert(tick=0)
            self.assertEqual(values(driver.drain()), [f"{count + 1}v0"])
            requests = api.requests
            self.assertEqual((driver.poll(), api.requests - requests, severities(driver)), ([], 1, conditions))

    def test_another_order_is_an_error(self):
        for fetch in (lambda _: at(1, 2), lambda request: at(4, 3) if request.page_token else sluice.Page(at(2, 1), next_token="A")):
            with self.assertRaises(sluice.ConnectorError) as raised:
                source_of(fetch, newest_first=True).drain()
            self.assertEqual(raised.exception.code, "paging.order")

    def test_older_items_that_cannot_be_reached_are_reported(self):
        self.assertRaisesRegex(sluice.ConnectorError, "shares the time", source_of(lambda _: at(*([5, n] for n in range(500))), newest_first=True).drain)
        for fetch, severity in ((lambda _: at(*range(500, 0, -1)), "warning"), (lambda _: sluice.Page(at(2, 1), next_token="A"), "error")):
            driver = source_of(fetch, newest_first=True)
            driver.drain()
            self.assertEqual(severities(driver), {"paging.stuck": severity})

    def test_a_damaged_state_stops_the_source(self):
        driver = Api().driver()
        for state in (b"[]", b'{"cursor":1,"pass":{"top":3}}', b'{"cursor":1,"children":{"listings":[1]}}', b'{"cursor":1,"lookback":[0,[1]]}'):
            driver.state = state
            self.assertRaisesRegex(sluice.FatalError, "not a cursor", driver.restart)


class Children(unittest.TestCase):
    def test_children_that_are_never_found_get_a_warning(self):
        def children(_):
            raise http_error(404)

        driver = source_of(lambda _: sluice.Page(sluice.Record(str(n), children={"a": n}) for n in range(20)), children)
        self.assertEqual((len(driver.drain()), list(driver.context.lasting_conditions)), (20, [("paging.children_missing", "a")]))

    def test_a_job_has_not_finished_while_children_are_unreachable(self):
        driver = source_of(lambda _: sluice.Page([sluice.Record("p", children={"a": 1})], caught_up=True), lambda _: sluice.Page(plain("c"), next_token="A"))
        self.assertEqual((values(driver.drain()), driver.context.finished, severities(driver)), (list("pc"), False, {"paging.stuck": "error"}))


class UnusualBackEnds(unittest.TestCase):
    def test_one_token_may_serve_all_pages(self):
        for as_children in (False, True):
            pages = []

            def scroll(request, pages=pages):
                pages[:] = pages[1:] if request.page_token else [(6, 5), (4, 3), (2, 1), ()]
                return sluice.Page(at(*pages[0]), next_token="A")

            parent = sluice.Page([sluice.Record("p", children={"a": 1})])
            driver = source_of(lambda _, parent=parent: parent, scroll) if as_children else source_of(scroll, newest_first=True)
            self.assertEqual((values(driver.drain()), severities(driver)), (list("p" * as_children + "654321"), {}))
            driver.state, driver.records = None, []
            driver.restart()
            while "4" not in values(driver.records):
                driver.poll(max_records=1)
            driver.restart()
            drain_despite_errors(driver)
            self.assertIn("3", values(driver.records))

    def test_a_crash_loses_no_page_of_a_scroll(self):
        # The last page with items has the token and an empty page follows, or it has no token.
        for as_children, ends_empty, count, lost in itertools.product((False, True), (False, True), (4, 6), (2, 4)):
            rest, crashes = [], [lost]

            def scroll(request, rest=rest, crashes=crashes, ends_empty=ends_empty, count=count):
                if request.page_token is None:
                    rest[:] = range(count, 0, -1)
                listed, rest[:] = rest[:2], rest[2:]
                if request.page_token and listed and listed[0] in crashes:
                    crashes.clear()
                    raise http_error(503)
                return sluice.Page(at(*listed), next_token="A" if (listed if ends_empty else rest) else None)

            parent = sluice.Page([sluice.Record("p", children={"a": 1})])
            driver = source_of(lambda _, parent=parent: parent, scroll) if as_children else source_of(scroll, newest_first=True, cursor_lookback=timedelta(0))
            with contextlib.suppress(sluice.ConnectorError):
                driver.drain()
            driver.restart()
            drain_despite_errors(driver)
            self.assertEqual(set(values(driver.records)) - {"p"}, {str(n + 1) for n in range(count)}, (as_children, ends_empty, lost))

    def test_a_restart_before_an_empty_last_page_repeats_nothing(self):
        pages = {None: sluice.Page(plain("ab"), next_token="A"), "A": sluice.Page(plain("cd"), next_token="B"), "B": sluice.Page([])}
        driver = source_of(lambda _: sluice.Page([sluice.Record("p", children={"a": 1})]), lambda request: pages[request.page_token])
        for _ in range(8):
            driver.poll(max_records=1)
            driver.restart()
        self.assertEqual((values(driver.records), severities(driver)), (list("pabcd"), {}))

    def test_an_ignored_token_keeps_the_pass_open(self):
        pages = {None: sluice.Page(at(4, 3), next_token="A")}
        driver = source_of(lambda request: pages.get(request.page_token, pages[None]), newest_first=True)
        driver.drain()
        driver.restart()
        pages[None] = sluice.Page(at(5, 4, 3), next_token="A")
        drain_despite_errors(driver)
        self.assertEqual(severities(driver), {"paging.stuck": "error"})
        pages["A"] = at(2, 1)
        driver.drain()
        self.assertEqual(values(driver.records), list("43215"))

    def test_forgotten_ties_are_reported_if_the_query_lists_them_again(self):
        for count, by_id, conditions in ((10_000, False, {}), (10_200, True, {}), (10_200, False, {"paging.ties": "warning"})):
            cursors = [[5, n] for n in range(count)]

            def fetch(request, cursors=cursors, by_id=by_id):
                return sluice.Page(at(*(cursor for cursor in cursors if cursor > (request.after or [0])[:2 if by_id else 1])), caught_up=True)

            driver = source_of(fetch)
            driver.drain()
            driver.restart()
            driver.drain()
            self.assertEqual((len(driver.records), severities(driver)), (count, conditions))
            cursors.append([6, 0])
            self.assertEqual((values(driver.drain()), severities(driver)), (["[6, 0]"], {}))

    def test_ties_are_reported_only_if_they_fill_a_capped_page(self):
        times = (int, "2026-01-01T10:00:{:02}.5Z".format, "2026-01-{:02}".format)
        for sign, count, time in itertools.product((1, -1), (2, 12, 30), times):
            cursors = [[time(15 + sign * max(n - 24, 0)), n] for n in range(count)]

            def fetch(request, sign=sign, cursors=cursors):
                bound = request.after if sign > 0 else request.before
                return at(*(cursor for cursor in cursors if not bound or (cursor[0] >= bound[0] if sign > 0 else cursor[0] <= bound[0])))[:20]

            driver = source_of(fetch, newest_first=sign < 0)
            for _ in range(2):
                if count == 30 and sign < 0:
                    self.assertRaisesRegex(sluice.ConnectorError, "shares the time", driver.drain)
                else:
                    driver.drain()
                    self.assertEqual(severities(driver), {"paging.stuck": "warning"} if count == 30 else {})
                driver.restart()

    def test_a_capped_page_is_reported_even_if_nothing_lies_beyond_it(self):
        # The times in the order of the listing, the cap, and whether it hides some.
        cases = [([5] * 25, 20, True), ([4] + [5] * 25, 13, True), ([5] * 12, 20, False), ([4] * 3 + [5] * 10, 20, False)]
        for (times, cap, hides), sign, ignores in itertools.product(cases, (1, -1), (False, True)):
            if ignores and (sign > 0 or cap == 13):
                continue

            def fetch(request, times=times, cap=cap, sign=sign, ignores=ignores):
                bound = None if ignores else request.after if sign > 0 else request.before
                return at(*([sign * time, n] for n, time in enumerate(times) if not bound or time >= sign * bound[0]))[:cap]

            driver = source_of(fetch, newest_first=sign < 0)
            for _ in range(2):
                try:
                    driver.drain()
                    codes = list(severities(driver))
                except sluice.ConnectorError as error:
                    codes = [error.code]
                self.assertEqual(codes, ["paging.stuck"] * hides, (times, sign, ignores))
                driver.restart()

    def test_9000_ties_are_no_capped_page(self):
        class Tied(sluice.PagedSource[sluice.PagingSettings]):
            def fetch(self, cursor):
                return at(*([5, n] for n in range(9000) if not cursor or cursor[0] <= 5))

        driver = SourceDriver(Tied, {"page_size": 10_000})
        driver.drain()
        self.assertEqual((len(driver.records), severities(driver)), (9000, {}))

    def test_an_ignored_before_is_reported_until_a_page_is_larger(self):
        for cap in (20, 100):
            rows = list(range(20, 0, -1))
            driver = source_of(lambda _, rows=rows, cap=cap: at(*rows[:cap]), newest_first=True)
            driver.drain()
            self.assertEqual(severities(driver), {"paging.stuck": "warning"})
            rows.insert(0, 21)
            self.assertEqual((values(driver.drain()), len(severities(driver))), (["21"], int(cap == 20)))

    def test_a_single_page_of_a_back_end_with_tokens_is_not_reported(self):
        for newest_first, step in ((True, 0), (True, -1), (False, 0)):
            def fetch(request, step=step):
                return sluice.Page(at(*([step * n, n] for n in range(20)))[:request.limit], next_token="A" if request.limit < 20 else None)

            driver = source_of(fetch, newest_first=newest_first)
            self.assertEqual((len(driver.drain()), severities(driver)), (20, {}))

    def test_a_limit_of_one_request_per_poll_loses_nothing(self):
        for size in (3, 12):
            api = Api("time", size=size)
            api.begin()
            api.insert(12, children=4)

            def throttle(api=api):
                if api.requests > 1:
                    raise sluice.ConnectorError("http.rate_limited", "wait")

            api.on_request, driver = throttle, api.driver()
            for poll in range(1, 800):
                api.requests = 0
                with contextlib.suppress(sluice.ConnectorError):
                    driver.poll()
                if poll % 17 == 0:
                    driver.restart()
                if poll == 700:
                    api.commit()
            self.assertEqual(sorted(values(driver.records)), sorted(api.expected()))

    def test_equal_rows_and_unsorted_cursors_on_numbered_pages_lose_nothing(self):
        for has_cursors, tens, ones in itertools.product((False, True), range(10), range(10)):
            rows = at(*((n * (1 + tens) + 21 + tens * 10 + ones) % 31 for n in range(30))) if has_cursors else plain(
                str(ones if n == 10 + tens else n) for n in range(30))
            page, listed = sluice.Page([]), []
            for _ in range(4):
                page = sluice.fetch_numbered(page.next_token, lambda number, rows=rows: rows[number * 10 - 10:number * 10])
                listed += page.records
            self.assertEqual((values(listed), page.next_token), (values(rows), None))

    def test_an_update_within_the_time_of_the_cursor_is_emitted_once(self):
        rows = {1: "a", 2: "b"}
        driver = source_of(lambda _: [sluice.Record(text, cursor=[5, n]) for n, text in rows.items()])
        driver.drain()
        for text in "ca":
            rows[1] = text
            driver.restart()
            self.assertEqual(values(driver.drain()), [text])
        driver.state = b'{"cursor":[5,2],"ties":[[5,1],[5,2]]}'
        driver.restart()
        rows[3] = "d"
        self.assertEqual(values(driver.drain()), ["d"])

    def test_a_field_that_differs_in_every_response_is_no_update(self):
        responses = itertools.count()
        self.assertEqual(values(source_of(lambda _: [sluice.Record(str(next(responses)), cursor=[5, 1])]).drain()), ["0"])

    def test_opaque_cursors_survive_tokens_that_expire_after_every_page(self):
        for deletes in (False, True):
            api = Api("opaque", size=100)
            api.insert(400)
            driver = api.driver()
            for _ in range(40):
                with contextlib.suppress(sluice.PageTokenExpired):
                    if driver.poll(max_records=100):
                        api.generation += 1
                        if deletes and len(driver.records) == 200:
                            api.rows = {n: row for n, row in api.rows.items() if not 200 < n <= 300}
                        driver.restart()
            self.assertEqual((len(driver.records), api.expected() - set(values(driver.records))), (500 if deletes else 400, set()))


class TimeCursors(unittest.TestCase):
    def test_every_spelling_of_a_time_is_ordered_by_its_instant(self):
        times = ["2026-03-01", "2026-03-01T10:00Z", "2026-03-01T10:00:00.000000001Z", "2026-03-01T10:00:00.00000001Z", "2026-03-01 10:00:00,5",
                 "2026-03-01T05:00:01-0500", "2026-03-01T11:00:02+01:00[Europe/Paris]", "2026-03-01 10:00:03 +0000 UTC", "Sun, 01 Mar 2026 10:00:04 GMT",
                 "Mon, 02 Mar 2026 01:00:00 +0100", "2026-03-02T05:31:00+05:30"]
        rows = at(*([time, 0] for time in times))
        driver = source_of(lambda request: rows[times.index(request.after[0]) if request.after else 0:][:2])
        for _ in times:
            driver.poll(max_records=1)
            driver.restart()
        self.assertEqual(values(driver.records), values(rows))

    def test_times_that_descend_and_ids_that_repeat_are_refused(self):
        whole, later = "2026-03-01T10:00:00Z", "2026-03-01T10:00:00.250Z"
        for first, second in (([[later, 1], [whole, 2]], []), ([[later, 1]], [[whole, 2], ["2026-03-02", 3]]), ([[5, 1]], [[4, 2]]), ([[5, 1], [5, 2], [5, 1]], [])):
            with self.assertRaises(sluice.ConnectorError) as raised:
                source_of(lambda request, first=first, second=second: at(*(second if request.after else first))).drain()
            self.assertEqual(raised.exception.code, "paging.order")

    def test_a_query_may_round_the_time_down(self):
        rows = [[1100, "a"], [1200, "b"]]
        driver = source_of(lambda request: at(*(row for row in rows if not request.after or row[0] >= request.after[0] // 1000 * 1000)))
        driver.drain()
        rows[1] = [2500, "b"]
        self.assertEqual(values(driver.drain()), ["[2500, 'b']"])

    def test_ids_need_not_be_comparable(self):
        self.assertEqual(len(source_of(lambda _: at([5, "a"], [5, 1], [5, None], [5, {"shard": 2}])).drain()), 4)

    def test_a_state_of_release_0_5_that_has_forgotten_ties_repeats_none(self):
        rows = [["2026-03-01T10:00:00Z", n] for n in range(1500)]
        driver = source_of(lambda _: sluice.Page(at(*rows), caught_up=True))
        driver.state = sluice.to_json({"cursor": rows[1199], "ties": rows[200:1200]})
        for _ in range(5):
            driver.restart()
            driver.poll(max_records=100)
        self.assertEqual(values(driver.records), values(at(*rows[1200:])))

    def test_too_many_unordered_ties_are_reported_and_repeat_only_at_the_poll_interval(self):
        api = Api("time", newest_first=False, size=6000, ties="scattered", query="inclusive")
        api.insert(10_500, tick=0)
        driver = api.driver()
        for _ in range(10):
            if not driver.context.finished:
                driver.poll(max_records=20_000)
        self.assertEqual((driver.context.finished, severities(driver)), (True, {"paging.ties": "warning"}))
        self.assertEqual(set(values(driver.records)), api.expected())


class RandomRun:
    """Changes the back end, fails requests, rejects batches in flight and restarts the source."""

    def __init__(self, api, rng):
        self.api, self.rng, self.driver = api, rng, api.driver()
        self.in_flight, self.batch_id = [], 1_000_000
        api.insert(rng.randrange(30))
        self.has_written = False  # before the previous request of this fetch
        api.on_fetch, api.on_request = self.begin_fetch, self.disturb_request

    def begin_fetch(self):
        self.has_written = False
        if self.rng.random() < 0.05:
            self.write()

    def write(self):
        api, tick = self.api, int(self.rng.random() < 0.4 or not self.api.newest_first)
        if api.lookback and self.rng.random() < 0.4:
            if api.uncommitted:
                api.commit()
            else:
                api.begin(self.rng.choice((0, 1)), tick)
        elif api.cursor == "time" and api.rows and self.rng.random() < 0.4:
            api.update(self.rng.choice(list(api.rows)), tick)
        else:
            api.insert(self.rng.choice((1, 1, 7)), self.rng.choice((0, 0, 0, 1, 5)), tick)

    def disturb_request(self):
        # If numbered pages shift forth, back and forth again with three successive requests, no response shows the item between them.
        may_change = not self.has_written or self.api.paging != "numbered"
        self.has_written = may_change and self.rng.random() < 0.06
        if self.has_written:
            self.write()
        if may_change and self.api.rows and self.rng.random() < 0.08:
            del self.api.rows[self.rng.choice(list(self.api.rows)[-self.rng.choice((2, 1000)):])]
        if self.rng.random() < 0.05:
            raise http_error(self.rng.choice((429, 503)))

    def settle(self, count, stored):
        for writer in self.in_flight[:count]:
            self.driver.source.on_result(writer.batch_id, stored)
            if stored:
                self.driver.records += writer.records
                self.driver.state = writer.state or self.driver.state
        del self.in_flight[:count]

    def restart(self):
        """The daemon opens the source again if its connectivity check gives up."""
        for _ in range(50):
            with contextlib.suppress(sluice.ConnectorError):
                return self.driver.restart()
        return self.driver.restart()

    def step(self, expires):
        choice = self.rng.random()
        if choice < 0.06:
            self.in_flight.clear()
            self.restart()
        elif choice < 0.12:
            self.settle(4, stored=False)
        elif choice < 0.14 and expires:
            self.api.generation += 1
        elif choice < 0.5 or len(self.in_flight) == 4:
            self.settle(1, stored=True)
        else:
            self.batch_id += 1
            writer = SourceWriter(self.batch_id, max_records=self.rng.choice((1, 2, 5, 50)), max_bytes=1 << 20, wait_until=0)
            with contextlib.suppress(sluice.ConnectorError):
                self.driver.source.poll(writer)
                self.in_flight += [writer] if writer.records or writer.state else []

    def finish(self):
        self.settle(4, stored=True)
        self.api.on_fetch = self.api.on_request = lambda: None
        self.api.commit()
        self.api.insert()
        for _ in range(2):
            drain_despite_errors(self.driver)
        return values(self.driver.records)


class Random(unittest.TestCase):
    def test_nothing_is_lost(self):
        seed = choose_seed()
        kinds = [(*kind, newest_first) for kind in NEWEST_FIRST for newest_first in (True, False)] + [("none", "token", False), ("none", "numbered", False)]
        for kind, round_number in itertools.product(kinds, range(8)):
            with self.subTest(seed=seed, kind=kind, round=round_number):
                rng = random.Random(f"{seed} {kind} {round_number}")
                looks_back = round_number % 4 > 1 and kind[0] in ("number", "time")
                api, expires = Api(*kind, size=rng.randrange(3, 8), lookback=HOUR * looks_back), round_number % 2
                api.times = rng.choice(("number", "utc", "offsets"))
                run = RandomRun(api, rng)
                for _ in range(200):
                    run.step(expires)
                log = run.finish()
                self.assertEqual(api.expected() - set(log), set())
                if not expires and api.cursor in ("number", "time"):
                    once = [payload for payload in log if "v" in payload or api.cursor == "number"]  # an update repeats the children
                    self.assertEqual(len(once), len(set(once)))
                self.assertEqual(run.driver.drain(), [])
                self.assertLessEqual(set(severities(run.driver)), {"paging.token_expired"})


if __name__ == "__main__":
    main()
