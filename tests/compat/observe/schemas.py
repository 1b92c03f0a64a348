# SPDX-License-Identifier: Apache-2.0
"""Facts from JSON schemas: the settings of plugins, and the operations of an OpenAPI document."""
from .facts import word

ROLES = ["anonymous", "read_only", "read_write", "admin"]


def resolved(node, document):
    while "$ref" in node:
        target = document
        for name in node["$ref"].split("/")[1:]:
            target = target[name]
        node = target
    return node


def schema_facts(schema, path="", document=None, is_response=False):
    """Yields keys, types, enum values and defaults. An optional input must stay optional, and a required output must stay required."""
    schema = resolved(schema, document)
    if path:
        yield path
        types = schema.get("type", [])
        # An output that is no longer null breaks no client.
        yield from (f"{path}:{name}" for name in ([types] if isinstance(types, str) else types) if not (is_response and name == "null"))
        yield from (f"{path}={value}" for value in schema.get("enum", []) if value is not None)
        if "default" in schema:
            yield f"{path}:default={word(schema['default'])}"
        if "x-sluice-old-default" in schema:  # the same default under its earlier name
            yield f"{path}:default={word(schema['x-sluice-old-default'])}"
        if schema.get("writeOnly"):
            yield f"{path}:secret"
    prefix = f"{path}." if path else ""
    for name, child in schema.get("properties", {}).items():
        if (name in schema.get("required", [])) == is_response:
            yield f"{prefix}{name}:{'required' if is_response else 'optional'}"
        yield from schema_facts(child, prefix + name, document, is_response)
    children = [(schema.get("items"), f"{path}[]"), (schema.get("additionalProperties"), f"{prefix}*")]
    children += [(branch, path) for keyword in ("anyOf", "oneOf", "allOf") for branch in schema.get(keyword, [])]
    for child, child_path in children:
        if isinstance(child, dict):
            yield from schema_facts(child, child_path, document, is_response)


def content_facts(message, path, document, is_response):
    for media_type, content in message.get("content", {}).items():
        yield f"{path}:{media_type}"
        yield from schema_facts(content.get("schema", {}), path, document, is_response)


def operation_facts(operation, document):
    yield from (f"role={role}" for role in ROLES[ROLES.index(operation["x-required-role"]):])  # every role that may call the route
    for parameter in (resolved(item, document) for item in operation.get("parameters", [])):
        path = f"{parameter['in']}.{parameter['name']}"
        yield from schema_facts(parameter["schema"], path, document)
        if not parameter.get("required"):
            yield f"{path}:optional"
    yield from content_facts(operation.get("requestBody", {}), "request", document, is_response=False)
    for status, response in operation["responses"].items():
        yield status
        if "$ref" not in response:  # the error responses that all operations share have a subject of their own
            yield from content_facts(response, status, document, is_response=True)
            yield from (f"{status}:header={name}" for name in response.get("headers", {}))


def note_openapi(facts, document, mode):
    """Records the routes that a daemon in this mode serves, and the schemas of each."""
    for path, item in document["paths"].items():
        for method, operation in item.items():
            facts[f"routes: {mode}"].add(method.upper() + path)
            facts[f"openapi: {method.upper()} {path}"].update(operation_facts(operation, document))
    error = resolved(document["paths"]["/api/v1/topics"]["get"]["responses"]["4XX"], document)
    facts["openapi: errors"].update(content_facts(error, "4XX", document, is_response=True))
