// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/pg_dump/script_runner.hpp"

#include <algorithm>
#include <atomic>
#include <future>

#include <fmt/format.h>

#include "connectors/lib/postgres/pipeline.hpp"

namespace sluice::pg_dump {
namespace {

using postgres::Connection, postgres::Rows, postgres::SqlError, postgres::string_literal;

// Reading less takes no longer than opening a connection.
constexpr std::uint64_t kScriptBatchBytesMin = std::uint64_t{4} << 20U;

void run_script_alone(Connection& sql, Script& script) {
  try {
    sql.query(script.rolls_back ? "BEGIN; " + script.sql : script.sql);
  } catch (const SqlError& error) {
    script.error.emplace(error);
  }
  if (script.rolls_back) sql.query("ROLLBACK");
}

}  // namespace

std::optional<SqlError> error_of(const Rows& result) {
  try {
    result.check();
    return std::nullopt;
  } catch (const SqlError& error) {
    return error;
  }
}

void ScriptRunner::survey(std::span<const Script> scripts) {
  table_bytes_.clear();
  for (const Script& script : scripts) {
    if (!script.table.empty() && jobs_ > 1) table_bytes_.try_emplace(script.table);
  }
  postgres::Pipeline queries(sql_);
  queries.add("SELECT FROM pg_language WHERE lanname = 'plpgsql' AND has_language_privilege(oid, 'USAGE')");
  for (const auto& [table, bytes] : table_bytes_) queries.add("SELECT coalesce(pg_table_size(to_regclass($1)), 0)", {table});
  const std::vector<Rows> results = queries.run_each();
  has_plpgsql_ = !results.front().empty();
  auto result = results.begin();
  for (auto& [table, bytes] : table_bytes_) bytes = (++result)->empty() ? 0 : result->number(0, 0);
}

void ScriptRunner::run(std::span<Script> scripts) {
  if (scripts.empty()) return;
  survey(scripts);
  Batch in_order;
  while (!scripts.empty()) {
    const auto end = std::ranges::find_if(scripts, [&](const Script& script) { return script.phase != scripts.front().phase; });
    const std::span<Script> phase(scripts.begin(), end);
    scripts = scripts.subspan(phase.size());
    if (const std::vector<Batch> batches = divide(phase); batches.size() > 1) {
      run_batch(sql_, std::exchange(in_order, {}));
      run_in_parallel(batches);
    } else {
      for (Script& script : phase) in_order.push_back(&script);
    }
  }
  run_batch(sql_, in_order);
}

std::vector<ScriptRunner::Batch> ScriptRunner::divide(std::span<Script> phase) const {
  if (phase.front().phase.empty()) return {};
  std::map<std::string, std::pair<std::uint64_t, Batch>> lanes;
  for (Script& script : phase) {
    auto& [bytes, batch] = lanes[script.lane];
    if (const auto table = table_bytes_.find(script.table); table != table_bytes_.end()) bytes += table->second;
    batch.push_back(&script);
  }
  std::multimap<std::uint64_t, Batch, std::greater<>> by_size;
  for (auto& [name, lane] : lanes) by_size.insert(std::move(lane));
  std::vector<Batch> batches;
  std::uint64_t filled = kScriptBatchBytesMin;
  for (const auto& [bytes, lane] : by_size) {
    if (filled >= kScriptBatchBytesMin) {
      batches.emplace_back();
      filled = 0;
    }
    batches.back().insert(batches.back().end(), lane.begin(), lane.end());
    filled += bytes;
  }
  return batches;
}

void ScriptRunner::run_in_parallel(const std::vector<Batch>& batches) const {
  std::atomic<std::size_t> next = 0;
  const auto work = [&](Connection& sql) {
    for (std::size_t i = next++; i < batches.size(); i = next++) run_batch(sql, batches[i]);
  };
  // A full pooler lets a client wait instead of refusing it.
  std::vector<std::stop_source> logins(std::min(jobs_, batches.size()) - 1);
  std::vector<std::atomic<bool>> is_decided(logins.size());
  const auto help = [&](std::size_t worker) {
    std::unique_ptr<Connection> sql;
    try {
      sql = connect_(logins[worker].get_token());
    } catch (const std::exception&) {
      return;  // the other connections do the work
    }
    if (sql && !is_decided[worker].exchange(true)) work(*sql);
  };
  std::vector<std::future<void>> workers;
  workers.reserve(logins.size() + 1);
  workers.push_back(std::async(std::launch::deferred, work, std::ref(sql_)));
  for (std::size_t i = 0; i < logins.size(); ++i) workers.push_back(std::async(std::launch::async, help, i));
  workers.front().wait();
  next = batches.size();
  for (std::size_t i = 0; i < logins.size(); ++i) {
    if (!is_decided[i].exchange(true)) logins[i].request_stop();
  }
  for (std::future<void>& worker : workers) worker.get();
}

// A pipeline takes only single statements, and DO makes one of several without parsing them here.
void ScriptRunner::run_batch(Connection& sql, const Batch& batch) const {
  if (!has_plpgsql_) {
    for (Script* const script : batch) run_script_alone(sql, *script);
    return;
  }
  postgres::Pipeline pipeline(sql);
  std::vector<std::size_t> places;
  for (const Script* const script : batch) {
    if (script->rolls_back) pipeline.add("BEGIN");
    places.push_back(pipeline.add("DO " + string_literal(fmt::format("BEGIN EXECUTE {}; END", string_literal(script->sql)))));
    if (script->rolls_back) pipeline.add("ROLLBACK");
  }
  const std::vector<Rows> results = pipeline.run_each();
  for (std::size_t i = 0; i < batch.size(); ++i) batch[i]->error = error_of(results[places[i]]);
}

}  // namespace sluice::pg_dump
