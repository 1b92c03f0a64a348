// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>

#include <sluice/compare/batch.hpp>
#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Runs the reads of one comparison action. In a batch, a new statement is queued and postpones its request. All queued statements then
// share one round trip, and the requests start again and find their results. Outside a batch, each statement runs at once.
class BatchedReads {
 public:
  using RowVisitor = std::function<void(const Rows& rows, int row)>;

  explicit BatchedReads(Connection& sql) : sql_(sql) {}

  // Calls `respond_to_one` with the request, or with each request of a batch.
  [[nodiscard]] std::string respond(const Context& context, const ActionRequest& request, const compare::Respond& respond_to_one);

  [[nodiscard]] Connection& connection() const { return sql_; }
  void set_up_once(Workload workload);
  [[nodiscard]] Rows query(const std::string& sql, const Connection::Parameters& parameters = {});
  // Memory is bounded for any result. Only a statement with few `expected_rows` is queued.
  void stream(const std::string& sql, const Connection::Parameters& parameters, std::size_t expected_rows, const RowVisitor& visit);

 private:
  using Statement = std::pair<std::string, Connection::Parameters>;

  // Returns null if the caller must run the statement. Throws compare::Postponed, or the statement's error.
  [[nodiscard]] const Rows* find_result(Statement statement);
  void send_queued();

  Connection& sql_;
  std::set<Workload> workloads_;
  std::set<Statement> queued_;
  std::map<Statement, Rows> results_;  // an entry has no result if it was too large
  std::size_t stored_bytes_ = 0;
  bool may_postpone_ = false;  // the current request has run no statement that a new start would repeat
};

}  // namespace sluice::postgres
