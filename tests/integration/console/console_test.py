# SPDX-License-Identifier: Apache-2.0
"""The web console in headless Chromium, against real daemons. Usage: console_test.py BUILD [TEST...]"""
import json
import re
import shutil
import sys
import unittest
from pathlib import Path
from urllib.parse import quote

from selenium.webdriver.common.keys import Keys

from tests.integration.actions.ledger import ledger
from tests.integration.console.back_end import BackEnd
from tests.integration.console.page import Page
from tests.support import chromium
from tests.support.cluster import Cluster, eventually
from tests.support.command_line import main
from tests.support.connector_files import connector

KEYS = {"admin": "admin-key-of-the-console-test", "read_only": "reader-key-of-the-console-test"}
TEAM_KEY = "team-key-of-the-console-test"
BEYOND_DOUBLE = 2**53 + 1
page = Page(None)


def setUpModule():
    page.driver = chromium.start()
    unittest.addModuleCleanup(page.driver.quit)


def markup(place):
    return f"<img class=injected src=x onerror=alert(1)><b class=injected>{place}&amp;</b>"


def port_of(node):
    return int((node.data / "http.port").read_text())


class BrowserTest(unittest.TestCase):
    def tearDown(self):
        self.assertEqual(page.script_errors(), [])


class Standalone(BrowserTest):
    @classmethod
    def setUpClass(cls):
        cluster = Cluster(sys.argv[1], size=1)
        cls.addClassCleanup(cluster.remove)
        cls.node = cluster.nodes[0]
        with (cls.node.root / "sluice.toml").open("a") as config:
            config.writelines(f'[[http.api_keys]]\nname = "{role}"\nrole = "{role}"\nkey = "{key}"\n' for role, key in KEYS.items())
            config.write(f'[[http.api_keys]]\nname = "team"\nrole = "read_write"\nstreams = ["team"]\nkey = "{TEAM_KEY}"\n')
        cls.node.start()
        cls.addClassCleanup(cls.node.stop)
        eventually(lambda: cls.node.request("GET", "/ready"), "the daemon")
        page.load(port_of(cls.node))
        cls.sign_in(KEYS["admin"])
        page.see("No connectors yet")

    @staticmethod
    def sign_in(key):
        if page.count(".top"):
            page.go("")
            page.click("Sign out")
        page.fill("api_key", key + Keys.ENTER)
        page.find(".top, [role=alert]")

    def back_end(self):
        server = BackEnd()
        self.addCleanup(server.close)
        return server

    def define(self, key, plugin, topic, config=""):
        self.node.post("definitions", definition=connector(key, plugin, topic, config=config))
        self.addCleanup(self.node.request, "DELETE", f"/api/v1/definitions/{key}", "{}")
        eventually(lambda: self.node.get(f"connectors/{key}")["state"] == "running", key)

    def produce(self, topic, *records):
        self.node.request("POST", f"/api/v1/topics/{topic}/records", "\n".join(map(json.dumps, records)))

    def test_consumer_groups_show_their_lag_and_expired_records(self):
        name = markup("a/group")
        self.node.create_topic("shop/grouped")
        self.addCleanup(self.node.request, "DELETE", "/api/v1/topics/shop/grouped", "{}")
        self.node.post(f"groups/{quote(name, safe='')}/reset", topic="shop/grouped", to="earliest")
        self.produce("shop/grouped", {"payload": "a"}, {"payload": "b"})
        self.node.post("topics/shop/grouped/purge")
        self.produce("shop/grouped", {"payload": "c"})
        page.go("groups")
        page.click(name)
        page.see("Deleted before the group committed them: 2 records")
        self.assertEqual(page.texts("tbody td")[:7], ["shop/grouped", "none", "0", "0", "3", "1", "2"])
        self.assertEqual(page.count(".injected"), 0)

    def start_form(self, plugin, key, topic):
        page.go("")
        page.click("New connector")
        page.click(plugin)
        page.fill("key", key)
        page.fill("streams", topic)

    def create_job(self, url):
        self.start_form("random_source", "orders", "shop/orders")
        page.fill("plugin_config.seed", str(BEYOND_DOUBLE))
        page.fill("plugin_config.rate", 'a "lot"')
        page.click("Create connector")
        page.find("[name='plugin_config.rate'][aria-invalid=true]")
        page.fill("plugin_config.rate", "3")
        page.click("Create connector")
        page.find("h1", "orders")
        self.assertEqual(self.node.get("definitions/orders")["definition"]["plugin_config"], {"rate": 3, "seed": BEYOND_DOUBLE})
        self.assertEqual(self.node.get("definitions/orders")["definition"]["edition"], 4)

        self.start_form("http_sink", "billing", "shop/orders")
        page.fill("plugin_config.url", url)
        page.click(None, "summary")
        page.click("Add entry")
        page.press("Authorization", Keys.TAB, "Bearer s3cret-token")
        page.click("Create connector")
        page.find("h1", "billing")

    def test_tables_show_their_problem_and_take_a_snapshot_request(self):
        self.node.deploy("cdc", ledger("cdc", "source", held=markup("table")))
        self.node.cli("reload")
        self.addCleanup(self.node.cli, "reload")
        self.addCleanup((self.node.root / "connectors.d/cdc.toml").unlink)
        page.go("")
        page.see("is held: a column is missing", ".alert.bad")
        page.find(".alert .badge", "failing")
        page.click("cdc")
        page.see(markup("table"), "tbody tr:first-child")
        page.see("a column is missing\nrun ALTER TABLE", "tbody tr:first-child")
        self.assertEqual(page.count(".injected"), 0)
        page.find("[aria-label='Filter tables']").send_keys("users")
        page.click("Snapshot…")
        page.see("public.users", "dialog")
        self.assertEqual(self.node.post("connectors/cdc/actions/position")["snapshots"], 0)
        page.click("Request snapshot")
        page.see("250 of about 1,000", "tbody")
        self.addCleanup(self.sign_in, KEYS["admin"])
        self.sign_in(KEYS["read_only"])
        page.click("cdc")
        page.see("250 of about 1,000", "tbody")
        self.assertEqual(page.count("tbody button"), 0)

    def test_an_admin_acknowledges_a_lasting_condition(self):
        self.node.deploy("gaps", ledger("gaps", "source"))
        self.node.cli("reload")
        self.addCleanup(self.node.cli, "reload")
        self.addCleanup((self.node.root / "connectors.d/gaps.toml").unlink)
        eventually(lambda: self.node.post("connectors/gaps/actions/echo", code="ledger.gap", subject="", **{"raise": markup("gap")}), "the gap")
        self.addCleanup(self.sign_in, KEYS["admin"])
        self.sign_in(KEYS["read_only"])
        page.go("connectors/gaps")
        page.see(markup("gap"), ".notice")
        self.assertEqual(page.count(".notice button"), 0)
        self.sign_in(KEYS["admin"])
        page.find(".alert .badge", "warning")
        page.go("connectors/gaps")
        page.click("Acknowledge…")
        page.see(markup("gap"), "dialog")
        self.assertEqual((page.count(".injected"), self.node.status("gaps")["health"]), (0, "warning"))
        page.click("Acknowledge")
        page.find(".badge", "healthy")
        page.until(lambda: page.count(".notice button") == 0, "the end of the condition")

    def test_create_a_job_diagnose_an_outage_and_repair_a_dead_letter(self):
        back_end = self.back_end()
        self.create_job(back_end.url)
        page.click("Overview")
        page.until(lambda: [bool(re.match("[1-9]", rate)) for rate in page.texts(".node .rate")] == [True] * 3, "three rates")
        self.assertEqual(page.texts(".node strong"), ["orders", "shop/orders", "billing"])
        self.assertEqual(page.count(".edges path"), 2)

        back_end.outage = "down for maintenance " + markup("outage")
        page.see(back_end.outage, ".alert")
        self.assertEqual(page.texts(".node:is(.warn, .bad) strong"), ["billing"])
        page.click(None, ".alert")
        page.see(back_end.outage, ".notice")
        back_end.outage = ""
        page.until(lambda: page.driver.execute_script(
            "return Object.values(window.Chart?.instances ?? {}).filter((c) => c.data.datasets[0].data.some(({y}) => y > 0)).length") == 2,
            "a rate and a lag in the charts")
        self.assertEqual(page.driver.execute_script(
            "return Object.values(Chart.instances)[0].config.options.plugins.tooltip.callbacks.label({parsed: {y: 0.4}})"), "0.4")

        page.click("Definition")
        self.assertIn("***", page.find("textarea").get_property("value"))
        self.assertNotIn("s3cret", page.driver.page_source)
        page.find("textarea").send_keys("\n[batching]\nmax_records = 77\n")
        page.click("Save")
        page.see("Saved as version 2")

        self.produce("shop/orders", {"payload": '{"total": "invalid"}'})
        page.click("Dead letters")
        page.see("422", "td")
        page.click("0")
        repaired = f'{{"total": 1.10, "id": {BEYOND_DOUBLE}}}'
        page.fill("payload", repaired)
        page.click("Retry")
        page.see("replaced", "td")
        eventually(lambda: repaired.encode() in back_end.received, "the repaired record")
        self.assertEqual(back_end.authorization, "Bearer s3cret-token")

        for key in ("orders", "billing"):
            page.go(f"connectors/{key}/definition")
            page.click("Delete…")
            page.click("Delete")
            page.find("h1", "Overview")
        page.see("No connectors yet")

    def test_markup_stays_text(self):
        def shows(within, *places):
            for place in places:
                page.see(markup(place), within)
            self.assertEqual(page.count(".injected"), 0)

        back_end = self.back_end()
        self.define("strict", "http_sink", "web/markup", f'url = "{back_end.url}"')
        payload = "invalid</textarea>" + markup("payload")
        self.produce("web/markup", {"key": markup("key"), "payload": payload, "headers": [{"name": markup("name"), "value": markup("value")}]},
                     {"payload": "invalid\r\nline"})
        page.go("topics/web/markup")
        shows("td", "key", "payload")
        page.click("0")
        shows("dialog", "key", "payload", "name", "value")
        page.go("connectors/strict/dead-letters")
        page.find("button", "1")
        shows("td", "key", "payload")
        page.click("0")
        shows("dialog", "payload", "name", "value")
        self.assertEqual(page.find("[name=payload]").get_property("value"), payload)
        page.press(Keys.ESCAPE)

        page.click("1")
        page.fill("payload", page.find("[name=payload]").get_property("value").replace("invalid", "good"))
        page.click("Retry")
        eventually(lambda: back_end.received == [b"good\r\nline"], "an edit that keeps the carriage return")

        page.go("connectors/strict/logs")
        page.see("dead letter", "td")
        page.go("connectors/strict/definition")
        page.click("Preview")
        shows(".output", "key", "payload", "value")
        page.go("connectors/" + quote(markup("url"), safe=""))
        page.find("[role=alert]")
        shows("h1", "url")
        page.go("topics/..%2Fconnectors/strict")
        page.see("A name cannot be", "[role=alert]")

    def test_the_browser_refuses_to_parse_markup(self):
        self.assertEqual(page.evaluate("ui/dom.js", "try { m.h('p').innerHTML = '<b>'; } catch (error) { return error.name; }"), "TypeError")
        self.assertIn("TrustedHTML", "".join(page.until(page.script_errors, "a policy violation")))

    def test_records_are_paged_tailed_and_exact(self):
        def lists(newest, oldest):
            page.until(lambda: page.texts("td button") == [str(n) for n in range(newest, oldest - 1, -1)], f"offsets {newest} to {oldest}")

        self.node.create_topic("web/pages")
        self.produce("web/pages", *[{"payload": str(n)} for n in range(60)])
        page.go("topics/web/pages")
        lists(59, 35)
        for label, newest, oldest in (("Older", 34, 10), ("Oldest", 24, 0), ("Newer", 49, 25), ("Live tail", 59, 35)):
            page.click(label)
            lists(newest, oldest)
        self.produce("web/pages", {"payload": f'{{"b":{BEYOND_DOUBLE},"1":[1.10,1e400],"b":"x, \\"y\\""}}'}, {"payload_base64": "/wA="})
        page.see("base64 /wA=", "td")
        self.assertEqual(page.driver.switch_to.active_element.text, "Live tail", "a refresh keeps the focus")
        page.find("button", "60").send_keys(Keys.ENTER)
        page.find("pre", f'{{\n  "b": {BEYOND_DOUBLE},\n  "1": [\n    1.10,\n    1e400\n  ],\n  "b": "x, \\"y\\""\n}}')
        page.press(Keys.ESCAPE)
        page.press("/", "30", Keys.ENTER)
        lists(30, 6)
        page.find("[type=search]").clear()
        page.find("[type=search]").send_keys(page.texts("td.muted")[0], Keys.ENTER)
        lists(0, 0)

    def test_a_topic_is_created_and_configured(self):
        page.go("topics")
        page.click("New topic…")
        page.fill("name", "web/" + markup("name"))
        page.click("Create topic")
        page.see("must be letters", "[role=alert]")
        page.fill("name", "web/made")
        page.fill("hard_bytes", "10GiB")
        page.click("Create topic")
        page.see("keep everything, hard limit 10.0 GiB")
        self.assertIsNone(self.node.get("topics/web/made")["options"]["retention"]["bytes"])

        self.node.post("topics/web/made/options", retention_bytes=BEYOND_DOUBLE, hard_bytes=None, retention_age_ms=3_600_000)
        page.click("Configure…")
        self.assertEqual(page.find("[name=retention_age_ms]").get_attribute("value"), "1h")
        before = self.node.post("topics/web/made/options", compression="zstd")["options"]
        page.fill("cleanup", "compact,delete")
        page.click("Save")
        page.see("Saved the options")
        self.assertEqual(self.node.get("topics/web/made")["options"], {**before, "cleanup": "compact,delete"})

        self.node.post("topics/web/made/options", cleanup="delete")  # a compacted topic cannot grow
        page.click("Add partitions…")
        page.fill("total", "3")
        page.click("Add partitions")
        page.see("Keys map to other partitions")
        self.assertEqual(len(self.node.get("topics/web/made")["partitions"]), 1)
        page.click("Add partitions")
        page.see("Partition 2", "option")

    def test_records_are_produced_and_searched(self):
        self.node.create_topic("web/search", partitions=2)
        text = markup("payload") + f' {{"n": {BEYOND_DOUBLE}}} +&%20#ü'
        page.go("topics/web/search")
        for offset, fields in enumerate([{"payload": text, "headers": "trace: a: b"}, {"key_kind": "text", "payload_kind": "null"}]):
            page.click("Produce…")
            page.see("Produce to web/search")  # the page behind the dialog has a partition field too
            for name, value in {"partition": "1", **fields}.items():
                page.fill(name, value)
            page.click("Produce")
            page.see(f"Appended offset {offset} to partition 1")
        stored = [json.loads(line) for line in self.node.request("GET", "topics/web/search/records?partition=1").splitlines()]
        self.assertEqual([(record.get("key"), record.get("payload"), record["headers"]) for record in stored],
                         [(None, text, [{"name": "trace", "value": "a: b"}]), ("", None, [])])
        self.produce("web/search", *[{"key": "+&%20#ü", "partition": 0}] * 26)
        page.click("Search…")
        page.fill("text", "+&%20#ü" + Keys.ENTER)
        page.see("25 results on this page")
        page.click("Continue")
        page.see("2 results on this page. Scanned 28 records. The search is complete.")
        page.see(markup("payload"), "dialog td")
        self.assertEqual(page.count(".injected"), 0)
        page.click("Close")

    def test_all_dead_letters_are_retried_or_deleted(self):
        self.define("bulk", "http_sink", "web/bulk", f'url = "{self.back_end().url}"')
        self.produce("web/bulk", {"payload": "invalid"})
        page.go("connectors/bulk/dead-letters")
        page.click("Retry all…")
        page.click("Retry all")
        page.until(lambda: page.texts("td .badge") == ["failed", "retried"], "a second failure")
        page.click("Delete all…")
        page.click("Delete all")
        page.see("No dead letters")
        page.go("connectors/bulk")
        page.see("including retried and deleted")
        page.see("excluding retried dead letters")
        page.click("Overview")
        page.see("1 rejected", ".node")

    def test_record_retries_are_logged_at_a_limited_rate(self):
        back_end = self.back_end()
        back_end.outage = "busy"
        self.define("busy", "http_sink", "web/busy", f'url = "{back_end.url}"')
        self.produce("web/busy", {"payload": "one"})
        page.until(lambda: self.node.get("connectors/busy")["retries"] >= 4, "four retries")
        back_end.outage = ""
        page.until(lambda: back_end.received, "the delivery")
        lines = re.findall("retrying failed records .*HTTP 503", self.node.cli("connector", "logs", "busy"))
        self.assertIn(len(lines), (1, 2))  # a slow run can reach the next 30-second window

    def test_paging_crosses_gaps_at_64_bit_offsets(self):
        offsets = [start + n for start in (BEYOND_DOUBLE, 2**60, 2**60 + 40) for n in range(30)]
        records = json.dumps([{"offset": offset} for offset in offsets])
        for per_response in (1, 7, 100):
            found = page.evaluate("data/logs.js", """
                const json = await import('/console/data/json.js');
                const all = json.parseJson(arguments[0]);
                const log = {read: async (from, limit) => all.filter((r) => r.offset >= from).slice(0, Math.min(limit, arguments[1]))};
                const seen = [];
                for (let more; (more = await m.readBefore(log, 0n, seen[0]?.offset ?? 2n ** 62n)).length;) seen.unshift(...more);
                return json.stringifyJson(seen.map((r) => r.offset));""", records, per_response)
            self.assertEqual(json.loads(found), offsets)

    def test_a_counter_reset_gives_no_rate(self):
        self.assertEqual(page.evaluate("data/history.js", """
            const history = new m.RateHistory();
            [2n ** 60n, 2n ** 60n + 6n, 4n, null, 900n, 902n].forEach((total, n) => history.add(n * 2000, total));
            return history.samples.map((sample) => sample.rate);"""), [None, 3, None, None, None, 1])

    def test_pause_resume_seek_and_restart(self):
        back_end = self.back_end()
        self.define("replay", "http_sink", "web/replay", f'url = "{back_end.url}"')
        page.go("connectors/replay")
        page.click("Pause")
        page.find(".badge", "paused")
        self.produce("web/replay", {"payload": "a"}, {"payload": "b"})
        page.click("Resume")
        eventually(lambda: back_end.received == [b"a", b"b"], "delivery")
        page.click("Seek…")
        page.fill("target", "offset")
        page.fill("position", "1")
        page.click("Reset offsets")
        page.see("Reset the offsets of replay")
        eventually(lambda: back_end.received == [b"a", b"b", b"b"], "the replay")
        page.click("Restart")
        page.see("Restarted replay")

    def test_every_plugin_has_a_form_and_transforms_are_previewed(self):
        for plugin in self.node.get("plugins")["plugins"]:
            for offered in plugin["connectors"]:
                page.go(f"new/{plugin['id']}/{offered['id']}")
                page.find("form")
                schema = offered["config_schema"] or {}
                renamed = [key for key, rules in schema.get("properties", {}).items() if rules.get("x-sluice-required")]
                self.assertCountEqual(page.texts(".required:not(details *) > :first-child"), schema.get("required", []) + renamed)
        page.go("new/null_sink")
        page.click("filter")
        page.click("mask")
        page.fill("samples", f'{{"status":500,"email":"a@b","id":{BEYOND_DOUBLE}}}\n{{"status":200}}\nplain')
        page.click("Preview")
        page.see(f'"email": "***",\n  "id": {BEYOND_DOUBLE}', ".output")
        page.see("Filtered out", ".output")
        page.see("transforms[0]", ".output .bad")

    def test_roll_back_to_an_earlier_definition(self):
        back_end = self.back_end()

        def config(place, token):
            return f'url = "{back_end.url}"\nusername = "{markup(place)}"\npassword = "{token}"'

        def store(text):
            self.node.request("PUT", "/api/v1/definitions/undone", json.dumps({"definition": text}))

        self.define("undone", "http_sink", "web/undone", config("first", "s3cret-one"))
        store(connector("undone", "http_sink", "web/undone", config=config("second", "s3cret-two")))
        page.go("connectors/undone/definition")
        page.click("Roll back to 1…")
        page.see(markup("first"), "dialog")
        page.see("***", "dialog")
        self.assertEqual((page.count(".injected"), "s3cret" in page.texts("body")[0]), (0, False))

        store(connector("undone", "http_sink", "web/undone", config=config("third", "s3cret-two")))
        page.click("Roll back")
        page.see("is at version 3, not 2", "dialog")
        page.go("")
        page.go("connectors/undone/definition")
        page.click("Roll back to 1…")
        page.click("Roll back")
        page.see("Restored version 1 as version 4")
        page.see("restores version 1", "tbody")
        self.assertIn(markup("first"), page.find("textarea").get_attribute("value"))
        self.assertEqual(self.node.get("definitions/undone")["toml"], self.node.get("definitions/undone/versions/1")["toml"])

    def test_wrong_and_read_only_keys(self):
        self.define("watched", "null_sink", "web/watched")
        self.addCleanup(self.sign_in, KEYS["admin"])
        self.sign_in("not-a-key-of-this-daemon")
        page.see("not valid", "[role=alert]")
        page.fill("api_key", KEYS["read_only"] + Keys.ENTER)
        page.click("watched")
        page.click("Definition")
        page.see("needs an admin key")
        self.assertEqual(page.texts("main button"), [])
        page.click("Cluster")
        page.see("standalone node")

    def test_a_key_that_is_limited_to_a_stream_sees_only_its_topics(self):
        for name in "team/visible", "web/hidden":
            self.node.cli("topic", "create", name)
        self.produce("team/visible", {"payload": "for the team"})
        self.addCleanup(self.sign_in, KEYS["admin"])
        self.sign_in(TEAM_KEY)
        page.see("team (read-write: team)", "header")
        page.see("team/visible")
        self.assertEqual(page.texts("header nav a"), ["Topics"])
        self.assertEqual((page.count("tbody tr"), page.count("[role=alert]")), (1, 0))
        page.click("team/visible")
        page.see("for the team")
        page.click("Produce…")
        page.fill("payload", "from the team")
        page.click("Produce")
        page.see("Appended offset 1")
        page.go("cluster")
        page.see("limited to the topics of its streams")


