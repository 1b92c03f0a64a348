# SPDX-License-Identifier: Apache-2.0
"""OTLP requests, made and read with OpenTelemetry's own Protobuf classes."""
import base64
import json
import math
from typing import NamedTuple

from google.protobuf import json_format
from opentelemetry.proto.collector.logs.v1 import logs_service_pb2 as logs
from opentelemetry.proto.collector.metrics.v1 import metrics_service_pb2 as metrics
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as traces


class Signal(NamedTuple):
    path: str
    service: str
    request: type
    response: type


SIGNALS = {
    "logs": Signal("/v1/logs", "opentelemetry.proto.collector.logs.v1.LogsService", logs.ExportLogsServiceRequest, logs.ExportLogsServiceResponse),
    "spans": Signal("/v1/traces", "opentelemetry.proto.collector.trace.v1.TraceService", traces.ExportTraceServiceRequest,
                    traces.ExportTraceServiceResponse),
    "metrics": Signal("/v1/metrics", "opentelemetry.proto.collector.metrics.v1.MetricsService", metrics.ExportMetricsServiceRequest,
                      metrics.ExportMetricsServiceResponse),
}
CHILDREN = {"resource_logs", "scope_logs", "log_records", "resource_spans", "scope_spans", "spans", "resource_metrics", "scope_metrics", "metrics",
            "gauge", "sum", "histogram", "exponential_histogram", "summary", "data_points"}
TEXTS = ["", "a", "$bytes", "$map", "$double", "NaN", "1", "2026-03-25", 'Zürich 😀 "\\\n\0', "aGk=", "x" * 200]


def with_ids(value, convert):
    if isinstance(value, dict):
        return {key: convert(item) if key in ("traceId", "spanId", "parentSpanId") else with_ids(item, convert) for key, item in value.items()}
    return [with_ids(item, convert) for item in value] if isinstance(value, list) else value


def to_json(message):
    fields = json_format.MessageToDict(message, use_integers_for_enums=True)
    return json.dumps(with_ids(fields, lambda text: base64.b64decode(text).hex())).encode()


def from_json(text, message):
    return json_format.ParseDict(with_ids(json.loads(text), lambda digits: base64.b64encode(bytes.fromhex(digits)).decode()), message)


def log_request(*bodies):
    return logs.ExportLogsServiceRequest(resource_logs=[{"scope_logs": [{"log_records": [{"body": {"string_value": body}} for body in bodies]}]}])


def log_records(requests):
    return [record for request in requests for resource in request.resource_logs for scope in resource.scope_logs for record in scope.log_records]


def plain(value):
    """An AnyValue, or a list of attributes, as Python's values."""
    if not hasattr(value, "WhichOneof"):
        return {pair.key: plain(pair.value) for pair in value}
    match value.WhichOneof("value"):
        case "array_value":
            return [plain(item) for item in value.array_value.values]
        case "kvlist_value":
            return plain(value.kvlist_value.values)
        case kind:
            return kind and getattr(value, kind)


def leads_to_items(field):
    return field.message_type is not None and field.name in CHILDREN


def items(message, path=()):
    """Each log record, span or point with everything around it, as bytes. Two requests that only group their items differently are equal."""
    own = type(message)()
    own.CopyFrom(message)
    children = [(field, value) for field, value in message.ListFields() if leads_to_items(field)]
    for field, _ in children:
        own.ClearField(field.name)
    path = (*path, (own.DESCRIPTOR.name, own.SerializeToString()))
    if not any(map(leads_to_items, own.DESCRIPTOR.fields)):
        return [path]
    return [item for field, value in children for child in (value if field.is_repeated else [value]) for item in items(child, path)]


def random_scalar(field, chance):
    if field.type == field.TYPE_STRING:
        return chance.choice(TEXTS)
    if field.type == field.TYPE_BYTES:
        return chance.randbytes(chance.choice([0, 8, 16]))
    if field.type == field.TYPE_BOOL:
        return chance.random() < 0.5
    if field.type == field.TYPE_DOUBLE:
        return chance.choice([0.0, -0.0, 1.0, 0.1, 1e20, 5e-324, 1.7976931348623157e308, math.nan, math.inf, -math.inf, chance.random()])
    bits = 64 if field.cpp_type in (field.CPPTYPE_INT64, field.CPPTYPE_UINT64) else 32
    low = 0 if field.cpp_type in (field.CPPTYPE_UINT32, field.CPPTYPE_UINT64) else -(2 ** (bits - 1))
    return chance.choice([0, 1, low, low + 2**bits - 1, low + chance.getrandbits(bits)])


def fill(message, chance, depth=0):
    """Gives random values to the fields that the class has, so a field that Sluice lacks is noticed. Returns the message."""
    message.SetInParent()
    fields = [field for field in message.DESCRIPTOR.fields if not field.name.endswith("_strindex")]  # only profiles have those
    chosen = {oneof: chance.choice(oneof.fields) for oneof in message.DESCRIPTOR.oneofs}
    for field in fields:
        is_needed = leads_to_items(field) or field.name in ("resource", "scope", "status") or message.DESCRIPTOR.name == "KeyValue"
        if chosen.get(field.containing_oneof, field) != field or (not is_needed and (chance.random() < 0.25 or depth > 10)):
            continue
        if field.is_repeated:
            for _ in range(chance.randint(1, 3 if leads_to_items(field) else 2)):
                values = getattr(message, field.name)
                fill(values.add(), chance, depth + 1) if field.message_type else values.append(random_scalar(field, chance))
        elif field.message_type:
            fill(getattr(message, field.name), chance, depth + 1)
        else:
            setattr(message, field.name, random_scalar(field, chance))
    return message
