# SPDX-License-Identifier: Apache-2.0
"""Reads a Python project for `sluice plugin install`: its plugins, its dependencies and the files to deploy."""
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from .imports import is_plugin

_DEVELOPMENT_ENTRY = re.compile(r"tests?|examples?|docs?|build|dist|Dockerfile|Makefile|CMakeLists\.txt|LICENSE.*|.*\.(md|egg-info|lock)|(conftest|setup)\.py")
# These mark a virtual environment, a job, a data directory and a plugin directory.
_FOREIGN_MARKERS = ("pyvenv.cfg", "sluice.toml", "LOCK", ".releases")


class BadProject(Exception):
    """The message says what the author must change."""


class Project:
    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self._file = directory / "pyproject.toml"
        try:
            self._document = tomllib.loads(self._file.read_text(encoding="utf-8-sig"))
        except UnicodeDecodeError as error:
            raise BadProject(f"{self._file} is not UTF-8; save it in that encoding") from error
        except tomllib.TOMLDecodeError as error:
            raise BadProject(f"{self._file} is not valid TOML: {error}") from error
        if not isinstance(self._value("project"), dict) or "dependencies" in self._strings("project.dynamic"):
            raise BadProject(f"{self._file} must have a [project] table, and list any `dependencies` there")
        self.version = self._value("project.version")
        self.dependencies = self._strings("project.dependencies")

    def _value(self, key: str) -> Any:
        value: Any = self._document
        for part in key.split("."):
            value = value.get(part) if isinstance(value, dict) else None
        return value

    def _strings(self, key: str) -> list[str]:
        value = self._value(key)
        if value is not None and not (isinstance(value, list) and all(isinstance(each, str) for each in value)):
            raise BadProject(f"{self._file}: {key} must be a list of strings")
        return value or []

    def plugins(self) -> list[Path]:
        """The module that is named after the project or its directory, or else every module that defines a connector."""
        modules = sorted(self.directory.glob("[!_.]*.py"))
        names = [re.sub(r"[-.]", "_", str(name)).lower() for name in (self._value("project.name"), self.directory.resolve().name) if name]
        named = [module for name in names for module in modules if module.stem == name]
        if found := named[:1] or [module for module in modules if is_plugin(module)]:
            return found
        raise BadProject(f"{self.directory} has no plugin; define the connector in {names[0]}.py beside pyproject.toml, or list it in CONNECTORS there")

    def files(self) -> tuple[list[Path], list[Path]]:
        """Returns the files to deploy, and the omitted ones. A file that is not code may be a secret, so the author must ask for it."""
        found = set(_walk(self.directory, is_project=True))
        wanted = {self._file, *self.plugins(), *(file for file in found if file.suffix in (".py", ".so"))}
        for pattern in self._strings("tool.sluice.include"):
            parts = Path(pattern).parts
            matches = list(self.directory.glob(pattern)) if parts and not {"/", ".."} & set(parts) else []
            if not matches:
                raise BadProject(f"{self._file}: '{pattern}' in tool.sluice.include matches nothing inside the project")
            for match in matches:
                wanted.update(_walk(match) if match.is_dir() else [match])
        return sorted(wanted), sorted(found - wanted)


def _walk(directory: Path, *, is_project: bool = False, above: tuple[Path, ...] = ()) -> Iterator[Path]:
    """Follows links, except those that lead back up or to an installed release."""
    above = (*above, directory.resolve())
    for entry in directory.iterdir():
        if entry.name.startswith(".") or entry.name == "__pycache__" or (is_project and _DEVELOPMENT_ENTRY.fullmatch(entry.name)):
            continue
        if entry.is_file():
            yield entry
        elif entry.is_dir() and not any((entry / marker).exists() for marker in _FOREIGN_MARKERS):
            target = entry.resolve()
            if target.parent.name != ".releases" and not any(each.is_relative_to(target) for each in above):
                yield from _walk(entry, above=above)
