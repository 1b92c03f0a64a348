# SPDX-License-Identifier: Apache-2.0
"""Every route gives the answers of cases.toml.

Usage: BUILD DESTINATION... [-k ROUTE] [-k edition_3], with sdk/python in PYTHONPATH. SLUICE_TEST_LOGS=1 prints the logs of the failed cases.
"""
import os
import unittest

from tests.servers.routes.released import released_answers
from tests.servers.routes.targets import TARGETS
from tests.servers.routes.trial import run_trial, trials
from tests.support.command_line import main


def test_of(destination, route, edition):
    def test(self):
        faults, logs = [], {}
        for result in run_trial(destination, route, edition):
            expected = result.right | released_answers(destination, route, edition, result.case)
            wrong = [f"{query} is {found}, not {expected[query]}" for query, found in result.found.items() if found != expected[query]]
            if wrong or result.losses:
                faults.append(f"  {destination} {route}{f'/{edition}' if edition else ''} {result.label}: {'; '.join(result.losses + wrong)}")
                logs[result.log] = None
        if faults:
            self.fail("\n".join(["", *faults, *(logs if os.environ.get("SLUICE_TEST_LOGS") else ())]))

    return test


def destination_class(name):
    tests = {f"test_{route}{f'_edition_{edition}' if edition else ''}": test_of(name, route, edition) for route, edition in trials(name)}
    return type(name, (unittest.TestCase,), tests)


globals().update({name: destination_class(name) for name in TARGETS})

if __name__ == "__main__":
    main()
