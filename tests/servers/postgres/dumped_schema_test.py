# SPDX-License-Identifier: Apache-2.0
"""Mirrors library.sql into a target made by `pg_dump -s`, with the connector files that `sluice init` writes."""
import json
import re
import subprocess
from pathlib import Path

from tests.servers.postgres.mirror_case import MirrorCase
from tests.servers.postgres.mirror_job import MirrorJob
from tests.support.command_line import PROGRAM, main
from tests.support.postgres_server import VERSION

TABLES = ["branches", "staff", "books", "copies", "loans", "billing.fees", "billing.journal"]
CHANGES = [
    "UPDATE books SET title = upper(title), cover = 'e-book' WHERE isbn < '9780000000005'",
    "UPDATE books SET isbn = '9781111111111' WHERE isbn = '9780000000001'",
    "DELETE FROM books WHERE isbn = '9780000000002'",
    "UPDATE loans SET day = day + 400 WHERE id % 3 = 0",
    "UPDATE staff SET active = false WHERE id = 1; DELETE FROM branches WHERE name = 'closed'",
    """SET CONSTRAINTS ALL DEFERRED; INSERT INTO branches (name, manager) VALUES ('west', 50);
       INSERT INTO staff (id, branch, boss) SELECT 50, id, 50 FROM branches WHERE name = 'west'""",
    "UPDATE billing.fees SET due = due + 0.01; DELETE FROM billing.journal WHERE entry = 'INSERT'",
]


class InitializedJob(MirrorJob):
    source_key, sink_key = "postgres_cdc_source", "postgres_sink"

    def files(self):
        folder = self.daemon.root / "init"
        if not folder.exists():
            subprocess.run([PROGRAM, "init", "--source", self.source_key, "--sink", self.sink_key, "--dir", folder], check=True,
                           stdout=subprocess.DEVNULL)
        edits = {self.source_key: {"connection": self.capture["connection"], "tables": ["*.*"]},
                 self.sink_key: {"connection": self.sink["connection"]}}
        files = {key: (folder / f"connectors.d/{key}.toml").read_text() for key in edits}
        for key, settings in edits.items():
            for name, value in settings.items():
                files[key], count = re.subn(rf"(?m)^{name} = .*$", f"{name} = {json.dumps(value)}", files[key])
                assert count == 1, f"{key}.toml sets {name} {count} times"
        # A trigger that the user cannot turn off may fill a table before its snapshot.
        if self.sink.get("keep_existing_rows") is False:
            files[self.sink_key] = files[self.sink_key].replace("[plugin_config]\n", "[plugin_config]\nkeep_existing_rows = false\n")
        return files


class DumpedSchema(MirrorCase):
    def library(self, ordinary_user=False):
        job = self.job(Path(__file__).with_name("library.sql").read_text(), job_class=InitializedJob)
        user = job.role() if ordinary_user else "postgres"
        server = job.source.server
        server.sql(job.target.name, server.run("pg_dump", "--schema-only", "--no-owner", job.source.name))
        if ordinary_user:
            job.target(f"GRANT ALL ON SCHEMA public, billing TO {user}; GRANT ALL ON ALL TABLES IN SCHEMA public, billing TO {user}")
            job.sink["keep_existing_rows"] = False
        job.sink["connection"] = job.target.uri(user)
        return job.start(), user

    def test_as_a_superuser(self):
        job, _ = self.library()
        server = job.source.server

        def definitions(database):
            dump = server.run("pg_dump", "--schema-only", "--no-publications", "--exclude-table=*.sluice_*", database.name)
            return [line for line in dump.splitlines() if not line.startswith("\\")]

        before = definitions(job.target)
        job.converges(*TABLES)
        job.source(*CHANGES)
        job.converges(*TABLES)
        job.target("UPDATE branches SET name = name || '?'; UPDATE books SET title = 'damaged'")
        job.snapshot("branches")
        job.snapshot("books")
        job.crash()
        job.converges(*TABLES)
        job.source("TRUNCATE books CASCADE")
        job.converges(*TABLES)
        self.assertEqual(job.complaints(), [])
        self.assertEqual(definitions(job.target), before)

    def test_user_who_is_not_the_owner_is_warned_until_it_may_act_as_a_replica(self):
        job, user = self.library(ordinary_user=True)
        job.complains("books.*trigger|trigger.*books", "session_replication_role")
        job.complains("foreign key", "session_replication_role")
        job.others_flow()
        job.target(f"GRANT SET ON PARAMETER session_replication_role TO {user}" if VERSION >= 15 else f"ALTER ROLE {user} SUPERUSER")
        job.restart(job.sink_key)
        for table in TABLES:
            job.snapshot(table)
        job.source(*CHANGES)
        job.converges(*TABLES)


if __name__ == "__main__":
    main()
