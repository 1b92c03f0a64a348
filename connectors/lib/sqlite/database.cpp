// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sqlite/database.hpp"

namespace sluice::sqlite {
namespace {

constexpr int kLockPollMs = 10;
constexpr int kLockPollsMax = 3000;
constexpr int kInstructionsPerCancelCheck = 100'000;

int is_statement_cancelled(void* context) {
  return static_cast<Context*>(context)->cancelled() ? 1 : 0;
}

int wait_for_lock(void* context, int polls) {
  if (polls >= kLockPollsMax || is_statement_cancelled(context) != 0) return 0;
  sqlite3_sleep(kLockPollMs);
  return 1;
}

}  // namespace

Database open_database(const std::string& path, bool creates, Context& context) {
  Database database(path, creates ? SQLITE_OPEN_CREATE : 0);
  sqlite3_busy_handler(database.handle(), wait_for_lock, &context);
  sqlite3_progress_handler(database.handle(), kInstructionsPerCancelCheck, is_statement_cancelled, &context);
  database.run("PRAGMA schema_version");  // fails for a file that is not a database
  return database;
}

std::int64_t select_integer(Database& database, const std::string& sql, const std::vector<Value>& values) {
  std::int64_t result = 0;
  database.run(sql, values, [&](sqlite3_stmt* row) { result = sqlite3_column_int64(row, 0); });
  return result;
}

}  // namespace sluice::sqlite
