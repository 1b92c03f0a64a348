// SPDX-License-Identifier: Apache-2.0
#include "computed_columns.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror {
namespace {

std::string target_expression(const TrackedTable& table, Target& target, const std::string& name) {
  const auto column = std::ranges::find(table.columns, name, &TrackedColumn::name);
  return target.expression_version(table.target, column == table.columns.end() ? name : column->target_name());
}

// A renamed column has the expression at the target that its old name has lost.
void follow_computed_rename(TrackedTable& table, Target& target, const std::string& name) {
  const std::string version = target_expression(table, target, name);
  const auto old = std::ranges::find_if(table.computed, [&](const auto& entry) {
    return !version.empty() && entry.second.target_version == version && target_expression(table, target, entry.first).empty();
  });
  if (old == table.computed.end()) return;
  table.computed[name] = old->second;
  table.computed.erase(old);
}

}  // namespace

void track_computed_columns(TrackedTable& table, const cdc::TableInfo& info, Target& target, bool was_altered) {
  for (auto& [name, known] : table.computed) {
    if (was_altered && known.target_version.empty()) known.target_version = target_expression(table, target, name);
  }
  for (const cdc::Expression& expression : info.expressions) {
    if (!table.computed.contains(expression.column)) follow_computed_rename(table, target, expression.column);
    const std::string scope = expression.serial == 0 ? "" : info.origin + '/' + info.id;
    const auto found = table.computed.find(expression.column);
    const ComputedColumn* const known = found != table.computed.end() && found->second.scope == scope ? &found->second : nullptr;
    // A source that is behind can describe an older catalog after a newer one.
    if (known != nullptr && (known->digest == expression.digest || static_cast<std::int32_t>(expression.serial - known->serial) < 0))
      continue;
    std::string version = target_expression(table, target, expression.column);
    if (known != nullptr && !version.empty() && version == known->target_version) {
      throw TransientError(
          "mirror.columns_changed",
          fmt::format("the source has changed the expression of the generated column {}, but table {} has not",
                      cdc::json_quote(expression.column), table.target.label()),
          {.hint = "Run the same migration on the target. If its expression is already right, make it an ordinary column until the table "
                   "streams again."});
    }
    table.computed[expression.column] = {
        .scope = scope, .digest = expression.digest, .serial = expression.serial, .target_version = std::move(version)};
  }
}

}  // namespace sluice::mirror
