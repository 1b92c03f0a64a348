# SPDX-License-Identifier: Apache-2.0
"""An interrupted copy of a database. The same command may resume or start over, but must end with the source's rows."""
from tests.compat.states import copy_samples
from tests.compat.states.copy_samples import ROWS
from tests.compat.states.postgres_mirror_samples import target_server


class Interrupted(copy_samples.KilledDatabase):
    """The target has all of `items` and a part of `numbers`."""

    file = "copy-snapshot.json.xz"

    def proceed(self):
        self.assertIn(int(self.sql("SELECT count(*) FROM numbers")), range(1, ROWS))
        self.start()
        self.finish()
        for rows in "numbers", "(SELECT id, c_text FROM items)", "(SELECT id, c_text FROM waiting)":
            self.assertEqual(target_server().digest(self.target, rows), self.source.server.digest("shop", rows), rows)
        self.assertEqual(list(self.copies.iterdir()), [])
        return {name: table | {"rows": table["rows"][-3:]} for name, table in self.described_tables().items()}
