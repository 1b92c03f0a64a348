# SPDX-License-Identifier: Apache-2.0
"""The schema registry of one node: its API, access rules, import, and use by transforms and the console."""
import base64
import json
import unittest
from unittest import mock

from tests.support.access import ADMIN, OWNER_OF_S, TLS, VIEWER, WRITER, WRONG, add_http, add_limited_keys, https, make_certificate, make_keys, plain, send
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector
from tests.support.daemon import Daemon
from tests.support.schema_registry import REGISTRY, call, record, register, registry_url
from tests.support.waiting import wait_for

ORDER = record("Order", id="long")
WITH_NOTE = record("Order", id="long", note=["null", "string"])
BREAKING = record("Order", id="long", total="int")
INVOICE = record("Invoice", order="Order")
TO_ORDER = [{"name": "Order", "subject": "order", "version": 1}]
PROTO = 'syntax = "proto3";\nimport "google/protobuf/timestamp.proto";\nmessage Click { google.protobuf.Timestamp at = 1; }\n'


def reference(name, subject):
    return {"name": name, "subject": subject, "version": 1}


def import_version(daemon, subject, schema_id, schema, *references):
    body = {"subject": subject, "version": 1, "id": schema_id, "schema": schema, "references": [reference(name, name) for name in references]}
    daemon.request("POST", "/api/v1/import/schemas", json.dumps(body))


class RegistryTest(unittest.TestCase):
    def daemon(self, connectors=None):
        daemon = self.enterContext(Daemon(BUILD, connectors))
        daemon.write("sluice.toml", daemon.read("sluice.toml") + REGISTRY)
        return daemon

    def expect(self, daemon, *rows):
        """Each row has a route, optionally a body, and the response or error code."""
        for route, *body, expected in rows:
            self.assertEqual(call(daemon, route, **(body[0] if body else {})), expected, (route, body))


