# SPDX-License-Identifier: Apache-2.0
"""Connector files for the test plugin in src/plugin.cpp."""
from tests.support.command_line import BUILD
from tests.support.connector_files import toml


def ledger(key: str, kind: str, top: str = "", topics: str = 'topic = "changes"', **settings: object) -> str:
    """`kind` is "source" or "sink". `topics` is the TOML of the [[streams]] entry for the stream `db`."""
    plugin = BUILD / "tests/integration/actions/ledger.so"
    lines = "".join(f"{name} = {toml(value)}\n" for name, value in settings.items())
    return f'key = "{key}"\ntype = "{kind}"\nplugin = {toml(plugin)}\n{top}\n[[streams]]\nstream = "db"\n{topics}\n[plugin_config]\n{lines}'
