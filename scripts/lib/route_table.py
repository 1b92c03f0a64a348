# SPDX-License-Identifier: Apache-2.0
"""Writes the route table of docs/reference/http.md from the OpenAPI files. With --check, fails if it is out of date instead."""
import json
import re
import sys
from collections import defaultdict
from pathlib import Path
from typing import Any

ROOT = Path(__file__).resolve().parents[2]
PAGE = ROOT / "docs/reference/http.md"
SECTION = re.compile(r"(?<=<!-- begin routes -->\n).*?(?=<!-- end routes -->)", re.DOTALL)
# Other tags follow these.
FIRST_TAGS = ("daemon", "connectors", "offsets", "dead letters", "definitions", "authoring", "topics", "records")

Json = dict[str, Any]


def merge(into: Json, part: Json) -> None:
    for name, value in part.items():
        if isinstance(value, dict):
            merge(into.setdefault(name, {}), value)
        else:
            into[name] = value


def table() -> str:
    document: Json = {}
    for part in sorted(ROOT.glob("runtime/api/http/openapi/*.json")):
        merge(document, json.loads(part.read_text(encoding="utf-8")))
    rows: dict[str, list[str]] = defaultdict(list, {tag: [] for tag in FIRST_TAGS})
    for path, operations in document["paths"].items():
        for method, operation in operations.items():
            rows[operation["tags"][0]].append(f"`{method.upper()} {path}`")
    lines = "".join(f"| {tag.capitalize()} | {', '.join(routes)} |\n" for tag, routes in rows.items() if routes)
    return f"\n| Subject | Routes |\n|---|---|\n{lines}\n"


def main() -> int:
    text = PAGE.read_text(encoding="utf-8")
    updated, found = SECTION.subn(lambda _: table(), text)
    if not found:
        sys.exit(f"{PAGE} lacks the comments 'begin routes' and 'end routes'")
    if sys.argv[1:] != ["--check"]:
        PAGE.write_text(updated, encoding="utf-8")
    elif updated != text:
        sys.exit(f"{PAGE} differs from the OpenAPI files; run scripts/update-docs")
    return 0


if __name__ == "__main__":
    sys.exit(main())
