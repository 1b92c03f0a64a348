#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No bundled connector builds JSON by joining strings. C++ uses sluice::JsonWriter, and Python uses the json module."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
# Comments and character literals are matched so that a quote inside them starts no string.
CPP_TOKEN = re.compile(r'''//[^\n]*|R"(?P<tag>\w*)\((?P<raw>.*?)\)(?P=tag)"|"(?P<plain>(?:[^"\\\n]|\\.)*)"|'(?:[^'\\\n]|\\.)\'''', re.DOTALL)
PYTHON_TOKEN = re.compile(r'''#[^\n]*|""".*?"""|"(?P<plain>(?:[^"\\\n]|\\.)*)"|'(?P<raw>(?:[^'\\\n]|\\.)*)\'''', re.DOTALL)
# A literal that starts like JSON and names a member, or is a template of a bare object or array.
MEMBER = re.compile(r'(?:[\[\]{},]|%s)*"[^" ]*":')
LIST_TEMPLATE = re.compile(r"\[(?:\{\}|%s)\]|\{%s\}")
STRING = re.compile(r'"(?:[^"\\]|\\.)*"')
HOLE = re.compile(r'\{\{|%[sd]|"\{\w*\}"')
SEARCH = re.compile(r"\b(?:r?find|contains|(?:starts|ends)_?with|has_row_after)\($")
# A JSON string that is written next to its punctuation.
ENCODER = r"\b(?:append_json_string|quote_json|json_quoted?|json_of)\("
PUNCTUATION = r"""["'][\[\]{},:]+["']"""
JOINED = re.compile(rf"{ENCODER}[^;\n]*(?:\+=? |append\(|push_back\(){PUNCTUATION}|{PUNCTUATION} \+ (?:\w+::)?{ENCODER}"
                    rf"|append_item\(\w+, (?:\w+::)?{ENCODER}|{PUNCTUATION} \+ {PUNCTUATION}\.join\(")
# A square bracket that is appended on its own. A brace could also belong to a PostgreSQL array.
BRACKET = re.compile(r"""(?:\+=|push_back\()(?:[^;\n=]*[?:])? ?['"](?:\\n)?[\[\]](?:\\n)?['"]""")
EXCEPTIONS = {
    "lib/mongodb/document_table.cpp": "text to search for",
    "lib/parquet/block_reader.cpp": "text to search for",
    "lib/readers/container_line.cpp": "text to skip",
    "sinks/iceberg_sink/sluice_iceberg/stored_rows.py": "a PostgreSQL array",
    "sinks/influxdb_sink/src/source_point.cpp": "text to search for",
    "sinks/s3_sink/src/connect_value.cpp": "text to search for",
}


def is_fragment(text: str) -> bool:
    """Whether a literal is a template or an unfinished part of JSON."""
    if not MEMBER.match(text):
        return bool(LIST_TEMPLATE.fullmatch(text))
    bare = STRING.sub("", text)
    is_whole = text[0] in "{[" and bare.count("{") == bare.count("}") and bare.count("[") == bare.count("]")
    return not is_whole or bool(HOLE.search(text))


def literals(source: str, token: re.Pattern[str]) -> dict[int, str]:
    """Returns each string by its position. Adjacent literals are one string."""
    found: dict[int, str] = {}
    start = end = 0
    for match in token.finditer(source):
        if match["raw"] is None and match["plain"] is None:
            continue
        if not found or not source[end:match.start()].isspace():
            start = match.start()
        found[start] = found.get(start, "") + (match["raw"] or (match["plain"] or "").replace('\\"', '"'))
        end = match.end()
    return found


def joining_lines(source: str, token: re.Pattern[str]) -> list[int]:
    starts = [match.start() for pattern in (JOINED, BRACKET) for match in pattern.finditer(source)]
    starts += [start for start, text in literals(source, token).items()
               if is_fragment(text) and not SEARCH.search(source[max(start - 20, 0):start])]
    return sorted({source.count("\n", 0, start) + 1 for start in starts})


class JsonJoining(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        tokens = {".cpp": CPP_TOKEN, ".hpp": CPP_TOKEN, ".py": PYTHON_TOKEN}
        folder = ROOT / "connectors"
        paths = (path.relative_to(folder) for path in folder.rglob("*") if path.suffix in tokens)
        cls.lines = {str(path): joining_lines((folder / path).read_text(encoding="utf-8"), tokens[path.suffix])
                     for path in paths if "tests" not in path.parts and not path.stem.endswith("_test")}

    def test_the_common_ways_are_found(self) -> None:
        for code in ('out = R"({"id":)";', r'out += ",\"id\":";', 'fmt::format(R"({{"id":{}}})", id);', 'fmt::format(R"("{}":)", name);',
                     'fmt::format("[{}]", list);', "append_json_string(id, out += ':');", "out = '[' + quote_json(id);",
                     "append_item(list, cdc::json_quote(id));", "out += is_object ? '{' : '[';", r'text += "\n]\n";'):
            self.assertEqual(joining_lines(code, CPP_TOKEN), [1], code)
        for code in ("""f'{{"id": {id}}}'""", """'{"id":%s}' % id""", '"[" + ",".join(items) + "]"'):
            self.assertEqual(joining_lines(code, PYTHON_TOKEN), [1], code)

    def test_constants_and_searches_pass(self) -> None:
        for code in ('return R"({"a":{"b":[]},"c":{}})";', 'text.starts_with(R"({"id":)");', '// R"({"id":)"', "append_json_string(id, out);",
                     'return R"({"a":1,)" R"("b":2})";'):
            self.assertEqual(joining_lines(code, CPP_TOKEN), [], code)

    def test_no_connector_joins_json(self) -> None:
        found = sorted(f"connectors/{name}:{line}" for name, lines in self.lines.items() if name not in EXCEPTIONS for line in lines)
        self.assertEqual(found, [], "use sluice::JsonWriter or the json module; if that is impossible, add the file to EXCEPTIONS")

    def test_each_exception_is_needed(self) -> None:
        self.assertEqual([name for name in EXCEPTIONS if not self.lines.get(name)], [])


if __name__ == "__main__":
    unittest.main()
