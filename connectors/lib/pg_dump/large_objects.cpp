// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/large_objects.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>

namespace sluice::pg_dump {
namespace {

using postgres::Rows;

constexpr std::int64_t kLargeObjectPageBytes = 600'000;  // before base64
constexpr std::int64_t kLargeObjectPieceBytes = 100;     // for the other members of a piece

}  // namespace

std::string read_large_objects(postgres::Connection& sql, JsonValue from) {
  std::int64_t offset = from["offset"].as_int64().value_or(0);
  const Rows ids =
      sql.query("SELECT oid FROM pg_largeobject_metadata WHERE oid >= $1::bigint::oid ORDER BY 1 LIMIT $2",
                {std::to_string(from["id"].as_int64().value_or(0)), std::to_string((kLargeObjectPageBytes / kLargeObjectPieceBytes) + 1)});
  if (ids.empty() || ids.view(0, 0) != from["id"].text()) offset = 0;
  std::string pieces;
  std::string next = "null";
  std::int64_t left = kLargeObjectPageBytes;
  for (int i = 0; i < ids.size(); ++i, offset = 0) {
    if (left > 0) {
      const Rows piece = sql.query("SELECT length(d), translate(encode(d, 'base64'), E'\\n', '') FROM lo_get($1, $2, $3) d",
                                   {ids.text(i, 0), std::to_string(offset), std::to_string(left)});
      sql::append_item(pieces, fmt::format(R"({{"id":{},"offset":{},"data":"{}"}})", ids.view(i, 0), offset, piece.view(0, 1)), ",");
      const auto size = static_cast<std::int64_t>(piece.number(0, 0));
      offset += size;
      if (size < std::exchange(left, left - size - kLargeObjectPieceBytes)) continue;
    }
    next = fmt::format(R"({{"id":{},"offset":{}}})", ids.view(i, 0), offset);
    break;
  }
  return fmt::format(R"({{"pieces":[{}],"next":{}}})", pieces, next);
}

void write_large_objects(postgres::Connection& sql, MoveRecords& records, JsonValue pieces) {
  if (pieces.begin() == pieces.end()) return;
  records.create();
  const std::string state = fmt::format(
      "SELECT EXISTS (SELECT FROM {} WHERE kind = 'large_object' AND name = $1::oid::text) FROM pg_largeobject_metadata WHERE oid = $1",
      records.table());
  sql.query("BEGIN");
  for (const JsonValue piece : pieces) {
    const std::string id(piece["id"].text());
    const std::string offset(piece["offset"].text());
    const std::string data(piece["data"].text());
    const Rows existing = sql.query(state, {id});
    if (!existing.empty() && !existing.flag(0, 0)) {
      const char* const same = "SELECT lo_get($1, $2, greatest(length(d), 1)) = d FROM decode($3, 'base64') d";
      if (sql.query(same, {id, offset, data}).flag(0, 0)) continue;
      compare::reject_request(
          fmt::format("the target has another large object with the OID {0}; remove it with SELECT lo_unlink({0})", id));
    }
    if (offset != "0") {
      sql.query("SELECT lo_put($1, $2, decode($3, 'base64'))", {id, offset, data});
      continue;
    }
    existing.empty() ? sql.query(records.set("large_object", id, "")) : sql.query("SELECT lo_unlink($1)", {id});
    sql.query("SELECT lo_from_bytea($1, decode($2, 'base64'))", {id, data});
  }
  sql.query("COMMIT");
}

}  // namespace sluice::pg_dump
