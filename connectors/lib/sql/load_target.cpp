// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/load_target.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/compare/arguments.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/cutover/actions.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

// A mirror also stores notes under its key followed by a slash, which no key has.
void forget_connector_rows(const LoadTarget& target) {
  for (const std::string_view name : {std::string_view(target.offsets_table), kTablesTable, kHeldTable}) {
    const std::string table = quote(name, target.name_quote);
    if (!target.exists(table)) continue;
    target.execute(fmt::format("DELETE FROM {} WHERE connector IN ({}, {}) OR left(connector, {}) = {}", table,
                               target.literal(target.connector), target.literal(cutover::retired_name(target.connector)),
                               target.connector.size() + 1, target.literal(target.connector + '/')));
  }
}

// Another connector's sink expects all of its tables, also the empty ones. It has a row in one of them.
void drop_empty_bookkeeping(const LoadTarget& target) {
  const auto has_rows = [&](std::string_view name, std::string_view condition = "") {
    const std::string table = quote(name, target.name_quote);
    return target.exists(table) && !target.query(fmt::format("SELECT 1 FROM {} {} LIMIT 1", table, condition)).empty();
  };
  const bool is_shared = has_rows(target.offsets_table, "WHERE connector NOT LIKE '% (cut over)'") || has_rows(kTablesTable);
  for (const std::string_view name : {std::string_view(target.offsets_table), kTablesTable, kHeldTable, kSuspendedTable}) {
    if (is_shared || !name.starts_with("sluice_") || has_rows(name)) continue;
    target.query("DROP TABLE IF EXISTS " + quote(name, target.name_quote));
  }
}

std::string problems_response(const LoadTarget& target, const LoadTarget::Step& step) {
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("problems").begin_array();
  for (const auto& [text, hint] : step ? step() : std::vector<LoadTarget::Problem>()) {
    json.begin_object().key("text").string(text).key("hint").string(hint).end_object();
  }
  json.end_array();
  const bool has_work = step && target.exists(quote(kSuspendedTable, target.name_quote));
  if (!has_work) json.key("validates").boolean(false);
  json.end_object();
  return response;
}

void truncate_existing(const LoadTarget& target, const std::vector<LoadTarget::Name>& names) {
  std::vector<std::string> tables;
  for (const LoadTarget::Name& name : names) {
    if (target.exists(name.sql)) tables.push_back(name.sql);
  }
  if (target.truncate && !tables.empty()) return target.truncate(tables);
  for (const std::string& table : tables) target.query("TRUNCATE TABLE " + target.own_rows(table));
}

void supersede_other_copies(const LoadTarget& target, const std::string& prefix) {
  const std::string table = quote(target.offsets_table, target.name_quote);
  if (prefix.empty() || !target.connector.starts_with(prefix) || !target.exists(table)) return;
  target.execute(fmt::format("DELETE FROM {} WHERE left(connector, {}) = {} AND connector <> {}", table, prefix.size(),
                             target.literal(prefix), target.literal(target.connector)));
}

std::string stored_offset_sum(const LoadTarget& target) {
  const std::string table = quote(target.offsets_table, target.name_quote);
  if (!target.exists(table)) return "0";
  return target.query(
      fmt::format("SELECT coalesce(sum(next_offset), 0) FROM {} WHERE connector = {}", table, target.literal(target.connector)));
}

std::vector<std::string> count_rows(const LoadTarget& target, const std::vector<LoadTarget::Name>& names, std::string_view limit) {
  std::vector<std::string> tables(names.size());
  std::ranges::transform(names, tables.begin(), &LoadTarget::Name::sql);
  if (target.count_all) return target.count_all(tables, limit);
  std::vector<std::string> counts(tables.size());
  std::ranges::transform(tables, counts.begin(), [&](const std::string& table) {
    return target.exists(table) ? target.query(count_statement(target.own_rows(table), limit)) : "null";
  });
  return counts;
}

std::string columns_response(const LoadTarget& target, const std::vector<LoadTarget::Name>& names) {
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  json.begin_object().key("tables").begin_array();
  for (const LoadTarget::Name& name : names)
    json.begin_object().key("name").string(name.shown).key("columns").strings(target.columns(name.sql)).end_object();
  json.end_array().end_object();
  return response;
}

}  // namespace

std::string count_statement(std::string_view own_rows, std::string_view limit) {
  return fmt::format("SELECT count(*) FROM (SELECT 1 AS one FROM {}{}) t", own_rows, limit);
}

std::string act_on_load_target(const LoadTarget& target, std::string_view arguments) {
  JsonDocument document;
  const JsonValue request = document.parse(arguments);
  const std::string step = compare::text_argument(request["step"], "step");
  std::string response;
  JsonWriter json(response, JsonWriter::Text::kUnchecked);
  if (step == "identify") {
    json.begin_object().key("database").string(target.identity()).end_object();
    return response;
  }
  if (step == "forget") {
    forget_connector_rows(target);
    if (request["drop"].as_bool().value_or(false)) drop_empty_bookkeeping(target);
    return "{}";
  }
  if (step == "restore" || step == "validate") return problems_response(target, step == "restore" ? target.restore : target.validate);
  if (step == "offset") {
    json.begin_object().key("offset").raw(stored_offset_sum(target)).end_object();
    return response;
  }
  if (step == "supersede") {
    supersede_other_copies(target, std::string(request["prefix"].text()));
    return "{}";
  }
  if (step != "inspect" && step != "count" && step != "columns" && step != "truncate")
    compare::reject_request("`step` must be identify, inspect, count, columns, offset, truncate, supersede, restore, validate or forget");
  std::vector<LoadTarget::Name> names;
  for (const JsonValue table : request["tables"])
    names.push_back(target.target_of(std::string(table["schema"].text()), compare::text_argument(table["name"], "name")));
  if (step == "columns") return columns_response(target, names);
  if (step == "truncate") truncate_existing(target, names);
  const std::vector<std::string> counts = count_rows(target, names, step == "count" ? "" : " LIMIT 1");
  json.begin_object().key("tables").begin_array();
  for (std::size_t i = 0; i < names.size(); ++i)
    json.begin_object().key("name").string(names[i].shown).key("rows").raw(counts.at(i)).end_object();
  json.end_array().end_object();
  return response;
}

}  // namespace sluice::sql
