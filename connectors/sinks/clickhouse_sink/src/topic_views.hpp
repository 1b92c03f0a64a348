// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "server.hpp"
#include "table.hpp"

namespace sluice::clickhouse_sink {

// Maintains the views of the tables' current rows. A versions table has one under the table's own name. With `table = "{plain_name}"`,
// another keeps the name that `{topic}` would give working. One thread at a time.
class TopicViews {
 public:
  TopicViews(const Settings& settings, const Context& context, Server& server) : settings_(settings), context_(context), server_(server) {}

  // Returns `topic` if a table has that name, and otherwise `table`.
  [[nodiscard]] std::string choose_name(std::string table, std::string_view topic);
  // Makes choose_name return `topic` from now on.
  void keep_name(const std::string& topic) { is_table_[topic] = true; }
  // Notes that the table has the topic's rows, so that it gets a view if their names differ.
  void add(const std::string& table, std::string_view topic);
  // Gives the table's views its current columns. Those of a versions table omit the columns `hidden`.
  void update(const Table& table, std::vector<std::string> hidden = {});
  void drop(const Table& table);
  // Names a view that the sink has not created, and that reads the table or one of its views. Empty if there is none.
  [[nodiscard]] std::string find_dependent(const Table& table);
  // True if topics get views.
  [[nodiscard]] bool has_views() const { return uses_plain_names_ && settings_.create_tables; }

 private:
  struct Views {
    std::set<std::string, std::less<>> topics{};
    std::string comment{};  // as last written or read; it identifies the table and its columns
    std::chrono::steady_clock::time_point checked_at{};
  };

  // The comments of the table's views by name, with an empty one for each that is missing.
  [[nodiscard]] std::map<std::string, std::string> list(const Table& table);
  [[nodiscard]] std::string current_rows(const Table& table, std::vector<std::string> hidden) const;
  void change(const Table& table, const std::string& view, const std::string& statement);
  void report_missing(const Table& table, std::string_view reason, std::string hint);

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  const bool uses_plain_names_ = settings_.table == "{plain_name}";
  std::map<std::string, bool, std::less<>> is_table_;  // by topic
  std::map<std::string, Views> views_;                 // by Table::shown
};

}  // namespace sluice::clickhouse_sink
