// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/postgres/pipeline.hpp"

#include <algorithm>

namespace sluice::postgres {

std::vector<Rows> Pipeline::run() {
  std::vector<Rows> results = exchange(/*syncs_each=*/false);
  for (const Rows& result : results) result.check();
  return results;
}

std::vector<Rows> Pipeline::exchange(bool syncs_each) {
  const auto statements = std::exchange(statements_, {});
  std::vector<Rows> results;
  if (statements.empty()) return results;
  PGconn* const raw = connection_.get();
  const auto has_sync = [&](std::size_t index) { return syncs_each || index + 1 == statements.size(); };
  connection_.require(PQenterPipelineMode(raw) == 1);
  for (std::size_t i = 0; i < statements.size(); ++i) {
    const auto& [sql, parameters] = statements[i];
    std::vector<const char*> values(parameters.size());
    std::ranges::transform(parameters, values.begin(), [](const std::string& value) { return value.c_str(); });
    const int count = static_cast<int>(values.size());
    connection_.require(PQsendQueryParams(raw, sql.c_str(), count, nullptr, values.data(), nullptr, nullptr, 0) == 1);
    if (has_sync(i)) connection_.require(PQpipelineSync(raw) == 1);
  }
  connection_.flush();
  for (std::size_t i = 0; i < statements.size(); ++i) results.push_back(receive(has_sync(i)));
  connection_.require(PQexitPipelineMode(raw) == 1);
  return results;
}

// A null result follows each statement's result. An implicit commit that fails adds its error before the synchronization point.
Rows Pipeline::receive(bool has_sync) {
  Rows last;
  while (true) {
    Rows result = connection_.next_result();
    connection_.require(PQstatus(connection_.get()) != CONNECTION_BAD);
    if (result ? result.status() == PGRES_PIPELINE_SYNC : !has_sync) return last;
    if (result) last = std::move(result);
  }
}

}  // namespace sluice::postgres
