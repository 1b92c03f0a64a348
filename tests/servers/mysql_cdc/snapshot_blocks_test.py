# SPDX-License-Identifier: Apache-2.0
"""A snapshot that is stored in row blocks gives readers the same records as one that is stored in records."""
from tests.servers.mysql_cdc.job import CaptureCase
from tests.servers.mysql_cdc.values_test import COLUMNS, VALUES
from tests.servers.postgres.snapshot_blocks_test import BlockCases, random_rows
from tests.support.command_line import main


class Blocks(BlockCases, CaptureCase):
    index_step = 1

    def topic(self, job):
        return f"{job.name}.items"

    def every_type(self, key, chance):
        columns = [[literal for literal, _ in values if len(literal) < 1000] for values in VALUES.values()]
        return self.job(f"""CREATE TABLE items (id INT, name VARCHAR(20), secret TEXT, body LONGTEXT, {COLUMNS} {key});
            SET sql_mode = ''; INSERT INTO items VALUES {random_rows(columns, chance)}""")

    def invalid_text(self, script, row):
        return self.job(f"{script}; UPDATE items SET v = _utf8mb4 X'eda080' WHERE id = {row}")


if __name__ == "__main__":
    main()
