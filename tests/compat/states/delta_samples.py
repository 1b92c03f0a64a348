# SPDX-License-Identifier: Apache-2.0
"""The offsets that delta_sink stores in the `txn` actions of its tables. The archive has the tables."""
import os

from tests.compat.states.local_samples import INPUT
from tests.compat.states.staged_job import LogJob, log_job
from tests.servers.delta import lake


class Events(LogJob):
    file, jobs = "job-log-delta.json.xz", {"shop.toml": log_job('plugin = "delta_sink"\ndirectory = "out"')}

    def variables(self):
        return {"PATH": f"{lake.PYTHON.parent}:{os.environ['PATH']}"}  # plugins run in the first python3

    def output(self):
        tables = {name: {"types": lake.query(INPUT / "out" / name, "SELECT column_name, column_type FROM (DESCRIBE t)"),
                         "rows": lake.query(INPUT / "out" / name, f"FROM t ORDER BY {field}")} for name, field in (("app", "message"), ("web", "bytes"))}
        self.assert_each_line_once([row["message"] for row in tables["app"]["rows"]], [row["bytes"] for row in tables["web"]["rows"]])
        return tables
