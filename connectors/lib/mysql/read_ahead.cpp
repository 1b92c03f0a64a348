// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mysql/read_ahead.hpp"

#include <set>
#include <span>
#include <utility>

namespace sluice::mysql {

ReadAhead::ReadAhead(Connection& sql, const std::vector<Statements>& groups) : sql_(sql), outer_(sql.read_ahead_) {
  Statements queries;
  std::set<std::string_view> distinct;
  std::vector<std::size_t> group_ends;  // parallel to `queries`
  for (const Statements& group : groups) {
    for (const std::string& query : group) {
      const Connection::Result* const known = find(query);
      if (known != nullptr && known->error) break;
      if (known == nullptr && distinct.insert(query).second) queries.push_back(query);
    }
    group_ends.resize(queries.size(), queries.size());
  }
  for (std::size_t next = 0; next < queries.size(); next = group_ends[next - 1]) {
    for (Connection::Result& result : sql.query_until_error(std::span(queries).subspan(next)))
      results_[queries[next++]] = std::move(result);
  }
  sql.read_ahead_ = this;
}

const Connection::Result* ReadAhead::find(std::string_view query) const {
  if (const auto found = results_.find(query); found != results_.end()) return &found->second;
  return outer_ == nullptr ? nullptr : outer_->find(query);
}

}  // namespace sluice::mysql
