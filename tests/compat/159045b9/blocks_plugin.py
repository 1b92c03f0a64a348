# SPDX-License-Identifier: Apache-2.0
"""A sink that takes the row blocks that release 159045b9 added."""
import json

import sluice


class BlocksSettings(sluice.Settings):
    file: str = sluice.setting("Gets a line for each block.")


class Blocks(sluice.Sink[BlocksSettings]):
    """Describes each block."""

    def takes_blocks(self):
        return True

    def write_blocks(self, batch, result):
        with open(self.settings.file, "a", encoding="utf-8") as file:
            for rows in batch:
                print(json.dumps([rows.offset, len(rows), rows.columns, json.loads(rows.first_record().payload)]), file=file)
        result.deliver_until(batch.blocks[-1].next_offset)

    def write(self, batch, result):
        raise sluice.FatalError("blocks.records", "the rows came as records")