class FullDisk(BrowserTest):
    def test_a_standalone_node_shows_a_banner_until_there_is_space(self):
        cluster = Cluster(sys.argv[1], size=1)
        self.addCleanup(cluster.remove)
        node = cluster.nodes[0]
        node.data.mkdir()
        node.prefix = ["unshare", "-rm", "sh", "-c", 'mount -t tmpfs -o size=40m tmpfs "$0" && exec "$@"', str(node.data)]
        node.start()
        eventually(lambda: node.request("GET", "/ready"), "the daemon")
        node.data = Path(f"/proc/{node.process.pid}/root{node.data}")
        page.load(port_of(node))
        page.see("No connectors yet")
        self.assertEqual(page.texts(".banner"), [""])
        (node.data / "filler").write_bytes(bytes(shutil.disk_usage(node.data).free))
        page.see("The disk of this node is full", ".banner")
        (node.data / "filler").unlink()
        page.until(lambda: page.texts(".banner") == [""], "no banner")


class ThreeNodes(BrowserTest):
    def test_a_lost_node_and_a_lost_connection_are_shown(self):
        cluster = Cluster(sys.argv[1])
        self.addCleanup(cluster.remove)
        cluster.deploy("pinned", connector("pinned", "null_sink", "web/pinned", top='node = "n3"'))
        cluster.form()
        page.load(port_of(cluster.nodes[0]))
        page.find(".node.good")
        page.click("Cluster")
        page.see("is healthy")
        page.see("lag 0", "td")
        page.until(lambda: page.texts(".banner") == [""], "no banner")
        cluster.nodes[2].kill()
        page.find(".badge", "unreachable")
        page.click("Overview")
        page.see("unavailable", ".alert.bad")
        for path in "", "topics", "connectors/pinned":
            page.go(path)
            page.see("Cluster test is degraded", ".banner")
            page.see("Node n3 is unreachable", ".banner")
            page.see("1 connector runs nowhere", ".banner")
        cluster.nodes[1].kill()
        page.see("Cluster test has no quorum", ".banner")
        cluster.kill_all()
        page.see("Cannot reach the daemon", ".banner")


if __name__ == "__main__":
    main()
