# SPDX-License-Identifier: Apache-2.0
"""Writes the settings table of each bundled connector's README from its plugin's JSON Schema. Usage: settings_tables.py BUILD

Each connector's tests compare the table with the SDK's config_table, so the two must have the same format.
"""
import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
HEADER = "| key | type | default | allowed | meaning |\n|---|---|---|---|---|\n"
TABLE = re.compile(re.escape(HEADER) + r"(?:\|.*\n)*")

Json = dict[str, Any]


class Written(str):
    """A fractional number as the schema spells it."""


def text(value: object) -> str:
    return value if isinstance(value, Written) else json.dumps(value, separators=(",", ":"), ensure_ascii=False)


def type_name(field: Json) -> str:
    if field["type"] == "array":
        return f"list of {type_name(field['items'])}s"
    if "properties" in field:
        return "table"
    if field["type"] == "object":
        return f"table of {type_name(field['additionalProperties'])}s"
    if field.get("writeOnly"):
        return "secret"
    return {"sluice-duration": "duration", "sluice-size": "size"}.get(field.get("format", ""), str(field["type"]))


def allowed(field: Json) -> str:
    if "enum" in field:
        return ", ".join(f"`{name}`" for name in field["enum"] if name not in field.get("x-sluice-deprecated-values", []))
    if field["type"] == "object" and "enum" in field["additionalProperties"]:
        return allowed(field["additionalProperties"])
    for prefix in "", "x-sluice-":
        if f"{prefix}minimum" in field:
            return f"{field[f'{prefix}minimum']} … {field[f'{prefix}maximum']}"
    return "not empty" if any(field.get(limit) for limit in ("minLength", "minItems", "minProperties")) else ""


def rows(schema: Json, prefix: str) -> Iterator[str]:
    fields: dict[str, Json] = schema["properties"]
    for name, field in fields.items():
        if "properties" in field:
            yield from rows(field, f"{prefix}{name}.")
        elif not field.get("deprecated"):
            required = name in schema.get("required", []) or field.get("x-sluice-required")
            default = "required" if required else f"`{text(field['default'])}`" if "default" in field else "none"
            yield f"| `{prefix}{name}` | {type_name(field)} | {default} | {allowed(field)} | {field['description']} |\n"


def update(readme: Path, build: Path) -> None:
    suffix = ".py" if (readme.parent / f"{readme.parent.name}.py").exists() else ".so"
    plugin = build / "plugins" / f"{readme.parent.name}{suffix}"
    page = readme.read_text(encoding="utf-8")
    old = TABLE.search(page)
    if not old or not plugin.exists():
        print(f"update-docs: skipped {readme.parent.name}: {'the plugin is not built' if old else 'it has no settings table'}")
        return
    description = json.loads(subprocess.check_output([build / "bin/sluice", "plugin", "inspect", plugin, "--json"]), parse_float=Written)
    table = HEADER + "".join(rows(description["connectors"][0]["config_schema"], ""))
    readme.write_text(page.replace(old[0], table), encoding="utf-8")


if __name__ == "__main__":
    for connector_page in sorted(ROOT.glob("connectors/s*/*/README.md")):
        update(connector_page, Path(sys.argv[1]).resolve())
