// SPDX-License-Identifier: Apache-2.0
#include "column_declaration.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <stdexcept>

#include <sluice/change/collections.hpp>
#include <sluice/json_pointer.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/sql/text.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::string_view kIdType = "id";
constexpr std::size_t kPathNamesMax = 100;  // MongoDB's limit of nesting
constexpr int kTimeDigitsMax = 6;

[[noreturn]] void refuse_column(const std::string& entry, std::string_view problem, std::string hint) {
  throw ConfigError(child_pointer("/columns", entry), fmt::format("the column {:?} {}", entry, problem), std::move(hint));
}

bool is_declarable(const Type& type) {
  const bool has_clock = type.kind == TypeKind::kTimestamp || type.kind == TypeKind::kTimestampTz;
  return has_clock ? type.scale <= kTimeDigitsMax : type.kind >= TypeKind::kBool && type.kind <= TypeKind::kDate;
}

Type declared_column_type(const std::string& entry, std::string_view text) {
  if (text == kIdType) return {.kind = TypeKind::kString};
  try {
    if (Type type = parse_type(text); is_declarable(type)) return type;
  } catch (const std::invalid_argument&) {  // NOLINT(bugprone-empty-catch): the hint lists the types
  }
  refuse_column(entry, fmt::format("cannot have the type {:?}", text),
                R"(Write "TYPE" or "TYPE from PATH". The types are boolean, int16, int32, int64, float, double, decimal, decimal(P,S), )"
                "string, binary, uuid, date, timestamp, timestamptz, id for a reference, and json for an array or document.");
}

std::vector<std::string> declared_path(const std::string& entry, std::string_view text) {
  std::vector<std::string> path(1);
  for (const char c : text) c == '.' ? static_cast<void>(path.emplace_back()) : path.back().push_back(c);
  const auto is_invalid = [](const std::string& name) { return name.empty() || name.starts_with(' ') || name.ends_with(' '); };
  // A path in the syntax of JSONPath or of an aggregation would silently match nothing.
  if (path.size() > kPathNamesMax || std::ranges::any_of(path, is_invalid) || text.starts_with('$') ||
      text.find_first_of("[*") != std::string_view::npos)
    refuse_column(entry, fmt::format("has the invalid path {:?}", text), "Write a path such as customer.city or items.0.price.");
  return path;
}

}  // namespace

std::string ColumnDeclaration::definition() const {
  return fmt::format("{}{}{}", is_id ? std::string(kIdType) : format_type(type), mongodb::ColumnSetting::kPathKeyword,
                     fmt::join(path, "."));
}

ColumnDeclarations parse_columns(const std::map<std::string, std::string>& setting) {
  ColumnDeclarations declarations;
  std::set<std::pair<std::string, std::string>> names;
  for (const auto& [entry, definition] : setting) {
    const auto [collection, name, type, path] = mongodb::ColumnSetting::split(entry, definition);
    if (collection.empty() || name.empty() || collection.find_first_of("*?") != std::string_view::npos ||
        entry.find('\0') != std::string::npos)
      refuse_column(entry, "must name one collection and a column",
                    R"(Write an entry such as "orders.city" = "string from customer.city".)");
    // MySQL and SQLite ignore the case of a column's name.
    const std::string folded = sql::lower_case(name);
    const bool is_reserved = folded == mongodb::kKeyColumn || folded == mongodb::kKeyTypeColumn || folded == mongodb::kJsonColumn ||
                             folded.starts_with("_sluice");
    if (is_reserved || !names.emplace(collection, folded).second)
      refuse_column(entry, "has the name of another column", fmt::format(R"(Choose another name, and write "TYPE from {}".)", name));
    declarations[std::string(collection)].push_back({.name = std::string(name),
                                                     .type = declared_column_type(entry, type),
                                                     .path = declared_path(entry, path),
                                                     .is_id = type == kIdType});
  }
  return declarations;
}

}  // namespace sluice::mongodb_source
