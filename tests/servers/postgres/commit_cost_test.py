# SPDX-License-Identifier: Apache-2.0
"""The log bytes of a commit do not depend on the number of captured tables."""
from tests.servers.postgres.mirror_case import MirrorCase
from tests.support.command_line import main

QUIET_TABLES = 60
COMMITS = 20


class CommitCost(MirrorCase):
    whole_transactions = True

    def test_a_commit_does_not_store_the_quiet_tables(self):
        quiet = [f"quiet_{number}" for number in range(QUIET_TABLES)]
        script = "".join(f"CREATE TABLE {table} (id int PRIMARY KEY);" for table in quiet)
        job = self.mirror(f"{script} CREATE TABLE items (id int PRIMARY KEY, n int); INSERT INTO items VALUES (1, 0)", tables=("items", *quiet))

        def stored():
            return job.daemon.get("topics/db/capture")["partitions"][0]["size_bytes"], job.daemon.status("capture")["source"]["state_sequence"]

        bytes_before, states_before = stored()
        for _ in range(COMMITS):
            job.source("UPDATE items SET n = n + 1")
            job.arrives("items")
        bytes_after, states_after = stored()
        # Idle checkpoints store states too. A whole state has about 180 bytes per table.
        self.assertGreaterEqual(states_after - states_before, COMMITS)
        self.assertLess((bytes_after - bytes_before) / (states_after - states_before), 2000)

        # A source that had lost a table's state would read it again.
        job.settle()
        records = job.records()
        job.crash()
        job.source("UPDATE items SET n = n + 1")
        job.converges("items")
        self.assertLess(job.records() - records, QUIET_TABLES)


if __name__ == "__main__":
    main()
