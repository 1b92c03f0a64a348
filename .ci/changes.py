# SPDX-License-Identifier: Apache-2.0
"""Finds the files that changed after a commit, and the files that a source file uses. Paths are relative to the root of the repository."""
import fnmatch
import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache
from pathlib import Path

CODE_SUFFIXES = {".c", ".cpp", ".h", ".hpp"}


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def git_files(command: str, *arguments: str) -> set[Path]:
    return {Path(name) for name in output_of("git", command, "-z", *arguments).split("\0") if name}


def changed_files(commit: str) -> set[Path]:
    """Compares the working tree with the commit."""
    return git_files("diff", "--name-only", "--no-renames", commit, "--") | git_files("ls-files", "--others", "--exclude-standard")


@cache
def component(file: Path) -> Path:
    """The nearest folder above the file that has a CMakeLists.txt."""
    return next((folder for folder in file.parents if (folder / "CMakeLists.txt").exists()), Path())


@dataclass(frozen=True)
class Inputs:
    """The files whose change makes a check due."""
    files: frozenset[Path] = frozenset()
    patterns: frozenset[str] = frozenset()  # of files or folders
    components: frozenset[Path] = frozenset()  # only their C and C++ files count


class Change:
    """A set of changed files."""

    def __init__(self, files: Iterable[Path]) -> None:
        self.files = set(files)
        self.components = {component(file) for file in self.files if file.suffix in CODE_SUFFIXES}
        self.names = [str(file) for file in self.files]
        # A folder's pages and its other tests do not affect a check, so they match only a pattern that names them.
        self.shared_names = [name for name in self.names if not name.endswith((".md", "_test.py"))]
        self.results: dict[str, bool] = {}

    def matches(self, pattern: str) -> bool:
        if pattern not in self.results:
            self.results[pattern] = bool(fnmatch.filter(self.names, pattern) or fnmatch.filter(self.shared_names, f"{pattern}/*"))
        return self.results[pattern]

    def touches(self, inputs: Inputs) -> bool:
        return bool(self.files & inputs.files or self.components & inputs.components) or any(map(self.matches, inputs.patterns))


@cache
def imports_of(file: Path) -> set[Path]:
    modules = set()
    for package, names in re.findall(r"^\s*from (tests[\w.]*) import (\([^)]*|.*)", file.read_text(), re.MULTILINE):
        path = Path(*package.split("."))
        modules |= {path.with_suffix(".py"), *(path / f"{name}.py" for name in re.findall(r"\w+", names))}
    return {module for module in modules if module.exists()}


def with_imports(module: Path) -> set[Path]:
    """The module, and the modules of the package `tests` that it imports, directly or not."""
    found, pending = set(), {module}
    while pending:
        found |= pending
        pending = {imported for file in pending for imported in imports_of(file)} - found
    return found


@cache
def includes() -> dict[Path, set[Path]]:
    """Maps each C++ file to the headers that it includes by their path from the root, or from the SDK's include directory."""
    found: dict[Path, set[Path]] = {}
    known = {str(file): file for file in git_files("ls-files", "*.hpp")}
    pattern = '^#include ("[a-z]+/|<sluice/)'
    for line in output_of("git", "grep", "--untracked", "-E", pattern, "--", "*.cpp", "*.hpp").splitlines():
        file, bracket, name = re.split(r':#include (["<])|[">]', line)[:3]
        if header := known.get(f"sdk/include/{name}" if bracket == "<" else name):
            found.setdefault(Path(file), set()).add(header)
    return found


@cache
def connector_uses() -> dict[Path, set[Path]]:
    """Maps the folder of each connector or library in connectors/ to the folders there whose headers it includes."""
    found: dict[Path, set[Path]] = {}
    for file, headers in includes().items():
        if file.parts[0] == "connectors":
            found.setdefault(Path(*file.parts[:3]), set()).update(Path(*header.parts[:3]) for header in headers if header.parts[0] == "connectors")
    return found


def plugin_folders(plugin: str) -> set[Path]:
    """The folder of a bundled connector, and those of the connector libraries that it uses, directly or not."""
    found, pending = set(), set(Path("connectors").glob(f"s*/{plugin}"))
    if not pending:
        raise SystemExit(f"ci: .ci/suites.toml names the plugin {plugin}, which is not in connectors/")
    while pending:
        found |= pending
        pending = {used for folder in pending for used in connector_uses().get(folder, ())} - found
    return found
