# SPDX-License-Identifier: Apache-2.0
"""Reads partitions at random speeds, and compares the rows that KeyLog chooses with the newest ones. The argument is the seed."""
import os
import random
import sys
import tempfile
from decimal import Decimal

from pyiceberg.io.pyarrow import PyArrowFileIO
from sluice_iceberg.key_log import KeyLog, Write, digest_of


def run(choose, folder, moves, loses_files):
    queues, newest, table, doubted, stored, io = [[], [], []], {}, {}, set(), "", PyArrowFileIO()
    for time_us in range(1, 3000):
        key = choose.randrange(1000)
        partition = choose.randrange(3) if choose.random() < moves else key % 3
        queues[partition].append((digest_of([choose.choice((key, str(key), Decimal(f"{key}.00")))]), Write(partition, time_us)))
        newest[digest_of([key])] = time_us
    while any(queues):
        batch = []
        for queue in choose.choices(queues, (10, 3, 1), k=2):
            batch += queue[:20]
            del queue[:20]
        if not batch:
            continue
        keys, writes = zip(*batch, strict=True)
        log = KeyLog(io, f"{folder}/", stored, "id")
        choice = log.choose(keys, writes)
        log.add(writes, choice.rows, range(3))
        assert not choice.has_tie and (loses_files or not choice.unknown)
        doubted.update(keys[number] for number in choice.unknown)
        table.update({key: writes[number].time_us for key, number in choice.rows.items()})
        stored = log.encode()
        live = KeyLog(io, f"{folder}/", stored, "id").paths
        for path in log.paths if loses_files and choose.random() < 0.05 else log.paths - live:
            if os.path.exists(path):
                os.remove(path)
        assert len(os.listdir(folder)) <= 16
    assert {key for key in newest if table[key] != newest[key]} <= doubted


for case in (0, False), (0.01, False), (1, False), (0.3, True):
    with tempfile.TemporaryDirectory() as directory:
        run(random.Random(sys.argv[1]), directory, *case)
