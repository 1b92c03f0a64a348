// SPDX-License-Identifier: Apache-2.0
#include "enum_labels.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include <sluice/change/type_details.hpp>
#include <sluice/values/numbers.hpp>

#include "column_ddl.hpp"
#include "sql_text.hpp"
#include "type_map.hpp"

namespace sluice::clickhouse_sink {
namespace {

// Gives each new label a free number between those of its neighbours. Returns nothing if there is none, or if the order has changed.
std::optional<std::vector<int>> extend_numbers(const std::map<std::string, int>& present, const std::vector<std::string>& labels) {
  constexpr int kOuterStepMax = 128;
  std::vector<int> numbers;
  for (std::size_t i = 0; i <= labels.size(); ++i) {
    const bool is_end = i == labels.size();
    if (!is_end && !present.contains(labels[i])) continue;
    const bool is_start = numbers.empty();
    const int low = is_start ? INT16_MIN - 1 : numbers.back();
    const int high = is_end ? INT16_MAX + 1 : present.at(labels[i]);
    const auto gaps = static_cast<int>(i - numbers.size()) + 1;
    const int step = std::min((high - low) / gaps, is_start || is_end ? kOuterStepMax : INT16_MAX);
    if (step <= 0) return std::nullopt;
    for (int n = 1; n < gaps; ++n) numbers.push_back(is_start ? high - ((gaps - n) * step) : low + (n * step));
    if (!is_end) numbers.push_back(high);
  }
  return numbers;
}

// `type` is an Enum16, or a Nullable or an Array of one. Its labels keep their numbers, so the server rewrites nothing.
std::optional<std::string> extend_enum(std::string_view type, const std::vector<std::string>& labels) {
  const std::string_view wrappers = type.substr(0, type.find("Enum16("));
  const std::string closers(static_cast<std::size_t>(std::ranges::count(wrappers, '(')), ')');
  std::map<std::string, int> present;
  for (std::string_view element : arguments_of(type.substr(wrappers.size(), type.size() - wrappers.size() - closers.size()))) {
    int& number = present[take_element_name(element)];
    number = static_cast<std::int16_t>(values::parse_integer(element.substr(element.rfind(' ') + 1)).value_or(0));
  }
  const auto numbers = extend_numbers(present, labels);
  return numbers ? std::optional(fmt::format("{}{}{}", wrappers, spell_enum(labels, *numbers), closers)) : std::nullopt;
}

}  // namespace

bool only_gains_labels(const Type& before, const Type& after) {
  const std::vector<std::string> earlier = labels_of(before);
  const std::vector<std::string> labels = labels_of(after);
  return before.kind == after.kind && !earlier.empty() &&
         std::ranges::all_of(earlier, [&](const std::string& label) { return std::ranges::count(labels, label) > 0; });
}

std::optional<std::vector<std::string>> relabelling_actions(const Column& column, const TableColumn& wanted, bool is_in_key,
                                                            bool may_reload) {
  using Actions = std::vector<std::string>;
  const std::string unfinished = fmt::format("{}, and being renumbered", kValueComment);
  const std::vector<std::string> present = labels_of(column.stored);
  if (present.empty() ? column.comment != unfinished : !is_sinks_comment(column.comment)) return Actions();
  std::vector<std::string> labels = labels_of(wanted.type);
  cdc::keep_labels(present, labels);
  if (labels == present) return Actions();
  const auto change_to = [&](const std::string& type, std::string_view comment) {
    return fmt::format("MODIFY COLUMN {} {} COMMENT {}", quote_identifier(wanted.name), type, quote_literal(comment));
  };
  const auto renumbered = [&](const std::vector<std::string>& names) {
    return spell_type(with_labels(column.stored, names), is_nullable(column.type));
  };
  if (present.empty()) return Actions{change_to(renumbered(labels), kValueComment)};
  std::optional<std::string> extended = extend_enum(column.type, labels);
  if (!extended && is_in_key && !may_reload) {
    std::erase_if(labels, [&](const std::string& label) { return std::ranges::count(present, label) > 0; });
    labels.insert(labels.begin(), present.begin(), present.end());
    extended = extend_enum(column.type, labels);
  }
  if (extended) return Actions{change_to(*extended, column.comment)};
  if (is_in_key) return std::nullopt;
  // The server renumbers an enum only by way of a string.
  return Actions{change_to(renumbered({}), unfinished), change_to(renumbered(labels), kValueComment)};
}

}  // namespace sluice::clickhouse_sink
