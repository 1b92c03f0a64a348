# SPDX-License-Identifier: Apache-2.0
"""Orders the records of one key across the partitions of a topic, by their time in the log.

Each commit lists its keys in a Parquet file, which a table property names. The file is needed until every partition has passed its
records. A record is looked up only if it is behind another partition, and no Route shows that its key has stayed in its own.
"""
import dataclasses
import hashlib
import itertools
import json
import uuid
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Any, NamedTuple

import pyarrow as pa
import pyarrow.compute as pc
import pyarrow.parquet as pq
from pyiceberg.io import FileIO

from .key_routes import Route, text_of

_FILES_MAX = 16
_IDLE_COMMITS = 256  # how long a file waits for a partition without records
_SCHEMA = pa.schema([("key", pa.binary(16)), ("partition", pa.int32()), ("time_us", pa.int64())])


class Write(NamedTuple):
    partition: int  # ~N for a retried dead letter of partition N, whose original is no later than time_us
    time_us: int

    def rivals(self, later_read: "Write") -> bool:
        """Whether this write may be the newer one."""
        return self.time_us >= later_read.time_us and later_read.partition >= 0 and later_read.partition not in (self.partition, ~self.partition)

    def beats(self, later_read: "Write") -> bool:
        return self.rivals(later_read) and self.partition >= 0 and self.time_us > later_read.time_us


class _File(NamedTuple):
    name: str
    rows: int
    newest_us: int
    commit: int


@dataclasses.dataclass
class Choice:
    rows: dict[bytes, int]  # by key: the number of the row to write
    has_tie: bool = False
    unknown: list[int] = dataclasses.field(default_factory=list)  # the rows whose stored version, if there is one, may be newer


def digest_of(key: Iterable[Any]) -> bytes:
    return hashlib.blake2b(ascii([*map(text_of, key)]).encode(), digest_size=16).digest()


