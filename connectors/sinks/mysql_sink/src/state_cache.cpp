// SPDX-License-Identifier: Apache-2.0
#include "state_cache.hpp"

#include "connectors/lib/mysql/read_ahead.hpp"

namespace sluice::mysql_sink {

// The second query of a state fails for a missing table, which would cost a round trip.
std::vector<std::string> StateCache::expect(const std::set<std::string>& tables) {
  const auto queries = [&] {
    std::vector<mysql::Statements> groups;
    groups.reserve(tables.size());
    for (const std::string& table : tables) groups.emplace_back(TableState::queries(sql_, table)).resize(existing_.contains(table) ? 2 : 1);
    return groups;
  };
  const mysql::ReadAhead first(sql_, queries());
  for (const std::string& table : tables) {
    existing_.erase(table);
    const Connection::Result* const listed = first.find(TableState::queries(sql_, table).front());
    if (listed->error) continue;
    if (listed->rows.empty()) {
      expected_[table] = std::nullopt;
    } else {
      existing_.insert(table);
    }
  }
  const mysql::ReadAhead second(sql_, queries());
  std::vector<std::string> found;
  for (const std::string& table : tables) {
    if (existing_.contains(table) && !second.find(TableState::queries(sql_, table).back())->error)
      expected_[found.emplace_back(table)] = TableState::read(sql_, table);
  }
  return found;
}

std::optional<TableState> StateCache::read(const std::string& table) {
  if (const auto found = of_record_.find(table); found != of_record_.end()) return found->second;
  const auto expected = expected_.extract(table);
  return of_record_[table] = expected ? expected.mapped() : TableState::read(sql_, table);
}

void StateCache::clear() {
  of_record_.clear();
  expected_.clear();
}

}  // namespace sluice::mysql_sink
