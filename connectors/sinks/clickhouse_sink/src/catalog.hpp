// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "source_rows.hpp"
#include "table.hpp"
#include "table_creator.hpp"
#include "topic_views.hpp"

namespace sluice::clickhouse_sink {

// Throws RecordError if the name is invalid, or `is_reserved`.
void require_table_name(std::string_view name, bool is_reserved);

// Chooses each record's table, and caches the tables' definitions. One thread at a time.
class Catalog {
 public:
  // Returns the columns that the table must first gain or make Nullable.
  using Use = std::function<std::vector<mirror::PlanColumn>(const Table&, const SourceRow&)>;

  Catalog(const Settings& settings, const Context& context, Server& server)
      : settings_(settings), context_(context), server_(server), template_(settings.table_template()) {}

  // Checks what does not depend on a record: the table, or the database in cdc mode, with create_tables or a template.
  void check_target();
  // Lets a failed lookup be tried again, and a definition be read again if a record does not fit it.
  void begin_batch();
  // With create_tables, first gives the table the columns that `row` needs.
  // Calls `use` with the record's table. If it throws because of an old definition, it is called again with the current one.
  // Throws RecordError for an invalid name, and as Server does if the table is missing or unsuitable.
  void with_table(const Batch& batch, const Record& record, JsonValue row, const Use& use);

  // These build a definition with the checks that the settings ask for.
  [[nodiscard]] Table new_table(const std::string& name, const std::string& storing_table);
  // `row` is from DESCRIBE TABLE.
  void add_column(Table& table, JsonValue row) const;

 private:
  // Changes name_ to the topic's own name if another topic has that table.
  void claim_table(std::string_view topic, const SourceRow& row);
  // Renames the fields whose names the server reserves, unless the table has such a column.
  [[nodiscard]] SourceRow with_stored_names(const SourceRow& row);
  void use_table(const SourceRow& row, const Use& use);
  void expire();
  [[nodiscard]] const Table& find(const std::string& name);
  [[nodiscard]] Table describe(const std::string& name);
  void report_truncated_time(const Table& table, const std::string& column);
  [[noreturn]] void throw_unsuitable(const char* code, const std::string& text, const std::string& hint) const;

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  NameTemplate template_;
  TableCreator creator_{settings_, context_, server_};
  TopicViews views_{settings_, context_, server_};
  SourceRows rows_{settings_};
  std::string name_;
  std::map<std::string, Table> tables_;
  std::set<std::string> reported_times_;     // tables
  std::map<std::string, Outcome> failures_;  // in this batch
  std::chrono::steady_clock::time_point batch_began_;
};

}  // namespace sluice::clickhouse_sink
