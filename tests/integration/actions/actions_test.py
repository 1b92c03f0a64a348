# SPDX-License-Identifier: Apache-2.0
"""Connector actions and table status through the API and the command line."""
import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.integration.actions.ledger import ledger
from tests.support import access
from tests.support.cluster import ClusterTest, eventually
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import ApiError, Daemon
from tests.support.waiting import wait_for

PASSWORD = 'correct "horse" battery'


class InProcess(unittest.TestCase):
    TOP = ""

    def start(self, **files):
        self.daemon = self.enterContext(Daemon(BUILD, files or {
            "cdc": ledger("cdc", "source", self.TOP, password=PASSWORD),
            "mirror": ledger("mirror", "sink", self.TOP, password=PASSWORD, held="public.bad")})).start()
        if not files:
            wait_for(lambda: self.daemon.serving(["cdc", "mirror"]), "running connectors")
        return self.daemon

    def act(self, key, name, **arguments):
        return self.daemon.post(f"connectors/{key}/actions/{name}", **arguments)

    def refusal(self, key, name, **arguments):
        with self.assertRaises(ApiError) as raised:
            self.act(key, name, **arguments)
        return raised.exception

    def test_results_are_exact_and_secrets_are_masked(self):
        daemon = self.start()
        self.assertEqual([(it["name"], it["kind"], it["changes_data"]) for it in daemon.get("connectors/cdc/actions")["actions"]],
                         [("echo", "instance", False), ("query", "detached", False), ("snapshot", "instance", True), ("position", "instance", False)])
        for key in ("cdc", "mirror"):
            for name in ("echo", "query"):
                with self.subTest(key=key, action=name):
                    self.assertEqual(self.act(key, name, n=2**63), {"key": key, "state": "***", "arguments": {"n": 2**63}})
                    down = self.refusal(key, name, down=True)
                    self.assertEqual((down.status, down.code, down.problem["detail"], down.problem["hint"]),
                                     (503, "ledger.down", "cannot log in with ***", "wait"))
                    self.assertEqual(self.refusal(key, name, garbage=True).code, "plugin.contract")
                    self.assertEqual(self.refusal(key, name, result_bytes=8 << 20).code, "action.result_too_large")
            self.assertEqual((daemon.status(key)["state"], daemon.status(key)["restarts"]), ("running", 0))
        self.assertEqual(daemon.status("mirror")["tables"], [{
            "name": "public.bad", "state": "held", "rows_done": 0, "rows_total": 0, "lag_ms": -1, "text": "a column is missing***",
            "hint": "run `ALTER TABLE`", "equal_at": None}])
        self.assertEqual(daemon.stop(), 0)

    def test_an_acknowledged_snapshot_request_survives_a_kill(self):
        daemon = self.start()
        self.assertEqual(self.act("cdc", "snapshot", table="public.users"), {"tables": ["public.users"]})
        daemon.kill()
        daemon.start()
        wait_for(lambda: daemon.serving(["cdc"]), "the source")
        self.assertEqual(self.act("cdc", "position")["snapshots"], 1)

    def test_a_detached_action_ends_at_its_timeout_and_at_shutdown(self):
        daemon = self.start()
        self.assertEqual(self.refusal("cdc", "query?timeout_ms=300", sleep_ms=600_000).status, 504)
        with ThreadPoolExecutor() as pool:
            slow = pool.submit(self.refusal, "mirror", "query", sleep_ms=600_000)
            wait_for(lambda: "sleeping" in daemon.command("connector", "logs", "mirror"), "the action to begin")
            self.assertEqual(self.act("mirror", "echo")["key"], "mirror")
            self.assertEqual(daemon.stop(), 0)
            self.assertEqual(slow.result().code, "base.shutting_down")
        self.assertNotIn("did not return", daemon.log())


class Isolated(InProcess):
    TOP = 'isolation = "process"'

    def test_a_crash_ends_only_the_process_that_ran_the_action(self):
        daemon = self.start()
        for key in ("cdc", "mirror"):
            self.assertEqual(self.refusal(key, "query", crash=True).code, "plugin.process_ended")
            self.assertEqual(daemon.status(key)["restarts"], 0)
            self.assertEqual(self.refusal(key, "echo", crash=True).code, "plugin.process_ended")
            wait_for(lambda key=key: daemon.status(key)["restarts"] == 1 and daemon.serving([key]), "a restart")


