// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/parquet/envelope.hpp"

namespace sluice::parquet {

bool is_change_envelope(JsonValue payload) {
  return payload["source"].kind() == JsonKind::kObject && payload["op"].exists() &&
         (payload["after"].exists() || payload["before"].exists());
}

void complete_envelope(Schema& schema, JsonValue event) {
  const ColumnId before = schema.member(kRoot, "before");
  const ColumnId after = schema.member(kRoot, "after");
  if (schema[before].origin == Origin::kInferred && schema[after].origin == Origin::kInferred) {
    schema.declare(before, schema.type_at(after), Origin::kInferred);
    schema.declare(after, schema.type_at(before), Origin::kInferred);
  }
  const JsonValue source = event["source"];
  const std::string_view connector = source["connector"].text();
  // Other databases have text in some of these.
  if (connector == "postgresql" || connector == "mysql" || connector == "mariadb") {
    const ColumnId parent = schema.member(kRoot, "source");
    const auto declare_if_null = [&](const char* name, TypeKind kind) {
      if (source[name].is_null() && schema[parent].type == TypeKind::kStruct)
        schema.declare(schema.member(parent, name), Type{.kind = kind}, Origin::kInferred);
    };
    for (const char* name : {"txId", "lsn", "xmin", "origin_lsn", "thread"}) declare_if_null(name, TypeKind::kInt64);
    for (const char* name : {"gtid", "query", "sequence"}) declare_if_null(name, TypeKind::kString);
    if (source["commit_lsn"].exists() && source["index"].exists())
      schema.declare(schema.member(kRoot, "unchanged"), "list<string>", Origin::kInferred);
  }
  if (event["transaction"].is_null()) {
    schema.declare(schema.member(kRoot, "transaction"), "struct<id:string,total_order:int64,data_collection_order:int64>",
                   Origin::kInferred);
  }
}

}  // namespace sluice::parquet
