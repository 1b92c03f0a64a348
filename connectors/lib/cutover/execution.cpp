// SPDX-License-Identifier: Apache-2.0
// The part of Planner that runs the planned statements.
#include <algorithm>
#include <atomic>
#include <future>
#include <mutex>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "connectors/lib/cutover/planner.hpp"

namespace sluice::cutover {

Planner::Execute Planner::own_session() {
  return [this](const std::string& statement, Names* rows) { return execute(statement, rows); };
}

std::string Planner::run_statement(const Statement& statement, const Execute& session) {
  for (const std::string& step : statement.steps) {
    Names rows;
    if (std::string problem = session(step, &rows); !problem.empty()) {
      const std::string left = statement.undo.empty() ? "" : session(statement.undo, nullptr);
      return left.empty() ? problem : fmt::format("{}; then {} failed too: {}", problem, statement.undo, left);
    }
    if (!statement.rows_problem.empty() && !rows.empty()) return fmt::format("{}: {}", statement.rows_problem, fmt::join(rows, "; "));
  }
  return "";
}

// A statement that fails does not stop the others.
void Planner::run_statements(Work& work, const Execute& session) {
  for (const Statement& statement : work.statements) {
    const auto lock = statement.is_shared ? std::unique_lock(shared_statement_mutex_) : std::unique_lock<std::mutex>();
    work.problems.push_back(run_statement(statement, session));
  }
}

// Tables from PostgreSQL can share sequences and indexes in PostgreSQL, and its concurrent index builds wait for each other.
bool Planner::may_run_in_parallel() const {
  const bool is_independent = dialect_ == Dialect::kMysql || (source().dialect == Dialect::kMysql && !live_);
  return applies_ && jobs_ > 1 && (stage_ == "table" || stage_ == "analyze") && is_independent;
}

void Planner::run_in_parallel(std::vector<Work>& tables) {
  std::vector<Work*> due;
  for (Work& table : tables) {
    if (table.response.empty() && !table.statements.empty()) due.push_back(&table);
  }
  std::atomic<std::size_t> next = 0;
  const auto work = [&](const Execute& session) {
    try {
      for (std::size_t i = next++; i < due.size(); i = next++) run_statements(*due[i], session);
    } catch (const std::exception&) {
      next = due.size();
      throw;
    }
  };
  const auto work_in_new_session = [&](int number) {
    Execute session;
    try {
      session = open_session(number);
    } catch (const ConnectorError& error) {
      return context_.log(LogLevel::kDebug, fmt::format("continuing with fewer connections: {}", error.what()));
    }
    work(session);
  };
  // Altering a table also locks those that foreign keys connect with it.
  const bool are_connected = std::ranges::any_of(tables, [](const Work& table) { return !table.target.foreign_keys.empty(); });
  std::vector<std::future<void>> others;
  for (int number = 1; !are_connected && number < jobs_ && number < std::ssize(due); ++number)
    others.push_back(std::async(std::launch::async, work_in_new_session, number));
  work(own_session());
  for (std::future<void>& other : others) other.get();
}

}  // namespace sluice::cutover