class Api(RegistryTest):
    def test_versions_ids_and_lookup_survive_a_crash(self):
        daemon = self.daemon().start()
        self.expect(daemon, ("GET /subjects", []), ("GET /schemas/ids/1", 40403), ("GET /", {}))
        ids = [register(daemon, *pair) for pair in [("order", ORDER), ("order", WITH_NOTE), ("order", ORDER), ("a%2Fb", ORDER.replace(" ", "\n"))]]
        self.assertEqual(ids, [1, 2, 1, 1])
        daemon.kill()
        daemon.start()
        first = {"subject": "order", "version": 1, "id": 1, "schema": ORDER.replace(" ", "")}
        self.expect(daemon, ("GET /subjects/", ["a/b", "order"]), ("GET /subjects?subjectPrefix=o", ["order"]), ("GET /subjects?offset=1&limit=1", ["order"]),
                    ("GET /subjects/order/versions", [1, 2]), ("GET /subjects/:.:order/versions/1", first), ("POST /subjects/order", {"schema": ORDER}, first),
                    ("GET /subjects/order/versions/-1/schema", json.loads(WITH_NOTE)), ("GET /schemas/ids/1", {"schema": first["schema"]}),
                    ("GET /schemas/ids/1/subjects", ["a/b", "order"]), ("GET /schemas/ids/2/versions", [{"subject": "order", "version": 2}]),
                    ("GET /schemas?subjectPrefix=order&limit=1", [first]), ("POST /subjects/order", {"schema": BREAKING}, 40403),
                    ("POST /subjects/other", {"schema": ORDER}, 40401), ("GET /subjects/order/versions/3", 40402), ("GET /subjects/order/versions/0", 42202),
                    ("GET /associations/resources/-/order", 404))
        self.assertEqual([row["id"] for row in call(daemon, "GET /schemas?latestOnly=true")], [1, 2])
        self.assertEqual(register(daemon, "click", PROTO, schemaType="PROTOBUF"), 3)
        self.assertEqual(register(daemon, "click", call(daemon, "GET /schemas/ids/3?format=serialized")["schema"], schemaType="PROTOBUF"), 3)
        self.assertEqual(daemon.get("topics")["topics"], [])
        self.assertEqual(daemon.stop(), 0, daemon.log())

    def test_compatibility_levels(self):
        daemon = self.daemon().start()
        register(daemon, "order", ORDER)
        check = "POST /compatibility/subjects/order/versions"
        with_default = BREAKING.replace('"int"', '"int", "default": 0')
        self.expect(daemon, ("POST /subjects/order/versions", {"schema": BREAKING}, 409), ("GET /config/order", 40408),
                    ("POST /subjects/order/versions", {"schema": "{}", "schemaType": "JSON"}, 409),
                    ("GET /config/order?defaultToGlobal=true", {"compatibilityLevel": "BACKWARD"}),
                    (f"{check}/latest", {"schema": BREAKING}, {"is_compatible": False}), (f"{check}/2", {"schema": ORDER}, 40402),
                    ("POST /compatibility/subjects/new/versions/latest", {"schema": ORDER}, {"is_compatible": True}),
                    ("POST /subjects/order/versions", {"schema": with_default}, {"id": 2}), (check, {"schema": BREAKING}, {"is_compatible": True}),
                    ("PUT /config", {"compatibility": "backward_transitive"}, {"compatibility": "BACKWARD_TRANSITIVE"}),
                    (check, {"schema": BREAKING}, {"is_compatible": False}), ("PUT /config/order", {"compatibility": "SOME"}, 42203),
                    ("PUT /config/order", {"compatibility": "FORWARD"}, {"compatibility": "FORWARD"}),
                    (check, {"schema": record("Order")}, {"is_compatible": False}), ("DELETE /config/order", {"compatibilityLevel": "FORWARD"}),
                    (check, {"schema": record("Order")}, {"is_compatible": True}))
        self.assertIn("total", call(daemon, check + "?verbose=true", schema=BREAKING)["messages"][0])

    def test_deletion_keeps_references_and_never_frees_an_id(self):
        daemon = self.daemon().start()
        self.expect(daemon, ("POST /subjects/invoice/versions", {"schema": INVOICE, "references": TO_ORDER}, 42201))
        self.assertEqual([register(daemon, "order", ORDER), register(daemon, "invoice", INVOICE, references=[TO_ORDER[0] | {"version": -1}])], [1, 2])
        self.expect(daemon, ("GET /subjects/order/versions/1/referencedby", [2]), ("DELETE /subjects/order", 42206),
                    ("DELETE /subjects/invoice?permanent=true", 40405), ("DELETE /subjects/invoice/versions/1?permanent=true", 40407),
                    ("DELETE /subjects/invoice/versions/latest", 1), ("DELETE /subjects/invoice/versions/1", 40406), ("DELETE /subjects/invoice", 40404),
                    ("GET /subjects", ["order"]), ("GET /subjects?deletedOnly=true", ["invoice"]), ("GET /subjects/invoice/versions", 40401),
                    ("DELETE /subjects/order", [1]), ("POST /subjects/order/versions", {"schema": ORDER}, {"id": 1}),
                    ("GET /subjects/order/versions?deleted=true", [1, 2]), ("DELETE /subjects/order/versions/1?permanent=true", 42206))
        self.assertEqual(call(daemon, "GET /schemas/ids/2")["references"], TO_ORDER)
        self.expect(daemon, ("DELETE /subjects/invoice?permanent=true", [1]), ("GET /schemas/ids/2", 40403))
        daemon.stop()
        self.assertEqual(register(daemon.start(), "other", '"string"'), 3)

    def test_modes(self):
        daemon = self.daemon().start()
        register(daemon, "order", ORDER)
        add = "POST /subjects/order/versions"
        self.expect(daemon, ("GET /mode", {"mode": "READWRITE"}), ("GET /mode/order", 40409), (add, {"schema": WITH_NOTE, "id": 9}, 42205),
                    ("PUT /mode", {"mode": "READONLY"}, {"mode": "READONLY"}), (add, {"schema": WITH_NOTE}, 42205), (add, {"schema": ORDER}, {"id": 1}),
                    ("DELETE /subjects/order", 42205), ("PUT /config", {"compatibility": "NONE"}, 42205), ("PUT /mode", {"mode": "FAST"}, 42204),
                    ("PUT /mode/order", {"mode": "IMPORT"}, 42205), ("PUT /mode/order?force=true", {"mode": "IMPORT"}, {"mode": "IMPORT"}),
                    (add, {"schema": BREAKING}, 42205), (add, {"schema": BREAKING, "id": 1, "version": 7}, 42205),
                    (add, {"schema": BREAKING, "id": 50, "version": 1}, 42205), *[(add, {"schema": BREAKING, "id": 50, "version": 7}, {"id": 50})] * 2,
                    ("DELETE /mode/order", {"mode": "IMPORT"}), ("PUT /mode", {"mode": "READWRITE"}, {"mode": "READWRITE"}),
                    ("GET /subjects/order/versions", [1, 7]))
        self.assertGreater(register(daemon, "order", ORDER.replace("long", "double")), 1_000_000)
        self.expect(daemon, ("GET /subjects/order/versions", [1, 7, 8]))

    def test_a_reference_name_means_one_existing_schema(self):
        daemon = self.daemon().start()
        for subject, kind in ("number", "integer"), ("alias", "integer"), ("text", "string"):
            register(daemon, subject, json.dumps({"type": kind}), schemaType="JSON")
        register(daemon, "middle", '{"$ref": "d.json"}', schemaType="JSON", references=[reference("d.json", "number")])
        top = {"schema": json.dumps({"properties": {"m": {"$ref": "m.json"}, "d": {"$ref": "d.json"}}}), "schemaType": "JSON"}
        for subject, expected in ("text", 42201), ("absent", 42201), ("alias", {"id": 4}), ("text", 42201):
            self.expect(daemon, ("POST /subjects/top/versions", top | {"references": [reference("m.json", "middle"), reference("d.json", subject)]}, expected))

    def test_refuses_what_is_malformed_oversized_or_unsupported(self):
        daemon = self.daemon().start()
        add = "POST /subjects/s/versions"
        self.expect(daemon, (add, {"schema": "{"}, 42201), (add, {"schema": 1}, 400), (add, 400), (add, {"schema": ORDER, "schemaType": "XML"}, 42201),
                    (add, {"schema": "[" * 100_000}, 42201), (add, {"schema": ORDER + " " * 2**20}, 42201), (add, {"schema": " " * 2**22}, 413),
                    (add, {"schema": ORDER, "metadata": {"properties": {"owner": "a"}}}, 42201), (add, {"schema": ORDER, "references": [1]}, 42201),
                    (add, {"schema": ORDER, "ruleSet": {"domainRules": [{"name": "encrypt"}]}}, 42201), ("PUT /config", {"alias": "b"}, 42203),
                    ("POST /subjects/:.team:s/versions", {"schema": ORDER}, 42208), ("GET /schemas/ids/1?subject=:.team:s", 42208),
                    ("POST /subjects/%FF/versions", {"schema": ORDER}, 42208), ("GET /subjects", []),
                    (add, {"schema": ORDER, "metadata": None, "ruleSet": {"domainRules": []}}, {"id": 1}))
        for size, status in (0, 200), (2**22, 413):
            with plain(daemon, "registry") as connection:
                self.assertEqual(send(connection, add, body=iter([json.dumps({"schema": ORDER}).encode(), b" " * size])).status, status)


