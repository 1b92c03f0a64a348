// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/session_setup.hpp"

#include <fmt/format.h>

namespace sluice::postgres {
namespace {

constexpr int kIdleSessionTimeoutVersion = 140000;
constexpr int kTransactionTimeoutVersion = 170000;

// A value written by one server is read back exactly by another.
constexpr const char* kTextFormats =
    "SET DateStyle = ISO; SET IntervalStyle = postgres; SET TimeZone = UTC; SET extra_float_digits = 3; SET bytea_output = hex;"
    "SET standard_conforming_strings = on; SET xmloption = content;";
// A row security policy must fail a statement instead of hiding rows.
constexpr const char* kAllRows = "SET row_security = off; SET jit = off;";
constexpr const char* kDurableCommits =
    "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off';";

std::string statement_limits(std::string_view value, int server_version) {
  std::string settings = fmt::format("SET statement_timeout = {0}; SET lock_timeout = {0};", value);
  if (server_version >= kTransactionTimeoutVersion) settings += fmt::format("SET transaction_timeout = {};", value);
  return settings;
}

std::string lock_timeout(std::string_view value) {
  return fmt::format("SET lock_timeout = '{}';", value);
}

}  // namespace

std::string session_setup(Workload workload, int server_version) {
  switch (workload) {
    case Workload::kCommon:
      return statement_limits("0", server_version) + kTextFormats +
             "SET default_transaction_isolation = 'read committed'; SET default_transaction_read_only = off;"
             "SET idle_in_transaction_session_timeout = 0;" +
             (server_version >= kIdleSessionTimeoutVersion ? "SET idle_session_timeout = 0;" : "");
    case Workload::kServerLimits:
      return statement_limits("DEFAULT", server_version) + "SET default_transaction_read_only = DEFAULT;";
    case Workload::kPolling:
      return statement_limits("DEFAULT", server_version) + "SET default_transaction_read_only = on;";
    case Workload::kSink:
      // The timeout frees the locks of a frozen instance. A commit must be durable before its records are reported as delivered.
      return std::string(
                 "SET idle_in_transaction_session_timeout = '30s'; SET tcp_keepalives_idle = 30; SET tcp_keepalives_interval = 5;") +
             kDurableCommits;
    case Workload::kMirror:
      return kAllRows + lock_timeout(kMirrorLockTimeout);  // a table that stays locked is held
    case Workload::kEnumTypes:
      return lock_timeout("30s");  // the server would not notice a deadlock with the first session
    case Workload::kAction:
      return kAllRows + lock_timeout("10s");  // a statement that waits for a lock blocks the table's other users
    case Workload::kLoad:
      // A statement that waits for a strong lock blocks the table's other users. One statement publishes all rows.
      return lock_timeout("10s") + "SET statement_timeout = 0; SET idle_in_transaction_session_timeout = 0;" + kDurableCommits;
    case Workload::kOrderedReads:
      // With stale statistics, the planner could otherwise read the whole table for each chunk.
      return "SET enable_seqscan = off; SET enable_sort = off; SET enable_hashjoin = off; SET enable_mergejoin = off;"
             "SET max_parallel_workers_per_gather = 0;";
    case Workload::kLongRead:
      return kAllRows;
    case Workload::kCatalog:
      return lock_timeout("1s");
    case Workload::kSnapshotChunks:
      return kAllRows + lock_timeout("2s");  // a table that a migration has locked gives its turn to the others
  }
  return "";
}

}  // namespace sluice::postgres
