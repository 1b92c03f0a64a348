// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/bulk_change.hpp>

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/outcome.hpp>

namespace sluice::cdc {
namespace {

constexpr auto kBulkKindNames = std::to_array<std::string_view>({"update", "delete", "truncate"});
constexpr auto kBulkTestNames = std::to_array<std::string_view>({"=", "~", ">=", "<"});
constexpr std::size_t kBulkPathMax = 32;  // InnoDB cascades through 15 tables at most

void require_bulk(bool condition, std::string_view member) {
  if (!condition) throw RecordError("mirror.header", fmt::format("the header {} has an invalid `{}`", kBulkHeader, member));
}

template <typename Enum, std::size_t N>
Enum bulk_enum(const std::array<std::string_view, N>& names, JsonValue parent, std::string_view member) {
  const auto* const name = std::ranges::find(names, parent[member].text());
  require_bulk(name != names.end(), member);
  return static_cast<Enum>(name - names.begin());
}

// A member of another kind would read as an empty list, and a change without terms selects every row.
JsonValue bulk_member(JsonValue parent, std::string_view member, JsonKind kind) {
  require_bulk(parent[member].kind() == kind, member);
  return parent[member];
}

std::string bulk_json(JsonValue value) {
  require_bulk(value.exists(), "value");
  std::string out;
  value.append_json(out);
  return out;
}

std::vector<std::string> bulk_names(JsonValue parent, std::string_view member) {
  std::vector<std::string> names;
  for (const JsonValue name : bulk_member(parent, member, JsonKind::kArray)) names.emplace_back(name.text());
  return names;
}

template <typename Items, typename Encode>
std::string bulk_list(const Items& items, Encode encode) {
  std::string out;
  for (const auto& item : items) out.append(out.empty() ? "" : ",").append(encode(item));
  return out;
}

}  // namespace

std::string BulkChange::encode() const {
  const auto assignment = [](const ColumnValue& set) { return json_quote(set.column) + ':' + set.value; };
  const auto reference = [](const Reference& step) {
    return fmt::format(R"({{"columns":[{}],"table":{},"referenced":[{}]{}{}}})", bulk_list(step.columns, json_quote),
                       json_quote(step.table), bulk_list(step.referenced, json_quote), step.ignores_case ? R"(,"ignores_case":true)" : "",
                       step.recursive ? R"(,"recursive":true)" : "");
  };
  const auto term = [](const Term& where) {
    return fmt::format(R"({{"column":{},"test":"{}","value":{}}})", json_quote(where.column),
                       kBulkTestNames.at(static_cast<std::size_t>(where.test)), where.value);
  };
  return fmt::format(R"({{"kind":"{}","set":{{{}}},"path":[{}],"where":[{}]}})", kBulkKindNames.at(static_cast<std::size_t>(kind)),
                     bulk_list(values, assignment), bulk_list(path, reference), bulk_list(terms, term));
}

BulkChange BulkChange::decode(std::string_view text) {
  JsonDocument document;
  const JsonValue root = document.parse(text);
  BulkChange change{.kind = bulk_enum<Kind>(kBulkKindNames, root, "kind")};
  for (const JsonValue set : bulk_member(root, "set", JsonKind::kObject)) change.values.push_back({std::string(set.key()), bulk_json(set)});
  require_bulk(change.values.empty() == (change.kind != Kind::kUpdate), "set");
  for (const JsonValue step : bulk_member(root, "path", JsonKind::kArray)) {
    change.path.push_back({.columns = bulk_names(step, "columns"),
                           .table = std::string(step["table"].text()),
                           .referenced = bulk_names(step, "referenced"),
                           .ignores_case = step["ignores_case"].as_bool().value_or(false),
                           .recursive = step["recursive"].as_bool().value_or(false)});
    const Reference& added = change.path.back();
    require_bulk(!added.table.empty() && !added.columns.empty() && added.columns.size() == added.referenced.size(), "path");
    require_bulk(change.path.size() <= kBulkPathMax, "path");
  }
  for (const JsonValue where : bulk_member(root, "where", JsonKind::kArray)) {
    change.terms.push_back({.column = std::string(bulk_member(where, "column", JsonKind::kString).text()),
                            .test = bulk_enum<Term::Test>(kBulkTestNames, where, "test"),
                            .value = bulk_json(where["value"])});
  }
  return change;
}

}  // namespace sluice::cdc
