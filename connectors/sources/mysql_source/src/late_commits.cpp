// SPDX-License-Identifier: Apache-2.0
#include "late_commits.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <mysqld_error.h>

namespace sluice::mysql_source {

// This table needs the same privilege as the whole process list.
bool LateCommits::sees_all_statements() {
  try {
    sql_.query("SELECT 1 FROM information_schema.innodb_trx LIMIT 1");
    return true;
  } catch (const mysql::ServerError& error) {
    if (error.number() != ER_SPECIFIC_ACCESS_DENIED_ERROR) throw;
    return false;
  }
}

std::set<std::string> LateCommits::running_statements(std::string_view condition) {
  std::set<std::string> ids;
  for (auto& row : sql_.query(fmt::format("SELECT id FROM information_schema.processlist WHERE id <> CONNECTION_ID() AND (info IS NOT NULL "
                                          "OR command = 'Execute') AND LOWER(COALESCE(info, '')) NOT LIKE 'select%' AND {}",
                                          condition))) {
    ids.insert(std::move(row.at(0)));
  }
  return ids;
}

void LateCommits::note_statements() {
  dirty_.reset();
  statements_ = running_statements("TRUE");
  if (!statements_.empty()) horizon_second_ = sql_.query("SELECT UNIX_TIMESTAMP()").at(0).at(0);
}

std::string LateCommits::find_blocker(const std::string& rows, bool pins_clock) {
  if (!statements_.empty()) {
    // Only its age tells a statement from the connection's next one. The age is in whole seconds.
    const auto old = running_statements(fmt::format("UNIX_TIMESTAMP() <= {} + 1 + time", horizon_second_));
    std::erase_if(statements_, [&](const std::string& id) { return !old.contains(id); });
    if (!statements_.empty()) return "the statement of connection " + *statements_.begin();
  }
  if (pins_clock) sql_.query("SET timestamp = @@timestamp");
  sql_.query("SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED");
  auto written = sql_.query(rows);
  auto committed = sql_.query(rows);
  if (pins_clock) sql_.query("SET timestamp = DEFAULT");
  std::ranges::sort(written);
  std::ranges::sort(committed);
  mysql::Connection::Rows differing;
  std::ranges::set_difference(written, committed, std::back_inserter(differing));
  // A row that was changed between the two reads differs too, but not again at the next check.
  std::set<std::vector<std::string>> dirty;
  for (std::vector<std::string>& row : differing) {
    row.pop_back();
    if (!dirty_ || dirty_->contains(row)) dirty.insert(std::move(row));
  }
  if (dirty.empty()) {
    dirty_.reset();
    return "";
  }
  dirty_ = std::move(dirty);
  return "a transaction with an uncommitted row in this table";
}

}  // namespace sluice::mysql_source
