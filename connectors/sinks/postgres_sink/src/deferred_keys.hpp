// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <string>

#include "connectors/lib/postgres/connection.hpp"
#include "connectors/lib/sql/mirror/mirror_target.hpp"

namespace sluice::postgres {

// Carries out Target::defer_key and Target::restore_key. Table names are quoted. The functions run in a transaction on an idle connection.
//
// A new table gets its primary key after its snapshot, unless it has a trigger, is published or temp_file_limit is set. That build has no
// time limit, and blocks the table's readers and the worker's other tables. A reader's open transaction holds the table, or makes a one-off
// job wait.
class DeferredKeys {
 public:
  DeferredKeys(Connection& sql, const Context& context) : sql_(sql), context_(context) {}

  // Returns false if the table is in use, or if something needs its key. `expect_reads` queues reads behind the change.
  [[nodiscard]] bool drop(const std::string& table, const std::function<void()>& expect_reads);
  // Queues the first read of a build that may follow.
  void expect_build(const std::string& table);
  void build(const std::string& table, const sql::TrackedTable& tracked, bool discards_rows);

 private:
  struct Failure {
    std::string text;
    std::string hint;
    std::uint64_t retry_ns = 0;
  };

  [[nodiscard]] std::string key_list(const std::string& table, const sql::TrackedTable& tracked);
  void add_key(const std::string& table, const std::string& own_rows, const std::string& key);

  Connection& sql_;
  const Context& context_;
  std::map<std::string, Failure> failures_;
};

}  // namespace sluice::postgres
