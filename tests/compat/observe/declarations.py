# SPDX-License-Identifier: Apache-2.0
"""Names that need no daemon: error codes, plugin settings, configuration keys and the installed SDK."""
import json
import re
import subprocess
import tempfile
from pathlib import Path

from tests.support.command_line import BUILD, PROGRAM, SOURCE

from .facts import json_fields
from .schemas import schema_facts


def output(*words):
    return subprocess.run([PROGRAM, *words], stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout


def error_codes(facts):
    for error in json.loads(output("explain", "--json"))["errors"]:
        library, _, name = error["code"].partition(".")
        facts[f"error codes: {library}"].add(name)
        facts["error codes: all libraries"].add(library)


def plugin_settings(facts):
    for plugin in *BUILD.glob("plugins/*.so"), *BUILD.glob("plugins/*.py"):
        description = json.loads(output("plugin", "inspect", plugin.stem, "--json", "--plugin-path", plugin.parent))
        for connector in description["connectors"]:
            settings = facts[f"plugin_config: {connector['id']}"]
            settings |= {f"type={connector['type']}", *schema_facts(connector.pop("config_schema") or {})}
            if connector["parallel"]:
                settings.add("workers>1")
        facts["sluice plugin inspect --json"].update(json_fields(description))


def configuration_keys(facts):
    """Reads the key tables of the reference. config_doc_test.cpp keeps them equal to the schemas that the loader uses."""
    manual, defaults = Path(SOURCE, "docs/reference/config.md").read_text(), Path(__file__).with_name("defaults.md").read_text()
    for file, reference in ("daemon", manual), ("daemon", defaults), ("connector", manual):
        table = ""
        for line in reference.partition(f"<!-- begin {file} -->")[2].partition(f"<!-- end {file} -->")[0].splitlines():
            if heading := re.fullmatch(r"### `\[+([\w.]+)\]+`", line):
                table = heading[1] + "."
            elif line.startswith("| `"):
                name, kind, default, allowed = (cell.strip() for cell in line.split("|")[1:5])
                key = table + name.strip("`")
                keys = facts[f"configuration: {file}"]
                keys |= {key, f"{key}:{re.sub(r'[^a-z]+', '_', kind).strip('_')}", *(f"{key}={value}" for value in re.findall(r"`(.+?)`", allowed))}
                if default != "**required**":
                    keys.add(f"{key}:optional")
                if literal := re.fullmatch(r"`(\S+)`", default):
                    keys.add(f"{key}:default={literal[1]}")


def installed_sdk(facts):
    with tempfile.TemporaryDirectory() as prefix:
        subprocess.run(["cmake", "--install", f"{BUILD}/sdk", "--component", "sdk", "--prefix", prefix], stdout=subprocess.DEVNULL, check=True)
        include = Path(prefix, "include")
        facts["sdk: headers"] |= {str(path.relative_to(include)) for path in include.rglob("*") if path.is_file()}
        package = "".join(path.read_text() for path in Path(prefix).rglob("*.cmake"))
        facts["sdk: cmake"].update(re.findall(r"^(?:add_library|function)\((sluice[:\w]+)", package, re.MULTILINE))


def observe(facts):
    error_codes(facts)
    plugin_settings(facts)
    configuration_keys(facts)
    installed_sdk(facts)
    facts["sluice complete -- topic"].update(output("complete", "--", "topic").split())
