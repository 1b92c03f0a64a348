# SPDX-License-Identifier: Apache-2.0
"""Stored connectors through the CLI and the API."""
import hmac
import json
import tomllib

from tests.integration.definitions.definitions_fixture import StandaloneTest, definition, put
from tests.support.cluster import eventually
from tests.support.command_line import main
from tests.support.connector_files import connector


class Lifecycle(StandaloneTest):
    def test_create_update_crash_rollback_and_delete_deliver_each_record_once(self):
        node, out = self.node, self.files / "life.txt"
        first = connector("life", "file_sink", "s/life", config=f'path = "{out}"\nformat = "raw"')
        second = first + '[[transforms]]\ntype = "add_fields"\nfields = { v = 2 }\n'

        def deliver(number):
            self.await_running("life")
            node.produce("s/life", [f'{{"n":{number}}}'])
            eventually(lambda: node.delivered("life") == number, "delivery")

        (node.root / "life.toml").write_bytes(first.replace("\n", "\r\n").encode("utf-16"))
        self.assertIn("life was created (version 1)", node.cli("connector", "create", "life.toml"))
        with self.refuses(409, "definition.exists"):
            node.post("definitions", definition=first)
        self.assertEqual(put(node, tomllib.loads(first))["action"], "unchanged")
        self.assertIn("+ transforms[0].fields = { v = 2 }", node.cli("connector", "diff", "-", stdin=second))
        deliver(1)
        node.cli("connector", "apply", "-", "--expected-version", "1", stdin=json.dumps(tomllib.loads(second)))
        with self.refuses(409, "definition.version_conflict"):
            put(node, tomllib.loads(first), expected_version=1)
        node.kill()
        self.start()
        deliver(2)
        node.cli("connector", "rollback", "life")
        self.assertRegex(node.cli("connector", "versions", "life"), r"3 +\S+ +true +1\n")
        self.assertEqual(tomllib.loads(node.cli("connector", "show", "life", "2")), tomllib.loads(second))
        self.assertIn("Nothing was deleted", node.cli("connector", "delete", "life"))
        deliver(3)
        node.cli("connector", "delete", "life", "--yes")
        for path in ("connectors/life", "definitions/life", "definitions/life/versions"):
            with self.refuses(404, ""):
                node.get(path)
        node.post("definitions", definition=first)
        deliver(4)
        self.assertEqual(out.read_text(), '{"n":1}\n{"n":2,"v":2}\n{"n":3}\n{"n":4}\n')

    def test_invalid_definitions_are_located_and_not_stored(self):
        (self.node.root / "bad.toml").write_text(connector("bad", "null_sink", "s/bad", top="wrokers = 2"))
        for command in ("validate", "apply"):
            self.assertRegex(self.node.cli("connector", command, "bad.toml", code=5), r"bad.toml:4:\d+: error: .*`workers`")
        for document, problem in [("key = ", "not valid TOML"), ('{"a": 1,\n}', ":2:1: error: not valid JSON"),
                                  ({}, "key"), (None, "JSON object"),
                                  ({"key": 1, "type": [], "streams": 3, "node": 4, "plugin_config": 5}, "key"),
                                  (definition("bad", "absent_sink"), "not found"), (definition("bad", top={"plugin_config": 1}), "table"),
                                  (definition("bad", a="x" * 40_000), "32 KiB"), (definition("bad", a=[None]), "null"),
                                  (definition("bad", a=2**63), "64-bit"), ("a = nan", "finite"), ("a" + ".a" * 25 + " = 1", "nested"),
                                  (definition("bad", "file_sink", top={"ordering": "none"}, path=f"{self.files}/bad"), "own offsets")]:
            with self.subTest(problem), self.refuses(400, problem):
                self.node.post("definitions", definition=document)
        with self.refuses(404, "definition.not_found"):
            self.node.get("definitions/bad")

    def test_ten_versions_are_kept_with_exact_values(self):
        fields = {"z": 'q"\\\n\t\x00\x7f é😀', "a b": [1, 1.0, 0.1, 1e300, -(2**63), {"": {}}], "m": True}
        for number in range(1, 13):
            steps = [{"type": "add_fields", "fields": {"all": fields, "n": number}}]
            document = definition("many", top={"enabled": False, "transforms": steps})
            put(self.node, document)
        self.assertEqual([row["version"] for row in self.node.get("definitions/many/versions")["versions"]], list(range(12, 2, -1)))
        self.assertEqual(repr(tomllib.loads(self.node.get("definitions/many")["toml"])["transforms"]), repr(steps))
        with self.refuses(404, "versions 3 to 12"):
            self.node.post("definitions/many/rollback", version=2)

    def test_files_and_the_api_do_not_change_each_others_connectors(self):
        node = self.node
        for method, suffix, body in [("PUT", "", {"definition": definition("filed")}), ("DELETE", "", {}), ("POST", "/rollback", {})]:
            with self.refuses(409, "connectors.d/filed.toml"):
                node.request(method, "/api/v1/definitions/filed" + suffix, json.dumps(body))
        node.deploy("both", connector("both", "null_sink", "s/from_file"))
        self.run_connector(definition("both"))
        self.assertIn("managed by the API", json.dumps(node.post("reload")))
        self.assertEqual([node.get("connectors/both")[field] for field in ("managed_by", "topics")], ["api", ["s/both"]])
        node.request("DELETE", "/api/v1/definitions/both", "{}")
        self.assertEqual([node.get("connectors/both")[field] for field in ("managed_by", "topics")], ["file", ["s/from_file"]])

    def test_a_key_format_hides_its_secrets(self):
        keys = {"type": "avro", "registry": f"http://{self.host}", "token": "hunter2-token", "proxy": f"http://me:hunter2-proxy@{self.host}"}
        put(self.node, definition("keyed", top={"input_key_format": keys}))
        shown = self.node.get("definitions/keyed")["definition"]
        self.assertEqual(shown["input_key_format"], keys | {"token": "***", "proxy": f"http://***@{self.host}"})
        self.assertEqual(put(self.node, shown)["action"], "unchanged")

    def test_a_literal_secret_gets_a_warning(self):
        for value, warns in ("hunter2-literal", True), ("${env:TEST_OPEN}", False), ("Bearer ${env:TEST_OPEN}", False):
            applied = put(self.node, definition("warned", "http_sink", url=f"http://{self.host}/", headers={"Authorization": value}))
            self.assertEqual(any("backups store unencrypted" in text for text in applied["warnings"]), warns, value)

    def test_masked_secrets_are_hidden_and_keep_their_values(self):
        node = self.node
        steps = [{"type": "hash", "fields": [name], "secret": f"hunter2-hash-secret-{name}"} for name in "ab"]
        document = definition("sec", "http_sink", top={"transforms": steps}, url=f"http://me:hunter2-url@{self.host}/old?a=1&Api_Key=hunter2-q", mode="ndjson",
                              headers={"X-Key": "hunter2-first", "X-Ref": "${env:TEST_OPEN}"})
        seen = [put(node, document)]
        document["plugin_config"]["headers"]["X-Key"] = "hunter2-second"
        self.assertEqual(put(node, document)["changes"], [{"path": "plugin_config.headers.X-Key", "before": "***", "after": "***"}])
        shown = node.get("definitions/sec")["definition"]
        self.assertEqual(shown["plugin_config"]["headers"], {"X-Key": "***", "X-Ref": "${env:TEST_OPEN}"})
        self.assertEqual(put(node, shown)["action"], "unchanged")
        shown["transforms"].reverse()
        shown["plugin_config"]["url"] = f"http://***@{self.host}/new?Api_Key=***"
        seen.append(self.run_connector(shown))
        node.produce("s/sec", ['{"a":"x","b":"x"}'])
        path, headers, body = eventually(lambda: self.server.received, "a request")[0]
        self.assertEqual((path, headers["X-Key"], headers["X-Ref"]), ("/new?Api_Key=hunter2-q", "hunter2-second", "open-value"))
        self.assertEqual(headers["Authorization"], "Basic bWU6aHVudGVyMi11cmw=")
        hashes = {step["fields"][0]: hmac.digest(step["secret"].encode(), b"x", "sha256").hex() for step in steps}
        self.assertEqual(json.loads(json.loads(body)["payload"]), hashes)
        with self.refuses(400, "X-Key` is masked"):
            put(node, {**shown, "key": "copy"})
        with self.refuses(400, "secret` is masked"):
            put(node, {**shown, "transforms": [{"type": "hash", "fields": ["c"], "secret": "***"}]})
        node.deploy("typo", connector("typo", "http_sink", "s/typo", config='pasword = "hunter2" # hunter2\nurl = "x://u:a/hunter2@h"'))
        seen += [node.post("reload"), node.get("definitions/typo"), node.get("definitions/sec/versions/1"), node.get("connectors/sec/logs"),
                 node.post("definitions/sec/rollback", version=1), node.request("DELETE", "/api/v1/definitions/sec", "{}"), node.log()]
        self.assertNotIn("hunter2", json.dumps(seen))

    def test_plugins_preview_topics_and_logs(self):
        node = self.node
        plugin = next(row for row in node.get("plugins")["plugins"] if row["id"] == "file_sink")
        self.assertIn("path", plugin["connectors"][0]["config_schema"]["required"])
        steps = {"transforms": [{"type": "jq", "program": "select(.n > 1) | .n += 1"}]}
        results = node.post("preview", definition=steps, records=[{"payload": text, "offset": 1} for text in ('{"n":2}', '{"n":1}', "{")])
        self.assertEqual([([out["payload"] for out in row["outputs"]], row["filtered"], bool(row["error"])) for row in results["results"]],
                         [(['{"n":3}'], False, False), ([], True, False), ([], False, True)])
        masked = node.post("preview", definition={"transforms": [{"type": "mask", "fields": ["email"]}]}, records=[{"payload": '{"Email":1}'}])
        self.assertIn("Did you mean 'Email'?", masked["warnings"][0]["hint"])
        self.assertEqual(node.post("preview", definition="", records=[{"payload": "{ }"}])["results"][0]["outputs"][0]["payload"], "{ }")
        put(node, definition("gen", "random_source", top={"transforms": [{"type": "route", "topic": "routed"}]}, count=1))
        eventually(lambda: ["s/gen", "s/routed"] in [row["topics"] for row in node.get("connectors")["connectors"]], "the routed topic")
        self.assertIn("definition created (api, version 1)", node.cli("connector", "logs", "gen"))
        with self.refuses(400, "must be an object"):
            node.post("connectors/gen/state", state="text")
        first, second = node.get("connectors/gen/logs?after=0&limit=2")["lines"]
        self.assertEqual(node.get(f"connectors/gen/logs?after={first['sequence']}&limit=1")["lines"], [second])
        with self.refuses(404, ""):
            node.get("connectors/absent/logs")

    def test_retention_keeps_omitted_settings(self):
        self.node.create_topic("s/kept", retention_bytes=5000, wait_for_consumers=True)
        self.node.cli("topic", "retention", "s/kept", "--age", "7d", "--hard-bytes", "1048576")
        expected = {"bytes": 5000, "age_ms": 604_800_000, "hard_bytes": 1 << 20, "wait_for_consumers": True}
        self.assertEqual(self.node.get("topics/s/kept")["options"]["retention"], expected)
        with self.refuses(400, "hard_bytes"):
            self.node.post("topics/s/kept/retention", hard_bytes=1)
        self.node.cli("topic", "retention", "s/kept", "--bytes", "unlimited", "--wait-for-consumers", "false")
        self.assertEqual(self.node.get("topics/s/kept")["options"]["retention"], {**expected, "bytes": None, "wait_for_consumers": False})

    def test_topic_create_takes_units_and_decimal_numbers(self):
        self.node.cli("topic", "create", "s/units", "--partitions", "010", "--segment-bytes", "2MiB", "--retention-bytes", "10GiB",
                      "--hard-bytes", "020000000000", "--retention-age-ms", "090000", "--wait-for-consumers")
        topic = self.node.get("topics/s/units")
        self.assertEqual((len(topic["partitions"]), topic["options"]["segment_bytes"]), (10, 2 << 20))
        self.assertEqual(topic["options"]["retention"],
                         {"bytes": 10 << 30, "age_ms": 90_000, "hard_bytes": 20_000_000_000, "wait_for_consumers": True})
        self.assertIn("10cows", self.node.cli("topic", "create", "s/cows", "--retention-bytes", "10cows", code=2))

    def test_dlq_edit_reads_a_padded_offset_and_standard_input(self):
        node = self.node
        self.run_connector(definition("pad", "file_sink", path=str(self.files / "pad.csv"), format="csv", csv={"columns": ["n"]}))
        node.produce("s/pad", ["broken"] * 11)
        eventually(lambda: node.get("connectors/pad")["partitions"][0]["committed_next"] == 11, "the dead letters")
        edit = ("dlq", "edit", "pad", "010", "--payload-file", "-")
        self.assertIn("exceeds the limit", node.cli(*edit, stdin="x" * (9 << 20), code=1))
        self.assertRegex(node.cli(*edit, "--key", "007", stdin="a\r\n"), r"11 replaces 10\.\n.*retry pad --offset 11\n.* all .*retry pad\n")
        record = node.get("connectors/pad/dead-letters/11")["record"]
        self.assertEqual((record["key"], record["payload"]), ("007", "a\r\n"))
        for command in (edit, ("dlq", "retry", "pad", "--offset", "010")):
            error = node.cli(*command, code=1)
            self.assertIn("its replacement", error)
            self.assertNotIn("truncated", error)

    def test_an_edited_dead_letter_is_delivered_in_place_of_the_original(self):
        node, out, letters = self.node, self.files / "fix.csv", "connectors/fix/dead-letters"

        def retry(expected, **fields):
            self.assertEqual(eventually(lambda: node.post(letters + "/retry", **fields), "a retry", 30)["taken"], 1)
            eventually(lambda: [row["retried"] for row in node.get(letters)["dead_letters"]] == expected, "the end of the retry")

        self.run_connector(definition("fix", "file_sink", path=str(out), format="csv", csv={"columns": ["n"]}))
        node.produce("s/fix", ["broken"])
        eventually(lambda: node.get("connectors/fix")["partitions"][0]["committed_next"], "a dead letter")
        retry([True, False])
        with self.refuses(400, "already retried"):
            node.post(letters + "/0/edit", payload="{}")
        self.assertIn("Dead letter 2 replaces 1", node.cli("dlq", "edit", "fix", "1", "--payload", '{"n":1}', "--key", "k"))
        edited = node.post(letters + "/2/edit", payload='{"n":2}')
        self.assertEqual((edited["offset"], edited["replaces"], edited["key"], edited["source"]["offset"]), (3, 2, "k", 0))
        node.kill()
        self.start()
        self.await_running("fix")
        with self.refuses(400, "already edited"):
            node.post(letters + "/2/edit", payload="{}")
        with self.refuses(400, "was edited"):
            node.post(letters + "/retry", offset=2)
        retry([True, False, False, True], offset=3)
        self.assertTrue(node.get("connectors/fix/audit")["consistent"])
        node.cli("dlq", "purge", "fix")
        self.assertEqual(node.post(letters + "/purge")["purged"], 4)
        # The sink's own offset is now behind a dead letter that no longer exists.
        node.stop()
        self.start()
        self.await_running("fix")
        node.produce("s/fix", ["broken"])
        eventually(lambda: node.post(letters + "/4/edit", payload='{"n":3}'), "another dead letter")
        retry([False, True])
        self.assertEqual(out.read_text().split(), ["n", "2", "3"])
        node.cli("dlq", "purge", "fix", "--yes")
        self.assertEqual(node.get(letters)["dead_letters"], [])


if __name__ == "__main__":
    main()
