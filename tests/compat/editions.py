# SPDX-License-Identifier: Apache-2.0
"""The parts of the plugins' job declarations that decide what a job file resolves to. Usage: editions.py BUILD EDITION prints them as a pin file."""
import json
import subprocess
import sys
import tomllib
from typing import Any

from tests.support.command_line import BUILD, PROGRAM

Rules = dict[str, Any]
KEYS = ("when", "produces", "topics", "unique_names", "key_setting", "event_lists", "tables_edition", "offers", "accepts")


def declaration_of(plugin: str) -> Rules:
    (connector,) = json.loads(subprocess.check_output([PROGRAM, "plugin", "inspect", plugin, "--json"], timeout=240))["connectors"]
    return tomllib.loads(connector["config_schema"].get("x-sluice-job", ""))


def rules(declaration: Rules, edition: int) -> Rules:
    found: Rules = {name: declaration.get(name) for name in KEYS}
    found["url"] = {name: value for name, value in declaration.get("url", {}).items() if name in ("schemes", "settings", "token", "below_path")}
    found["defaults"] = [entry for entry in declaration.get("defaults", []) if entry.get("edition", 1) <= edition]
    found["variants"] = {name: rules(variant, edition) for name, variant in declaration.get("variants", {}).items()
                         if variant.get("edition", variant.get("tables_edition", edition)) <= edition}
    return {name: value for name, value in found.items() if value}


def without_new_schemes(current: Rules, pinned: Rules) -> Rules:
    """A new URL scheme changes no existing job."""
    url, released = current.get("url", {}), pinned.get("url", {}).get("schemes", {})
    schemes = {name: scheme for name, scheme in url.get("schemes", {}).items() if name in released}
    return {name: value for name, value in (current | {"url": released and url | {"schemes": schemes}}).items() if value}


if __name__ == "__main__":
    plugins = sorted(path.stem for pattern in ("*.so", "*.py") for path in BUILD.glob(f"plugins/{pattern}"))
    print("{\n" + ",\n".join(f' "{name}": {json.dumps(rules(declaration_of(name), int(sys.argv[2])))}' for name in plugins) + "\n}")
