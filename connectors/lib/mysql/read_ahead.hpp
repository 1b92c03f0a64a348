// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/mysql/connection.hpp"

namespace sluice::mysql {

// Runs queries together. While it exists, Connection::query returns the stored result for the same text, or throws the stored error. It
// must not outlast a change of what they read, or of the current database. Instances nest, and end in reverse order.
class ReadAhead {
 public:
  // The queries after a failed one are left to run when they are needed.
  ReadAhead(Connection& sql, const Statements& queries) : ReadAhead(sql, std::vector<Statements>(1, queries)) {}
  // The same for each group, such as the queries about one table. A failure costs a round trip.
  ReadAhead(Connection& sql, const std::vector<Statements>& groups);
  ReadAhead(const ReadAhead&) = delete;
  ReadAhead& operator=(const ReadAhead&) = delete;
  ~ReadAhead() { sql_.read_ahead_ = outer_; }

  // Null if the query has not run.
  [[nodiscard]] const Connection::Result* find(std::string_view query) const;

 private:
  Connection& sql_;
  const ReadAhead* const outer_;
  std::map<std::string, Connection::Result, std::less<>> results_;
};

}  // namespace sluice::mysql
