# SPDX-License-Identifier: Apache-2.0
import json

import sluice


class RangeSettings(sluice.Settings):
    path: str = sluice.setting("The file that lists the calls.")


class BlockRanges(sluice.Sink[RangeSettings]):
    """Takes 100 rows of a block, and then asks for 3 as records."""

    def note(self, way, record, end):
        with open(self.settings.path, "a") as file:
            print(json.dumps([way, record.offset, end, int(record.json()["n"]), repr((record.key, record.headers, record.format))]), file=file)

    def takes_blocks(self):
        return True

    def write_blocks(self, batch, result):
        rows = batch.blocks[0]
        assert rows.is_plain_row and rows.columns == ("n", "text")
        result.deliver_until(min(rows.offset + 100, rows.next_offset))
        self.note("block", rows.first_record(), result.accepted_next)
        result.decline_only(3)
        raise sluice.RecordError("record.invalid_payload", "this only declines the rows")

    def write(self, batch, result):
        self.note("records", batch.records[0], batch.records[-1].offset + 1)
        result.deliver_all()
