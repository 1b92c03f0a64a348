// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "connectors/lib/cdc/outbox.hpp"
#include "connectors/lib/postgres/row_format.hpp"
#include "polling_config.hpp"

namespace sluice::postgres {

// Every row up to and including these cursor values has been read. Empty at the first start.
struct Cursor {
  const PollingConfig* config = nullptr;
  std::vector<std::string> values = {};

  [[nodiscard]] std::string encode() const;
  // Throws if the state is corrupt, or belongs to another table or other cursor columns.
  [[nodiscard]] static Cursor decode(const PollingConfig& config, std::string_view state);
};

// Reads rows in cursor order over one connection. Each round fixes a horizon, the highest cursor visible. It then waits for the
// transactions that could still commit a lower one, and reads pages up to the horizon.
class PageReader {
 public:
  PageReader(const PollingConfig& config, const Context& context);

  // Queues the next row and advances `cursor`. Returns false if no row is ready.
  [[nodiscard]] bool step(Cursor& cursor, cdc::Outbox<Cursor>& outbox);

 private:
  void describe();
  [[nodiscard]] bool find_horizon(const Cursor& cursor);
  void report_future_values(const Cursor& cursor);
  [[nodiscard]] bool horizon_is_stable();
  [[nodiscard]] bool start_page(const Cursor& cursor);
  [[nodiscard]] std::string rows_between(const Cursor& cursor, Connection::Parameters& parameters) const;

  const PollingConfig& config_;
  const Context& context_;
  Connection sql_;
  std::string relation_;
  std::string select_list_;
  std::string cursor_list_;
  std::string present_;  // SQL for the latest value of the first cursor column that is not in the future; empty unless it is a time
  std::vector<int> cursor_fields_;
  std::unique_ptr<RowFormat> format_;
  std::shared_ptr<const cdc::Destination> destination_;

  std::vector<std::string> horizon_;  // empty between rounds
  std::string blockers_;              // SQL array of the transactions that were open when the horizon was fixed
  std::uint64_t next_query_ns_ = 0;
  std::uint64_t warn_at_ns_ = 0;
  Rows next_;  // one row ahead, to tell whether the current row is the last with its cursor
  Tuple tuple_;
};

}  // namespace sluice::postgres
