# SPDX-License-Identifier: Apache-2.0
"""Writes .xls workbooks for tests from their records, for the records and the faults that xlwt cannot write."""
import struct
from collections.abc import Iterable, Mapping

END_OF_CHAIN, FREE = 0xFFFFFFFE, 0xFFFFFFFF
WORKSHEET, CHART, MACROS = 0x10, 0x20, 0x40
CONTINUE = 0x3C


def record(kind: int, form: str = "", *fields: object, tail: bytes = b"") -> bytes:
    body = struct.pack(f"<{form}", *fields) + tail
    return struct.pack("<HH", kind, len(body)) + body


def section(records: bytes, kind: int = WORKSHEET, version: int = 8) -> bytes:
    return record(0x809, "HH12x", 0x600 if version == 8 else 0x500, kind) + records + record(0x0A)


def text(value: str | bytes, length: str = "H") -> bytes:
    """A str is a string of version 8, and bytes are one of an earlier version."""
    if isinstance(value, bytes):
        return struct.pack(f"<{length}", len(value)) + value
    units = value.encode("utf-16-le", "surrogatepass")
    return struct.pack(f"<{length}B", len(units) // 2, 1) + units


def cell(row: int, column: int, value: object) -> bytes:
    if isinstance(value, str | bytes):
        return record(0x204, "3H", row, column, 0, tail=text(value))
    return record(0x203, "3Hd", row, column, 0, value)


def cells(rows: Iterable[Iterable[object]]) -> bytes:
    return b"".join(cell(y, x, value) for y, row in enumerate(rows) for x, value in enumerate(row) if value is not None)


def formula(row: int, column: int, result: float | tuple[int, int], style: int = 0, tokens: bytes = b"\x1e\1\0") -> bytes:
    """A result that is no number is its kind and its code."""
    stored = struct.pack("<BxB3xH", *result, 0xFFFF) if isinstance(result, tuple) else struct.pack("<d", result)
    return record(0x06, "3H8s6xH", row, column, style, stored, len(tokens), tail=tokens)


def declared_table(name: str, rows: tuple[int, int], columns: tuple[int, int], totals: int) -> bytes:
    place = struct.pack("<4H", *rows, *columns)
    return record(0x872, "HH8sH5xH6x8s4I48x", 0x872, 1, place, 5, 1, place, 0, 1, 1, totals, tail=text(name))


def stream(sheets: Mapping[str | bytes, bytes], settings: bytes = b"", version: int = 8) -> bytes:
    """`sheets` has whole sections. Style 0 is a number, and style 1 a date."""
    styles = b"".join(record(0xE0, "HH16x", 0, number) for number in (0, 14))

    def head(start: int) -> bytes:
        entries = b""
        for name, content in sheets.items():
            entries += record(0x85, "IBB", start, 0, {WORKSHEET: 0, MACROS: 1, CHART: 2}[content[6]], tail=text(name, "B"))
            start += len(content)
        return section(settings + styles + entries, 5, version)

    return head(len(head(0))) + b"".join(sheets.values())


def compound(streams: Mapping[str, bytes], shift: int = 9) -> bytes:
    """An OLE compound file. Its table of sectors comes first, then the directory, and the streams last."""
    sector = 1 << shift

    def entry(name: str, kind: int, sibling: int, child: int, start: int, size: int) -> bytes:
        return struct.pack("<64sHBBIII36xIQ", name.encode("utf-16-le"), 2 * len(name) + 2, kind, 1, FREE, sibling, child, start, size)

    def padded(content: bytes, unit: int, filler: bytes = b"\0") -> bytes:
        return content + filler * (-len(content) % unit)

    def allocate(table: list[int], content: bytes, unit: int) -> int:
        start, count = len(table), -(-len(content) // unit)
        table += [*range(start + 1, start + count), END_OF_CHAIN][:count]
        return start if count else END_OF_CHAIN

    def packed(table: list[int]) -> bytes:
        return padded(struct.pack(f"<{len(table)}I", *table), sector, b"\xff")

    small = {name: content for name, content in streams.items() if len(content) < 4096}
    large = {name: content for name, content in streams.items() if name not in small}
    links: list[int] = []
    starts = {name: allocate(links, content, 64) for name, content in small.items()}
    pool = b"".join(padded(content, 64) for content in small.values())
    parts = [bytes(128 * (len(streams) + 1)), packed(links), pool, *large.values()]
    table_sectors = sum(len(padded(part, sector)) for part in parts) // sector // (sector // 4 - 1) + 1
    table = [0xFFFFFFFD] * table_sectors
    directory_start, links_start, pool_start, *others = (allocate(table, part, sector) for part in parts)
    starts |= dict(zip(large, others, strict=True))
    parts[0] = entry("Root Entry", 5, FREE, 1, pool_start, len(pool)) + b"".join(
        entry(name, 2, n + 1 if n < len(streams) else FREE, FREE, starts[name], len(content))
        for n, (name, content) in enumerate(streams.items(), 1))
    header = struct.pack("<8s16x5H10x8I109I", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1", 0x3E, 3 if shift == 9 else 4, 0xFFFE, shift, 6, table_sectors,
                         directory_start, 0, 4096, links_start, len(parts[1]) // sector, END_OF_CHAIN, 0,
                         *range(table_sectors), *[FREE] * (109 - table_sectors))
    return b"".join(padded(part, sector) for part in (header, packed(table), *parts))


def book(records: bytes, settings: bytes = b"", version: int = 8) -> bytes:
    """A workbook with one sheet."""
    content = stream({"s" if version == 8 else b"s": section(records, version=version)}, settings, version)
    return compound({"Workbook" if version == 8 else "Book": content})
