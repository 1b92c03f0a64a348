#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""No code searches for the wording of Sluice's own messages, or takes the prefix of a connector's key as a flag (ADR 0101)."""
import re
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
FOLDERS = ("codec", "connectors", "core", "runtime", "sdk/include", "sdk/python", "sdk/src")
LITERAL = r"""(?:"((?:[^"\\\n]|\\.)*)"|'((?:[^'\\\n]|\\.)*)')"""
SEARCH = re.compile(rf"(?:\b(?:r?find|contains|includes|indexOf|(?:starts|ends)_?[wW]ith)\((?:fmt::format\()?|[=!]= ){LITERAL}"
                    rf"|(?:if|and|or) {LITERAL} (?:not )?in ")
PROSE = re.compile(r"[a-z]{2}\W? | [a-z]{2}")
KEY_PREFIX = re.compile(r'\bconnector(?:_key)?_?(?:\(\))?\.starts_?with\((?:"|k[A-Z])|starts_?with\("copy_')
SQL_TYPE = re.compile(r"time zone|varying|unsigned|double precision")
# Text of a server, a library or a file format that Sluice's source also contains.
FOREIGN = {
    "connectors/lib/aws/files.cpp": {"profile "},
    "connectors/lib/containers/odd_rows.cpp": {"Total "},
    "connectors/lib/cutover/translator.cpp": {"is distinct from"},
    "connectors/lib/pg_dump/dump_parser.cpp": {"SET default_"},
    "connectors/lib/postgres/compared_table.cpp": {"object array"},
    "connectors/lib/readers/container_line.cpp": {" stdout "},
    "connectors/sinks/clickhouse_sink/src/mirror_tables.cpp": {"allow_nullable_key "},
    "connectors/sinks/elasticsearch_sink/src/bulk_api.cpp": {"pipeline with id"},
    "connectors/sinks/influxdb_sink/src/influxdb_sink.cpp": {"type conflict"},
    "connectors/sinks/postgres_sink/src/suspended_objects.cpp": {"foreign key"},
    "connectors/sources/influxdb_source/src/query_api.cpp": {"file limit"},
    "core/base/error_codes.hpp": {"Code = "},
    "runtime/app/commands/copy/copy_job.cpp": {"only "},
    "runtime/app/commands/copy/input_files.cpp": {"<!doctype html"},
    "runtime/modules/connect/translation/read.cpp": {"export "},
    "runtime/pipeline/not_running.hpp": {"is not running"},  # from a node of an earlier release
    "sdk/src/http_outcome.cpp": {"400 The SSL certificate error", "400 No required SSL certificate was sent",
                                 "400 The plain HTTP request was sent to HTTPS port"},
}


def relevant_lines(path: Path) -> str:
    lines = map(str.strip, path.read_text(encoding="utf-8").splitlines())
    return "\n".join(line for line in lines if ('"' in line or "'" in line or "starts_with" in line) and not line.startswith(("//", "#")))


def own_wording(sources: dict[str, str]) -> set[tuple[str, str]]:
    """Returns each file and phrase where the file searches for a phrase that is part of another literal."""
    written = "\n".join("".join(parts) for text in sources.values() for parts in re.findall(LITERAL, SEARCH.sub("", text)))
    searched = {(name, "".join(parts)) for name, text in sources.items() for parts in SEARCH.findall(text)}
    return {(name, phrase) for name, phrase in searched
            if len(phrase) > 4 and PROSE.search(phrase) and not SQL_TYPE.search(phrase) and phrase in written}


class Wording(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        paths = (path.relative_to(ROOT) for folder in FOLDERS for path in (ROOT / folder).rglob("*"))
        cls.sources = {str(path): relevant_lines(ROOT / path) for path in paths
                       if path.suffix in (".cpp", ".hpp", ".py", ".js") and not {"tests", "node_modules"} & set(path.parts)}

    def test_a_search_is_found_in_each_language(self) -> None:
        for search in ('text.contains("is full")', 'reason == "is full"', "text.includes('is full')", 'if "is full" in text:'):
            self.assertEqual(own_wording({"a": 'fail("the disk is full")', "b": search}), {("b", "is full")})
            self.assertEqual(own_wording({"b": search}), set())

    def test_no_code_searches_for_a_message(self) -> None:
        found = sorted((name, phrase) for name, phrase in own_wording(self.sources) if phrase not in FOREIGN.get(name, ()))
        self.assertEqual(found, [], "give the message a code or a field; if the text is another program's, add it to FOREIGN")

    def test_no_key_prefix_is_a_flag(self) -> None:
        self.assertRegex('host_.connector_key().starts_with("job_")', KEY_PREFIX)
        self.assertEqual([name for name, text in self.sources.items() if KEY_PREFIX.search(text)], [], "pass a setting")


if __name__ == "__main__":
    unittest.main()
