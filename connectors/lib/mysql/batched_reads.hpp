// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <sluice/compare/batch.hpp>
#include "connectors/lib/mysql/read_ahead.hpp"

namespace sluice::mysql {

// Runs the reads of one comparison action. In a batch, the catalog queries of a database's tables share a round trip, and so do the
// reads of its smallest tables.
class BatchedReads {
 public:
  struct Upcoming {
    std::string database = {};  // empty for the connection's own
    Statements queries = {};
  };
  // Takes the name of a table at the source.
  using Foresee = std::function<Upcoming(const std::string& schema, const std::string& name)>;

  explicit BatchedReads(Connection& sql) : sql_(sql) {}

  // Calls `respond_to_one` with the request, or with each request of a batch.
  [[nodiscard]] std::string respond(const Context& context, const ActionRequest& request, const Foresee& foresee,
                                    const compare::Respond& respond_to_one);

  // Makes the database the current one.
  [[nodiscard]] Connection& enter(const std::string& database);
  [[nodiscard]] bool may_postpone() const { return may_postpone_; }
  // Throws compare::Postponed. The SELECT has been sent when the request starts again.
  [[noreturn]] void postpone(std::string select);

 private:
  void send_queued();

  Connection& sql_;
  std::map<std::string, std::vector<Statements>> queries_;  // by database
  std::string database_;                                    // of ahead_
  std::optional<ReadAhead> ahead_;
  Statements queued_;
  bool may_postpone_ = false;
};

}  // namespace sluice::mysql
