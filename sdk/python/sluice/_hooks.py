# SPDX-License-Identifier: Apache-2.0
"""Distinguishes a method that is meant for the SDK from a plugin's helper of the same name."""
import dis
import inspect
import itertools
import types
from typing import Any


def is_hook(connector: type, name: str) -> bool:
    """Whether the class has a method of this name that needs no arguments."""
    method = inspect.getattr_static(connector, name, None)
    if not inspect.isfunction(method):
        return False
    try:
        inspect.signature(method).bind(None)
    except TypeError:
        return False
    return True


def _reads(code: types.CodeType, name: str) -> bool:
    if name in code.co_names:
        for owner, read in itertools.pairwise(each for each in dis.get_instructions(code) if each.opname != "EXTENDED_ARG"):
            loaded = owner.argval[-1:] if isinstance(owner.argval, tuple) else (owner.argval,)  # one instruction may load two variables
            if loaded == ("self",) and read.opname in ("LOAD_ATTR", "LOAD_METHOD") and read.argval == name:
                return True
    return any(_reads(inner, name) for inner in code.co_consts if isinstance(inner, types.CodeType))


def calls_itself(connector: type, name: str) -> bool:
    """Whether a method that the plugin has written uses `self.NAME`."""
    members: list[Any] = [member for base in connector.__mro__ if not base.__module__.startswith(f"{__package__}.") for member in vars(base).values()]
    functions = (getattr(member, "fget", None) or getattr(member, "func", member) for member in members)  # of a property or a cached one
    unwrapped = (inspect.unwrap(function) for function in functions if inspect.isfunction(function))
    return any(_reads(function.__code__, name) for function in unwrapped if inspect.isfunction(function))
