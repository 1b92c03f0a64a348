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
    if (target.exists(table)) target.query(fmt::format("DELETE FROM {} WHERE connector = {}", table, target.connector_literal));
  }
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
  if (step != "inspect" && step != "count" && step != "truncate")
    compare::reject_request("`step` must be identify, inspect, count, truncate or forget");
  std::string tables;
  for (const JsonValue table : request["tables"]) {
    const LoadTarget::Name name = target.target_of(std::string(table["schema"].text()), compare::text_argument(table["name"], "name"));
    std::string rows = "null";
    if (target.exists(name.sql)) {
      if (step == "truncate") target.query("TRUNCATE TABLE " + name.sql);
      rows = target.query(fmt::format("SELECT count(*) FROM (SELECT 1 AS one FROM {}{}) t", name.sql, step == "count" ? "" : " LIMIT 1"));
    }
    tables += tables.empty() ? R"({"name":)" : R"(,{"name":)";
    append_json_string(name.shown, tables);
    tables += fmt::format(R"(,"rows":{}}})", rows);
  }
  return fmt::format(R"({{"tables":[{}]}})", tables);
}

}  // namespace sluice::sql
