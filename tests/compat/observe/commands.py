# SPDX-License-Identifier: Apache-2.0
"""Commands, flags and positional arguments, from the program's help."""
import re
import subprocess

from tests.support.command_line import PROGRAM


def flag_facts(options):
    for names, argument in re.findall(r"^ {2,4}(-[-\w,]+)(?: (\S.*?))?(?: {2}|$)", options, re.MULTILINE):
        yield from names.split(",")
        name = names.split(",")[-1]
        if "REQUIRED" not in argument:
            yield f"{name}:optional"
        yield f"{name}:value" if re.match(r"[A-Z]{3,}\b", argument) else f"{name}:switch"
        # CLI11 2.1 prints TYPE=default, and later versions TYPE [default]. An absolute path depends on the machine.
        if default := re.search(r"(?:=| \[)([-\w.][-\w./]*)\]?(?: [A-Z]|$)", argument):
            yield f"{name}:default={default[1]}"
        for choices in re.findall(r"\{([-\w,]+)\}", argument):
            yield from (f"{name}={choice}" for choice in choices.split(","))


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
    options, _, subcommands = text.partition("\nSubcommands:\n")
    usage = re.search(r"^Usage: .*", text, re.MULTILINE)[0]
    facts[" ".join(["flags: sluice", *words])] |= {*flag_facts(options), *positional_facts(usage)}
    for name in re.findall(r"^  ([a-z][-\w]*)", subcommands.split("\n\n")[0], re.MULTILINE):
        observe(facts, program, (*words, name))
