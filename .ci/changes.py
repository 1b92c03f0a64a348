# SPDX-License-Identifier: Apache-2.0
"""Finds the changed files, and the files that a build target or a Python test depends on."""
import os
import re
import subprocess
from collections.abc import Iterable
from functools import cache
from pathlib import Path

RECENT_HOURS = 3
CODE_SUFFIXES = {".c", ".cpp", ".h", ".hpp"}


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def git_files(command: str, *arguments: str) -> set[Path]:
    return {Path(name) for name in output_of("git", command, "-z", *arguments).split("\0") if name}


def changed_files() -> set[Path]:
    """Compares the working tree with SLUICE_CI_BASE, or else with the last commit from RECENT_HOURS before HEAD."""
    cutoff = int(output_of("git", "log", "-1", "--format=%ct")) - RECENT_HOURS * 3600
    base = os.environ.get("SLUICE_CI_BASE") or output_of("git", "rev-list", "-1", "--first-parent", f"--before=@{cutoff}", "HEAD").strip()
    tracked = git_files("diff", "--name-only", "--no-renames", base) if base else git_files("ls-files")
    return tracked | git_files("ls-files", "--others", "--exclude-standard")


@cache
def component(file: Path) -> Path:
    """The nearest folder above the file that has a CMakeLists.txt."""
    return next(folder for folder in file.parents if (folder / "CMakeLists.txt").exists())


class BuildGraph:
    """Reads Ninja's dependencies. The targets must have been built, because the compiler reports the included files."""

    def __init__(self, build: Path) -> None:
        self.build = build.resolve()
        self.included: dict[str, list[str]] = {}
        for block in output_of("ninja", "-C", build, "-t", "deps").split("\n\n"):
            head, *files = block.split("\n    ")
            self.included[head.partition(":")[0]] = [file for file in files if not file.startswith(("/usr/include/", "/usr/lib/"))]
        self.tracked = git_files("ls-files", "--cached", "--others", "--exclude-standard")
        self.known: dict[str, set[Path]] = {}

    def dependencies(self, targets: list[str]) -> set[Path]:
        """The components of the targets' sources and headers, and their other inputs, such as embedded files."""
        for target in set(targets) - self.known.keys():
            self.known[target] = {component(file) if file.suffix in CODE_SUFFIXES else file for file in self.inputs(target)}
        return {path for target in targets for path in self.known[target]}

    def sources(self, target: str) -> set[Path]:
        """The target's own C++ source files, without those of its libraries."""
        names = {name for output, files in self.included.items() if f"/{target}.dir/" in output for name in files if name.endswith(".cpp")}
        return {Path(os.path.relpath(self.build / name)) for name in names} & self.tracked

    def inputs(self, target: str) -> set[Path]:
        names = set(output_of("ninja", "-C", self.build, "-t", "inputs", target).splitlines())
        for name in [name for name in names if name.endswith(".o")]:
            if name not in self.included:
                raise SystemExit(f"suites: {name} is not built; build the target `product` in {self.build}")
            names.update(self.included[name])
        return {Path(os.path.relpath(self.build / name)) for name in names} & self.tracked


def with_imports(files: Iterable[Path]) -> set[Path]:
    """The files, and the modules of the package `tests` that they import, directly or not."""
    found, pending = set(), list(files)
    while pending:
        file = pending.pop()
        if file in found:
            continue
        found.add(file)
        if file.suffix == ".py" and file.exists():
            for package, names in re.findall(r"^\s*from (tests[\w.]*) import (\([^)]*|.*)", file.read_text(), re.MULTILINE):
                path = Path(*package.split("."))
                pending += [path.with_suffix(".py"), *(path / f"{name}.py" for name in re.findall(r"\w+", names))]
    return found
