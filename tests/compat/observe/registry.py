# SPDX-License-Identifier: Apache-2.0
"""The schema registry's API, and the commands that import another registry and another Kafka cluster."""
import json

from tests.support import kafka_configs
from tests.support.connect_api import request
from tests.support.demo import DemoDaemon
from tests.support.kafka_listener import LISTENER, bootstrap, kcat
from tests.support.kafka_wire import Wire
from tests.support.schema_registry import REGISTRY, record, registry_url

from .observer import Observer

ITEM, INCOMPATIBLE = {"schema": record("Item", id="int")}, {"schema": record("Item", id="string")}
WRITES = {
    "POST /subjects/item/versions": ITEM,
    "POST /subjects/item/versions?normalize=true": INCOMPATIBLE,
    "POST /subjects/order/versions": {"schema": record("Order", item="Item"), "references": [{"name": "Item", "subject": "item", "version": 1}]},
    "POST /subjects/proto/versions": {"schemaType": "PROTOBUF", "schema": 'syntax = "proto3"; message Item { int32 id = 1; }'},
    "POST /subjects/json/versions": {"schemaType": "JSON", "schema": '{"type": "object"}'},
    "POST /subjects/invalid/versions": {"schema": "{"},
    "POST /subjects/item": ITEM,
    "POST /compatibility/subjects/item/versions": ITEM,
    "POST /compatibility/subjects/item/versions/latest?verbose=true": INCOMPATIBLE,
    "PUT /config": {"compatibility": "FORWARD"},
    "PUT /config/item": {"compatibility": "FULL_TRANSITIVE", "normalize": True},
    "PUT /mode": {"mode": "READWRITE"},
    "PUT /mode/item": {"mode": "READONLY"},
}
READS = ("schemas", "schemas/types", "schemas/ids/2", "schemas/ids/99", "schemas/ids/1/schema", "schemas/ids/1/subjects", "schemas/ids/1/versions",
         "subjects", "subjects/item/versions", "subjects/absent/versions", "subjects/proto/versions/latest", "subjects/item/versions/9",
         "subjects/item/versions/1/schema", "subjects/item/versions/1/referencedby", "config", "config/item", "config/json?defaultToGlobal=true",
         "mode", "mode/item")
DELETIONS = ("mode/item", "config/item", "config", "subjects/item", "subjects/json/versions/1", "subjects/proto", "subjects/proto?permanent=true")


def routes(facts, daemon):
    for route in *WRITES, *(f"GET /{path}" for path in READS), *(f"DELETE /{path}" for path in DELETIONS):
        status, body = request(daemon.port("registry"), route, WRITES.get(route))
        facts.note_json(f"registry: {route}", f"status={status}", json.dumps(body))
        if status >= 400:
            facts[f"registry: {route}"].add(f"error_code={body['error_code']}")


def imports(scenario, old):
    scenario.cli(f"import registry --from {registry_url(old)}", subject="import registry --from URL")
    kcat(bootstrap(old), "-P", "-t", "events", stdin=b"one\ntwo\n")
    old.post("groups/readers/reset", topic="kafka/events", offset=1)
    scenario.cli(f"import kafka --from {bootstrap(old)}", subject="import kafka --from ADDRESS")
    with Wire(old.port("kafka")) as wire:
        scenario.facts["kafka api: topic configs"].update(kafka_configs.describe(wire, "events"))


def observe(facts):
    settings = f'runtime_dir = "run"\n{LISTENER}{REGISTRY}'
    with DemoDaemon({}, settings) as old, DemoDaemon({}, settings) as new:
        routes(facts, old.start())
        imports(Observer(facts, new.start()), old)