class Access(RegistryTest):
    def test_web_pages_are_refused(self):
        daemon = self.daemon().start()
        for headers, status in [({"Origin": "null"}, 403), ({"Sec-Fetch-Site": "same-site"}, 403), ({"Content-Type": "text/plain"}, 415),
                                ({"Host": "other.test"}, 421)]:
            with plain(daemon, "registry") as connection:
                self.assertEqual(send(connection, "POST /subjects/s/versions", body=json.dumps({"schema": ORDER}), **headers).body["error_code"], status)
        self.expect(daemon, ("GET /subjects", []))

    def test_roles_logins_tls_and_audit(self):
        daemon = self.daemon()
        add_http(daemon, make_keys(daemon))
        add_limited_keys(daemon)
        daemon.api_socket = daemon.data / "sluice.sock"
        daemon.start()
        schema = json.dumps({"schema": ORDER})

        def status(route, key=None, body=None, listener="registry", **headers):
            with plain(daemon, listener) as connection:
                return send(connection, route, key, body, **headers).status

        def basic(user, key):
            return {"Authorization": "Basic " + base64.b64encode(f"{user}:{key}".encode()).decode()}

        self.assertEqual([status("POST /subjects/s/versions", key, schema) for key in (None, WRONG, VIEWER, OWNER_OF_S, WRITER)], [401, 401, 403, 403, 200])
        self.assertEqual([status("GET /schemas/ids/1"), status("GET /schemas/ids/1", VIEWER), status("POST /subjects/s", VIEWER, schema)], [401, 200, 200])
        for route, body in ("PUT /config", '{"compatibility": "FULL"}'), ("PUT /mode", '{"mode": "READWRITE"}'), ("DELETE /subjects/s", None):
            self.assertEqual([status(route, key, body) for key in (WRITER, ADMIN)], [403, 200], route)
        self.assertEqual([status("GET /subjects", **basic(user, VIEWER)) for user in ("viewer", "ops")], [200, 401])
        self.assertEqual(status("GET /api/v1/topics", listener="http", **basic("viewer", VIEWER)), 401)
        daemon.stop()
        self.assertRegex(daemon.log(), r"admin: POST /subjects/s/versions by \S+ with key 'writer': 200")
        make_certificate(daemon)
        add_http(daemon, TLS)
        port = daemon.start().port("registry")
        with mock.patch.object(daemon, "port", return_value=port), https(daemon) as connection:
            self.assertEqual(send(connection, "GET /subjects", VIEWER).body, [])

    def test_a_limited_key_uses_only_the_schemas_of_its_streams(self):
        daemon = self.daemon()
        add_http(daemon, make_keys(daemon))
        add_limited_keys(daemon)
        daemon.api_socket = daemon.data / "sluice.sock"
        daemon.start()

        def ask(route, key=OWNER_OF_S, **body):
            with plain(daemon, "registry") as connection:
                return send(connection, route, key, json.dumps(body) if body else None)

        hidden = ask("POST /subjects/s2.t-value/versions", ADMIN, schema=WITH_NOTE).body["id"]
        ask("POST /subjects/s2.u-value/versions", ADMIN, schema=ORDER)
        own = ask("POST /subjects/s.t-value/versions", schema=ORDER).body["id"]
        self.assertEqual([ask(route).status for route in (f"GET /schemas/ids/{own}", "GET /subjects/s.t-value/versions/latest")], [200, 200])
        self.assertEqual([ask(route).body for route in ("GET /subjects", f"GET /schemas/ids/{own}/subjects")], [["s.t-value"]] * 2)
        self.assertNotIn("s2", str(ask("GET /schemas").body))
        for route in (f"GET /schemas/ids/{hidden}", f"GET /schemas/ids/{hidden}/versions", "GET /subjects/s2.t-value/versions/1", "GET /config/s2.t-value",
                      "GET /subjects/s-value/versions", "DELETE /subjects/s.t-value", "PUT /config", "PUT /mode/s.t-value"):
            self.assertEqual(ask(route).status, 403, route)
        self.assertEqual(ask("POST /compatibility/subjects/s2.t-value/versions", schema=ORDER).status, 403)
        self.assertEqual(ask("POST /subjects/s.i-value/versions", schema=INVOICE, references=[reference("Order", "s2.t-value")]).status, 403)

    def test_is_off_by_default_and_needs_tls_and_keys_beyond_loopback(self):
        daemon = self.enterContext(Daemon(BUILD)).start()
        self.assertEqual(daemon.port("registry"), 0)
        daemon.write("sluice.toml", daemon.read("sluice.toml") + REGISTRY.replace("127.0.0.1", "0.0.0.0"))
        self.assertIn("add [http.tls] and [[http.api_keys]]", daemon.output("check"))


