# SPDX-License-Identifier: Apache-2.0
"""Checks that every kind of installation must pass. They run as an unprivileged user."""
import json
import shlex
import unittest
from pathlib import Path

from tests.distributions.system import System

SOURCE = Path(__file__).resolve().parents[2]
DIST = SOURCE / "build/dist"  # see scripts/package.sh
# The compiled ones. A system need not have Python.
CONNECTORS = sorted(path.parent.name for kind in ("sources", "sinks") for path in SOURCE.glob(f"connectors/{kind}/*/src"))
JQ_STEP = """transforms = [{type = "jq", program = '{id, price, next: (.a + 1), large: (.a > 5), sorted: ([3, .a] | sort), text: "\\(.a * 2.5)"}'}]"""
JQ_INPUT = '{"a":1,"id":9007199254740993,"price":1.10}\n{"a":7,"id":2,"price":0.5}\n'
JQ_OUTPUT = ('{"id":9007199254740993,"price":1.10,"next":2,"large":false,"sorted":[1,3],"text":"2.5"}\n'
             '{"id":2,"price":0.5,"next":8,"large":true,"sorted":[3,7],"text":"17.5"}\n')


class InstallationTest(unittest.TestCase):
    system: System

    def sluice(self, program: str, arguments: str) -> str:
        return self.system.run(f"cd /tmp; timeout 120 {shlex.quote(program)} {arguments}", "nobody")

    def assert_every_connector_loads(self, program: str) -> None:
        listed = self.sluice(program, "plugin list")
        for name in CONNECTORS:
            self.assertIn(name, listed)
            described = json.loads(self.sluice(program, f"plugin inspect {name} --json"))
            self.assertEqual([connector["id"] for connector in described["connectors"]], [name])

    def run_job(self, program: str, sink: str, settings: str, options: str = "") -> str:
        """Sends JQ_INPUT through a jq step to the sink. Returns the job's folder."""
        job = self.system.run("mktemp -d", "nobody").strip()
        self.system.write(f"{job}/sluice.toml", 'data_dir = "data"\nconnectors_dir = "connectors.d"\n[http]\ntcp = false\n')
        self.system.write(f"{job}/in.log", JQ_INPUT)
        topic = '[[streams]]\nstream = "job"\ntopic = "lines"\n[plugin_config]'
        self.system.write(f"{job}/connectors.d/in.toml",
                          f'key = "in"\ntype = "source"\nplugin = "file_source"\n{options}\n{topic}\npaths = ["{job}/in.log"]\n')
        self.system.write(f"{job}/connectors.d/out.toml",
                          f'key = "out"\ntype = "sink"\nplugin = "{sink}"\n{options}\n{JQ_STEP}\n{topic}\n{settings.replace("JOB", job)}\n')
        self.sluice(program, f"run --config {job}/sluice.toml --until-drained --idle-seconds 2")
        return job

    def assert_jq_job_is_right(self, program: str, options: str = "") -> None:
        job = self.run_job(program, "file_sink", 'path = "JOB/out.log"\nformat = "raw"', options)
        self.assertEqual(self.system.path(f"{job}/out.log").read_text(), JQ_OUTPUT)
