# SPDX-License-Identifier: Apache-2.0
"""Writes the settings table of each bundled connector's README from its plugin's JSON Schema.

The keys that docs/reference/connector-settings.md describes are only named, unless the connector has another type, default or range.
"""
import argparse
import json
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
HEADER = "| key | type | default | allowed | meaning |\n|---|---|---|---|---|\n"
SHARED_PAGE = "docs/reference/connector-settings.md"
SHARED_LINE = f"It also has these [shared settings](../../../{SHARED_PAGE}#keys): "
TABLE = re.compile(re.escape(HEADER) + rf"(?:\|.*\n)*(?:\n{re.escape(SHARED_LINE)}.*\n)?")
EDITIONS = "../../../docs/guides/upgrading.md#older-defaults"
DERIVED = "../../../docs/reference/job-file.md#derived-settings"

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


def dotted(settings: Json, prefix: str = "") -> Iterator[tuple[str, object]]:
    for name, value in settings.items():
        yield from dotted(value, f"{prefix}{name}.") if isinstance(value, dict) else [(prefix + name, value)]


def edition_of(entry: Json) -> int:
    """Returns the edition of a [[defaults]] entry. Job files came with edition 2."""
    return int(entry.get("edition", 2))


def default_note(entry: Json, value: object, first_change: int) -> str:
    """Returns the cell for a default of `entry`. `first_change` is the first edition that changes the default of the same key."""
    modes = entry.get("when", {}).get("mode", [])
    named = " or ".join(f"`{mode}`" for mode in ([modes] if isinstance(modes, str) else modes))
    new = f"`{text(value)}`" + (f" in {named} mode" if named else "")
    edition = edition_of(entry)
    if entry.get("jobs_only"):
        return f"{{}}; {new} in a [job]({DERIVED})" + (f" since edition {edition}" if edition > 2 else "")
    if edition == 2:
        return f"{new}; {{}} in [edition 1]({EDITIONS})"
    return f"{new}; {'{}' if first_change == edition else 'differs'} before [edition {edition}]({EDITIONS})"


def default_notes(schema: Json) -> dict[str, str]:
    """Returns, for each key whose default the job declaration changes, a text for its cell with {} for the schema's default."""
    declaration = tomllib.loads(schema.get("x-sluice-job", ""))
    fragments = [fragment for part in (declaration, *declaration.get("variants", {}).values()) for kind in ("offers", "accepts")
                 for fragment in part.get(kind, {}).values()]
    derived = [key for fragment in fragments for key, _ in dotted(fragment.get("plugin_config", {}))]
    notes = dict.fromkeys(derived + declaration.get("unique_names", []), f"{{}}; a [job]({DERIVED}) derives it")
    first_changes: dict[str, int] = {}
    # Each key keeps the note of its last entry in this order: the newest edition, and within it the first entry of the declaration.
    for entry in sorted(reversed(declaration.get("defaults", [])), key=lambda entry: (edition_of(entry), "edition" in entry and "jobs_only" in entry)):
        if "with" in entry or "sources" in entry:  # the connector's page explains such an exception
            continue
        for key, value in dotted(entry.get("plugin_config", {})):
            notes[key] = default_note(entry, value, first_changes.setdefault(key, edition_of(entry)))
    return notes


def rows(schema: Json, prefix: str, notes: dict[str, str]) -> Iterator[str]:
    fields: dict[str, Json] = schema["properties"]
    for name, field in fields.items():
        if "properties" in field:
            yield from rows(field, f"{prefix}{name}.", notes)
        elif not field.get("deprecated"):
            required = name in schema.get("required", []) or field.get("x-sluice-required")
            default = "required" if required else f"`{text(field['default'])}`" if "default" in field else "none"
            if required and name in fields.get("url", {}).get("x-sluice-replaces", []):
                default = "required, or in `url`"
            default = notes.get(prefix + name, "{}").replace("{}", default)
            yield f"| `{prefix}{name}` | {type_name(field)} | {default} | {allowed(field)} | {field['description']} |\n"


def facts(row: str) -> tuple[str, ...]:
    """Returns the key, type, default and range of a row."""
    return tuple(cell.strip() for cell in row.split("|")[1:5])


def table_of(schema: Json) -> str:
    shared = {facts(row) for table in TABLE.findall((ROOT / SHARED_PAGE).read_text(encoding="utf-8")) for row in table.splitlines()}
    if "client_ca_file" in schema["properties"].get("tls", {}).get("properties", {}):  # a listener's files are the server's
        shared = {row for row in shared if not row[0].startswith("`tls.")}
    every = list(rows(schema, "", default_notes(schema)))
    named = [facts(row)[0] for row in every if facts(row) in shared]
    table = HEADER + "".join(row for row in every if facts(row) not in shared)
    return f"{table}\n{SHARED_LINE}{', '.join(named)}.\n" if named else table


def updated(readme: Path, build: Path) -> str | None:
    """Returns the page with a current table, or None if the plugin is not built."""
    suffix = ".py" if (readme.parent / f"{readme.parent.name}.py").exists() else ".so"
    plugin = build / "plugins" / f"{readme.parent.name}{suffix}"
    if not plugin.exists():
        return None
    page = readme.read_text(encoding="utf-8")
    description = json.loads(subprocess.check_output([build / "bin/sluice", "plugin", "inspect", plugin, "--json"]), parse_float=Written)
    schema = description["connectors"][0]["config_schema"]
    if not schema.get("properties"):
        return page
    old = TABLE.search(page)
    return page.replace(old[0], table_of(schema)) if old else f"{page}\n## Settings\n\n{table_of(schema)}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if a table is out of date")
    arguments = parser.parse_args()
    status = 0
    for readme in sorted(ROOT.glob("connectors/s*/*/README.md")):
        page = updated(readme, arguments.build.resolve())
        if page is None:
            print(f"skipped {readme.parent.name}: the plugin is not built")
        elif not arguments.check:
            readme.write_text(page, encoding="utf-8")
        elif page != readme.read_text(encoding="utf-8"):
            print(f"{readme.relative_to(ROOT)}: the settings are out of date; run scripts/update-docs {arguments.build}")
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
