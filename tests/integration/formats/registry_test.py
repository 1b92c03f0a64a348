# SPDX-License-Identifier: Apache-2.0
"""Framing, subjects and requests, against a mock schema registry. Usage: registry_test.py BUILD_DIR [unittest arguments]"""
import base64
import json
import ssl
import unittest
import urllib.parse
import uuid

from tests.support.certificates import Certificates
from tests.support.command_line import BUILD, main
from tests.support.connector_files import connector, toml
from tests.support.daemon import Daemon
from tests.support.quiet_server import QuietHandler, QuietServer
from tests.support.waiting import wait_for

GUID = uuid.UUID("89791762-2336-4186-9674-299b90a802e2")
ITEM = {"type": "record", "name": "Item", "namespace": "shop", "fields": [{"name": "n", "type": "int"}]}
PROTO = 'syntax = "proto3"; package shop; message A { int32 a = 1; } message B { int32 b = 1; }'


def frame(number):
    return b"\0" + number.to_bytes(4, "big")


def encoded(data):
    return base64.b64encode(data).decode()


def binary(payload, key=None, **headers):
    """A record as `sluice produce` reads it."""
    record = {"payload": None} if payload is None else {"payload_base64": encoded(payload)}
    record["headers"] = [{"name": name, "value_base64": encoded(value)} for name, value in headers.items()]
    return record if key is None else record | {"key_base64": encoded(key)}


def part(record, name):
    if f"{name}_base64" in record:
        return base64.b64decode(record[f"{name}_base64"])
    return None if record.get(name) is None else record[name].encode()


class MockRegistry(QuietHandler):
    """`server.routes` maps a path to a response, to a status, or to a list of them whose last item stays."""

    def do_GET(self):
        self.server.requests.append(self.path)
        path = self.path.removeprefix("http://127.0.0.1:1")  # as a proxy receives it
        found = self.server.routes.get(path, 404)
        if isinstance(found, list):
            found = found.pop(0) if len(found) > 1 else found[0]
        missing = {"error_code": 40403 if path.startswith("/schemas/") else 40401, "message": "not found"}
        body = json.dumps(found if isinstance(found, dict) else missing).encode()
        self.send_response(200 if isinstance(found, dict) else found)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):
        self.server.posted.append(json.loads(self.read_body()))
        self.do_GET()