class Refusals(unittest.TestCase):
    TOP = ""
    start, act, refusal = InProcess.start, InProcess.act, InProcess.refusal

    def test_the_command_line_shows_tables_and_explains_errors(self):
        daemon = self.start()
        self.assertIn("cdc: snapshot of public.orders requested", daemon.cli("connector", "snapshot", "cdc", "public.orders"))
        for command in ("status", "why"):
            self.assertRegex(daemon.cli("connector", command, "cdc"), r"public.orders +snapshot +250 of about 1000 rows \(25%\)\s+1 of 2 tables")
            self.assertRegex(daemon.cli("connector", command, "mirror"), r"public.bad: a column is missing\*\*\*\n  run `ALTER TABLE`")
        self.assertRegex(daemon.cli("connector", "list"), "mirror .* failing +table public.bad is held: a column is missing")
        self.assertEqual(daemon.run_json("connector", "snapshot", "cdc", "public.orders", "public.users"),
                         {"connector": "cdc", "tables": ["public.orders", "public.users"]})
        daemon.deploy("plain", connector("plain", "null_sink", "db/changes"))
        daemon.cli("reload")
        for key, table, text in (("cdc", "public.nope", "there is no table public.nope"), ("nobody", "t", 'no connector has the key "nobody"'),
                                 ("mirror", "t", "has no action 'snapshot'; its actions are echo, query"), ("plain", "t", "it has no actions")):
            code, _, error = daemon.run("connector", "snapshot", key, table)
            self.assertNotEqual(code, 0)
            self.assertIn(text, error)

    def test_invalid_requests_do_not_reach_the_connector(self):
        daemon = self.start()
        path = "/api/v1/connectors/cdc/actions/echo"
        for body, status in (("[]", 400), ("{", 400), (b'{"a": "\xff"}', 400), (json.dumps({"a": "x" * (1 << 20)}), 413), ("", 200)):
            self.assertEqual(daemon.http_post(path, body)[0], status)
        self.assertEqual(daemon.http_post(path + "?timeout_ms=300001")[0], 400)
        self.assertEqual(self.refusal("cdc", "snapshot", table="public.nope").status, 400)
        self.assertEqual(self.refusal("cdc", "nope").status, 404)

    def test_a_paused_connector_runs_only_actions_that_need_no_poll(self):
        daemon = self.start()
        for key in ("cdc", "mirror"):
            daemon.cli("connector", "pause", key)
            wait_for(lambda key=key: daemon.status(key)["state"] == "paused", "the pause")
            self.assertEqual(self.act(key, "echo")["key"], key)
        self.assertIn("because it is paused", self.refusal("cdc", "snapshot", table="public.users").problem["detail"])
        self.assertEqual(self.act("cdc", "position"), {"snapshots": 0, "paused": True})

    def test_only_detached_actions_run_without_an_open_instance(self):
        daemon = self.start(off=ledger("off", "source", "enabled = false"), down=ledger("down", "sink", outage_file="/"))
        self.assertEqual(self.refusal("off", "echo").code, "pipeline.disabled")
        self.assertIn("down is not running", self.refusal("down", "echo").problem["detail"])
        for key in ("off", "down"):
            self.assertEqual(self.act(key, "query")["key"], key)
            self.assertEqual(daemon.status(key)["tables"], [])

    def test_a_change_is_not_acknowledged_if_the_next_poll_fails(self):
        daemon = self.start(cdc=ledger("cdc", "source", outage_file="/"))
        wait_for(lambda: daemon.status("cdc")["state"] == "retrying", "a failed poll")
        self.assertIn("could not store its state", self.refusal("cdc", "snapshot", table="public.users").problem["detail"])

    def test_an_action_that_times_out_in_the_queue_never_runs(self):
        daemon = self.start()
        with ThreadPoolExecutor() as pool:
            slow = pool.submit(self.act, "cdc", "echo", sleep_ms=3000)
            daemon.wait_for_log("sleeping")
            late = self.refusal("cdc", "snapshot?timeout_ms=1", table="public.users")
            self.assertEqual(late.status, 504)
            self.assertIn("will not run", late.problem["detail"])
            slow.result()
        self.assertEqual(self.act("cdc", "position")["snapshots"], 0)


class InACluster(ClusterTest):
    def test_a_request_is_forwarded_with_its_role(self):
        node = self.nodes[0]
        self.cluster.deploy("cdc", ledger("cdc", "source", 'node = "n2"'))
        self.cluster.configure()
        for member in self.nodes:
            member.cli("cluster", "init")
        access.add_http(node, access.make_keys(node))
        self.cluster.start()
        eventually(lambda: node.serving(["cdc"]), "the source")
        route = "POST /api/v1/connectors/cdc/actions/"
        with access.plain(node) as api:
            for name in ("echo", "query"):
                self.assertEqual(access.send(api, route + name, access.VIEWER, "{}").body, {"key": "cdc", "state": "", "arguments": {}})
            self.assertEqual(access.send(api, route + "snapshot", access.VIEWER, '{"table": "public.users"}').status, 403)
            self.assertEqual(access.send(api, route + "snapshot", access.ADMIN, '{"table": "public.users"}').status, 200)
        self.assertEqual(node.post("connectors/cdc/actions/position")["snapshots"], 1)
        self.assertEqual([table["state"] for table in node.status("cdc")["tables"]], ["streaming", "snapshot"])


if __name__ == "__main__":
    main()
