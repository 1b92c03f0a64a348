# SPDX-License-Identifier: Apache-2.0
"""Lists the C++ test programs, the fuzzers and the mutations, each with the code that it tests."""
import os
import re
from functools import cache
from pathlib import Path

from changes import Inputs, component, includes, output_of

REPLICATION = "kVsr"  # starts the names of the mutations that the simulator must find


@cache
def includers() -> dict[Path, set[Path]]:
    """Maps each component to the files that include one of its headers."""
    found: dict[Path, set[Path]] = {}
    for file, headers in includes().items():
        for header in headers:
            found.setdefault(component(header), set()).add(file)
    return found


def programs_for(folder: Path, programs: dict[str, set[Path]], visited: frozenset[Path] = frozenset()) -> set[str]:
    """A folder's tests lie in folders of its name. Without any in tests/unit, those that include its headers count too, or else those of its users."""
    found = {name for name, sources in programs.items() if any(folder.name in source.parent.parts for source in sources)}
    if ("tests/unit" / folder).is_dir():
        return found
    files = includers().get(folder, set())
    found |= {name for name, sources in programs.items() if sources & files}
    users = {component(file) for file in files if file.parts[0] != "tests"} - visited - {folder}
    return found or {name for user in users for name in programs_for(user, programs, visited | {folder})}


def test_programs(build: Path) -> dict[str, Inputs]:
    """A GoogleTest program depends on the code beside its sources, and on the components that it tests. The build need only be configured."""
    rows = [line.split("\t") for line in (build / "programs.tsv").read_text().splitlines()]
    sources = {name: {Path(os.path.relpath(file)) for file in files if file.endswith(".cpp")} for name, *files in rows}
    components: dict[str, set[Path]] = {name: set() for name in sources}
    for folder in {component(file) for file in includes() if file.parts[0] != "tests"}:
        for name in programs_for(folder, sources):
            components[name].add(folder)
    own = {name: {file for folder in {source.parent for source in files} for file in folder.glob("*.[ch]pp")} for name, files in sources.items()}
    return {name: Inputs(files=frozenset(own[name]), components=frozenset(components[name])) for name in sources}


def fuzzed_paths(source: Path) -> set[str]:
    """The folders of the included headers, also through helpers of tests. The SDK's sources lie apart from their headers."""
    paths = set()
    for header in includes().get(source, ()):
        if "tests" in header.parts:
            paths |= {str(header), *fuzzed_paths(header)}
        elif header.is_relative_to("sdk/include"):
            paths |= {str(header), f"sdk/src/*{header.stem}.cpp", f"sdk/src/{header.parent.name}"}
        else:
            paths.add(str(header.parent))
    return paths


def fuzzers() -> dict[str, Inputs]:
    """A fuzzer depends on its own files, on the code that it includes, and on the paths that its CMake file names."""
    found = {}
    for source in sorted(Path("tests/fuzz").glob("*_fuzz.cpp")):
        definition = source.with_suffix(".cmake")
        named = re.findall(r"CMAKE_SOURCE_DIR}/([\w./]+)[\s)]", definition.read_text()) if definition.exists() else []
        found[source.stem] = Inputs(patterns=frozenset({f"tests/fuzz/{source.stem}.*", f"tests/fuzz/corpus/{source.stem}", *named, *fuzzed_paths(source)}))
    return found


def mutations() -> dict[str, Inputs]:
    """A mutation depends on the files that contain it. Its last run names the test that detects it."""
    files: dict[str, set[Path]] = {}
    for line in output_of("git", "grep", "-oE", r"SLUICE_MUTATED\(k\w+", "--", "*.cpp", "*.hpp").splitlines():
        file, _, name = line.partition(":SLUICE_MUTATED(")
        files.setdefault(name, set()).add(Path(file))
    names = re.findall(r"^SLUICE_MUTATION\((\w+),", Path("core/base/mutation.def").read_text(), re.MULTILINE)
    return {name: Inputs(files=frozenset(files.get(name, ()))) for name in names}
