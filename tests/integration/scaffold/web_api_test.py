# SPDX-License-Identifier: Apache-2.0
"""The C++ templates, the Python templates and the HTTP connectors meet the same mock APIs, and must behave alike.

Usage: web_api_test.py BUILD
"""
import json
import tempfile
import unittest
from datetime import UTC, datetime
from pathlib import Path

from sluice import to_json
from sluice.mock_api import FAULTS, TOKEN, MockApi, Response

from tests.integration.scaffold import scaffold_test
from tests.support.command_line import BUILD, main
from tests.support.connector_files import toml
from tests.support.daemon import Daemon
from tests.support.waiting import wait_for

# What the status must show for each fault.
REASONS = {
    "maintenance_page": "Down for maintenance", "error_object": "try again later", "truncated_json": "JSON", "redirect": "302",
    "expired_login": "the session has expired", "forbidden": "the account is locked", "not_found": "No such page", "rate_limit": "slow down",
    "server_error": "the database is restarting", "bad_gateway": "Bad gateway", "disconnect": "no response to the request",
}
PLUGINS = {}


def setUpModule():
    scratch = unittest.enterModuleContext(tempfile.TemporaryDirectory(prefix="sluice-web-api-"))
    prefix, compilers = scaffold_test.installed([BUILD], scratch)
    world = scaffold_test.World(f"{scratch}/world", prefix, compilers[0])
    for kind, name in (("source", "acme_items"), ("sink", "acme_events")):
        configure, build, *_ = world.scaffold(kind, name)
        project = Path(world.folder) / name
        world.run(f"{configure} -DBUILD_TESTING=OFF")
        world.run(build)
        world.run(f"{world.program} new {kind} python_{kind} --lang python")
        PLUGINS["cpp", kind] = str(project / f"build/{name}.so")
        PLUGINS["python", kind] = f"{world.folder}/python_{kind}/python_{kind}.py"
        PLUGINS["http", kind] = f"http_{kind}"


class WithApis(unittest.TestCase):
    """Runs one connector per implementation and case in one daemon, each with its own API and topic."""

    kind: str

    def deploy(self, cases, prepare=lambda api, case: None):
        self.apis, self.cases, files = {}, {}, {}
        for implementation in ("cpp", "python", "http"):
            for case in cases:
                key = f"{implementation}_{case}"
                self.apis[key], self.cases[key] = self.enterContext(MockApi(paging="since")), case
                prepare(self.apis[key], case)
                files[key] = (f'key = "{key}"\ntype = "{self.kind}"\nplugin = "{PLUGINS[implementation, self.kind]}"\n'
                              f'streams = [{{ stream = "s", topic = "{key}" }}]\nplugin_config = {toml(self.settings(self.apis[key].url)[implementation])}\n')
        self.daemon = self.enterContext(Daemon(BUILD, files))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + 'python = "/usr/bin/python3"\n')  # it has Debian's httpx
        self.daemon.start()

    def why(self, key):
        return self.daemon.get(f"connectors/{key}/why")

    def expect_reason(self, key, reason):
        def problems():
            why = self.why(key)
            self.assertNotEqual(why["state"], "error", why)
            return json.dumps([why["last_error"], *(row["problem"] for row in why["waiting"])])
        wait_for(lambda: reason in problems(), f"{key} to show {reason!r}")
        self.assertNotIn("Traceback", problems(), key)

    def run_through_faults(self, faults, add_work, expect_all):
        """Each fault lasts until the status shows it: first in the connectivity check, then while records move."""
        self.deploy(faults, lambda api, fault: setattr(api, "outage", fault))
        for phase in ("start", "running"):
            seen = {key: len(api.history) for key, api in self.apis.items()} if phase == "running" else dict.fromkeys(self.apis, 0)
            for key, api in self.apis.items():
                api.outage = self.cases[key]
                add_work(key)
            for key, api in self.apis.items():
                wait_for(lambda key=key, api=api, seen=seen: any(response is FAULTS[self.cases[key]] for _, response in api.history[seen[key]:]), key)
                if phase == "running":
                    self.expect_reason(key, REASONS[self.cases[key]])
                api.outage = None
            for key in self.apis:
                expect_all(key)
        for key, api in self.apis.items():
            wait_for(lambda key=key: self.daemon.status(key)["health"] == "healthy", f"{key} to be healthy")
            if self.cases[key] == "rate_limit":
                waits = [later.time - request.time for (request, response), (later, _) in zip(api.history, api.history[1:]) if response.status == 429]
                self.assertGreaterEqual(min(waits), 2, f"{key} ignored Retry-After")
        self.assertEqual(self.daemon.stop(), 0, self.daemon.log_tail())

    def expect_a_long_wait(self, key):
        def seconds_to_next_attempt():
            why = self.why(key)
            times = [row["next_retry_at"] for row in [why, *why["waiting"]] if row["next_retry_at"]]
            return max([(datetime.fromisoformat(time) - datetime.now(UTC)).total_seconds() for time in times], default=0)
        wait_for(lambda: seconds_to_next_attempt() > 600, f"{key} to wait as asked")


LONG_WAIT = Response(429, {"error": "the quota is spent"}, {"Retry-After": "900"})


