#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates runtime/modules/kafka_api/protocol/messages from the message schemas in Kafka's client library.

Usage: scripts/kafka-messages.py [--check] KAFKA_CLIENTS_JAR
tests/servers/kafka/install.sh installs the jar. With --check, the script changes nothing and fails if a file is out of date.
"""

import argparse
import json
import re
import sys
import zipfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

OUTPUT = Path(__file__).resolve().parent.parent / "runtime/modules/kafka_api/protocol/messages"

# The versions that the listener advertises.
APIS = {
    "AddOffsetsToTxn": (0, 3),
    "AddPartitionsToTxn": (0, 3),
    "AlterConfigs": (0, 2),
    "ApiVersions": (0, 4),
    "ConsumerGroupHeartbeat": (0, 1),
    "CreatePartitions": (0, 3),
    "CreateTopics": (2, 7),
    "DeleteGroups": (0, 2),
    "DeleteRecords": (0, 2),
    "DeleteTopics": (1, 6),
    "DescribeAcls": (1, 3),
    "DescribeClientQuotas": (0, 1),
    "DescribeCluster": (0, 2),
    "DescribeConfigs": (1, 4),
    "DescribeDelegationToken": (1, 3),
    "DescribeGroups": (0, 6),
    "DescribeLogDirs": (1, 4),
    "DescribeProducers": (0, 0),
    "DescribeQuorum": (0, 2),
    "DescribeTopicPartitions": (0, 0),
    "DescribeTransactions": (0, 0),
    "DescribeUserScramCredentials": (0, 0),
    "EndTxn": (0, 3),
    "Fetch": (4, 12),
    "FindCoordinator": (0, 3),
    "Heartbeat": (0, 4),
    "IncrementalAlterConfigs": (0, 1),
    "InitProducerId": (0, 4),
    "JoinGroup": (0, 9),
    "LeaveGroup": (0, 4),
    "ListConfigResources": (0, 1),
    "ListGroups": (0, 5),
    "ListOffsets": (1, 10),
    "ListPartitionReassignments": (0, 0),
    "ListTransactions": (0, 2),
    "Metadata": (0, 12),
    "OffsetCommit": (2, 8),
    "OffsetDelete": (0, 0),
    "OffsetFetch": (1, 7),
    "OffsetForLeaderEpoch": (2, 4),
    "Produce": (3, 9),
    "SaslAuthenticate": (0, 2),
    "SaslHandshake": (0, 1),
    "SyncGroup": (0, 5),
    "TxnOffsetCommit": (0, 3),
}
# Requests about features that Sluice lacks, which go to messages/absent/. A value names the response field that is always empty or null.
# Its structure is not generated.
ABSENT = {
    "ConsumerGroupHeartbeat": "Assignment",
    "DescribeAcls": "Resources",
    "DescribeClientQuotas": "Entries",
    "DescribeDelegationToken": "Tokens",
    "DescribeUserScramCredentials": None,
    "ListPartitionReassignments": "Topics",
}
SCALARS = {
    "bool": "bool",
    "int8": "std::int8_t",
    "int16": "std::int16_t",
    "uint16": "std::uint16_t",
    "int32": "std::int32_t",
    "int64": "std::int64_t",
    "string": "std::string",
    "bytes": "ByteVector",
    "records": "Bytes",
    "uuid": "Uuid",
}
NEVER = 32767
Schema = dict[str, Any]


@dataclass(frozen=True)
class Versions:
    first: int
    last: int

    @staticmethod
    def parse(text: str) -> "Versions":
        if text == "none":
            return Versions(NEVER, -1)
        if text.endswith("+"):
            return Versions(int(text[:-1]), NEVER)
        first, _, last = text.partition("-")
        return Versions(int(first), int(last or first))

    def __and__(self, other: "Versions") -> "Versions":
        return Versions(max(self.first, other.first), min(self.last, other.last))

    def __bool__(self) -> bool:
        return self.first <= self.last


def snake_case(name: str) -> str:
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])", "_", name).lower()


def declaration(field: Schema, nullable: bool) -> str:
    element = field["type"].removeprefix("[]")
    kind = SCALARS.get(element, element)
    if field["type"].startswith("[]"):
        kind = f"std::vector<{kind}>"
    name = snake_case(field["name"])
    if nullable:
        return f"std::optional<{kind}> {name}{{}};"
    if kind == "std::int16_t" and name.endswith("error_code"):
        return f"ErrorCode {name}{{}};"
    default = str(field.get("default", "")).lower()
    if default and (kind == "bool" or kind.startswith("std::int")):
        return f"{kind} {name} = {'INT32_MIN' if default == '-2147483648' else default};"
    return f"{kind} {name}{{}};"


def structure(name: str, fields: list[Schema], versions: Versions, head: list[str]) -> list[str]:
    nested: list[str] = []
    members: list[str] = []
    visits: list[str] = []
    for field in fields:
        present = Versions.parse(field["versions"]) & versions
        if not present or "tag" in field:
            continue
        if "fields" in field:
            nested += structure(field["type"].removeprefix("[]"), field["fields"], versions, [])
        nullable = bool(Versions.parse(field.get("nullableVersions", "none")) & present)
        members.append(declaration(field, nullable))
        limits = [f"version >= {present.first}"] * (present.first > versions.first)
        limits += [f"version <= {present.last}"] * (present.last < versions.last)
        condition = f"if ({' && '.join(limits)}) " if limits else ""
        visits.append(f"  {condition}visit(self.{snake_case(field['name'])});")
    version = "version" if any(line.startswith("  if") for line in visits) else "/*version*/"
    parameters = "Visit& visit, Self& self" if visits else "Visit& /*visit*/, Self& /*self*/"
    function = ["template <typename Visit, typename Self>", f"static void fields({parameters}, std::int16_t {version}) {{", *visits, "}"]
    body = [*head, *nested, *members, "", *function]
    return [f"struct {name} {{", *(f"  {line}" if line else "" for line in body), "};"]


def common_structures(message: Schema, versions: Versions) -> list[str]:
    def used_by(fields: list[Schema]) -> list[Schema]:
        """The common structures that the fields need, each after those that it needs itself."""
        text = json.dumps(fields)
        direct = [common for common in message.get("commonStructs", []) if f'{common["name"]}"' in text]
        return [each for common in direct for each in (*used_by(common["fields"]), common)]

    used = {common["name"]: common["fields"] for common in used_by(message["fields"])}
    return [line for name, fields in used.items() for line in structure(name, fields, versions, [])]


def header(jar: zipfile.ZipFile, api: str) -> str:
    def load(kind: str) -> Schema:
        text = jar.read(f"common/message/{api}{kind}.json").decode()
        schema: Schema = json.loads(re.sub(r"^\s*//.*$", "", text, flags=re.MULTILINE))
        return schema

    request, response = load("Request"), load("Response")
    for field in response["fields"]:
        if field["name"] == ABSENT.get(api):
            field["type"] = re.sub(r"\w+", "Nothing", field["type"])
            del field["fields"]
    versions = Versions(*APIS[api])
    flexible = Versions.parse(request["flexibleVersions"]).first
    info = f'static constexpr Api kApi{{"{api}", {request["apiKey"]}, {versions.first}, {versions.last}, {flexible}}};'
    head = [info, f"using Response = {api}Response;", *common_structures(request, versions)]
    lines = [
        "// SPDX-License-Identifier: Apache-2.0",
        "// Generated by scripts/kafka-messages.py from the message schemas of Apache Kafka. Do not edit.",
        "#pragma once",
        "",
        '#include "runtime/modules/kafka_api/protocol/types.hpp"',
        "",
        "// clang-format off",
        "namespace sluice::kafka_api {",
        "",
        *structure(f"{api}Response", response["fields"], versions, common_structures(response, versions)),
        "",
        *structure(f"{api}Request", request["fields"], versions, head),
        "",
        "}  // namespace sluice::kafka_api",
    ]
    return "\n".join(lines) + "\n"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true")
    parser.add_argument("jar", type=Path)
    arguments = parser.parse_args()
    with zipfile.ZipFile(arguments.jar) as jar:
        files = {OUTPUT / ("absent" if api in ABSENT else "") / f"{snake_case(api)}.hpp": header(jar, api) for api in APIS}
    stale = [path for path, text in files.items() if not path.exists() or path.read_text() != text]
    for path in stale:
        print(f"{path} {'is out of date' if arguments.check else 'written'}")
        if not arguments.check:
            path.write_text(files[path])
    return 1 if stale and arguments.check else 0


if __name__ == "__main__":
    sys.exit(main())
