# SPDX-License-Identifier: Apache-2.0
"""Sends all cases through one route into one destination."""
import contextlib
import dataclasses
import os
from concurrent.futures import ThreadPoolExecutor

from tests.servers.matrix.ends import PARQUET_LIBRARIES
from tests.servers.routes.answers import Stored, right_answers
from tests.servers.routes.cases import Case, Table, read_cases
from tests.servers.routes.routes import ROUTES
from tests.servers.routes.targets import TARGETS, matches
from tests.support.command_line import BUILD
from tests.support.daemon import Daemon

CONCURRENT_TABLES = 4
os.environ["LD_LIBRARY_PATH"] = ":".join(filter(None, [str(PARQUET_LIBRARIES), os.environ.get("LD_LIBRARY_PATH")]))


@dataclasses.dataclass
class Result:
    case: Case
    label: str
    right: dict
    found: dict
    losses: list  # wrong in every edition
    log: str


def trials(destination):
    """Each route and edition that the destination has."""
    return [(name, edition) for name, route in ROUTES.items() if matches(name, TARGETS[destination].routes) for edition in route.editions]


def plan_tables(destination, name, edition):
    target, route = TARGETS[destination], ROUTES[name]
    cases = [case for case in read_cases() if route.carries(case) and matches(name, case.routes) and matches(destination, case.destinations)]
    created = [case for case in cases if case.column is None and (not case.later or matches(name, target.later_routes))]
    users = [case for case in cases if destination in (case.column or ()) and matches(name, target.user_table_routes)]
    if edition in (1, 2):
        users = [case for case in users if not matches(case.name, target.approximates)]
    alone = [] if route.rejects_single_rows else [case for case in created + users if case.misfit or case.later]
    groups = [[case for case in group if case not in alone] for group in (created, users)] + [[case] for case in alone]
    tables = [Table(group, shares_rows=route.shares_rows) for group in groups if group]
    rounded = [case for case in users if case.rounded]
    if rounded and target.can_allow_rounding and edition == route.editions[0]:
        tables.append(Table(rounded, allows_rounding=True))
    return tables


def results(route, has_reported):
    table, stored = route.table, Stored(route.target, route.table)
    for case in table.cases:
        right, found, losses = right_answers(case), stored.answers(case), stored.altered(case)
        if found["rejected"] != "[]" and not has_reported:
            losses.append(f"the values {found['rejected']} are missing, and nothing was reported")
        if route.is_refused:
            right = dict.fromkeys(right, "absent") | {"rejected": stored.positions(case, table.ids[case])}
        elif table.allows_rounding:
            right["rejected"] = "[]"
        elif case.misfit and not route.target.enforces_types:
            right["rejected"] = found["rejected"]
        yield Result(case, case.name + " with allow_rounding" * table.allows_rounding, right, found, losses, route.daemon.log())


def run_trial(destination, name, edition, with_user_tables=True):
    with contextlib.ExitStack() as stack:
        routes = []
        for table in plan_tables(destination, name, edition):
            if table.is_users and not with_user_tables:
                continue
            daemon = stack.enter_context(Daemon(BUILD))
            target = TARGETS[destination](daemon, stack.callback)
            if table.is_users:
                target.create_table({case.name: case.column[destination] for case in table.cases})
            routes.append(ROUTES[name](daemon, stack.callback, target, table, edition))
        with ThreadPoolExecutor(CONCURRENT_TABLES) as pool:
            reports = list(pool.map(lambda route: [route.send(rows) for rows in route.table.loads], routes))
        return [result for route, report in zip(routes, reports, strict=True) for result in results(route, any(report))]
