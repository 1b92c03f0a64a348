// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/large_objects.hpp"

#include <vector>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>
#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::pg_dump {
namespace {

using postgres::Rows;

constexpr std::int64_t kLargeObjectPageBytes = 600'000;  // before base64
constexpr std::int64_t kLargeObjectPieceBytes = 100;     // for the other members of a piece

// Reads from offset $2 of object $1 on, until $3 bytes are used up. Each piece costs $4 bytes besides its data.
constexpr const char* kLargeObjectPage = R"(
    WITH RECURSIVE piece (id, start, space, data) AS (
      SELECT oid, start, $3::int, lo_get(oid, start, $3) FROM (
        SELECT oid, CASE WHEN oid = $1::oid THEN $2::bigint ELSE 0 END AS start FROM pg_largeobject_metadata
        WHERE oid >= $1 ORDER BY 1 LIMIT 1) first
      UNION ALL SELECT oid, 0, rest, lo_get(oid, 0, rest) FROM piece, greatest(space - length(data) - $4, 1) rest,
        LATERAL (SELECT oid FROM pg_largeobject_metadata WHERE oid > id ORDER BY 1 LIMIT 1) following
      WHERE length(data) < space AND space > 1)
    SELECT id, start, translate(encode(data, 'base64'), E'\n', ''), length(data), space FROM piece ORDER BY id)";

}  // namespace

std::string read_large_objects(postgres::Connection& sql, JsonValue from) {
  const Rows rows =
      sql.query(kLargeObjectPage, {std::to_string(from["id"].as_int64().value_or(0)), std::to_string(from["offset"].as_int64().value_or(0)),
                                   std::to_string(kLargeObjectPageBytes), std::to_string(kLargeObjectPieceBytes)});
  std::string page;
  JsonWriter json(page, JsonWriter::Text::kUnchecked);
  json.begin_object().key("pieces").begin_array();
  int unfinished = -1;
  for (int i = 0; i < rows.size(); ++i) {
    json.begin_object().key("id").raw(rows.view(i, 0)).key("offset").raw(rows.view(i, 1)).key("data").string(rows.view(i, 2)).end_object();
    const std::uint64_t space = rows.number(i, 4);
    if (rows.number(i, 3) == space || space == 1) unfinished = i;
  }
  json.end_array().key("next");
  if (unfinished < 0) {
    json.null();
  } else {
    json.begin_object().key("id").raw(rows.view(unfinished, 0));
    json.key("offset").number(rows.number(unfinished, 1) + rows.number(unfinished, 3)).end_object();
  }
  json.end_object();
  return page;
}

void write_large_objects(postgres::Connection& sql, MoveRecords& records, JsonValue pieces) {
  if (pieces.begin() == pieces.end()) return;
  records.create();
  const std::string state = fmt::format(
      "SELECT EXISTS (SELECT FROM {} WHERE kind = 'large_object' AND name = $1::oid::text) FROM pg_largeobject_metadata WHERE oid = $1",
      records.table());
  postgres::Pipeline pipeline(sql);
  for (const JsonValue piece : pieces) pipeline.add(state, {std::string(piece["id"].text())});
  const std::vector<Rows> states = pipeline.run();
  auto next_state = states.begin();
  for (const JsonValue piece : pieces) {
    const std::string id(piece["id"].text());
    const std::string offset(piece["offset"].text());
    const std::string data(piece["data"].text());
    const Rows& existing = *next_state++;
    if (!existing.empty() && !existing.flag(0, 0)) {
      const char* const same = "SELECT lo_get($1, $2, greatest(length(d), 1)) = d FROM decode($3, 'base64') d";
      if (sql.query(same, {id, offset, data}).flag(0, 0)) continue;
      compare::reject_request(
          fmt::format("the target has another large object with the OID {0}; remove it with SELECT lo_unlink({0})", id));
    }
    if (offset != "0") {
      pipeline.add("SELECT lo_put($1, $2, decode($3, 'base64'))", {id, offset, data});
      continue;
    }
    existing.empty() ? pipeline.add(records.set("large_object", id, "")) : pipeline.add("SELECT lo_unlink($1)", {id});
    pipeline.add("SELECT lo_from_bytea($1, decode($2, 'base64'))", {id, data});
  }
  pipeline.run();
}

}  // namespace sluice::pg_dump
