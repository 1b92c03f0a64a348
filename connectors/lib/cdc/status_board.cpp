// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/status_board.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <fmt/format.h>

namespace sluice::cdc {
namespace {

auto status_fields(const TableStatus& s) {
  return std::tie(s.state, s.rows_done, s.rows_total, s.lag_ms, s.text, s.hint);
}

}  // namespace

void StatusBoard::show(Conditions conditions, Tables tables) {
  for (const auto& [key, condition] : conditions_) {
    if (!conditions.contains(key)) context_.clear_condition(key.first, key.second);
  }
  for (const auto& [key, condition] : conditions) {
    if (const auto shown = conditions_.find(key);
        shown != conditions_.end() && shown->second.text == condition.text && shown->second.hint == condition.hint)
      continue;
    context_.set_condition(condition);
  }
  for (const auto& [name, status] : tables_) {
    if (!tables.contains(name)) context_.remove_table(name);
  }
  for (const auto& [name, status] : tables) {
    const auto shown = tables_.find(name);
    if (shown == tables_.end() || status_fields(shown->second) != status_fields(status)) context_.set_table(status);
  }
  conditions_ = std::move(conditions);
  tables_ = std::move(tables);
}

void StatusBoard::show_lag(const std::string& label, std::int64_t lag_ms) {
  const auto found = tables_.find(label);
  if (found != tables_.end() && std::exchange(found->second.lag_ms, lag_ms) != lag_ms) context_.set_table(found->second);
}

std::string StatusBoard::state_of(const std::string& label) const {
  const auto found = tables_.find(label);
  return found == tables_.end() ? "" : found->second.state;
}

void add_condition(StatusBoard::Conditions& conditions, const std::string& subject, const Problem& problem, Severity severity) {
  conditions[{problem.code, subject}] = {
      .code = problem.code, .subject = subject, .severity = severity, .text = problem.text, .hint = problem.hint};
}

void show_snapshot(TableStatus& table, bool is_running, std::uint64_t rows_done, std::uint64_t rows_estimate, const std::string& reason) {
  table.state = is_running ? "snapshot" : "waiting";
  table.rows_done = rows_done;
  table.rows_total = rows_estimate == 0 ? 0 : std::max(rows_estimate, rows_done);
  table.text = reason;
}

void show_held(TableStatus& table, const Problem& problem) {
  table.state = "held";
  table.text = problem.text;
  table.hint = problem.hint;
}

Problem failed_snapshot(std::string code, std::string_view table, const Outcome& failure) {
  return {std::move(code), fmt::format("the snapshot of table {} cannot go on: {}", table, failure.text),
          failure.hint.empty() ? "The connector retries." : failure.hint};
}

}  // namespace sluice::cdc
