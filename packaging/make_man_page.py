# SPDX-License-Identifier: Apache-2.0
"""Generates sluice(1) from the program's --help output. Usage: make_man_page.py PROGRAM VERSION OUTPUT.gz"""
import gzip
import re
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

HELP_COLUMN = 30  # where CLI11 starts the description of an option
FILES = {
    "/etc/sluice/sluice.toml": "Configuration of the system service. Pass it to commands with --config.",
    "/etc/sluice/connectors.d/": "One TOML file for each connector.",
    "/var/lib/sluice/": "Data directory. It holds the API socket, which root and the group sluice can use.",
    "/usr/share/sluice/deploy/": "Alert rules, a dashboard and deployment examples.",
}


@dataclass
class Help:
    summary: str
    usage: str
    options: dict[str, str]
    subcommands: list[str]
    examples: list[str]
    footer: str


def escape(text: str) -> str:
    for plain, roff in (("\\", r"\e"), ("-", r"\-"), ("'", r"\(aq"), ("`", r"\(ga")):
        text = text.replace(plain, roff)
    return r"\&" + " ".join(text.split())


def parse_items(lines: list[str]) -> dict[str, str]:
    items = {}
    for item in re.split(r"\n(?=  \S)", "\n".join(lines)):
        end = item.index("\n") if "\n" in item else HELP_COLUMN  # a long term has a line of its own
        items[item[:end].strip().replace(",-", ", -")] = item[end:]
    return items


def read_help(command: list[str]) -> Help:
    text = subprocess.check_output([*command, "--help"], encoding="utf-8")
    head, *blocks = re.split(r"\n{2,}", text.strip())
    summary, usage = head.split("\nUsage: ")
    result = Help(summary, usage, {}, [], [], "")
    for block in blocks:
        title, *lines = block.splitlines()
        if title.endswith("commands:"):
            result.subcommands += [names.split(",")[0] for names in parse_items(lines)]
        elif title.startswith(("Positionals:", "Options")):
            result.options |= parse_items(lines)
        elif title == "Examples:":
            result.examples = lines
        else:
            result.footer += block + "\n"
    # The program answers an unknown command with its own help, so following one would never end.
    if unknown := [name for name in result.subcommands if not re.fullmatch(r"[a-z][a-z0-9-]*", name)]:
        sys.exit(f"make_man_page: the help of {' '.join(command)} lists {unknown[0]!r} as a command")
    del result.options["-h, --help"]
    return result


def definitions(items: dict[str, str]) -> Iterator[str]:
    for term, description in items.items():
        yield f".TP\n\\fB{escape(term)}\\fR\n{escape(description)}"


def examples(lines: list[str]) -> Iterator[str]:
    for line in lines:
        yield f".IP\n$ {escape(line)}"


def commands(prefix: list[str], parent: Help) -> Iterator[str]:
    for name in parent.subcommands:
        child = read_help([*prefix, name])
        yield f".SS {escape(child.usage)}\n{escape(child.summary)}"
        yield from definitions(child.options)
        yield from examples(child.examples)
        if child.footer != parent.footer:
            yield f".PP\n{escape(child.footer)}"
        yield from commands([*prefix, name], child)


def page(program: str, version: str) -> Iterator[str]:
    top = read_help([program])
    yield f'.TH SLUICE 1 "" "Sluice {version}" "User Commands"\n.nh\n.ad l'
    yield ".SH NAME\nsluice \\- connector runtime with its own durable log"
    yield f".SH SYNOPSIS\n{escape(top.usage)}\n.SH DESCRIPTION\n{escape(top.summary)}"
    yield escape("Every command accepts --help. The daemon starts sluice-plugin-host and sluice-jq itself; do not run them directly.")
    yield escape("sluice-librdkafka installs a current Kafka client library; see sluice-librdkafka --help.")
    yield ".SH OPTIONS"
    yield from definitions(top.options)
    yield ".SH COMMANDS"
    yield from commands([program], top)
    yield ".SH EXAMPLES"
    yield from examples(top.examples)
    yield f".SH EXIT STATUS\n{escape(top.footer)}\n.SH FILES"
    yield from definitions(FILES)


def main() -> None:
    program, version, output = sys.argv[1:]
    Path(output).write_bytes(gzip.compress(("\n".join(page(program, version)) + "\n").encode(), compresslevel=9, mtime=0))


if __name__ == "__main__":
    main()
