# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy on one translation unit per target, because most of its time goes into the headers that a target's files share.

A clean result is cached under a hash of the tool, its options and every project file that the unit includes. The hash does not depend on
the location of the checkout, so clones share the cache.
"""
import hashlib
import json
import os
import re
import shlex
import subprocess
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

BUILD = "build/lint/cmake"


class Unit(NamedTuple):
    name: str
    flags: tuple[str, ...]


def parse_flags(command: str) -> tuple[str, ...]:
    """Returns the options that affect parsing. The precompiled header is dropped, so linting needs no build."""
    words = shlex.split(command.replace("-isystem ", "-isystem"))
    return tuple(word for word in words if word.startswith(("-D", "-U", "-I", "-isystem", "-std=")))


def units_by_source(root: Path) -> dict[Path, Unit]:
    if subprocess.run(["cmake", "--preset", "quick", "-B", BUILD, "-DSLUICE_FUZZ=ON"], cwd=root, stdout=subprocess.DEVNULL).returncode != 0:
        raise SystemExit("lint: clang-tidy needs the compile commands, but CMake failed")
    units = {}
    for entry in json.loads((root / BUILD / "compile_commands.json").read_text()):
        file = Path(entry["file"])
        target = re.findall(r"CMakeFiles/([^/]+)\.dir/", entry["command"])[-1]
        if file.parent.name == "Unity" and file.suffix == ".cxx":
            for source in re.findall(r'#include "(.*)"', file.read_text()):
                # A fuzzer may compile a connector's source with fewer include paths than the connector's headers need.
                if Path(source) not in units or not target.endswith("_fuzz"):
                    units[Path(source)] = Unit(target, parse_flags(entry["command"]))
        elif file.suffix == ".cpp":
            units[file] = Unit(f"{target}.{file.stem}", parse_flags(entry["command"]))
    return units


def group(files: list[Path], known: dict[Path, Unit]) -> dict[Unit, list[Path]]:
    """A header joins the unit of its nearest source. A source outside the build borrows that unit's flags and is linted alone."""
    groups = defaultdict(list)
    selected = set(files)
    for file in files:
        unit = known.get(file)
        if unit is None:
            unit = known[max(known, key=lambda source: (len(os.path.commonpath([source, file])), source.stem == file.stem, source in selected))]
            if file.suffix == ".cpp":
                unit = Unit(file.name, unit.flags)
        groups[unit].append(file)
    return groups


def lint_unit(root: Path, unit: Unit, files: list[Path], cache: Path, tool: bytes) -> bool:
    names = [str(file.relative_to(root)) for file in sorted(files, key=lambda file: (file.suffix, file))]
    source = root / BUILD / f"{unit.name}-{hashlib.sha256(repr(names).encode()).hexdigest()[:8]}.cpp"
    source.write_text("".join(f'#include "{name}"  // NOLINT(bugprone-suspicious-include)\n' for name in names))
    # Delayed parsing skips the bodies of templates that are never instantiated: most of the standard library and Boost.
    flags = [*unit.flags, f"-I{root}", "-w", "-fdelayed-template-parsing"]
    command = ["clang-tidy-19", "--quiet", f"--header-filter=/({'|'.join(map(re.escape, names))})$", str(source), "--", *flags]

    result = subprocess.run(["clang++-19", "-MM", *flags, source], capture_output=True, text=True)
    if result.returncode == 0:
        key = hashlib.sha256(tool + repr(command).replace(str(root), "").encode())
        for dependency in shlex.split(result.stdout.replace("\\\n", " "))[1:]:
            key.update(hashlib.sha256(Path(dependency).read_bytes()).digest())
        stamp = cache / key.hexdigest()
        if stamp.exists():
            return True
        result = subprocess.run(command, capture_output=True, text=True)
        if result.returncode == 0:
            stamp.touch()
            print(f"lint: {unit.name}: {len(files)} files are clean", flush=True)
            return True
    print(f"{result.stdout or result.stderr}lint: {unit.name} has findings", flush=True)
    return False


def check(root: Path, files: list[Path], cache: Path) -> bool:
    """Prints the findings in `files` (absolute paths) and returns whether there are none."""
    if not files:
        return True
    groups = group(files, units_by_source(root))
    print(f"lint: clang-tidy on {len(files)} files in {len(groups)} translation units", flush=True)
    cache.mkdir(parents=True, exist_ok=True)
    tool = subprocess.check_output(["clang-tidy-19", "--version"]) + (root / ".clang-tidy").read_bytes()
    largest_first = sorted(groups, key=lambda unit: -len(groups[unit]))
    with ThreadPoolExecutor(os.cpu_count()) as pool:
        return all(list(pool.map(lambda unit: lint_unit(root, unit, groups[unit], cache, tool), largest_first)))
