// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/actions.hpp"

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

namespace sluice::cdc {
namespace {

template <typename Item, typename Encode>
std::string json_array_of(const std::vector<Item>& items, const Encode& encode) {
  std::string out = "[";
  for (const Item& item : items) out.append(out.size() > 1 ? "," : "").append(encode(item));
  return out + ']';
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
  return fmt::format(R"({{"tables":{}}})", json_array_of(labels, json_quote));
}

std::string tables_response(const std::vector<ListedTable>& tables, const std::vector<std::string>& withheld) {
  const auto column_json = [](const ListedTable::Column& column) {
    return fmt::format(R"({{"name":{},"key":{}}})", json_quote(column.name), column.key);
  };
  const auto table_json = [&](const ListedTable& table) {
    return fmt::format(R"({{"schema":{},"name":{},"topic":{},"state":"{}"{},"columns":{},"excluded":{}}})", json_quote(table.schema),
                       json_quote(table.name), json_quote(table.topic), table.state, table.own_members,
                       json_array_of(table.columns, column_json), json_array_of(table.excluded, json_quote));
  };
  return fmt::format(R"({{"tables":{},"withheld":{}}})", json_array_of(tables, table_json), json_array_of(withheld, json_quote));
}

std::string CatalogCheck::json() const {
  const auto problem_json = [](const Problem& problem) {
    return problem ? fmt::format(R"({{"text":{},"hint":{}}})", json_quote(problem.text), json_quote(problem.hint)) : "null";
  };
  const auto table_json = [&](const Table& table) {
    return fmt::format(R"({{"schema":{},"name":{},"problem":{}}})", json_quote(table.schema), json_quote(table.name),
                       problem_json(table.problem));
  };
  return fmt::format(R"({{"tables":{},"problems":{},"replica_stopped":{},"replica_lag_seconds":{}}})", json_array_of(tables, table_json),
                     json_array_of(problems, problem_json), problem_json(replica_stopped), replica_lag_s);
}

std::string position_response(std::int64_t current, std::int64_t stored) {
  return fmt::format(R"({{"current":{},"stored":{}}})", current, stored);
}

}  // namespace sluice::cdc