class KeyLog:
    """One version of the log. It deletes no file, because its commit can fail."""

    def __init__(self, io: FileIO, prefix: str, stored: str, form: str) -> None:
        """`stored` is a result of encode(), and any other text counts as empty. Keys are comparable while `form` stays the same."""
        self._io, self._prefix, self._form = io, prefix, form
        try:
            state = json.loads(stored)
            self._files = [_File(uuid.UUID(str(name)).hex, *map(int, numbers)) for name, *numbers in state["files"]]
            self._latest_us = {int(partition): int(time_us) for partition, time_us in state["latest_us"]}
            self._unlisted_us = int(state["unlisted_us"])  # of the newest write that no file has
            self._commits = int(state["commits"])
            self._routes = set(map(str, state["routes"]))  # each explains all writes after _unrouted_us; empty before the first
            self._unrouted_us = int(state["unrouted_us"])
            is_comparable = state["form"] == form
        except (ValueError, TypeError, KeyError, OverflowError):
            self._files, self._latest_us, self._unlisted_us, self._commits, is_comparable = [], {}, 0, 0, True
            self._forget_routes()
        self.paths = {self._path(file.name) for file in self._files}  # also of the files that it writes or forgets
        if not is_comparable:
            self._forget(self._files)
            self._forget_routes()

    def encode(self) -> str:
        return json.dumps({"form": self._form, "commits": self._commits, "latest_us": sorted(self._latest_us.items()),
                           "routes": sorted(self._routes), "unrouted_us": self._unrouted_us,
                           "unlisted_us": self._unlisted_us, "files": self._files}, separators=(",", ":"))

    def partitions(self) -> set[int]:
        return {partition for partition in self._latest_us if partition >= 0}

    def is_routed(self, write: Write) -> bool:
        """Whether one Route explains this write and all later ones. Call it after choose()."""
        return write.time_us > self._unrouted_us

    def choose(self, keys: Sequence[Sequence[Any]], writes: Sequence[Write], routes: Iterable[Route]) -> Choice:
        """Finds the newest row of each key, unless the table has a newer one. The rows are in the order of their arrival."""
        self._check_routes(keys, writes, routes)
        choice, ties = Choice({}), set()
        for number, (key, write) in enumerate(zip(map(digest_of, keys), writes, strict=True)):
            last = writes[choice.rows.get(key, number)]
            if not last.beats(write):
                choice.rows[key] = number
                if last.rivals(write):
                    ties.add(key)
        ahead_us = {own: max((time_us for other, time_us in self._latest_us.items() if own not in (other, ~other)), default=-1)
                    for own in {write.partition for write in writes} if own >= 0}
        late = {key: write for key, number in choice.rows.items()
                if (write := writes[number]).time_us <= self._unrouted_us and write.time_us <= ahead_us.get(write.partition, -1)}
        for key, stored in self._find(late) if late else ():
            if stored.beats(late[key]):
                choice.rows.pop(key, None)
            elif stored.rivals(late[key]):
                ties.add(key)
        choice.has_tie = any(key in choice.rows for key in ties)
        choice.unknown = [choice.rows[key] for key, write in late.items() if write.time_us <= self._unlisted_us and key in choice.rows]
        return choice

    def add(self, writes: Sequence[Write], rows: dict[bytes, int] | None, partitions: Collection[int]) -> None:
        """`rows` is from choose(), or None if the topic has one partition."""
        self._commits += 1
        for partition, time_us in writes:
            self._latest_us[partition] = max(self._latest_us.get(partition, 0), time_us)
        if rows is None:
            self._unlisted_us = max(self._latest_us.values(), default=0)
            self._forget_routes()
            return
        active = {write.partition for write in writes if write.partition >= 0}
        all_us, active_us = (min((self._latest_us.get(each, 0) for each in group), default=0) for group in (partitions, active))
        self._forget([file for file in self._files if file.newest_us < (active_us if self._commits - file.commit > _IDLE_COMMITS else all_us)])
        if rows:
            numbers, times_us = zip(*(writes[number] for number in rows.values()), strict=True)
            name = self._write([pa.record_batch([list(rows), list(numbers), list(times_us)], schema=_SCHEMA)])
            self._files.append(_File(name, len(rows), max(times_us), self._commits))
        if len(self._files) > _FILES_MAX:
            self._merge_similar_files()

    def _check_routes(self, keys: Sequence[Sequence[Any]], writes: Sequence[Write], routes: Iterable[Route]) -> None:
        rows = [(key, max(partition, ~partition)) for key, (partition, time_us) in zip(keys, writes, strict=True) if time_us > self._unrouted_us]
        if rows:
            self._routes = {route.name() for route in routes if (not self._routes or route.name() in self._routes) and route.explains(rows)}
            if not self._routes:
                self._forget_routes(max(write.time_us for write in writes))

    def _forget_routes(self, time_us: int = -1) -> None:
        """Later writes may follow another route, as when the topic has gained partitions."""
        self._routes, self._unrouted_us = set(), max([time_us, *self._latest_us.values()])

    def _merge_similar_files(self) -> None:
        """A key's file grows by a factor with each merge, so the key is copied only a few times."""
        pairs = itertools.pairwise(sorted(self._files, key=lambda file: file.rows))
        small, large = pair = min(pairs, key=lambda pair: max(pair[1].rows / max(pair[0].rows, 1), 2))
        name = self._write(batch for file in pair for batch in self._read(file))
        merged = _File(name, small.rows + large.rows, max(small.newest_us, large.newest_us), max(small.commit, large.commit))
        self._files = [*(file for file in self._files if file not in pair), merged]

    def _find(self, late: dict[bytes, Write]) -> Iterator[tuple[bytes, Write]]:
        wanted, oldest_us = pa.array(list(late), pa.binary(16)), min(write.time_us for write in late.values())
        for batch in (batch for file in self._files if file.newest_us >= oldest_us for batch in self._read(file)):
            found = batch.filter(pc.is_in(batch["key"], wanted))
            for key, partition, time_us in zip(*found.to_pydict().values(), strict=True):
                yield key, Write(partition, time_us)

    def _path(self, name: str) -> str:
        return f"{self._prefix}{name}.parquet"

    def _forget(self, files: Sequence[_File]) -> None:
        self._unlisted_us = max([self._unlisted_us, *(file.newest_us for file in files)])
        self._files = [file for file in self._files if file not in files]

    def _read(self, file: _File) -> Iterator[pa.RecordBatch]:
        try:
            with self._io.new_input(self._path(file.name)).open() as stream:
                yield from pq.ParquetFile(stream, pre_buffer=False).iter_batches(1 << 18, use_threads=False)
        except (FileNotFoundError, pa.ArrowInvalid):  # another engine takes it for an orphan file
            self._forget([file])

    def _write(self, batches: Iterable[pa.RecordBatch]) -> str:
        name = uuid.uuid4().hex
        self.paths.add(self._path(name))
        with self._io.new_output(self._path(name)).create(overwrite=True) as stream, pq.ParquetWriter(stream, _SCHEMA, use_dictionary=["partition"]) as writer:
            for batch in batches:
                writer.write_batch(batch)
        return name
