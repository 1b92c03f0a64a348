// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_target.hpp"

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

void forget_connector_rows(const LoadTarget& target) {
  for (const std::string_view name : {std::string_view(target.offsets_table), kTablesTable, kHeldTable}) {
    const std::string table = quote(name, target.name_quote);
    if (target.exists(table)) target.query(fmt::format("DELETE FROM {} WHERE connector = {}", table, target.literal(target.connector)));
  }
}

// The keys of two copies into one table differ only in their last word.
void supersede_other_copies(const LoadTarget& target) {
  const std::string table = quote(target.offsets_table, target.name_quote);
  const std::string prefix = target.connector.substr(0, target.connector.rfind('_') + 1);
  if (!prefix.starts_with("copy_") || !target.exists(table)) return;
  target.query(fmt::format("DELETE FROM {} WHERE left(connector, {}) = {} AND connector <> {}", table, prefix.size(),
                           target.literal(prefix), target.literal(target.connector)));
}

std::string stored_offset_sum(const LoadTarget& target) {
  const std::string table = quote(target.offsets_table, target.name_quote);
  if (!target.exists(table)) return "0";
  return target.query(
      fmt::format("SELECT coalesce(sum(next_offset), 0) FROM {} WHERE connector = {}", table, target.literal(target.connector)));
}

}  // namespace

std::string act_on_load_target(const LoadTarget& target, std::string_view arguments) {
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  const std::string step = compare::text_argument(request["step"], "step");
  if (step == "identify") {
    std::string response = R"({"database":)";
    append_json_string(target.identity(), response);
    return response + "}";
  }
  if (step == "forget") {
    forget_connector_rows(target);
    return "{}";
  }
  if (step == "offset") return fmt::format(R"({{"offset":{}}})", stored_offset_sum(target));
  if (step == "supersede") {
    supersede_other_copies(target);
    return "{}";
  }
  if (step != "inspect" && step != "count" && step != "truncate")
    compare::reject_request("`step` must be identify, inspect, count, offset, truncate, supersede or forget");
  std::string tables;
  for (const JsonValue table : request["tables"]) {
    const LoadTarget::Name name = target.target_of(std::string(table["schema"].text()), compare::text_argument(table["name"], "name"));
    std::string rows = "null";
    if (target.exists(name.sql)) {
      const std::string own_rows = target.own_rows(name.sql);
      if (step == "truncate") target.query("TRUNCATE TABLE " + own_rows);
      rows = target.query(fmt::format("SELECT count(*) FROM (SELECT 1 AS one FROM {}{}) t", own_rows, step == "count" ? "" : " LIMIT 1"));
    }
    tables += tables.empty() ? R"({"name":)" : R"(,{"name":)";
    append_json_string(name.shown, tables);
    tables += fmt::format(R"(,"rows":{}}})", rows);
  }
  return fmt::format(R"({{"tables":[{}]}})", tables);
}

}  // namespace sluice::sql
