// SPDX-License-Identifier: Apache-2.0
#include "polling_source.hpp"

#include <algorithm>
#include <array>

#include "page_reader.hpp"

namespace sluice::mysql_source {

bool PollingSource::is_faulty_statement(const ConnectorError& error) const {
  // Unsupported feature, cardinality, data exception, syntax or access rule; and a write in a query.
  constexpr std::array<std::string_view, 5> kStarts{"0A", "21", "22", "42", "25006"};
  const auto* const response = dynamic_cast<const mysql::ServerError*>(&error);
  return response != nullptr &&
         std::ranges::any_of(kStarts, [&](std::string_view start) { return response->sqlstate().starts_with(start); });
}

sql::Poller::Readers PollingSource::connect() {
  const auto sql = std::make_shared<mysql::Connection>(config_, context_);
  sql->query("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED, READ ONLY");
  // The connection must outlast the longest `poll_interval`, and a page that waits for the log.
  sql->query("SET wait_timeout = 172800, net_write_timeout = 3600");
  if (config_.wait_for_transactions && !config_.read_all && !LateCommits(*sql).sees_all_statements()) {
    context_.set_condition(
        {.code = "mysql.hidden_statements",
         .text = "the user cannot see the statements of other users, so the row of a write that waits for a lock can be skipped",
         .hint = "Grant PROCESS to the user, and restart the connector."});
  } else {
    context_.clear_condition("mysql.hidden_statements");
  }
  Readers readers(config_.relations().size());
  for (std::size_t i = 0; i < readers.size(); ++i) readers[i] = std::make_unique<PageReader>(config_, context_, i, sql);
  return readers;
}

}  // namespace sluice::mysql_source
