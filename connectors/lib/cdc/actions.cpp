// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/actions.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/cdc/json_text.hpp"

namespace sluice::cdc {
namespace {

void write_listed_table(const ListedTable& table, JsonWriter& json) {
  json.begin_object().key("schema").string(table.schema).key("name").string(table.name).key("topic").string(table.topic);
  json.key("state").string(table.state).raw_members(table.own_members).key("columns").begin_array();
  for (const ListedTable::Column& column : table.columns)
    json.begin_object().key("name").string(column.name).key("key").boolean(column.key).end_object();
  json.end_array().key("excluded").strings(table.excluded).end_object();
}

void write_problem(const Problem& problem, JsonWriter& json) {
  if (problem) {
    json.begin_object().key("text").string(problem.text).key("hint").string(problem.hint).end_object();
  } else {
    json.null();
  }
}

}  // namespace

SnapshotRequest::SnapshotRequest(const Dialect& dialect, JsonValue arguments) : dialect_(dialect), arguments_(arguments) {
  if (arguments["table"].kind() != JsonKind::kString)
    reject("`table` is missing", fmt::format(R"(Send {{"table": "{}"}}.)", dialect.example));
}

void SnapshotRequest::reject(std::string text, std::string hint) const {
  throw RecordError(dialect_.code, std::move(text), {.hint = std::move(hint)});
}

std::vector<std::size_t> SnapshotRequest::select(const std::vector<Table>& captured) const {
  const std::string_view name = arguments_["table"].text();
  const auto pattern = NamePattern::parse(name, dialect_.syntax);
  std::vector<std::size_t> exact;
  std::vector<std::size_t> matching;
  for (std::size_t i = 0; i < captured.size(); ++i) {
    if (captured[i].label == name) exact.push_back(i);
    if (pattern && pattern->matches({captured[i].container, captured[i].name})) matching.push_back(i);
  }
  if (!exact.empty()) return exact;
  if (matching.empty()) reject(fmt::format("table {} is not captured", name), "Write the name as `sluice connector status` shows it.");
  if (matching.size() > 1 && !pattern->has_wildcard())
    reject(fmt::format("several {}s have a table {}", dialect_.container, name), fmt::format("Write {}.table.", dialect_.container));
  return matching;
}

std::vector<std::vector<std::string>> SnapshotRequest::keys(std::string_view table, const std::vector<std::string>& key_columns,
                                                            const KeyValue& convert) const {
  const JsonValue list = arguments_["keys"];
  if (list.kind() != JsonKind::kArray || key_columns.empty())
    reject(fmt::format("`keys` must be an array, and table {} must have a key", table), "Leave `keys` out.");
  std::vector<std::vector<std::string>> found;
  for (const JsonValue object : list) {
    if (found.size() == kKeysMax) reject(fmt::format("`keys` has more than {} keys", kKeysMax), "Leave `keys` out.");
    std::vector<std::string>& key = found.emplace_back();
    for (std::size_t i = 0; i < key_columns.size(); ++i) {
      std::optional<std::string> text = convert(i, object[key_columns[i]]);
      if (!text) {
        reject(fmt::format("a key has no valid value for column {}", json_quote(key_columns[i])),
               R"(Write each key as in the records, such as {"id": 7}.)");
      }
      key.push_back(*std::move(text));
    }
  }
  return found;
}

std::string snapshot_response(const std::vector<std::string>& labels) {
  return json_text([&](JsonWriter& json) { json.begin_object().key("tables").strings(labels).end_object(); });
}

std::string tables_response(const std::vector<ListedTable>& tables, const std::vector<std::string>& withheld) {
  return json_text([&](JsonWriter& json) {
    json.begin_object().key("tables").begin_array();
    for (const ListedTable& table : tables) write_listed_table(table, json);
    json.end_array().key("withheld").strings(withheld).end_object();
  });
}

std::string CatalogCheck::json() const {
  return json_text([&](JsonWriter& out) {
    out.begin_object().key("tables").begin_array();
    for (const Table& table : tables) {
      out.begin_object().key("schema").string(table.schema).key("name").string(table.name);
      write_problem(table.problem, out.key("problem"));
      out.end_object();
    }
    out.end_array().key("problems").begin_array();
    for (const Problem& problem : problems) write_problem(problem, out);
    out.end_array();
    write_problem(replica_stopped, out.key("replica_stopped"));
    out.key("replica_lag_seconds").number(replica_lag_s).end_object();
  });
}

std::string position_response(std::int64_t current, std::int64_t stored, std::optional<std::uint64_t> compared) {
  return json_text([&](JsonWriter& json) {
    json.begin_object().key("current").number(current).key("stored").number(stored);
    if (compared) json.key("compared").number(*compared);
    json.end_object();
  });
}

}  // namespace sluice::cdc
