# SPDX-License-Identifier: Apache-2.0
"""Prints the public names of a build as a pin file. Usage: surface.py BUILD [--kafka]"""
import sys

from tests.compat.observe import (access, cluster, commands, connect, declarations, job_files, jobs, kafka, kafka_api, loads, management, mirror, moves,
                                  pipeline, registry)
from tests.compat.observe.facts import Facts


def observe() -> Facts:
    facts = Facts()
    for scenario in commands, declarations, pipeline, management, access, kafka_api, registry, connect, jobs, job_files, loads, mirror, moves, cluster:
        scenario.observe(facts)
    return facts


def observe_kafka() -> Facts:
    """The pins of observe() already cover the schemas of the routes."""
    facts = Facts()
    kafka.observe(facts)
    for subject in [subject for subject in facts if subject.startswith("openapi: ")]:
        del facts[subject]
    return facts


if __name__ == "__main__":
    print("\n".join((observe_kafka() if sys.argv[2:] == ["--kafka"] else observe()).lines()))