class RegistryTest(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("connectors.d/item.avsc", json.dumps(ITEM))
        self.routes, self.requests, self.posted = {}, [], []
        self.url = self.serve()

    def serve(self, context=None):
        server = QuietServer(MockRegistry, context)
        self.addCleanup(server.stop)
        server.server.routes, server.server.requests, server.server.posted = self.routes, self.requests, self.posted
        return server.url.removesuffix("/records")

    def add(self, number, schema, kind="AVRO", subject=None, **more):
        self.routes[f"/schemas/ids/{number}"] = {"schema": schema if kind == "PROTOBUF" else json.dumps(schema), "schemaType": kind, **more}
        if subject:
            self.routes[f"/subjects/{urllib.parse.quote(subject, safe='')}/versions/latest"] = {"id": number}

    def format(self, kind="avro", **more):
        return {"type": kind, "registry": self.url, "timeout": "1m", **more}

    def deploy(self, plugin="null_sink", **keys):
        self.daemon.deploy("c", connector("c", plugin, "s/t", "".join(f"{key} = {toml(value)}\n" for key, value in keys.items())))

    def preview(self, *records, environment=None):
        """The first output of each record, or its error."""
        _, out, errors = self.daemon.run("preview", "c", "--input", "-", "--records", "--json", environment=environment,
                                         stdin="".join(json.dumps(record) + "\n" for record in records))
        self.assertTrue(out, errors)
        return [report["error"] or report["outputs"][0] for report in map(json.loads, out.splitlines())]

    def payloads(self, *records, **options):
        return [result if isinstance(result, str) else part(result, "payload") for result in self.preview(*records, **options)]

    def refuses(self, message, **keys):
        self.deploy(**keys)
        self.assertIn(message, self.daemon.cli("check", code=5))


class Framing(RegistryTest):
    def test_avro_bytes_have_no_length(self):
        for number, schema in ((1, "bytes"), (2, {"type": "bytes"})):
            self.add(number, schema, subject="t-value")
            self.deploy(input_format=self.format())
            self.assertEqual(self.payloads(binary(frame(number) + b"\4hi"), binary(frame(number))), [b"\4hi", b""])
            self.deploy(input_format="raw", output_format=self.format())
            self.assertEqual(self.payloads(binary(b"\4hi")), [frame(number) + b"\4hi"])

    def test_ids_in_headers_are_used_and_then_removed(self):
        self.add(1, "long")
        self.routes[f"/schemas/guids/{GUID}"] = {"schema": json.dumps(ITEM)}
        self.deploy(input_format=self.format(), input_key_format=self.format())
        by_header, by_prefix, broken = self.preview(
            binary(b"\2", b"\4", __value_schema_id=b"\1" + GUID.bytes, __key_schema_id=frame(1), trace=b"x"),
            binary(b"\1" + GUID.bytes + b"\2", frame(1) + b"\4", __value_schema_id=b""), binary(b"\2", __value_schema_id=b"\1short"))
        self.assertEqual([(part(each, "key"), part(each, "payload")) for each in (by_header, by_prefix)], [(b"2", b'{"n":1}')] * 2)
        self.assertEqual([header["name"] for header in by_header["headers"]], ["trace", "sluice.schema"])
        self.assertIn("header is invalid", broken)

    def test_framed_output_drops_a_stale_header(self):
        self.add(1, ITEM, subject="t-value")
        self.deploy(output_format=self.format())
        output, = self.preview(binary(b'{"n":1}', b"k", __value_schema_id=frame(9), __key_schema_id=frame(8)))
        self.assertEqual([header["name"] for header in output["headers"]], ["__key_schema_id"])

    def test_protobuf_indexes_follow_the_id_in_the_header(self):
        self.add(1, PROTO, "PROTOBUF")
        self.deploy(input_format=self.format("protobuf"))
        first, second, *cut = self.payloads(*(binary(b"\x08\5", __value_schema_id=frame(1) + each) for each in (b"\0", b"\2\2", b"", b"\2")))
        self.assertEqual((first, second), (b'{"a":5}', b'{"b":5}'))
        for error in cut:
            self.assertIn("header is invalid", error)

    def test_json_schema_checks_the_id_but_not_the_document(self):
        self.add(1, {"type": "string"}, "JSON")
        self.add(2, "long")
        self.deploy(input_format=self.format("json_schema"))
        document, avro, broken = self.payloads(binary(frame(1) + b'{"n": 1.10}'), binary(frame(2) + b"2"), binary(frame(1) + b"{"))
        self.assertEqual(document, b'{"n":1.10}')
        self.assertIn("AVRO, not JSON", avro)
        self.assertIn("cannot decode JSON Schema", broken)

    def test_a_deleted_reference_is_still_read(self):
        self.add(1, {"type": "array", "items": "shop.Item"}, references=[{"name": "shop.Item", "subject": "item", "version": 1}])
        self.routes["/subjects/item/versions/1?deleted=true"] = {"schema": json.dumps(ITEM)}
        self.deploy(input_format=self.format())
        self.assertEqual(self.payloads(binary(frame(1) + b"\2\2\0")), [b'[{"n":1}]'])


class Subjects(RegistryTest):
    def test_the_default_follows_the_routed_topic(self):
        for number, subject in enumerate(("a-key", "a-value", "b-key", "b-value")):
            self.add(number, "string" if subject.endswith("key") else ITEM, subject=subject)
        self.deploy("random_source", transforms=[{"type": "route", "topic": "{$key}"}], output_format=self.format(), output_key_format=self.format())
        outputs = self.preview(binary(b'{"n":1}', b"a"), binary(b'{"n":1}', b"b"), binary(None, b"a"))
        self.assertEqual([(part(each, "key"), part(each, "payload")) for each in outputs],
                         [(frame(0) + b"\2a", frame(1) + b"\2"), (frame(2) + b"\2b", frame(3) + b"\2"), (frame(0) + b"\2a", None)])
        self.assertEqual(len(self.requests), 8)

    def test_record_names(self):
        self.daemon.write("connectors.d/m.proto", PROTO)
        self.daemon.write("connectors.d/note.json", '{"title": "Note"}')
        for subject, output, payload in [("shop.Item", self.format(schema="item.avsc", subject="{record}"), b'{"n":1}'),
                                         ("t-shop.B", self.format("protobuf", schema="m.proto", message="shop.B", subject="{topic}-{record}"), b"{}"),
                                         ("a/{b}{t}Note", self.format("json_schema", schema="note.json", subject="a/{b}{{topic}}{record}"), b"{}")]:
            self.routes[f"/subjects/{urllib.parse.quote(subject, safe='')}/versions"] = {"id": 7}
            self.deploy(output_format=output)
            self.assertEqual(self.payloads(binary(payload))[0][:5], frame(7))
        self.assertEqual(self.posted[-1], {"schema": '{"title": "Note"}', "schemaType": "JSON"})

    def test_a_header_chooses_among_registered_types(self):
        self.add(1, ITEM, subject="t-shop.Item")
        self.deploy(output_format=self.format(subject="{topic}-{header.type}"))
        good, null, unknown, context, absent = self.payloads(
            binary(b'{"n":1}', type=b"shop.Item"), binary(b'{"n":null}', type=b"shop.Item"), binary(b"{}", type=b"Other"),
            binary(b"{}", type=b":.other:x"), binary(b"{}"))
        self.assertEqual(good, frame(1) + b"\2")
        self.assertRegex(null, r"cannot encode Avro: .*\bn\b.*null")
        self.assertIn('cannot encode Avro: cannot use the schema of subject "t-Other"', unknown)
        self.assertIn("cannot name a subject", context)
        self.assertIn("which the record lacks", absent)

    def test_check_refuses(self):
        self.refuses("cannot contain {stream}", output_format=self.format(subject="{stream}-value"))
        self.refuses("{record} needs", output_key_format=self.format(subject="{record}"))
        self.refuses('remove "schema"', output_format=self.format(subject="{header.a}", schema="item.avsc"))
        self.refuses('needs a "registry"', input_format="json_schema")
        self.refuses("only an input format", output_key_format="connect_json")


class Requests(RegistryTest):
    def send(self, *payloads):
        """Returns the totals of delivered and dead-lettered records once these are done."""
        def totals():
            counts = [partition["accounting"] for partition in self.daemon.status("c")["partitions"]]
            return sum(each["delivered"] for each in counts), sum(each["dead_lettered"] for each in counts)

        if not self.daemon.running():
            self.deploy(input_format=self.format(), failure={"dead_letter": {"max_ratio": 1.0}})
            self.daemon.start()
            wait_for(lambda: self.daemon.serving(["c"]), "the sink")
        before = sum(totals())
        self.daemon.command("produce", "s/t", stdin="".join(json.dumps(binary(payload)) + "\n" for payload in payloads))
        wait_for(lambda: sum(totals()) == before + len(payloads), "the records")
        return totals()

    def test_an_unknown_id_is_asked_once_per_batch_and_can_be_registered_later(self):
        self.add(2, {"type": "nonsense"})
        self.assertEqual(self.send(*[frame(1) + b"\2", frame(2) + b"\2"] * 100), (0, 200))
        # The daemon decodes failed records a second time, to see whether they are change events.
        self.assertLess(len(self.requests), 2 * 20)
        self.assertEqual(self.requests.count("/schemas/ids/2"), 2)
        self.add(1, "long")
        self.assertEqual(self.send(frame(1) + b"\2"), (1, 200))

    def test_a_lagging_replica_and_an_outage_fail_no_record(self):
        self.routes["/schemas/ids/1"] = [404, {"schema": '"long"'}]
        self.assertEqual(self.send(frame(1) + b"\2"), (1, 0))
        self.routes["/schemas/ids/2"] = [503, 429, {"schema": '"long"'}]
        self.routes["/schemas/ids/3"] = {"schema": '"long"'}
        self.assertEqual(self.send(frame(2) + b"\2", *[frame(3) + b"\2"] * 100), (102, 0))
        self.assertEqual(self.requests[2:], ["/schemas/ids/2"] * 3 + ["/schemas/ids/3"], "an outage ends the requests of its batch")

    def test_only_the_configured_proxy_is_used(self):
        self.add(1, "long")
        record = binary(frame(1) + b"\2")
        self.deploy(input_format=self.format())
        self.assertEqual(self.payloads(record, environment={"http_proxy": self.serve(), "no_proxy": ""}), [b"1"])
        self.deploy(input_format=self.format(registry="http://127.0.0.1:1", proxy=self.url))
        self.assertEqual(self.payloads(record, environment={"no_proxy": "*"}), [b"1"])
        self.assertEqual(self.requests, ["/schemas/ids/1", "http://127.0.0.1:1/schemas/ids/1"])

    def test_client_certificate(self):
        files = Certificates(self.daemon.root)
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=files.ca)
        context.load_cert_chain(files.cert_and_key)
        context.verify_mode = ssl.CERT_REQUIRED
        self.url = self.serve(context)
        self.add(1, "long")
        record = binary(b"", frame(1) + b"\2")
        self.deploy(input_key_format=self.format(tls={"ca_file": "../ca.crt", "cert_file": "../sluice.crt", "key_file": "../sluice.key"}))
        self.assertEqual(part(self.preview(record)[0], "key"), b"1")
        self.deploy(input_key_format=self.format(ca_file="../ca.crt"))
        self.assertIn("input_key_format: schema registry: the request for /schemas/ids/1 failed", self.preview(record)[0])
        self.refuses("input_key_format.tls.key_file", input_key_format=self.format(tls={"key_file": "../sluice.key"}))
        self.refuses('did you mean "ca_file"', input_format=self.format(tls={"cafile": "../ca.crt"}))
        self.refuses("set only one", input_format=self.format(ca_file="../ca.crt", tls={"ca_file": "../ca.crt"}))
        self.refuses("requires an https:// URL", input_format=self.format(registry="http://127.0.0.1:1", tls={"ca_file": "../ca.crt"}))


if __name__ == "__main__":
    main()
