// SPDX-License-Identifier: Apache-2.0
#include "computed_columns.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::mirror {

void track_computed_columns(TrackedTable& table, const cdc::TableInfo& info, Target& target, bool was_altered) {
  const auto at_target = [&](const std::string& name) {
    const auto column = std::ranges::find(table.columns, name, &TrackedColumn::name);
    return target.expression_version(table.target, column == table.columns.end() ? name : column->target_name());
  };
  for (auto& [name, known] : table.computed) {
    if (was_altered && known.target_version.empty()) known.target_version = at_target(name);
  }
  for (const cdc::Expression& expression : info.expressions) {
    const std::string scope = expression.serial == 0 ? "" : info.origin + '/' + info.id;
    const auto found = table.computed.find(expression.column);
    const ComputedColumn* const known = found != table.computed.end() && found->second.scope == scope ? &found->second : nullptr;
    // A source that is behind can describe an older catalog after a newer one.
    if (known != nullptr && (known->digest == expression.digest || static_cast<std::int32_t>(expression.serial - known->serial) < 0))
      continue;
    std::string version = at_target(expression.column);
    if (known != nullptr && !version.empty() && version == known->target_version) {
      throw TransientError(
          "mirror.columns_changed",
          fmt::format("the source has changed the expression of the generated column {}, but table {} still computes the old values",
                      cdc::json_quote(expression.column), table.target.label()),
          {.hint = "Run the same migration on the target."});
    }
    table.computed[expression.column] = {
        .scope = scope, .digest = expression.digest, .serial = expression.serial, .target_version = std::move(version)};
  }
}

}  // namespace sluice::mirror
