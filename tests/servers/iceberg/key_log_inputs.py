# SPDX-License-Identifier: Apache-2.0
"""Reads partitions at random speeds, and compares the rows that KeyLog chooses with the newest ones. The argument is the seed."""
import os
import random
import sys
import tempfile
import zlib
from decimal import Decimal

from pyiceberg.io.pyarrow import PyArrowFileIO
from sluice_iceberg.key_log import KeyLog, Write, digest_of
from sluice_iceberg.key_routes import guess_routes


class CountingIO(PyArrowFileIO):
    read_bytes = 0

    def new_input(self, location):
        self.read_bytes += os.path.getsize(location)
        return super().new_input(location)


def routes_of(key):
    return guess_routes(b"%d" % int(key[0]), key, 3)


def home_of(key):
    return zlib.crc32(b"%d" % key) % 3


def run(choose, folder, moves, loses_files):
    queues, newest, table, doubted, stored, io = [[], [], []], {}, {}, set(), "", PyArrowFileIO()
    for time_us in range(1, 3000):
        key = choose.randrange(1000)
        partition = choose.randrange(3) if choose.random() < moves else home_of(key)
        queues[partition].append(([choose.choice((key, str(key), Decimal(f"{key}.00")))], Write(partition, time_us)))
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
        choice = log.choose(keys, writes, routes_of(keys[0]))
        log.add(writes, choice.rows, range(3))
        assert not choice.has_tie and ((loses_files and moves) or not choice.unknown)
        doubted.update(digest_of(keys[number]) for number in choice.unknown)
        table.update({key: writes[number].time_us for key, number in choice.rows.items()})
        stored = log.encode()
        live = KeyLog(io, f"{folder}/", stored, "id").paths
        for path in log.paths if loses_files and choose.random() < 0.05 else log.paths - live:
            if os.path.exists(path):
                os.remove(path)
        assert len(os.listdir(folder)) <= 16
    assert {key for key in newest if table[key] != newest[key]} <= doubted


def check_backlog(folder):
    """Partition 1 stays behind for 400 commits, and each key is read only by a few merges."""
    stored, io = "", CountingIO()
    for commit in range(400):
        keys = [[key] for key in range(commit * 200, commit * 200 + 200)]
        writes = [Write(home_of(key), key + (home_of(key) != 1) * 10**6) for key, in keys]
        log = KeyLog(io, f"{folder}/", stored, "id")
        log.add(writes, log.choose(keys, writes, routes_of(keys[0])).rows, range(3))
        stored = log.encode()
    assert io.read_bytes < 8 * sum(map(os.path.getsize, KeyLog(io, f"{folder}/", stored, "id").paths)), io.read_bytes


def check_route(*records):
    rows = [(key, zlib.crc32(record_key) % 9973) for record_key, key in records]
    for record in records:
        assert any(route.explains(rows) for route in guess_routes(*record, 9973)), record


check_route((b'{"b1":1,"%a":"1"}', ["1", 1]), ('{"b1":-2,"%a":"ü\\""}'.encode(), ['ü"', -2]))
check_route((b"a", ["a", 1]), (b'b"', ['b"', 2]))
check_route((b"00000000-0000-0000-0000-000000000000", [bytes(16)]), (b"ffffffff-ffff-ffff-ffff-ffffffffffff", [b"\xff" * 16]))
check_route((b'["1970-01-02","1970-01-01T00:00:10Z"]', [1, 10**7]), (b'["1970-01-01","1970-01-01T00:00:00.5Z"]', [0, 500000]))
check_route((bytes(8), [0]), (b"\xff" * 8, [-1]))
check_route((b"\0\0\0\0\2\2\2a", [1, "a"]), (b"\0\0\0\0\2\x80\1\4bc", [64, "bc"]))
with tempfile.TemporaryDirectory() as directory:
    check_backlog(directory)
for case in (0, False), (0, True), (0.001, False), (0.01, False), (0.01, True), (1, False), (0.3, True):
    with tempfile.TemporaryDirectory() as directory:
        run(random.Random(sys.argv[1]), directory, *case)
