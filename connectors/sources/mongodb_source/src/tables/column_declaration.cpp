// SPDX-License-Identifier: Apache-2.0
#include "column_declaration.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <stdexcept>

#include <sluice/json_pointer.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/mongodb/document_table.hpp"

namespace sluice::mongodb_source {
namespace {

constexpr std::string_view kPathKeyword = " from ";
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
  try {
    if (Type type = parse_type(text); is_declarable(type)) return type;
  } catch (const std::invalid_argument&) {  // NOLINT(bugprone-empty-catch): the hint lists the types
  }
  refuse_column(entry, fmt::format("cannot have the type {:?}", text),
                R"(Write "TYPE" or "TYPE from PATH". The types are boolean, int16, int32, int64, float, double, decimal, decimal(P,S), )"
                "string, binary, uuid, date, timestamp, timestamptz, and json for an array or document.");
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

// MySQL and SQLite ignore the case of a column's name.
std::string folded_name(std::string name) {
  for (char& c : name) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return name;
}

}  // namespace

std::string ColumnDeclaration::definition() const {
  return fmt::format("{}{}{}", format_type(type), kPathKeyword, fmt::join(path, "."));
}

ColumnDeclarations parse_columns(const std::map<std::string, std::string>& setting) {
  ColumnDeclarations declarations;
  std::set<std::pair<std::string, std::string>> names;
  for (const auto& [entry, definition] : setting) {
    const std::size_t dot = entry.rfind('.');
    if (dot == std::string::npos || dot == 0 || dot + 1 == entry.size() || entry.find_first_of("*?") < dot ||
        entry.find('\0') != std::string::npos)
      refuse_column(entry, "must name one collection and a column",
                    R"(Write an entry such as "orders.city" = "string from customer.city".)");
    const std::string collection = entry.substr(0, dot);
    const std::string name = entry.substr(dot + 1);
    const std::string folded = folded_name(name);
    const bool is_reserved = folded == mongodb::kKeyColumn || folded == mongodb::kKeyTypeColumn || folded == mongodb::kJsonColumn ||
                             folded.starts_with("_sluice");
    if (is_reserved || !names.emplace(collection, folded).second)
      refuse_column(entry, "has the name of another column", fmt::format(R"(Choose another name, and write "TYPE from {}".)", name));
    const std::size_t keyword = definition.find(kPathKeyword);
    declarations[collection].push_back(
        {.name = name,
         .type = declared_column_type(entry, std::string_view(definition).substr(0, keyword)),
         .path = declared_path(entry, keyword == std::string::npos ? name : definition.substr(keyword + kPathKeyword.size()))});
  }
  return declarations;
}

}  // namespace sluice::mongodb_source
