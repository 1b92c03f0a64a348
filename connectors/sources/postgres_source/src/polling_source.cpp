// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

#include <algorithm>
#include <array>

namespace sluice::postgres {

bool PollingSource::is_faulty_statement(const ConnectorError& error) const {
  // Unsupported feature, cardinality, data exception, missing schema, syntax or access rule, PL/pgSQL; and a write in a query.
  constexpr std::array<std::string_view, 7> kStarts{"0A", "21", "22", "3F", "42", "P0", "25006"};
  const auto* const response = dynamic_cast<const SqlError*>(&error);
  return response != nullptr &&
         std::ranges::any_of(kStarts, [&](std::string_view start) { return response->sqlstate().starts_with(start); });
}

sql::Poller::Readers PollingSource::connect() {
  const auto sql = std::make_shared<Connection>(config_, context_);
  sql->set_up(Workload::kPolling);
  Readers readers(config_.relations().size());
  for (std::size_t i = 0; i < readers.size(); ++i) readers[i] = std::make_unique<PageReader>(config_, context_, i, sql);
  return readers;
}

}  // namespace sluice::postgres