class Sources(WithApis):
    kind = "source"

    @staticmethod
    def settings(url):
        return {"cpp": {"url": url, "token": TOKEN, "page_size": 3, "poll_interval": "200ms"},
                "python": {"url": url, "token": TOKEN, "page_size": 3, "poll_interval": "200ms"},
                "http": {"url": f"{url}/items?limit=3", "token": TOKEN, "records_field": "items", "key_field": "id", "poll_interval": "200ms",
                         "cursor": {"field": "id", "parameter": "after"}}}

    def add_items(self, key, count=10):
        for _ in range(count):
            self.apis[key].add(name="tea")

    def records(self, key):
        return [json.loads(line) for line in self.daemon.run("consume", f"s/{key}")[1].splitlines()]

    def expect_every_item_once(self, key):
        wanted = [str(item["id"]) for item in self.apis[key].items]
        wait_for(lambda: len(self.records(key)) >= len(wanted), f"{len(wanted)} records of {key}", interval=0.2)
        self.assertEqual([(record["key"], record["format"]) for record in self.records(key)], [(each, 1) for each in wanted], key)

    def test_no_fault_loses_an_item(self):
        self.run_through_faults(list(FAULTS), self.add_items, self.expect_every_item_once)
        for key in self.apis:
            self.assertIn(f"[{key}] recovered: attempt", self.daemon.log())

    def test_a_long_retry_after_is_followed(self):
        self.deploy(["start", "running"], lambda api, case: setattr(api, "outage", LONG_WAIT if case == "start" else None))
        for key, api in self.apis.items():
            if self.cases[key] == "running":
                wait_for(lambda key=key: self.daemon.serving([key]), key)
                api.outage = LONG_WAIT
            self.expect_a_long_wait(key)
            self.assertEqual(sum(response is LONG_WAIT for _, response in api.history), 1, key)

    def test_kills_in_the_middle_of_paging_lose_nothing(self):
        self.deploy(["kills"])
        for _ in range(3):
            pages = {key: len(api.history) + 20 for key, api in self.apis.items()}

            def feed_and_count(pages=pages):
                for key, api in self.apis.items():
                    read = max((item["id"] for _, response in api.history for item in response.body["items"]), default=0)
                    self.add_items(key, read + 100 - len(api.items))
                return all(len(api.history) >= pages[key] for key, api in self.apis.items())
            wait_for(feed_and_count, "20 pages")
            self.daemon.kill()
            self.daemon.start()
        for key in self.apis:
            self.expect_every_item_once(key)

    def test_the_templates_pass_pages_of_drafts_and_report_a_bad_item(self):
        self.deploy(["skips"], lambda api, _: [api.add(**fields) for fields in [{"draft": True}] * 8 + [{"invalid": True}, {"name": "tea"}]])
        for key in "cpp_skips", "python_skips":
            wait_for(lambda key=key: [record["key"] for record in self.records(key)] == ["10"], f"the last item of {key}", interval=0.2)
            wait_for(lambda key=key: "it is marked as invalid" in self.daemon.output("dlq", "list", key), f"the dead letter of {key}")


class Sinks(WithApis):
    kind = "sink"

    def setUp(self):
        self.sent = {}

    @staticmethod
    def settings(url):
        return {"cpp": {"url": url, "token": TOKEN},
                "python": {"url": url, "token": TOKEN},
                # A reopened sink shows the response to its probe, and a response to HEAD has no reason.
                "http": {"url": f"{url}/events", "token": TOKEN, "format": "json_array", "probe": "GET"}}

    def send(self, key, *others):
        sent = self.sent.setdefault(key, [])
        new = [{"n": len(sent) + number} for number in range(4)]
        sent += new
        body = "".join(json.dumps({"payload": json.dumps(data)}) + "\n" for data in [*new[:2], *others, *new[2:]])
        wait_for(lambda: self.daemon.http("GET", f"/api/v1/topics/s/{key}")[0] == 200, f"the topic of {key}")
        self.daemon.command("produce", f"s/{key}", stdin=body)

    def dead_letters(self, key):
        return self.daemon.get(f"connectors/{key}/dead-letters")["dead_letters"]

    def expect_every_event(self, key):
        wait_for(lambda: self.daemon.delivered(key) == len(self.sent[key]), f"the events of {key}")
        self.assertEqual(list(self.apis[key].events.values()), self.sent[key], key)

    def test_no_fault_loses_or_dead_letters_a_record(self):
        self.run_through_faults([name for name, response in FAULTS.items() if response.status != 200], self.send, self.expect_every_event)

    def test_only_a_rejected_record_is_dead_lettered_with_its_reason(self):
        self.deploy([400, 413, 422])
        for key, status in self.cases.items():
            self.send(key, {"reject": status, "reason": "phone is too long"})
        for key in self.apis:
            self.expect_every_event(key)
            (letter,) = self.dead_letters(key)
            self.assertIn("phone is too long", json.dumps(letter), key)

    def test_the_templates_send_a_databases_decimal_as_a_number(self):
        self.deploy(["rows"])
        row = {"payload": '{"price": "12345678901234567890.10", "rate": "NaN", "zip": "10115"}',
               "headers": [{"name": "postgres.columns", "value": '{"price":[1700,-1,0],"rate":[1700,-1,0],"zip":[25,-1,0]}'}]}
        for key in "cpp_rows", "python_rows":
            wait_for(lambda key=key: self.daemon.serving([key]), key)
            self.daemon.command("produce", f"s/{key}", stdin=json.dumps(row) + "\n")
            wait_for(lambda key=key: self.daemon.delivered(key) == 1, f"the row of {key}")
            self.assertEqual(to_json(list(self.apis[key].events.values())), b'[{"price":12345678901234567890.10,"rate":"NaN","zip":"10115"}]', key)

    def test_a_long_retry_after_is_followed(self):
        self.deploy(["running"])
        for key, api in self.apis.items():
            wait_for(lambda key=key: self.daemon.serving([key]), key)
            api.outage = LONG_WAIT
            self.send(key)
            self.expect_a_long_wait(key)


if __name__ == "__main__":
    main()
