# SPDX-License-Identifier: Apache-2.0
"""A mirror into sqlite_sink. The archive has the database file, with the offsets and table states in `sluice_state`."""
from tests.compat.states.init_job import JobFileMirror
from tests.compat.states.sql_dump import describe_sqlite


class JobFile(JobFileMirror):
    plugin, file, edition = "sqlite_sink", "postgres-to-sqlite-job.json.xz", "edition = 2"

    @property
    def address(self):
        return {"path": str(self.files / "shop.db")}

    def dump(self):
        return None

    def load(self, dump):
        pass

    def described_tables(self):
        return describe_sqlite(self.address["path"])
