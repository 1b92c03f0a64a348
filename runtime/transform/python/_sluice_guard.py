# SPDX-License-Identifier: Apache-2.0
"""Detects a script's use of an unchanged TOAST column. The module's name must not shadow a module of the script."""
from __future__ import annotations

import dis
import os
import sys
import types
from typing import Any, Callable

CODES_MAX = 10_000
STORES_TYPE = "may store the function type"


class UsageError(Exception):
    """A mistake that has no line in the script, so it is reported without a traceback."""


class UnchangedColumn:
    """Stands for an unchanged TOAST column. A script may move it. Any other use fails the record, even if the script catches the error."""

    def __init__(self, placeholder: Any) -> None:
        self._placeholder = placeholder

    def _read(self, *_arguments: object) -> Any:
        GUARD.was_read = True
        raise UsageError("the column has no value")

    def __getattribute__(self, name: str) -> Any:
        """isinstance asks for __class__, and hasattr for a method that it does not call."""
        if name in ("_placeholder", "__deepcopy__"):
            return object.__getattribute__(self, name)
        if name not in ("upper", "lower", "casefold", "title", "capitalize", "strip", "lstrip", "rstrip"):
            return UnchangedColumn._read(self)
        GUARD.uncalled_methods += 1

        def method() -> UnchangedColumn:
            """The result depends on this column alone, so it is unchanged too."""
            GUARD.uncalled_methods -= 1
            return self

        return method

    def __deepcopy__(self, _memo: object = None) -> UnchangedColumn:
        return self

    def __eq__(self, other: object) -> bool:
        return other is not None and bool(UnchangedColumn._read(self))

    __copy__ = __deepcopy__
    __bool__ = __len__ = __iter__ = __contains__ = __getitem__ = __hash__ = __str__ = __repr__ = __format__ = __sizeof__ = _read


def may_store_type(code: types.CodeType) -> bool:
    """Code can put `type` into a container or a default argument, where the trace of a later call does not see it."""
    steps = list(dis.get_instructions(code)) if "type" in code.co_names else []
    for index, load in enumerate(steps):
        if load.opname not in ("LOAD_GLOBAL", "LOAD_NAME") or load.argval != "type":
            continue
        following = steps[index + 1].opname
        # From Python 3.11 on, a null marks the function of a call. Python 3.13 pushes it after the function.
        is_called = "NULL" in load.argrepr or (following if sys.version_info >= (3, 13) else steps[index - 1].opname) == "PUSH_NULL"
        is_class = ("CALL" in following or following == "BUILD_TUPLE") and bool({"isinstance", "issubclass"} & set(code.co_names))
        if not is_called and not is_class and following not in ("IS_OP", "COMPARE_OP"):
            return True
    return any(may_store_type(inner) for inner in code.co_consts if isinstance(inner, types.CodeType))


class Guard:
    """Watches a call whose record has an UnchangedColumn.

    Some tests never call their operand: type(), a mapping or sequence pattern, and a check in compiled code. Their operand cannot be seen,
    so each of them counts as a read. The standard library is exempt, except for the TypeError with which it rejects the object.
    """

    def __init__(self) -> None:
        self.is_active = False
        self.was_read = False
        self.uncalled_methods = 0
        self._doubt = ""  # what may have tested the column
        self._standard = os.path.dirname(os.__file__) + os.sep
        self._tests: dict[types.CodeType, dict[int | None, str]] = {}
        self._preloaded = set(sys.modules)
        self._module_count = len(sys.modules)
        self._compiled_module = ""
        self._stored_type = ""
        self._storing_files: set[str] = set()  # of installed packages, which count only while their code runs

    def audit(self, event: str, arguments: tuple[Any, ...]) -> None:
        """The event `exec` shows the code of the script and of each module that it imports."""
        code = arguments[0] if event == "exec" else None
        if not isinstance(code, types.CodeType) or self._is_exempt(code.co_filename) or not may_store_type(code):
            return
        if "-packages" in code.co_filename:
            self._storing_files.add(code.co_filename)
        else:
            self._stored_type = f"{os.path.basename(code.co_filename)} {STORES_TYPE}"

    def run(self, call: Callable[[], bytes], hint: str) -> bytes:
        self.is_active, self.was_read, self.uncalled_methods, self._doubt = True, False, 0, ""
        sys.settrace(self.trace)
        try:
            result = call()
        finally:
            sys.settrace(None)
            self.is_active = False
            if self.was_read or self.uncalled_methods:
                raise UsageError(f"the script reads a column, but {hint}") from None
        if doubt := self._doubt or self._stored_type or self._find_compiled_module():
            raise UsageError(f"the script may depend on a column's type, because {doubt}; {hint}, or set unchanged = \"trust\"")
        return result

    def trace(self, frame: types.FrameType, event: str, argument: Any) -> Any:
        if not self.is_active:
            return None
        is_exempt = self._is_exempt(frame.f_code.co_filename)
        if event == "call":
            frame.f_trace_lines = not is_exempt and bool(self._tests_by_line(frame))
            if frame.f_code.co_filename in self._storing_files:
                self._note_doubt(frame, STORES_TYPE)
        elif event == "line" and (test := self._tests_by_line(frame).get(frame.f_lineno)):
            self._note_doubt(frame, test)
        elif event == "exception" and issubclass(argument[0], TypeError):
            text = str(argument[1])
            self.was_read |= "UnchangedColumn" in text or text == "expected string or bytes-like object"
            if not is_exempt:
                self._note_doubt(frame, "catches a TypeError")
        return self.trace

    def _note_doubt(self, frame: types.FrameType, test: str) -> None:
        self._doubt = self._doubt or f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno} {test}"

    def _is_exempt(self, path: str) -> bool:
        return path.startswith(("<sluice>", "<frozen")) or (path.startswith(self._standard) and "-packages" not in path)

    def _tests_by_line(self, frame: types.FrameType) -> dict[int | None, str]:
        code = frame.f_code
        if code not in self._tests:
            if len(self._tests) >= CODES_MAX:
                self._tests.clear()
            starts, line, tests = dict(dis.findlinestarts(code)), None, {}
            for instruction in dis.get_instructions(code):
                line = starts.get(instruction.offset, line)
                name = instruction.argval
                if instruction.opname in ("MATCH_MAPPING", "MATCH_SEQUENCE"):
                    tests[line] = "has a mapping or sequence pattern"
                elif instruction.opname in ("LOAD_GLOBAL", "LOAD_NAME") and frame.f_globals.get(name, frame.f_builtins.get(name)) is type:
                    tests[line] = "uses type() instead of isinstance()"
            self._tests[code] = tests
        return self._tests[code]

    def _find_compiled_module(self) -> str:
        if len(sys.modules) != self._module_count and not self._compiled_module:
            self._module_count = len(sys.modules)
            for name, module in list(sys.modules.items()):
                path = str(vars(module).get("__file__")) if isinstance(module, types.ModuleType) else ""
                if path.endswith(".so") and "/lib-dynload/" not in path and name not in self._preloaded:
                    self._compiled_module = f"it has imported the compiled module {name}"
        return self._compiled_module


GUARD = Guard()
