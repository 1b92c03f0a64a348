#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Style that matters, as a test: licence lines, file sizes, include rules, banned identifiers (each with its replacement).

Run it in the tree: python3 tests/unit/style/style_test.py [ROOT]. It prints every finding as file:line and exits 1 if there is one.
"""
import functools
import os
import re
import subprocess
import sys

ROOT = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else os.path.join(os.path.dirname(__file__), "..", "..", ".."))

# Who may include whom inside the tree: folder -> prefixes of what its files may include (its own folder is always allowed).
CORE = {
    "core/base": [],
    "core/backup": ["core/base", "core/entry", "core/storage", "core/log", "core/partition", "core/metadata", "core/node", "core/client"],
    "core/entry": ["core/base", "sluice/utf8.hpp", "sluice/blocks/mixed.hpp"],
    "core/storage": ["core/base"],
    "core/log": ["core/base", "core/entry", "core/storage"],
    "core/metadata": ["core/base", "core/entry"],
    "core/partition": ["core/base", "core/entry"],
    "core/vsr": ["core/base", "core/entry"],
    "core/bus": ["core/base", "core/entry", "core/vsr", "core/log"],
    "core/node": ["core/base", "core/entry", "core/storage", "core/log", "core/metadata", "core/partition", "core/vsr", "core/bus"],
    "core/client": ["core/base", "core/entry", "core/log", "core/metadata", "core/partition", "core/node", "core/bus"],
}
PURE_SDK = ["sluice/blocks/block.hpp", "sluice/blocks/builder.hpp", "sluice/blocks/expander.hpp", "sluice/blocks/mixed.hpp",
            "sluice/values/array_text.hpp", "sluice/values/bytes.hpp", "sluice/values/calendar.hpp", "sluice/values/numbers.hpp", "sluice/values/times.hpp",
            "sluice/abi/", "sluice/base64.hpp", "sluice/duration.hpp", "sluice/outcome_class.hpp", "sluice/retry.hpp", "sluice/size.hpp",
            "sluice/split_name.hpp", "sluice/utf8.hpp", "sluice/line_decoder.hpp", "sluice/gzip.hpp", "sluice/edit_distance.hpp",
            "sluice/os/file_descriptor.hpp", "sluice/http_request_head.hpp", "sluice/json_pointer.hpp", "sluice/time/rfc3339.hpp",
            "sluice/time/time_parser.hpp", "sluice/connector/lasting_set.hpp", "sluice/change/table.hpp", "sluice/change/postgres_oids.hpp",
            "sluice/change/column_options.hpp", "sluice/change/collections.hpp"]
HEADER_NAMES = "sluice/change/headers.hpp"
HTTP_SDK = ["sluice/http_client.hpp", "sluice/http_download.hpp", "sluice/http/url.hpp"]
CLIENT = ["core/client", "core/base", "core/entry/record.hpp", "core/entry/limits.hpp", "runtime/base"] + PURE_SDK
# Code behind the store interfaces sees the client's value types, but neither the client nor its adapter.
STORE_USER = [prefix for prefix in CLIENT if prefix != "core/client"] + [
    "core/client/types.hpp", "core/client/topic.hpp", "core/client/append_batch.hpp", "core/metadata/kafka_configs.hpp", "runtime/store/store.hpp",
    "runtime/config", "runtime/plugin", "runtime/plugin/isolation", "runtime/plugin/contract"]
TRANSFORM = ["core/base", "core/entry", "codec/value", "runtime/base", "runtime/changes", "runtime/transform"] + PURE_SDK
ABOVE_API = CLIENT + ["runtime/plugin", "runtime/changes", "runtime/transform", "runtime/config", "runtime/store", "runtime/store/native", "runtime/store/kafka",
                      "runtime/pipeline", "runtime/definitions", "runtime/api/http", "runtime/api/metrics",
                      "core/log", "core/storage", "core/node"]
# The error catalog lists the codes of every library.
APP = ABOVE_API + HTTP_SDK + ["sluice/change/fingerprint.hpp", "sluice/change/type.hpp", "sluice/values/storage.hpp",
                              "codec/value", "runtime/placement", "runtime/placement/cluster", "core/backup", "core/metadata/kafka_configs.hpp",
                              "core/partition/compacted_block.hpp", "core/partition/compacted_prefix.hpp", "core/partition/op.hpp",
                              "core/entry/entry.hpp", "core/entry/errc.hpp", "core/metadata/errc.hpp", "core/partition/errc.hpp", "core/bus/errc.hpp"]
MODULES = "runtime/modules/"
MODULE = APP + ["runtime/app"]
FORMATS = TRANSFORM + HTTP_SDK + ["codec/binary", HEADER_NAMES, "sluice/csv_parser.hpp", "sluice/csv_writer.hpp", "sdk/src/unavailable_value.hpp"]
# The parts of runtime/, lowest first. A part includes only parts before it.
RUNTIME_PARTS = ["base", "plugin", "changes", "transform", "config", "store", "pipeline", "definitions", "api", "placement", "app", "modules"]
CONNECTOR_PARTS = ["lib", "sources", "sinks"]
# A prefix does not cover a subfolder that has its own entry here.
INCLUDES = dict(CORE)
INCLUDES.update({
    "tests/simulation/storage": ["core/base", "core/storage"],
    "sdk": ["sluice/"],
    "codec/value": ["core/base", "core/entry/limits.hpp", "sdk/src/json_reader.hpp", "sdk/src/pure/json_plain.hpp", "sluice/json_document.hpp"] + PURE_SDK,
    "codec/binary": ["core/base", "core/entry/limits.hpp", "codec/value"] + PURE_SDK,
    "connectors/lib": ["sluice/", "connectors/lib/readers/avro/datum_reader.hpp"],
    "connectors/lib/readers/avro": ["codec/binary", "sluice/change/table.hpp"],  # ADR 34
    "connectors/lib/sqlite": ["sluice/", "connectors/lib", "sdk/examples/sqlite_mirror.hpp"],
    "connectors/sources": ["sluice/", "connectors/lib"],
    "connectors/sinks": ["sluice/", "connectors/lib"],
    "connectors/sinks/s3_sink": ["sluice/", "connectors/lib", "connectors/lib/readers/avro/datum_reader.hpp"],
    **dict.fromkeys(("connectors/sources/sqlite_source", "connectors/sinks/sqlite_sink"), ["sluice/", "connectors/lib", "connectors/lib/sqlite"]),
    "templates": ["sluice/"],
    "runtime/base": CLIENT,
    "runtime/plugin": CLIENT,
    "runtime/plugin/contract": CLIENT + ["runtime/plugin"],
    "runtime/plugin/isolation": CLIENT + ["runtime/plugin"],
    "runtime/plugin/host": CLIENT + ["runtime/plugin", "runtime/plugin/isolation"],
    "runtime/changes": ["core/base", "core/entry", "runtime/base", "sluice/abi/", HEADER_NAMES],
    # Steps and formats write headers, so they need their names.
    "runtime/transform": TRANSFORM + [HEADER_NAMES, "sdk/src/json_reader.hpp", "sdk/src/unavailable_value.hpp", "sdk/src/debezium_records.hpp", "sluice/csv_parser.hpp",
                                      "sdk/src/hidden_key.hpp",
                                      "sdk/src/pure/json_plain.hpp", "sluice/json_document.hpp",
                                      "sluice/csv_writer.hpp", "sluice/values/storage.hpp"],
    "runtime/transform/jq_worker": TRANSFORM,
    "runtime/config": CLIENT + ["codec/value", "runtime/transform"],
    "runtime/store": ["core/base", "core/client/types.hpp", "core/client/answer.hpp"],
    "runtime/store/native": CLIENT + ["runtime/store"],
    "runtime/store/kafka": CLIENT + ["runtime/config"],
    "runtime/pipeline": STORE_USER + ["codec/value", "runtime/changes", "runtime/transform", "core/metadata/errc.hpp", "runtime/store/kafka/names.hpp"],
    "runtime/definitions": STORE_USER + HTTP_SDK + ["runtime/pipeline", "runtime/store/definition_store.hpp"],
    "runtime/api/console": ["runtime/base"],
    "runtime/api/metrics": STORE_USER + ["runtime/pipeline"],
    "runtime/api/http": STORE_USER + HTTP_SDK + ["runtime/api/console", "runtime/pipeline", "runtime/api/metrics", "runtime/definitions",
                                                 "runtime/transform/chain.hpp", "runtime/changes/records.hpp"],
    "runtime/placement": STORE_USER + ["runtime/pipeline", "runtime/api/http", "runtime/api/metrics", "core/storage/posix_storage.hpp"],
    "runtime/placement/cluster": ABOVE_API + ["runtime/placement", "core/metadata", "core/bus"],
    "runtime/app": APP,
    # These entries say what a module may use outside runtime/modules. Its NEEDS says which other modules it may include.
    "runtime/modules/formats": FORMATS + ["runtime/app/module.hpp"],
    "runtime/modules/kafka_backend": MODULE,
    "runtime/modules/kafka_backend/store": CLIENT + ["runtime/store", "runtime/store/kafka", "runtime/config", "core/partition",
                                                     "core/metadata/errc.hpp", "core/metadata/kafka_configs.hpp"],
    "runtime/modules/mirror": MODULE,
    "runtime/modules/kafka_api": MODULE + ["core/entry", "core/metadata", "core/partition/gaps.hpp"],
    **dict.fromkeys((f"runtime/modules/kafka_api/{part}" for part in ("protocol", "broker", "groups", "handlers")),
                    CLIENT + ["core/entry", "core/metadata", "core/node/errc.hpp", "core/partition/gaps.hpp", "core/storage/io_queue.hpp",
                              "core/backup/coordinator_topic.hpp", "core/partition/errc.hpp", "core/partition/op.hpp", "runtime/api/http", "runtime/api/metrics", "runtime/store/kafka/names.hpp"]),
    "runtime/modules/registry": MODULE,
    "runtime/modules/registry/server": CLIENT + ["core/backup/schema_topic.hpp", "codec/value", "runtime/api/http", "runtime/transform",
                                                 "runtime/config/kafka_topics.hpp"],
    "runtime/modules/registry/schemas": TRANSFORM + ["codec/binary"],
    "runtime/modules/connect": MODULE,
    "runtime/modules/connect/rest": STORE_USER + ["runtime/pipeline", "runtime/definitions", "runtime/store/definition_store.hpp",
                                                  "runtime/store/kafka/names.hpp", "runtime/api/http", "sluice/http_client.hpp"],
    "runtime/modules/connect/smt": FORMATS,
    "runtime/modules/connect/translation": TRANSFORM + ["runtime/store/kafka/names.hpp", "sluice/http/url.hpp"],
    "runtime/modules/bench": MODULE + ["core/entry"],
})
ASIO_ALLOWED = ("core/bus", "core/node", "core/client", "runtime", "connectors", "sdk/src/listener", "tests")
DLL_ALLOWED = ("runtime/plugin", "connectors/lib/kafka", "connectors/lib/parquet", "runtime/modules/kafka_backend/store/rdkafka", "tests/abi",
               "runtime/transform/jq_worker", "connectors/lib/containers")
PURE = ("core/entry", "core/metadata", "core/partition", "core/vsr")
PURE_FORBIDDEN = {"thread", "mutex", "condition_variable", "fstream", "filesystem", "iostream", "random", "future", "fcntl.h", "unistd.h"}
# Inside core/, system calls on files live in core/storage alone.
FILE_CALLS_FORBIDDEN_HEADERS = {"fcntl.h", "unistd.h", "sys/stat.h", "fstream", "dirent.h", "sys/uio.h"}
FILE_CALLS_ALLOWED = ("core/storage",)

BANNED = [
    (re.compile(r"\bsleep_for\b|\busleep\s*\(|[^_]\bsleep\s*\("), ("core", "codec", "sdk", "runtime", "connectors", "tests/unit"), "wait on a condition, a timer or the injected clock"),
    (re.compile(r"\bdetached\b\s*\)|\.detach\(\)"), ("core", "codec", "sdk", "runtime", "connectors"), "a coroutine or thread has an owner that joins it"),
    (re.compile(r"(?<![_\w:.>])exit\s*\("), ("core", "codec", "runtime"), "_Exit after the log is closed: plugins may be loaded"),
    (re.compile(r"\bDISABLED_|\bGTEST_SKIP\b"), ("core", "codec", "sdk", "runtime", "connectors", "tests"), "a test runs or is deleted"),
    (re.compile(r"\b(TODO|FIXME|XXX)\b(?!\(connector-author\))"), ("core", "codec", "sdk", "runtime", "connectors", "tests"), "do it, or file an issue"),
    (re.compile(r"#include <(format|print)>"), ("core", "codec", "sdk", "runtime", "connectors", "tests"), "fmt: libstdc++ 12 has neither"),
    (re.compile(r"co_await .*\(\s*\{|co_await .*\[[^\]]*\]\s*[({]"), ("core", "codec", "runtime"), "name the argument first: gcc 12 double-frees it"),
    (re.compile(r"\b(Manager|Helper|Util)\b|(?<!pb::util::)\b\w+(Manager|Helper|Utils?)\b"), ("core", "codec", "sdk", "runtime", "connectors"), "name the class after its job"),
]
# Only these files spell the names of the change protocol's headers. A message or comment may mention one.
HEADER_NAME_FILES = ("sdk/include/" + HEADER_NAMES, "sdk/python/sluice/headers.py")
HEADER_NAME_USERS = ("runtime/changes", "runtime/transform", MODULES + "formats", MODULES + "connect/smt")  # of the folders of runtime/
# The OIDs of PostgreSQL's common types, as far as no other number looks like them.
POSTGRES_OID = re.compile(r"(?<![\w.'-])(1007|1009|1016|1042|1043|1082|1083|1114|1184|1186|1231|1266|1560|1562|1700|2950|3802)(?![\w.'])")
POSTGRES_OID_FILES = ("sdk/include/sluice/change/postgres_oids.hpp", "sdk/python/sluice/_postgres_types.py", "sdk/src/pure/postgres_types.cpp",
                      "connectors/lib/postgres/", "connectors/sources/postgres_", "connectors/sinks/postgres_")
PRODUCT = ("core/", "codec/", "sdk/", "runtime/", "connectors/", "templates/")
# They create Sluice's own tables, or create or name the user's.
TABLE_CREATORS = ("connectors/lib/postgres/private_table.cpp", "connectors/lib/mysql/private_table.cpp", "connectors/sinks/sqlite_sink/src/tables.cpp",
                  "sdk/", "templates/", "runtime/", "connectors/sinks/clickhouse_sink/", "connectors/sources/",
                  *(f"connectors/sinks/{sink}_sink/src/{name}.cpp" for sink in ("postgres", "mysql")
                    for name in ("schema_follower", "table_load", "table_load_publish")),
                  "connectors/sinks/postgres_sink/src/target_table.cpp", "connectors/sinks/postgres_sink/src/cures.cpp",
                  "connectors/sinks/mysql_sink/src/row_tables.cpp", "connectors/lib/postgres/cutover_columns.cpp")
# Signs of a second parser or planner: the pattern, an example, the files that may have it, and what to use instead.
SINGLE_HOMES = [
    (r'"eE"', 'text.find_first_of("eE")', ("connectors/sinks/mongodb_sink/src/document.cpp", "connectors/lib/readers/plan/spellings.cpp"),
     "values::split_number"),
    (r"year_month_day(?: \w+)?[({]std::chrono::year\(", "year_month_day day{std::chrono::year(y), m, d}",
     ("sdk/src/values/", "sdk/src/pure/retry.cpp", "connectors/sources/mysql_cdc_source/src/ddl/partitions.cpp"), "values::parse_moment"),
    (r'== "NULL"', 'item == "NULL"', ("sdk/src/values/", "sdk/python/sluice/mirror_conformance/", "connectors/lib/mysql/schema_reader.cpp",
                                      "sdk/python/sluice/_row_values.py",  # Python's reader of arrays
                                      "connectors/sources/postgres_cdc_source/src/catalog/partitions.cpp"), "values::ArrayScanner"),
    (r"enum class (Family|ColumnKind|ConnectKind)\b", "enum class Family {", (), "TypeKind"),
    (r"\b(drop_columns|rename_columns|add_columns)\(", "void rename_columns() {",
     ("sdk/src/mirror/plan/", "connectors/sinks/delta_sink/"), "mirror::plan"),  # delta-rs has a method of that name
    (r"\b(DebeziumTables|debezium_tables|MovedRow|moved_row|PartitionNotes)\b", '#include "moved_row.hpp"', (), "sluice/mirror/untracked.hpp"),
    (r"\b(inferred_type|type_of_value|type_for_field|has_fraction)\(|def infer_type\(value", "Type type_of_value(JsonValue value) {",
     ("runtime/modules/connect/smt/",), "values::infer_type"),
    (r"\b(DebeziumDdl|apply_described|widen_columns|widen_for_values|wider_columns|load_policy)\b", "void widen_columns() {", (), "sql::TablePlanner"),
    (r"\b(check_(dates|scales|reals|lengths|mysql_values)|rounds_(number|value)|fits_(integer|text|bytes)|survives_as)\(", "check_scales(table);",
     (), "sql::check_fit"),
    (r"(\.|->)(has_postgres_text|is_debezium|is_from_mysql|needs_value_check)\b(?!\(| =)", "if (change.is_from_mysql) return;",
     ("connectors/lib/rows/describer.cpp", "sdk/", "runtime/"), "rows::Description"),
    (r"(\.|->)source_columns\b", "describe_columns(change.source_columns);", ("connectors/lib/rows/describer.cpp", "sdk/"), "rows::Description"),
    (r"\b(PlainRows|RejectedEvents|write_direct|load_blocks)\b", "class PlainRows {", (), "sql::TransactionLoop"),
    (r"\b(CsvRows|CsvSurvey|CsvColumn|is_csv_offset|make_csv_decoder)\b", "class CsvRows {", (), "RowSplitter and ColumnSurvey"),
    (r'"CREATE (\w+ |\{\})?TABLE ', '"CREATE TABLE sluice_held"', TABLE_CREATORS, "create_private_table"),
]
LINES_MAX = 600
COLUMNS_MAX = 140


def tracked():
    out = subprocess.run(["git", "-C", ROOT, "ls-files", "-co", "--exclude-standard"], capture_output=True, text=True, check=True).stdout
    return sorted(set(out.splitlines()))


def folder_of(path):
    best = ""
    for folder in INCLUDES:
        if path.startswith(folder + "/") and len(folder) > len(best):
            best = folder
    return best


@functools.cache
def header_literal():
    with open(os.path.join(ROOT, HEADER_NAME_FILES[0]), encoding="utf-8") as file:
        names = re.findall(r'Header = "([^"]+)"', file.read())
    return re.compile(r"""(["'])(%s)\1""" % "|".join(map(re.escape, names)))


def check_change_protocol(path, lines, findings):
    if not path.startswith(PRODUCT) or "/tests/" in path or not path.endswith((".cpp", ".hpp", ".h", ".c", ".py")):
        return
    for number, line in enumerate(lines, 1):
        if line.lstrip().startswith(("//", "# ")):
            continue
        if (name := header_literal().search(line)) and path not in HEADER_NAME_FILES:
            findings.append((path, number, f"use the constant for {name.group(2)} in {HEADER_NAME_FILES[path.endswith('.py')]}"))
        if (oid := POSTGRES_OID.search(line)) and not path.startswith(POSTGRES_OID_FILES) and "style-allow" not in line:
            findings.append((path, number, f"{oid.group(1)} is a PostgreSQL OID: use the SDK's column types"))
        for pattern, _, homes, instead in SINGLE_HOMES:
            if (found := re.search(pattern, line)) and not path.startswith(homes):
                findings.append((path, number, f"{found.group(0)} repeats a shared part: use {instead}"))
        if HEADER_NAMES in line and path.startswith("runtime/") and folder_of(path) not in HEADER_NAME_USERS:
            findings.append((path, number, "ask runtime/changes about a record instead of reading its headers"))


def check_change_rules(findings):
    """Proves that each rule of check_change_protocol finds a violation, and accepts the same line in its place."""
    include = f"#include <{HEADER_NAMES}>"
    for line, wrong, right in [
            ('find("sluice.table");', "connectors/sinks/a/a.cpp", HEADER_NAME_FILES[0]),
            ('find("__debezium.oldkey");', "runtime/changes/a.cpp", "tests/a.cpp"),
            ("headers.get('postgres.columns')", "sdk/python/sluice/a.py", HEADER_NAME_FILES[1]),
            ("case 1700:", "runtime/transform/a.cpp", "connectors/sinks/postgres_sink/src/a.cpp"),
            ("TYPES = {1114: 'timestamp'}", "connectors/sinks/a/a.py", POSTGRES_OID_FILES[1]),
            *((example, "connectors/sinks/a/a.cpp", homes[0] + "a.cpp" if homes else "tests/a.cpp") for _, example, homes, _ in SINGLE_HOMES),
            (include, "runtime/pipeline/a.cpp", "runtime/changes/a.cpp"),
            ('fail("the header sluice.table is invalid, 17000 times");', None, "runtime/pipeline/a.cpp")]:
        for path, expected in [(wrong, 1), (right, 0)] if wrong else [(right, 0)]:
            found = []
            check_change_protocol(path, [line], found)
            if len(found) != expected:
                findings.append(("tests/unit/style/style_test.py", 1, f"{line!r} in {path} gives {len(found)} findings, not {expected}"))


def check_file(path, text, findings):
    lines = text.splitlines()
    check_change_protocol(path, lines, findings)
    is_code = path.endswith((".cpp", ".hpp", ".h", ".c"))
    is_script = path.endswith((".py", ".sh", ".cmake", "CMakeLists.txt")) or path == ".ci/run"
    if is_code or is_script:
        if not any("SPDX-License-Identifier: Apache-2.0" in line for line in lines[:2]):
            findings.append((path, 1, "first line must be the SPDX line"))
        if len(lines) > LINES_MAX:
            findings.append((path, len(lines), f"{len(lines)} lines, the limit is {LINES_MAX}: split the file by responsibility"))
    if not is_code:
        return
    folder = folder_of(path)
    allowed = INCLUDES.get(folder)
    for number, line in enumerate(lines, 1):
        if len(line) > COLUMNS_MAX and "http" not in line and 'R"' not in line:
            findings.append((path, number, f"longer than {COLUMNS_MAX} columns"))
        include = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
        if include:
            check_include(path, number, folder, allowed, include.group(2), findings)
        for pattern, folders, instead in BANNED:
            if path.startswith(tuple(f + "/" for f in folders)) and pattern.search(line) and "style-allow" not in line:
                findings.append((path, number, f"banned here: {pattern.search(line).group(0).strip()!r}; instead: {instead}"))


def check_include(path, number, folder, allowed, target, findings):
    ours = target.startswith(("core/", "codec/", "runtime/", "sdk/", "connectors/", "sluice/"))
    resolved = os.path.normpath(os.path.join(os.path.dirname(path), target)) if target.startswith("../") else target
    if module_of(resolved) and not path.startswith("tests/"):
        check_module_include(path, number, resolved, findings)
    elif ours and allowed is not None and "/tests/" not in path and not path.startswith("sdk/testing"):
        owner = folder_of(target)
        if owner != folder and not any(f"{target}/".startswith(prefix.rstrip("/") + "/") and len(prefix) >= len(owner) for prefix in allowed):
            findings.append((path, number, f"{folder} may not include {target}"))
    if target.startswith("tests/") and not path.startswith("tests/"):
        findings.append((path, number, "the product includes nothing of tests/"))
    if target.startswith("boost/asio") or target.startswith("boost/beast"):
        if not path.startswith(tuple(p + "/" for p in ASIO_ALLOWED)):
            findings.append((path, number, "Boost.Asio belongs in core/bus, node, client, runtime, connectors and sdk/src/listener only"))
    if target.startswith("curl/") and not path.startswith("sdk/src/curl/"):
        findings.append((path, number, "libcurl belongs in sdk/src/curl only: use sluice/http_client.hpp or sluice/http/url.hpp"))
    if target.startswith("boost/dll") and not path.startswith(tuple(p + "/" for p in DLL_ALLOWED)):
        findings.append((path, number, "Boost.DLL belongs in runtime/plugin only"))
    if target == "dlfcn.h" and not path.startswith(tuple(p + "/" for p in DLL_ALLOWED)):
        findings.append((path, number, "dlfcn.h belongs in runtime/plugin only"))
    if path.startswith(tuple(p + "/" for p in PURE)) and target in PURE_FORBIDDEN:
        findings.append((path, number, f"{target} in a pure folder: no threads, clocks, files"))
    if path.startswith("core/") and target in FILE_CALLS_FORBIDDEN_HEADERS and not path.startswith(tuple(p + "/" for p in FILE_CALLS_ALLOWED)):
        findings.append((path, number, f"{target}: inside core/, files are touched in core/storage only"))


@functools.cache
def modules_needed(name):
    """The modules that NEEDS names in the module's CMakeLists.txt."""
    with open(os.path.join(ROOT, MODULES, name, "CMakeLists.txt"), encoding="utf-8") as file:
        needs = re.search(r"\bNEEDS((?:\s+[a-z_]+)+)", file.read())
    return needs.group(1).split() if needs else []


def module_of(path):
    return path.split("/")[2] if path.startswith(MODULES) and path.count("/") > 2 else None


def check_module_include(path, number, target, findings):
    user, used = module_of(path), module_of(target)
    if user is None:
        findings.append((path, number, f"only a module may include {target}: add a hook to runtime/app/module.hpp"))
    elif used != user and used not in modules_needed(user):
        findings.append((path, number, f"the module {user} may not include {target}: its NEEDS lacks {used}"))


def check_modules(files, findings):
    """Checks each module's entry point and order, and proves that the include rules find a violation."""
    with open(os.path.join(ROOT, MODULES, "CMakeLists.txt"), encoding="utf-8") as file:
        order = re.search(r"foreach\(name ([^)]*)", file.read()).group(1).split()
    for name in sorted(set(filter(None, map(module_of, files)))):
        if name not in order or f"{MODULES}{name}/module.cpp" not in files:
            findings.append((MODULES + name, 1, f"a module needs a module.cpp, and an entry in {MODULES}CMakeLists.txt"))
        elif not set(modules_needed(name)) <= set(order[:order.index(name)]):
            findings.append((MODULES + name, 1, "a module may need only the modules before it"))
    for path, target, is_allowed in [
            ("runtime/app/a.cpp", MODULES + "mirror/a.hpp", False),
            ("runtime/config/a.cpp", "../modules/formats/a.hpp", False),
            ("connectors/lib/readers/avro/a.cpp", MODULES + "formats/a.hpp", False),
            ("codec/value/a.cpp", "runtime/base/a.hpp", False),
            (MODULES + "formats/a.cpp", MODULES + "registry/a.hpp", False),
            (MODULES + "mirror/a.cpp", MODULES + "formats/a.hpp", False),
            (MODULES + "registry/a.cpp", MODULES + "formats/a.hpp", True),
            (MODULES + "mirror/a.cpp", "runtime/app/module.hpp", True)]:
        found = []
        check_include(path, 1, folder_of(path), INCLUDES[folder_of(path)], target, found)
        if bool(found) == is_allowed:
            findings.append(("tests/unit/style/style_test.py", 1, f"including {target} in {path} gives {len(found)} findings"))


def check_layout(files, findings):
    for top, parts in ("runtime", RUNTIME_PARTS), ("connectors", CONNECTOR_PARTS):
        for name in sorted({path.split("/")[1] for path in files if path.startswith(top + "/") and path.count("/") > 1} - set(parts)):
            findings.append((f"{top}/{name}", 1, f"{top}/ has only these parts: {', '.join(parts)}"))
    for path in files:
        if path.startswith("runtime/") and path.endswith((".cpp", ".hpp")) and not folder_of(path):
            findings.append((path, 1, "its folder has no include rule"))
    for folder, allowed in INCLUDES.items():
        ranks = [RUNTIME_PARTS.index(path.split("/")[1]) for path in [folder, *allowed] if path.startswith("runtime/")]
        if folder.startswith("runtime/") and max(ranks) > ranks[0]:
            findings.append((folder, 1, f"its include rule allows runtime/{RUNTIME_PARTS[max(ranks)]}, a higher part"))


def main():
    findings = []
    files = tracked()
    check_change_rules(findings)
    check_layout(files, findings)
    check_modules(files, findings)
    for path in files:
        full = os.path.join(ROOT, path)
        if not os.path.isfile(full) or path.endswith((".png", ".bin")) or "/corpus/" in path:
            continue
        try:
            text = open(full, encoding="utf-8").read()
        except UnicodeDecodeError:
            continue
        check_file(path, text, findings)
    for path, number, message in findings:
        print(f"{path}:{number}: {message}")
    print(f"style: {len(files)} files, {len(findings)} findings")
    return 1 if findings else 0


if __name__ == "__main__":
    sys.exit(main())
