# SPDX-License-Identifier: Apache-2.0
"""Distinguishes a method that is meant for the SDK from a plugin's helper of the same name."""
import ast
import contextlib
import dis
import functools
import inspect
import itertools
import sys
import textwrap
import types
from collections.abc import Iterator, Sequence
from typing import Any


def _signature(function: types.FunctionType) -> inspect.Signature:
    """From Python 3.14 on, an annotation may use a name that only a type checker imports."""
    if sys.version_info >= (3, 14):
        import annotationlib
        return inspect.signature(function, annotation_format=annotationlib.Format.STRING)
    return inspect.signature(function)


def is_hook(connector: type, name: str) -> bool:
    """Whether the class has a method of this name that needs no arguments."""
    method = inspect.getattr_static(connector, name, None)
    if not inspect.isfunction(method):
        return False
    try:
        _signature(method).bind(None)
    except TypeError:
        return False
    return True


def _with_wrapped(member: Any, seen: set[int]) -> Iterator[types.FunctionType]:
    """Yields a method and the functions behind its decorators, which need not use functools.wraps."""
    if id(member) in seen:
        return
    seen.add(id(member))
    inner = [member.fget] if isinstance(member, property) else [member.func] if isinstance(member, functools.cached_property | functools.partialmethod) else []
    inner.append(inspect.getattr_static(member, "__wrapped__", None))
    if inspect.isfunction(member):
        yield member
        for cell in member.__closure__ or ():
            with contextlib.suppress(ValueError):  # the cell is empty
                inner.append(cell.cell_contents)
    for each in inner:
        yield from _with_wrapped(each, seen)


def _reads(code: types.CodeType, owners: Sequence[str], name: str) -> bool:
    if name in code.co_names:
        # Without its call, `super()` precedes the attribute as `self` does.
        instructions = (each for each in dis.get_instructions(code) if each.opname != "EXTENDED_ARG" and (each.opname not in ("PRECALL", "CALL") or each.arg))
        for owner, read in itertools.pairwise(instructions):
            loaded = owner.argval[-1] if isinstance(owner.argval, tuple) and owner.argval else owner.argval  # one instruction may load two variables
            is_attribute = read.opname in ("LOAD_ATTR", "LOAD_METHOD") and loaded in owners
            if read.argval == name and (is_attribute or (read.opname == "LOAD_SUPER_ATTR" and "super" in owners)):
                return True
    return any(_reads(inner, owners, name) for inner in code.co_consts if isinstance(inner, types.CodeType))


def calls_itself(connector: type, name: str) -> bool:
    """Whether a method that the plugin has written uses `self.NAME`, `super().NAME` or `CLASS.NAME`."""
    bases = [base for base in connector.__mro__ if not base.__module__.startswith(f"{__package__}.")]
    seen: set[int] = set()
    codes = [function.__code__ for base in bases for member in vars(base).values() for function in _with_wrapped(member, seen)]
    classes = ["super", *(base.__name__ for base in bases)]  # an override that calls its base does not count
    return any(_reads(code, ["self", *code.co_varnames[:min(code.co_argcount, 1)], *(classes if code.co_name != name else ())], name) for code in codes)


def _own_names(node: ast.AST) -> list[str]:
    return [each.attr for each in ast.walk(node) if isinstance(each, ast.Attribute) and isinstance(each.value, ast.Name) and each.value.id == "self"]


def _flatten(body: list[ast.stmt]) -> Iterator[ast.AST]:
    for statement in body:
        if isinstance(statement, ast.With):
            yield from (item.context_expr for item in statement.items)
        if isinstance(statement, ast.With | ast.For):
            yield from _flatten(statement.body)
        elif isinstance(statement, ast.Try):
            yield from _flatten(statement.body + statement.orelse + statement.finalbody)
        else:
            yield statement


def _steps(connector: type, method: str, name: str, callers: Sequence[str] = ()) -> Iterator[bool]:
    """Yields a value for each step of a method that uses the object: whether that step is sure to call `self.NAME`. It follows calls of other methods."""
    function = inspect.getattr_static(connector, method, None)
    try:
        definition = ast.parse(textwrap.dedent(inspect.getsource(function))).body[0] if inspect.isfunction(function) and method not in callers else None
    except (OSError, SyntaxError):
        definition = None
    if not isinstance(definition, ast.FunctionDef):
        yield False
        return
    is_sure = True
    for step in _flatten(definition.body):
        call = step if isinstance(step, ast.Call) else getattr(step, "value", None)
        called = call.func.attr if isinstance(call, ast.Call) and isinstance(call.func, ast.Attribute) and isinstance(call.func.value, ast.Name) else None
        if called == name and called in _own_names(step):
            yield is_sure
        elif called and called in _own_names(step):
            yield from (is_sure and each for each in _steps(connector, called, name, (*callers, method)))
        elif set(_own_names(step)) - {"context", "settings"}:
            yield False
        is_sure = is_sure and not any(isinstance(each, ast.Return | ast.Continue | ast.Break) for each in ast.walk(step))


def always_calls(connector: type, method: str, name: str) -> bool:
    """Whether the method calls `self.NAME` outside any condition."""
    return any(_steps(connector, method, name))


@functools.cache
def ends_with_call(connector: type, method: str, name: str) -> bool:
    """Whether such a call is the method's last use of the object."""
    return [False, *_steps(connector, method, name)][-1]
