// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::postgres {

// Collects statements, and runs them in order in one round trip. Each is a single statement other than COPY.
// A replication connection cannot run a pipeline. After an error other than SqlError, discard the connection.
class Pipeline {
 public:
  explicit Pipeline(Connection& connection) : connection_(connection) {}

  // Returns the index of the statement's result. Sends nothing yet.
  std::size_t add(std::string sql, Connection::Parameters parameters = {}) {
    statements_.emplace_back(std::move(sql), std::move(parameters));
    return statements_.size() - 1;
  }
  [[nodiscard]] std::size_t size() const { return statements_.size(); }

  // Throws the first error; the server skips the later statements. Outside a transaction, the statements commit together.
  // Like run_each, it leaves the pipeline empty.
  std::vector<Rows> run();
  // Like run, but the caller checks the results, in order.
  [[nodiscard]] std::vector<Rows> run_unchecked() { return exchange(/*syncs_each=*/false); }
  // Returns unchecked results. Outside a transaction, each statement commits or fails by itself.
  [[nodiscard]] std::vector<Rows> run_each() { return exchange(/*syncs_each=*/true); }

 private:
  std::vector<Rows> exchange(bool syncs_each);

  Connection& connection_;
  std::vector<std::pair<std::string, Connection::Parameters>> statements_;
};

}  // namespace sluice::postgres
