// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "connectors/lib/postgres/connection.hpp"

namespace sluice::pg_dump {

// The statements of one transaction.
struct Script {
  std::string sql = {};
  // Consecutive scripts of one `phase` may run at the same time if their `lane`s differ. Without a phase, a script runs alone.
  std::string phase = {};
  std::string lane = {};
  std::string table = {};  // quoted; its size estimates the script's duration
  bool rolls_back = false;
  std::optional<postgres::SqlError> error = {};  // the outcome
};

// Runs many scripts in one round trip, and those that read large tables on several connections.
class ScriptRunner {
 public:
  // Returns a session that is set up like the first. It may throw or return null. [any thread]
  using Connect = std::function<std::unique_ptr<postgres::Connection>(const std::stop_token&)>;

  ScriptRunner(postgres::Connection& sql, Connect connect, std::size_t jobs) : sql_(sql), connect_(std::move(connect)), jobs_(jobs) {}

  // A script that fails does not stop the others.
  void run(std::span<Script> scripts);

 private:
  using Batch = std::vector<Script*>;

  void survey(std::span<const Script> scripts);
  // Divides one phase into independent batches, the longest first.
  [[nodiscard]] std::vector<Batch> divide(std::span<Script> phase) const;
  void run_in_parallel(const std::vector<Batch>& batches) const;
  void run_batch(postgres::Connection& sql, const Batch& batch) const;

  postgres::Connection& sql_;
  Connect connect_;
  std::size_t jobs_;
  bool has_plpgsql_ = false;
  std::map<std::string, std::uint64_t> table_bytes_;
};

// The server's error in an unchecked result. Throws if the connection has failed.
[[nodiscard]] std::optional<postgres::SqlError> error_of(const postgres::Rows& result);

}  // namespace sluice::pg_dump
