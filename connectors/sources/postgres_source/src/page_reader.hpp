// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "connectors/lib/postgres/row_format.hpp"
#include "connectors/lib/sql/polling/page_reader.hpp"
#include "polling_config.hpp"

namespace sluice::postgres {

// Waits for every transaction that was open when the horizon was fixed.
class PageReader final : public sql::PageReader {
 public:
  PageReader(const PollingConfig& config, const Context& context, std::size_t index, std::shared_ptr<Connection> sql);

 private:
  void describe() override;
  [[nodiscard]] sql::CursorValues find_horizon(const sql::CursorValues& cursor) override;
  [[nodiscard]] bool open_page(const sql::CursorValues& cursor, const sql::CursorValues& horizon) override;
  [[nodiscard]] bool fetch(Row& row) override;

  void check_cursor_type(const SourceColumn& first);
  [[nodiscard]] sql::ConnectRow connect_format(const std::string& name, const Rows& shape);
  [[nodiscard]] std::string rows_between(const sql::CursorValues& cursor, const sql::CursorValues& horizon,
                                         Connection::Parameters& parameters) const;

  const PollingConfig& config_;
  std::shared_ptr<Connection> sql_;
  std::string relation_;
  std::string select_list_;
  std::string cursor_list_;
  std::string present_;   // SQL for the latest value of the first cursor column that is not in the future; empty unless it is a time
  std::string blockers_;  // SQL array of the transactions that were open when the horizon was fixed
  Rows fetched_;
};

}  // namespace sluice::postgres
