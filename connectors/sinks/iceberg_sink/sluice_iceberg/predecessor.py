# SPDX-License-Identifier: Apache-2.0
"""Tells the mirror engine what version 0.2 stored in the checkpoints and the registry."""
from collections.abc import Sequence

from sluice.mirror import Position, Predecessor, Problem, TracedTable

from .checkpoint import Checkpoint
from .message import Log
from .target import Session, Target


def _source_name(state: Checkpoint) -> str:
    """The name began with the database if the events did not name their connector."""
    connector, label = state.source
    return label if connector else label.partition(".")[2] or label


def _applied(states: Sequence[Checkpoint], log: Log, resume: int) -> list[Position]:
    """After a crash, one table of a partition may have later events than another. Each table then skips those that it has."""
    if len(states) > 1 and any(not 0 < state.offsets.get(log.id, 0) <= resume for state in states):
        return []
    prefix = f"{log.name} "
    return [Position(key.removeprefix(prefix), position[0], position[1] if len(position) > 1 else 0)
            for state in states for key, position in state.positions.items() if key.startswith(prefix)]


def _traced(copy: Target) -> list[TracedTable]:
    layout = copy.state.layout
    ids = {name: origin for origin, name, *_ in layout.get("columns", []) if not isinstance(origin, str)}
    is_traced = layout.get("table") and ids and None not in ids.values()
    return [TracedTable(_source_name(copy.state), copy.name, layout["table"], ids)] if is_traced else []


def find_predecessor(session: Session, copies: Sequence[Target], log: Log, resume: int) -> Predecessor | None:
    """A restore keeps the first half of the cluster id."""
    fed = [copy for copy in copies
           if any(other.startswith(f"{log.name}@{log.cluster[:16]}") and other.endswith(f".{log.incarnation}") for other in copy.state.offsets)]
    if not fed:
        return None
    problems = [Problem("", code, problem.text, problem.found_us) for code, problem in session.registry.mirror_problems.get("*", {}).items()]
    for copy in fed:
        problems += [Problem(_source_name(copy.state) if copy.state.source else copy.label, code, problem.text, problem.found_us)
                     for code, problem in session.registry.mirror_problems.get(copy.name, {}).items() if problem.found_us >= copy.state.emptied_us]
    live = [copy for copy in fed if copy.state.source]
    return Predecessor(_applied([copy.state for copy in fed], log, resume), [_source_name(copy.state) for copy in live], problems,
                       [table for copy in live for table in _traced(copy)])
