# SPDX-License-Identifier: Apache-2.0
"""A snapshot that is stored in row blocks gives readers the same records as one that is stored in records."""
import json
import random
import re
import shutil
import struct

from tests.compat.states.every_type import POSTGRES
from tests.servers.postgres.mirror_case import MirrorCase
from tests.support.command_line import main
from tests.support.seed import choose_seed

ROWS = 600
RECORDS_ONLY = "batching.max_records = 15"  # too few for a block
# What differs between any two runs. The text is JSON inside JSON.
TIMES_AND_POSITIONS = re.compile(r'((?:ts_ms|lsn|version|timestamp\w*)\\*": ?)\d+|\b[0-9a-f]{16}\b|(?<="end )\d+ \d+')
POSITION = re.compile(r'"commit_lsn":(\d+),"index":(\d+)')


def rows_in_blocks(directory):
    """Reads the entry headers of docs/internals/log-format.md."""
    total = 0
    for segment in directory.rglob("*.log"):
        data = segment.read_bytes()
        for magic in re.finditer(b"SLCE", data):
            count, flags = struct.unpack_from("<I14xH", data, magic.start() - 64 + 144)
            total += count if flags & 1 << 6 else 0
    return total


class BlockCases:
    """For both change sources. A subclass has `every_type`, `invalid_text`, `topic` and `index_step`."""

    def read(self, job, options, rows=ROWS):
        """Takes a new snapshot. Returns its records, and how many of them are stored in blocks."""
        shutil.rmtree(job.daemon.data, ignore_errors=True)
        job.capture_options = options
        job.daemon.deploy(job.source_key, job.files()[job.source_key])
        job.daemon.start()
        job.wait(lambda: job.topic_ends().get(f"db/{self.topic(job)}", 0) >= rows + 2, "the rows and both markers")
        lines = job.daemon.command("consume", f"db/{self.topic(job)}").split("\n")[:-1]
        self.assertEqual(job.daemon.stop(), 0)
        return [json.loads(line) for line in lines], rows_in_blocks(job.daemon.data)

    def comparable(self, job, records):
        """Checks the indexes, which start again whenever the server's position moves."""
        step = 1 if job.capture.get("snapshot_only") else self.index_step
        previous, texts = None, []
        for record in records:
            found = POSITION.search(record["payload"] or "")
            if found and previous and found[1] == previous[1]:
                self.assertEqual(int(found[2]), int(previous[2]) + step)
            previous = found
            parts = [record["offset"], record["key"], record["headers"], POSITION.sub("", record["payload"] or "")]
            texts.append(TIMES_AND_POSITIONS.sub(r"\1", json.dumps(parts)))
        return texts

    def check_every_type(self, key, **capture):
        chance = random.Random(choose_seed())
        job = self.every_type(key, chance)
        job.capture |= {"tables": ["items"], "mirror_protocol": 2, "full_schema": True, "exclude_columns": ["items.secret"],
                        "snapshot_chunk_rows": chance.randrange(250, 400), **capture}
        expected, stored = self.read(job, RECORDS_ONLY)
        self.assertEqual((len(expected), stored), (ROWS + 2, 0))
        found, stored = self.read(job, "")
        self.assertGreater(stored, ROWS / 4)
        for pair in zip(self.comparable(job, found), self.comparable(job, expected), strict=True):
            self.assertEqual(*pair)
            self.assertNotIn("hidden", pair[0])

    def test_first_copy_of_a_mirror(self):
        self.check_every_type(", PRIMARY KEY (id, name)")

    def test_first_copy_without_a_key(self):
        self.check_every_type("")

    def test_one_time_read(self):
        self.check_every_type(", PRIMARY KEY (id, name)", snapshot_only=True)

    def test_only_invalid_and_oversized_rows_are_left_out(self):
        job = self.invalid_text("CREATE TABLE items (id int PRIMARY KEY, v text); INSERT INTO items VALUES " +
                                ", ".join(f"({n}, repeat('x', {40000 if n == 70 else 1}))" for n in range(100)), row=30)
        job.capture["snapshot_only"] = True
        records, _ = self.read(job, 'max_record_bytes = "32KiB"', rows=98)
        self.assertEqual([json.loads(record["key"])["id"] for record in records if record["key"]], [n for n in range(100) if n not in (30, 70)])


def random_rows(columns, chance):
    """Rows of an id, a name, a secret, a text that is too long for a block once, and one of the SQL values of each column."""
    long_row = chance.randrange(ROWS - 50, ROWS)
    return ", ".join(f"""({n}, 'é"{n}', 'hidden', repeat('x', {300000 if n == long_row else n % 90}), """
                     f"{', '.join(chance.choice([*values, 'DEFAULT']) for values in columns)})" for n in range(ROWS))


class Blocks(BlockCases, MirrorCase):
    index_step = 2

    def topic(self, _job):
        return "public.items"

    def every_type(self, key, chance):
        columns = POSTGRES.columns | {'"a ""float"" é" float8': ("'NaN'", "'-Infinity'", "'-0'", "1e23"), "escapes text": (r"'\N'", r"'\'", "'null'"),
                                      "rare timestamptz": ("'infinity'", "'0044-03-15 BC'", "'12345-01-01'", "'2024-01-01'")}
        columns |= {f"typed{n} int": ("1",) for n in range(len(columns))}  # so that the COPY is binary
        return self.job(f"""{POSTGRES.preamble} CREATE TABLE items (id int, name text, secret text, body text, {", ".join(columns)} {key});
            ALTER TABLE items REPLICA IDENTITY FULL; INSERT INTO items VALUES {random_rows(columns.values(), chance)}""")

    def invalid_text(self, script, row):
        return self.job(rf"{script}; UPDATE items SET v = E'\xff' WHERE id = {row}", source_options="ENCODING SQL_ASCII LOCALE 'C'")

    def test_binary_copy_converts_the_servers_encoding(self):
        job = self.job("""CREATE TABLE items AS SELECT n, n AS m, v, to_json(v) AS a, to_jsonb(v) AS b, ARRAY[v] AS c
                          FROM generate_series(1, 100) n, chr(233) v""", source_options="ENCODING LATIN1 LOCALE 'C'")
        job.capture["snapshot_only"] = True
        records, _ = self.read(job, "", rows=100)
        self.assertEqual(json.loads(records[50]["payload"])["after"], {"n": 50, "m": 50, "v": "é", "a": '"é"', "b": '"é"', "c": "{é}"})


if __name__ == "__main__":
    main()
