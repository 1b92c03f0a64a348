// SPDX-License-Identifier: Apache-2.0
// How a Connection sends commands: at once, in its queue, or as reads whose results it keeps.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {
namespace {

std::vector<const char*> parameter_pointers(const Connection::Parameters& parameters) {
  std::vector<const char*> values(parameters.size());
  std::ranges::transform(parameters, values.begin(), [](const std::string& value) { return value.c_str(); });
  return values;
}

int send_with_parameters(PGconn* raw, const std::string& sql, const Connection::Parameters& parameters) {
  const std::vector<const char*> values = parameter_pointers(parameters);
  return PQsendQueryParams(raw, sql.c_str(), static_cast<int>(values.size()), nullptr, values.data(), nullptr, nullptr, 0);
}

std::string subject_of_read(const std::string& sql, const Connection::Parameters& parameters) {
  return parameters.empty() ? sql : parameters.front();
}

}  // namespace

void Connection::send(const std::string& sql, const Parameters& parameters) {
  settle();
  require((parameters.empty() ? PQsendQuery(get(), sql.c_str()) : send_with_parameters(get(), sql, parameters)) == 1);
}

Rows Connection::query(const std::string& sql, const Parameters& parameters) {
  forget_reads();
  if (queue_.empty() || (parameters.empty() && (sql.find(';') != std::string::npos || sql.starts_with("COPY")))) {
    send(sql, parameters);
    return finish();
  }
  const auto result = later(sql, parameters);
  settle();
  return *result;
}

std::shared_ptr<const Rows> Connection::later(const std::string& sql, const Parameters& parameters) {
  auto result = std::make_shared<Rows>();
  enqueue(sql, parameters, [result](const Rows& rows) { *result = rows; });
  return result;
}

void Connection::enqueue(const std::string& sql, const Parameters& parameters, Receiver receiver) {
  enqueue_call([&](PGconn* raw) { return send_with_parameters(raw, sql, parameters); }, std::move(receiver));
}

void Connection::enqueue_sync() {
  if (!queue_.empty() && !std::exchange(queue_.back().has_sync, true)) require(PQpipelineSync(get()) == 1);
}

Rows Connection::drain(const Receiver& on_row) {
  Rows error;
  if (queue_.empty()) return error;
  std::vector<Command> commands;
  commands.swap(queue_);
  if (!std::exchange(commands.back().has_sync, true)) require(PQpipelineSync(get()) == 1);
  flush();
  for (const Command& command : commands) {
    const Rows result = receive(command.has_sync, on_row);
    if (!error && result.status() == PGRES_FATAL_ERROR) error = result;
    if (command.receiver) command.receiver(result);
  }
  require(PQexitPipelineMode(get()) == 1);
  if (error) forget_reads();
  return error;
}

// A null result follows each command's result. An implicit commit that fails adds its error before the synchronization point.
Rows Connection::receive(bool has_sync, const Receiver& on_row) {
  if (on_row) require(PQsetSingleRowMode(get()) == 1);
  Rows last;
  while (true) {
    Rows result = next_result();
    require(PQstatus(get()) != CONNECTION_BAD && (result || last));
    if (result ? result.status() == PGRES_PIPELINE_SYNC : !has_sync) return last;
    if (!result) continue;
    if (result.status() == PGRES_SINGLE_TUPLE) on_row(result);
    // The server closes the connection after such an error.
    const char* const severity = PQresultErrorField(result.get(), PG_DIAG_SEVERITY_NONLOCALIZED);
    if (severity != nullptr && std::string_view(severity) != "ERROR") result.check();
    last = std::move(result);
  }
}

void Connection::begin() {
  forget_reads();
  enqueue("BEGIN");
  queues_in_transaction_ = true;
}

void Connection::execute(const std::string& sql) {
  enqueue(sql);
  if (!in_transaction()) settle();
}

void Connection::expect(const std::string& sql, const Parameters& parameters) {
  std::shared_ptr<Rows>& result = reads_[subject_of_read(sql, parameters)][{sql, parameters}];
  if (result) return;
  result = std::make_shared<Rows>();
  const Receiver keep = [result](const Rows& rows) { *result = rows; };
  if (parameters.empty()) return enqueue(sql, {}, keep);
  std::string& name = prepared_reads_[sql];
  if (name.empty()) {
    name = fmt::format("q{}", ++prepared_count_);
    enqueue_call([&](PGconn* raw) { return PQsendPrepare(raw, name.c_str(), sql.c_str(), 0, nullptr); },
                 [&name](const Rows& prepared) {
                   if (prepared.status() != PGRES_COMMAND_OK) name.clear();
                 });
  }
  const std::vector<const char*> values = parameter_pointers(parameters);
  const int count = static_cast<int>(values.size());
  enqueue_call([&](PGconn* raw) { return PQsendQueryPrepared(raw, name.c_str(), count, values.data(), nullptr, nullptr, 0); }, keep);
}

Rows Connection::read(const std::string& sql, const Parameters& parameters) {
  expect(sql, parameters);
  Reads& reads = reads_.at(subject_of_read(sql, parameters));
  const std::shared_ptr<Rows> result = reads.at({sql, parameters});
  if (!in_transaction()) reads.erase({sql, parameters});
  if (!*result) settle();
  require(static_cast<bool>(*result));
  return *result;
}

Rows Connection::read_once(const std::string& sql) {
  Rows result = read(sql);
  forget_reads(sql);
  return result;
}

void Connection::deallocate_all() {
  enqueue("DEALLOCATE ALL");
  settle();
  prepared_reads_.clear();
}

}  // namespace sluice::postgres
