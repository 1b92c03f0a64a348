// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "column.hpp"
#include "connectors/lib/sql/polling/page_reader.hpp"
#include "late_commits.hpp"

namespace sluice::mysql_source {

class PageReader final : public sql::PageReader {
 public:
  PageReader(const Settings& settings, const Context& context, std::size_t index, std::shared_ptr<mysql::Connection> sql);

 private:
  void describe() override;
  [[nodiscard]] sql::CursorValues find_horizon(const sql::CursorValues& cursor) override;
  [[nodiscard]] bool open_page(const sql::CursorValues& cursor, const sql::CursorValues& horizon) override;
  [[nodiscard]] bool fetch(Row& row) override;

  [[nodiscard]] std::size_t field_index(const std::string& name, const char* pointer) const;
  [[nodiscard]] std::vector<std::size_t> find_cursor_fields();
  [[nodiscard]] std::vector<std::size_t> find_key_fields();
  [[nodiscard]] const Column& cursor_column(std::size_t position) const { return columns_[cursor_fields()[position]]; }
  // A literal for the start of the present second, in the zone of the first cursor column.
  [[nodiscard]] std::string read_present();
  [[nodiscard]] std::string literal(std::size_t position, std::string_view value) const;
  [[nodiscard]] std::string rows_between(const sql::CursorValues& cursor, const sql::CursorValues& end) const;

  const Settings& config_;
  const Context& context_;
  std::shared_ptr<mysql::Connection> sql_;
  LateCommits late_commits_{*sql_};
  std::string relation_;
  std::vector<Column> columns_;
  std::string select_list_;
  std::string cursor_list_;
  std::string version_;         // SQL for a text that tells the rows with one cursor, and their versions, apart
  sql::CursorValues page_end_;  // of the page that is waiting
  std::uint64_t next_check_ns_ = 0;
  std::vector<std::string> scratch_;
};

}  // namespace sluice::mysql_source
