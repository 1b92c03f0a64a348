// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/pipeline.hpp"

#include <memory>

namespace sluice::postgres {

std::vector<Rows> Pipeline::run() {
  std::vector<Rows> results = run_unchecked();
  for (const Rows& result : results) result.check();
  return results;
}

std::vector<Rows> Pipeline::exchange(bool syncs_each) {
  connection_.settle();
  connection_.forget_reads();
  const auto results = std::make_shared<std::vector<Rows>>();
  for (const auto& [sql, parameters] : std::exchange(statements_, {})) {
    connection_.enqueue(sql, parameters, [results](const Rows& result) { results->push_back(result); });
    if (syncs_each) connection_.enqueue_sync();
  }
  connection_.drain();
  return std::move(*results);
}

}  // namespace sluice::postgres