class Uses(RegistryTest):
    def test_import_keeps_ids_is_repeatable_and_refuses_conflicts(self):
        old, new, used = (self.daemon().start() for _ in range(3))
        register(old, "order", ORDER)
        register(old, "order", WITH_NOTE)
        register(old, "a%2Fb", INVOICE, references=TO_ORDER)
        register(old, "gone", PROTO, schemaType="PROTOBUF")
        self.expect(old, ("DELETE /subjects/gone", [1]), ("DELETE /subjects/order/versions/2", 2),
                    ("PUT /config/order", {"compatibility": "FULL"}, {"compatibility": "FULL"}))
        command = ("import", "registry", "--from", registry_url(old))
        log_start = len(old.log())
        self.assertEqual([new.run_json(*command, *more)["changes"] for more in (["--dry-run"], [], [])], [6, 6, 0])
        self.assertNotIn("admin:", old.log()[log_start:].replace("admin: PUT /config/order", ""))
        for route in "GET /schemas?deleted=true", "GET /config/order":
            self.assertEqual(call(new, route), call(old, route))
        self.assertEqual(register(new, "again", INVOICE, references=TO_ORDER), 3)
        register(used, "mine", '"int"')
        code, _, error = used.run(*command)
        self.assertNotEqual(code, 0)
        self.assertIn("The id 1 belongs to another schema", error)
        self.expect(used, ("GET /subjects?deleted=true", ["mine"]))

    def test_a_schema_works_once_its_indirect_reference_is_imported(self):
        daemon = self.daemon().start()
        import_version(daemon, "A", 3, record("A", b="B"), "B")
        import_version(daemon, "B", 2, record("B", c="C"), "C")
        register(daemon, "other", '"int"')
        import_version(daemon, "C", 1, record("C", f="int"))
        self.assertEqual(register(daemon, "A", record("A", b="B"), references=[reference("B", "B")]), 3)

    def test_import_leaves_an_id_gap_and_lists_what_does_not_parse(self):
        old, new = (self.daemon().start() for _ in range(2))
        self.assertEqual([register(old, "order", ORDER), register(old, "invoice", INVOICE, references=TO_ORDER)], [1, 2])
        command = ("import", "registry", "--from", registry_url(old))
        self.assertEqual([new.run_json(*command, *more)["unparsable"] for more in (["--dry-run"], [])], [[], []])
        import_version(old, "bad", 3, "{not json")
        self.assertRegex(new.cli(*command), r'cannot be parsed: version 1 of subject "bad": Invalid schema[^\n]*\n$')
        self.expect(new, ("GET /schemas/ids/3", {"schema": "{not json"}))
        new.stop()
        first = register(new.start(), "next", '"int"')
        self.assertGreater(first, 1_000_000)
        self.assertEqual(register(new, "last", '"long"'), first + 1)

    def test_transforms_and_the_console_use_it_without_a_url(self):
        output = 'output_format = { type = "avro", registry = "builtin", schema = "any.avsc", subject = "numbers" }\n' \
                 'transforms = [{ type = "jq", program = "{id: 7}" }]'
        daemon = self.daemon({"numbers": connector("numbers", "random_source", "s/t", top=output, config="count = 2"),
                              "drain": connector("drain", "null_sink", "s/t", top='input_format = { type = "avro", registry = "builtin" }')})
        daemon.write("connectors.d/any.avsc", ORDER)
        daemon.start()
        wait_for(lambda: daemon.serving(["drain"]) and daemon.delivered("drain") == 2, "two decoded records")
        self.expect(daemon, ("GET /subjects", ["numbers"]))
        daemon.request("POST", "/api/v1/topics/s/t/records", json.dumps({"payload": "\0\0\0\0\x09?"}))
        for query, expected in ("?decode=true", ['{"id":7}', '{"id":7}', None]), ("?decode=false", [None] * 3), ("", [None] * 3):
            lines = daemon.request("GET", "topics/s/t/records" + query).splitlines()
            self.assertEqual([json.loads(line).get("payload_decoded") for line in lines], expected)
        self.assertEqual(daemon.stop(), 0, daemon.log())


if __name__ == "__main__":
    main()
