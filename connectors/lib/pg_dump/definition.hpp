// SPDX-License-Identifier: Apache-2.0
// The objects of a PostgreSQL database, as the action `move` passes them from a source to a sink.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// The first stage of a move that creates an object. A stage also creates what the earlier ones have left.
enum class Stage : std::uint8_t {
  kTables,   // before the rows
  kIndexes,  // after the snapshots, while changes may still arrive
  kSwitch,   // after the last change: whatever would reject, hide or alter the mirror's rows
};

// A column, a check, the primary key or an enum's label. The names are quoted.
struct Part {
  std::string kind = {};  // "column", "check", "key" or "label"
  std::string name = {};
  std::string text = {};  // a column's type, a constraint's definition, or a label's place
  std::string collation = {};
  std::string default_value = {};
  std::string generated = {};  // the whole clause
  bool not_null = false;
  bool has_custom_type = false;
};

struct Definition {
  std::string type = {};  // pg_dump's, or "OWNER", "FORCED ROW SECURITY", "SEQUENCE SET" or "EXTENSION ROWS"
  std::string key = {};   // the type and the name; unique in a database
  std::string sql = {};
  Stage stage = Stage::kTables;
  std::string object = {};      // the quoted name of a table or enum, or of a constraint's table
  std::string constraint = {};  // quoted
  std::string root = {};        // of a partition: the key of its partitioned table
  std::string indexed = {};     // the quoted name of an index's table
  Oid parent = 0;               // the table that a foreign key refers to, or its partition root; not in the JSON
  bool is_partitioned = false;
  bool lacks_row_security = false;
  bool has_forced_policy = false;  // a foreign key has a table whose owner cannot see all rows
  std::vector<Part> parts = {};
  // For a foreign key, it lists the values without a parent. For a sequence or an extension's rows, it has a row if `sql` is needed.
  std::string query = {};

  [[nodiscard]] static Definition from_json(JsonValue value);
  [[nodiscard]] std::string to_json() const;
  [[nodiscard]] const Part* part(std::string_view kind, std::string_view name) const;
};

// Runs pg_dump, and adds what only the catalog has. The order is pg_dump's. Sets the session's search path to none.
[[nodiscard]] std::vector<Definition> read_definitions(postgres::Connection& sql, const Context& context,
                                                       std::vector<std::string> excluded);

// Reads the members other than `type`, `key`, `sql` and `stage`. The search path must be empty.
void add_catalog_facts(postgres::Connection& sql, std::vector<Definition>& definitions);

// A condition on the row `c` of pg_class, which is true for the bookkeeping tables of a sink.
inline constexpr const char* kIsSinksTable = "c.relname ~ '^sluice_(offsets|tables|held|suspended|move|(reload|load)_.*)$'";

// A query for a JSON array of texts: the database's encoding, locale and settings, which a dump of its contents lacks.
inline constexpr const char* kDatabaseFacts = R"(
    SELECT json_agg(fact) FROM pg_database d, unnest(
      ARRAY['encoding ' || pg_encoding_to_char(encoding),
            'collation ' || coalesce(to_jsonb(d)->>'datlocale', to_jsonb(d)->>'daticulocale', replace(lower(datcollate), '-', ''))]
      || (SELECT setconfig FROM pg_db_role_setting WHERE setdatabase = d.oid AND setrole = 0)) fact
    WHERE datname = current_database())";

}  // namespace sluice::pg_dump
