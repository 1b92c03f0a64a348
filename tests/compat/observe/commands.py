# SPDX-License-Identifier: Apache-2.0
"""Commands, flags and positional arguments, from the program's help."""
import re
import subprocess

from tests.support.command_line import PROGRAM


def flag_facts(options):
    for item in re.split(r"\n(?=  \S)", options):
        if not (found := re.match(r"  (-[-\w,]+)( [A-Z]+(?=\s\s|\n| [A-Z]))?", item)):
            continue
        notes = "".join(re.findall(r"\(([^()]*)\)$", item.split("\n\n")[0].rstrip())).split("; ")
        for name in found[1].split(","):
            yield name
            yield f"{name}:value" if found[2] else f"{name}:switch"
            if "required" not in notes:
                yield f"{name}:optional"
            for note in notes:
                # An absolute path depends on the machine, and the newest edition on the release.
                if name != "--edition" and (default := re.fullmatch(r"default: ([-\w.][-\w./]*)", note)):
                    yield f"{name}:default={default[1]}"
                if note.startswith("one of: "):
                    yield from (f"{name}={choice}" for choice in note.removeprefix("one of: ").split(", "))


def positional_facts(usage):
    arguments = [name for name in usage.partition("[OPTIONS]")[2].split() if "SUBCOMMAND" not in name]
    for number, name in enumerate(arguments, 1):
        yield f"argument{number}"
        if name.startswith("["):
            yield f"argument{number}:optional"
        if "..." in name:
            yield f"argument{number}:repeated"


def observe(facts, program=PROGRAM, words=()):
    text = subprocess.run([program, *words, "--help"], capture_output=True, text=True, timeout=120, check=True).stdout
    subcommands = "\n".join(re.findall(r"^[\w ]*commands:\n(.*?)\n\n", text, re.MULTILINE | re.DOTALL))
    usage = re.search(r"^Usage: .*", text, re.MULTILINE)[0]
    facts[" ".join(["flags: sluice", *words])] |= {*flag_facts(text), *positional_facts(usage)}
    for name in re.findall(r"^  ([a-z][-\w]*)", subcommands, re.MULTILINE):
        observe(facts, program, (*words, name))
