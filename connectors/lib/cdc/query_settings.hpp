// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>

#include "connectors/lib/cdc/capture_settings.hpp"
#include "connectors/lib/cdc/problem.hpp"

namespace sluice::cdc {

inline constexpr const char* kQueryHint = "Correct the query or the view, and run the job again.";

// What a one-time read can send besides tables.
struct QuerySettings {
  std::string query;
  std::string query_name;
  bool views = false;

  template <typename C>
  static void bind_query(Binding<C>& b) {
    b.template optional<bool>("views", &C::views, false,
                              "With `snapshot_only`, also read the views that `tables` names without a pattern.");
    b.template optional<std::string>("query", &C::query, "", {.min = 0, .max = 1'000'000},
                                     "With `snapshot_only`, read the result of this statement instead of `tables`.");
    b.template optional<std::string>("query_name", &C::query_name, "query", {.min = 1, .max = 63}, "The table name of that result.");
  }

  void validate_query(const CaptureSettings& capture) const {
    if (query.empty() && !views) return;
    const char* const pointer = query.empty() ? "/views" : "/query";
    if (!capture.snapshot_only) throw ConfigError(pointer, "only `snapshot_only` can read a query or a view");
    if (!query.empty() && !capture.exclude_columns.empty()) throw ConfigError(pointer, "`exclude_columns` does not apply to a query");
  }
};

// Why a result with these columns cannot be sent, if it cannot.
template <typename Columns>
[[nodiscard]] Problem result_problem(const char* code, const Columns& columns, const CaptureSettings& capture) {
  if (!capture.exclude_columns.empty()) return {code, "`exclude_columns` does not apply to a view", "Select its columns with a query."};
  if (columns.empty()) return {code, "the statement returns no columns, so it was not run", "Pass one SELECT statement."};
  std::set<std::string_view> names;
  for (const auto& column : columns) {
    if (!names.insert(column.name).second) return {code, "the result has two columns named " + column.name, "Rename one with AS."};
  }
  return {};
}

}  // namespace sluice::cdc
