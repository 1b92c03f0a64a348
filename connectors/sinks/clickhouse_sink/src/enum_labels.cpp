// SPDX-License-Identifier: Apache-2.0
#include "enum_labels.hpp"

#include <fmt/format.h>

#include <algorithm>

#include <sluice/change/type_details.hpp>

#include "column_ddl.hpp"
#include "sql_text.hpp"
#include "type_map.hpp"

namespace sluice::clickhouse_sink {

bool only_gains_labels(const Type& before, const Type& after) {
  const std::vector<std::string> earlier = labels_of(before);
  const std::vector<std::string> labels = labels_of(after);
  return before.kind == after.kind && !earlier.empty() &&
         std::ranges::all_of(earlier, [&](const std::string& label) { return std::ranges::count(labels, label) > 0; });
}

// The server renumbers an enum only by way of a string. It cannot do that in a key, so a new label comes last there.
std::vector<std::string> relabelling_actions(const Column& column, const TableColumn& wanted, bool is_in_key) {
  const std::string unfinished = fmt::format("{}, and being renumbered", kValueComment);
  const std::vector<std::string> present = labels_of(column.stored);
  if (present.empty() ? column.comment != unfinished : !is_sinks_comment(column.comment)) return {};
  std::vector<std::string> labels = labels_of(wanted.type);
  cdc::keep_labels(present, labels);
  if (is_in_key) {
    std::erase_if(labels, [&](const std::string& label) { return std::ranges::count(present, label) > 0; });
    labels.insert(labels.begin(), present.begin(), present.end());
  }
  if (labels == present) return {};
  const auto change_to = [&](const std::vector<std::string>& names, std::string_view comment) {
    return fmt::format("MODIFY COLUMN {} {} COMMENT {}", quote_identifier(wanted.name),
                       spell_type(with_labels(column.stored, names), is_nullable(column.type)), quote_literal(comment));
  };
  if (std::equal(present.begin(), present.end(), labels.begin())) return {change_to(labels, kValueComment)};
  return {change_to({}, unfinished), change_to(labels, kValueComment)};
}

}  // namespace sluice::clickhouse_sink
