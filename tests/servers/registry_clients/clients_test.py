# SPDX-License-Identifier: Apache-2.0
"""Unmodified clients in three languages use the schema registry, and it imports Apicurio Registry.

Usage: ../schema_registry/python.sh -m tests.servers.registry_clients.clients_test BUILD_DIR [unittest arguments]
"""
import json
import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.rpc.error_details_pb2 import RetryInfo

from tests.servers.schema_registry.servers import Apicurio
from tests.support.access import ADMIN, add_http, make_keys
from tests.support.command_line import BUILD, main
from tests.support.daemon import Daemon
from tests.support.schema_registry import REGISTRY, record, registry_url
from tests.support.toolchains import NODE

INSTALLED = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "sluice/registry-clients"
ORDER = record("shop.Order", id="long")


def value_of(topic):
    return SerializationContext(topic, MessageField.VALUE)


class Clients(unittest.TestCase):
    def setUp(self):
        self.daemon = self.enterContext(Daemon(BUILD))
        self.daemon.write("sluice.toml", self.daemon.read("sluice.toml") + REGISTRY)

    def start_with_keys(self):
        add_http(self.daemon, make_keys(self.daemon))
        self.daemon.api_socket = self.daemon.data / "sluice.sock"
        self.daemon.start()

    def client(self):
        return SchemaRegistryClient({"url": registry_url(self.daemon), "basic.auth.user.info": f"ops:{ADMIN}"})

    def run_client(self, *command, arguments=()):
        return subprocess.check_output([*command, registry_url(self.daemon), "ops", ADMIN, *arguments], text=True, timeout=300,
                                       env=os.environ | {"NODE_PATH": str(INSTALLED / "node_modules")})

    def test_three_languages_share_one_schema(self):
        self.start_with_keys()
        payload = AvroSerializer(self.client(), ORDER)({"id": 7}, value_of("orders"))
        from_node = json.loads(self.run_client(NODE, Path(__file__).with_name("client.js"), arguments=[payload.hex()]))
        self.assertEqual(from_node, {"value": {"id": 7}, "hex": payload.hex()})
        self.assertEqual(int(self.run_client(INSTALLED / "go-client")), int.from_bytes(payload[1:5]))
        self.assertEqual(AvroDeserializer(self.client())(payload, value_of("orders")), {"id": 7})

    def test_python_serializers_and_administration(self):
        self.start_with_keys()
        message = RetryInfo(retry_delay={"seconds": 3})
        payload = ProtobufSerializer(RetryInfo, self.client())(message, value_of("retries"))
        self.assertEqual(ProtobufSerializer(RetryInfo, self.client(), {"auto.register.schemas": False})(message, value_of("retries")), payload)
        self.assertEqual(ProtobufDeserializer(RetryInfo, {}, self.client())(payload, value_of("retries")), message)
        payload = JSONSerializer('{"title": "Click", "type": "object"}', self.client())({"a": 1}, value_of("clicks"))
        self.assertEqual(JSONDeserializer(None, schema_registry_client=self.client())(payload, value_of("clicks")), {"a": 1})
        client = self.client()
        client.register_schema("orders", Schema(ORDER))
        self.assertFalse(client.test_compatibility("orders", Schema('"string"')))
        client.set_compatibility("orders", "FULL")
        self.assertEqual(client.get_compatibility("orders"), "FULL")
        self.assertEqual(client.delete_subject("orders"), [1])
        with self.assertRaises(SchemaRegistryError) as raised:
            client.get_versions("orders")
        self.assertEqual(raised.exception.error_code, 40401)

    def test_import_from_apicurio(self):
        apicurio = Apicurio(Path(self.enterContext(tempfile.TemporaryDirectory(prefix="sluice-registry-"))))
        self.addCleanup(apicurio.stop)
        apicurio.start()
        old = SchemaRegistryClient({"url": apicurio.url})
        schemas = [("orders-value", Schema(ORDER)), ("orders-key", Schema(record("Key", id="int"))),
                   ("orders-value", Schema(record("shop.Order", id="long", note=["null", "string"]))),
                   ("clicks", Schema('syntax = "proto3";\nmessage Click { int32 x = 1; }\n', "PROTOBUF")),
                   ("views", Schema('{"$schema": "http://json-schema.org/draft-07/schema#", "type": "object"}', "JSON"))]
        ids = [old.register_schema(*pair) for pair in schemas]
        self.daemon.start()
        self.daemon.cli("import", "registry", "--from", apicurio.url)
        self.assertEqual(self.daemon.run_json("import", "registry", "--from", apicurio.url)["changes"], 0)
        self.assertEqual([self.client().register_schema(*pair) for pair in schemas], ids)
        for subject, _ in schemas:
            ours, theirs = (client.get_latest_version(subject) for client in (self.client(), SchemaRegistryClient({"url": apicurio.url})))
            self.assertEqual((ours.schema_id, ours.version, ours.schema), (theirs.schema_id, theirs.version, theirs.schema))


if __name__ == "__main__":
    main()
