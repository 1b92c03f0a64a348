# SPDX-License-Identifier: Apache-2.0
"""Imports a plugin file. Its directory precedes the installed packages, but a plugin must not hide a library of the same name."""
import importlib.util
import re
import sys
from collections.abc import Sequence
from importlib.machinery import EXTENSION_SUFFIXES, ExtensionFileLoader, FileFinder, ModuleSpec, PathFinder, SourceFileLoader, SourcelessFileLoader
from pathlib import Path
from types import CodeType, ModuleType

_DEFINES_CONNECTOR = re.compile(rb"^(class \w+\([^)]*(Source|Sink)\b|CONNECTORS\b)", re.MULTILINE)
_IMPORTS_SDK = re.compile(rb"^(lazy )?(import|from) sluice\b", re.MULTILINE)


def is_plugin(file: Path) -> bool:
    try:
        source = file.read_bytes()
    except OSError:
        return False
    return bool(_IMPORTS_SDK.search(source) and _DEFINES_CONNECTOR.search(source))


class _UncachedLoader(SourceFileLoader):
    """Ignores cached byte code. Python would use it for any source of the same size and mtime, and reproducible packages fix the mtime."""

    def get_code(self, fullname: str) -> CodeType:
        return compile(self.get_data(self.path), self.path, "exec", dont_inherit=True)


class PluginFinder:
    """Resolves the name of a plugin in the directory to the library of that name, if there is one. The plugin then has an alias."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._directory = file.resolve().parent
        self._alias = f"sluice_plugin_{file.stem}"

    def install(self) -> None:
        if str(self._directory) not in sys.path[:2]:
            sys.path.insert(1, str(self._directory))
        sys.meta_path.insert(0, self)
        sys.path_hooks.insert(0, self._source_finder)
        sys.path_importer_cache.pop(str(self._directory), None)

    def plugin_spec(self, name: str) -> ModuleSpec | None:
        return importlib.util.spec_from_file_location(name, self._file, loader=_UncachedLoader(name, str(self._file)))

    def _source_finder(self, entry: str) -> FileFinder:
        """The path hook for the plugin's directory and its packages. Libraries below it, such as those of a .venv, keep their caches."""
        path = Path(entry)
        roots = [root for root in map(Path, sys.path) if path.is_relative_to(root)]
        if not path.is_dir() or max(roots, key=lambda root: len(root.parts), default=None) != self._directory:
            raise ImportError(entry)
        return FileFinder(entry, (ExtensionFileLoader, EXTENSION_SUFFIXES), (_UncachedLoader, [".py"]), (SourcelessFileLoader, [".pyc"]))

    def module_name(self) -> str:
        name = self._file.stem
        return self._alias if name in sys.modules or name in sys.stdlib_module_names or self._library(name) else name

    def find_spec(self, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None) -> ModuleSpec | None:
        if name == self._alias:
            return self.plugin_spec(name)
        if path is None and (name == self._file.stem or is_plugin(self._directory / f"{name}.py")):
            return self._library(name)
        return None

    def _library(self, name: str) -> ModuleSpec | None:
        beside = PathFinder.find_spec(name, [str(self._directory)])
        if beside and beside.origin and beside.submodule_search_locations:
            return beside
        elsewhere = [entry for entry in sys.path if Path(entry).resolve() != self._directory]
        for finder in sys.meta_path:
            if finder is self or not hasattr(finder, "find_spec"):
                continue
            spec = PathFinder.find_spec(name, elsewhere) if isinstance(finder, type) and finder is PathFinder else finder.find_spec(name, None)
            if spec:
                return None if self._is_own_project(spec) else spec
        return None

    def _is_own_project(self, spec: ModuleSpec) -> bool:
        """`pip install .` leaves a copy of the plugin among the libraries, and the project's directory can pass for a namespace package."""
        if spec.submodule_search_locations is not None:
            return spec.origin is None and any(Path(each).resolve() == self._directory for each in spec.submodule_search_locations)
        return bool(spec.has_location and spec.origin and (Path(spec.origin).resolve() == self._file.resolve() or is_plugin(Path(spec.origin))))
