# SPDX-License-Identifier: Apache-2.0
"""Builds the text of connector files."""
import json


def connector(key: str, plugin: str, topic: str, top: str = "", config: str = "") -> str:
    """`topic` is STREAM/NAME. `top` and `config` are TOML."""
    stream, name = topic.split("/")
    return (f'key = "{key}"\ntype = "{plugin.split("_")[-1]}"\nplugin = "{plugin}"\n{top}\n'
            f'[[streams]]\nstream = "{stream}"\ntopic = "{name}"\n[plugin_config]\n{config}\n')


def connector_file(key: str, plugin: str, topics: str, options: str = "", **settings: object) -> str:
    """`topics` is the TOML that selects topics of the stream `db`."""
    lines = "".join(f"{name} = {json.dumps(value, ensure_ascii=False)}\n" for name, value in settings.items())
    return (f'key = "{key}"\ntype = "{plugin.rsplit("_", 1)[1]}"\nplugin = "{plugin}"\n{options}\n'
            f'[[streams]]\nstream = "db"\n{topics}\n\n[plugin_config]\n{lines}')


def toml(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{toml(key)} = {toml(item)}" for key, item in value.items() if item is not None) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(toml, value)) + "]"
    return json.dumps(value, ensure_ascii=False, default=str)


def job_section(table: str, plugin: str, /, **settings: object) -> str:
    """One end of a job file. `table` is "source", "sink" or "sinks.NAME"."""
    return f"[{table}]\n" + "".join(f"{name} = {toml(value)}\n" for name, value in {"plugin": plugin, **settings}.items())
