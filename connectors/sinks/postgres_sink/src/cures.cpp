// SPDX-License-Identifier: Apache-2.0
#include "cures.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

std::string if_relaxed(std::string_view statement) {
  return fmt::format("If the source no longer has this constraint, run {} on the target.", statement);
}

// The error names a partition, where an inherited constraint cannot be dropped, so `table` takes precedence.
std::string constraint_cure(const SqlError& error, const std::string& table, const std::string& user) {
  const SqlError::Object& object = error.object();
  const std::string& state = error.sqlstate();
  const std::string named_table = quote(object.schema) + '.' + quote(object.table);
  const std::string constraint = quote(object.constraint);
  if (!object.type.empty()) {
    return if_relaxed(fmt::format("ALTER DOMAIN {}.{} DROP {}", quote(object.schema), quote(object.type),
                                  state == "23502" ? "NOT NULL" : "CONSTRAINT " + constraint));
  }
  if (object.table.empty() || object.table.starts_with("sluice_")) return "";
  if (state == "23502") return if_relaxed(fmt::format("ALTER TABLE {} ALTER {} DROP NOT NULL", table, quote(object.column)));
  if (state == "23514" && object.constraint.empty()) {
    return fmt::format(
        "Create the source's partition for this row, or run CREATE TABLE {}.{} PARTITION OF {} DEFAULT on the target for all such rows.",
        quote(object.schema), quote(object.table + "_default"), named_table);
  }
  if (state == "23514") return if_relaxed(fmt::format("ALTER TABLE {} DROP CONSTRAINT {}", table, constraint));
  const std::string drop = fmt::format("ALTER TABLE {} DROP CONSTRAINT {}", named_table, constraint);
  if (state == "23503") {
    return fmt::format(
        "The other table of the foreign key may be behind or held, or not be mirrored. To turn foreign keys off for the sink, run GRANT "
        "SET "
        "ON PARAMETER session_replication_role TO {} on the target and restart the connector. {}",
        user, if_relaxed(drop));
  }
  if (state == "23P01") return if_relaxed(drop);
  if (state != "23505" || object.constraint.ends_with("_pkey")) return "";
  return if_relaxed(fmt::format("ALTER TABLE {} DROP CONSTRAINT IF EXISTS {}; DROP INDEX IF EXISTS {}.{}", named_table, constraint,
                                quote(object.schema), constraint));
}

// The server has no error fields for the type and the label.
std::string enum_cure(std::string_view text) {
  constexpr std::string_view kStart = "invalid input value for enum ";
  const std::size_t start = text.find(kStart);
  const std::size_t colon = text.find(": \"", start);
  if (colon == std::string_view::npos || !text.ends_with('"') || colon + 4 > text.size()) return "";
  return fmt::format("Run ALTER TYPE {} ADD VALUE {} on the target.", text.substr(start + kStart.size(), colon - start - kStart.size()),
                     string_literal(text.substr(colon + 3, text.size() - colon - 4)));
}

}  // namespace

std::string cure_for(const SqlError& error, const std::string& table, const std::string& user) {
  const std::string& state = error.sqlstate();
  const std::string_view text = error.what();
  if (state.starts_with("23")) return constraint_cure(error, table, user);
  if (state == "22P02") return enum_cure(text);
  if (state == "22P05" && text.find("\\u0000") != std::string_view::npos) {
    return "Set `replace_nul = true` to store U+2400 for each NUL character, or change the column to json at the target.";
  }
  if (state == "2BP01") return "Drop or change the objects that the error names at the target. `drop_columns = false` keeps a column.";
  if (state == "55P03") return "End the transaction that has locked the target table.";
  if (state == "22008") return "Correct the date at the source, or change the column to text at the target.";
  if (state != "42501" || (!error.outcome().hint.empty() && error.outcome().hint != kGrantHint)) return "";
  return text.find("row-level") != std::string_view::npos
             ? fmt::format("Run ALTER ROLE {} BYPASSRLS on the target.", user)
             : fmt::format("Give {} that privilege on the target with GRANT. Following a migration needs the table's ownership.", user);
}

}  // namespace sluice::postgres
