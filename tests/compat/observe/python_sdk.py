# SPDX-License-Identifier: Apache-2.0
"""Prints the public names and signatures of the Python SDK on PYTHONPATH as a pin file."""
import ast
import enum
import importlib
import inspect
from inspect import Parameter

from .facts import Facts, word

PROTOCOL_METHODS = ("__init__", "__iter__", "__len__", "__enter__", "__exit__")
ABSTRACT_METHODS_MAX = 16
MODULES = ("sluice", "sluice.testing", "sluice.mirror", "sluice.mirror_conformance", "sluice.mock_api", "sluice.table_schema")


def is_literal(value):
    return isinstance(value, bool | int | float | str | None)


def signature_facts(function):
    """A function may gain optional parameters, and a required parameter may become optional."""
    required = 0
    parameters = inspect.signature(function).parameters
    for position, (name, parameter) in enumerate(parameters.items()):
        if parameter.kind in (Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD):
            yield parameter.kind.name.lower()
            continue
        if parameter.kind != Parameter.KEYWORD_ONLY:
            yield f"{name}:position={position}"
        if parameter.kind != Parameter.POSITIONAL_ONLY:
            yield f"{name}:keyword"
        if parameter.default is Parameter.empty:
            required += 1
        else:
            yield f"{name}:default={word(parameter.default)}" if is_literal(parameter.default) else f"{name}:optional"
    yield from (f"required<={count}" for count in range(required, len(parameters) + 1))


def member_names(owner):
    """Includes the attributes that only instances have."""
    assigned = [node.attr for node in ast.walk(ast.parse(inspect.getsource(owner)))
                if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store) and ast.unparse(node.value) == "self"]
    names = [*vars(owner), *inspect.get_annotations(owner), *assigned]
    return {name for name in names if not name.startswith("_") or name in PROTOCOL_METHODS}


def note_class(facts, subject, cls, exported):
    facts[subject] |= {f"base={base.__name__}" for base in cls.__mro__[1:] if base in exported or base.__module__ == "builtins"}
    if issubclass(cls, enum.Enum):
        facts[subject] |= {f"{name}={member.value}" for name, member in cls.__members__.items()}
        return
    # A new abstract method would break every subclass.
    facts[subject] |= {f"abstract<={count}" for count in range(len(getattr(cls, "__abstractmethods__", ())), ABSTRACT_METHODS_MAX + 1)}
    for name in {name for owner in cls.__mro__ if owner.__module__.startswith("sluice.") for name in member_names(owner)}:
        member = getattr(cls, name, Parameter.empty)
        if inspect.isroutine(member):
            facts[f"{subject}.{name}"].update(signature_facts(member))
        else:
            facts[subject].add(f"{name}:default={word(member)}" if is_literal(member) else name)


def exported_names(module):
    defined = [name for name, value in vars(module).items() if not name.startswith("_") and getattr(value, "__module__", "") == module.__name__]
    return getattr(module, "__all__", defined)


def observe(facts):
    for module in map(importlib.import_module, MODULES):
        facts[module.__name__].update(exported_names(module))
        exported = {f"{module.__name__}.{name}": getattr(module, name) for name in exported_names(module)}
        for subject, value in exported.items():
            if inspect.isclass(value):
                note_class(facts, subject, value, exported.values())
            elif inspect.isfunction(value):
                facts[subject].update(signature_facts(value))


if __name__ == "__main__":
    found = Facts()
    observe(found)
    print("\n".join(found.lines()))
