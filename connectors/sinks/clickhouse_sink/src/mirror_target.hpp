// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>

#include "mirror_rows.hpp"
#include "reserved_columns.hpp"
#include "state_table.hpp"

namespace sluice::clickhouse_sink {

// ClickHouse for the mirror engine.
//
// Most reloads work in place, which needs no further privilege and keeps the table's definition: the staging table consists of the rows
// that are written from then on, and publishing it deletes the older ones. A table that the sink has created gets a real staging table if
// it needs another definition, or has no key.
class MirrorTarget final : public mirror::TableTarget {
 public:
  MirrorTarget(const Settings& settings, const Context& context, std::stop_token stop, const Dialect& dialect);

  // Creates the state table, and checks `table` unless it is a template. Throws ConnectorError.
  void prepare();
  // Another worker may have written the tables. Any thread may call it.
  void note_assignment() { is_reassigned_ = true; }

  [[nodiscard]] std::string name_of(const mirror::SourceName& source) override;
  [[nodiscard]] std::string staging_name(const std::string& table) override;
  [[nodiscard]] std::optional<mirror::TableFacts> inspect(const std::string& table) override;
  void create(const mirror::Table& table) override;
  void alter(const mirror::Table& table, const mirror::ColumnChange& change) override;
  void rename(const mirror::Table& from, const std::string& to) override;
  void publish(const mirror::Table& staging, bool redefines) override;
  void drop(const mirror::Table& staging) override;
  [[nodiscard]] std::string remove(const mirror::Table& table) override;
  [[nodiscard]] std::vector<mirror::StoredColumn> stored_columns(const mirror::Table& table) override;
  void write(const mirror::Table& table, const mirror::RowOperation& operation) override;
  void flush() override { rows_.flush(); }
  [[nodiscard]] mirror::RowPage read(const mirror::Table& table, const mirror::RowQuery& query) override;
  [[nodiscard]] std::optional<std::string> read_state(const std::string& key) override { return state_.read(key); }
  void write_state(const std::string& key, const std::optional<std::string>& value) override;
  void begin() override;
  void commit() override;
  void rollback() override { rows_.discard(); }
  [[nodiscard]] std::optional<mirror::Predecessor> predecessor(const Assignment& partition) override;

 private:
  // Where the rows of a staging table are. It is stored under the staging table's name.
  struct Reload {
    std::string table{};
    std::string uuid{};       // which `table` had at the start
    std::uint64_t since = 0;  // the first version of a reload in place; otherwise 0
  };

  [[nodiscard]] const std::optional<Reload>& find_reload(const std::string& staging);
  void save_reload(const std::string& staging, const std::optional<Reload>& reload);
  // Where the rows of any table are. The UUID is empty for an ordinary one.
  [[nodiscard]] Reload locate(const mirror::Table& table);
  [[nodiscard]] bool needs_new_definition(const MirrorTable& live, const mirror::Table& staging);
  void create_staging(const mirror::Table& staging);
  // The column names of `stored`, or of a new table for `source` if it is null.
  [[nodiscard]] StoredNames names_in(MirrorTables::Definition stored, const mirror::Table& source) const;
  [[nodiscard]] StoredNames names_in(const mirror::Table& source) { return names_in(tables_.find(locate(source).table), source); }
  // These apply the names, and `unsigned_integers`.
  [[nodiscard]] TableColumn as_stored(TableColumn column, const StoredNames& names) const;
  [[nodiscard]] mirror::Table as_stored(mirror::Table table, const StoredNames& names) const;
  void write_stored(const mirror::Table& table, const mirror::RowOperation& operation);
  // A view stores its list of columns, and `SELECT *` fails while the table lacks one. So a column must leave the views first.
  void update_views(const std::string& name, const std::string& leaving_column = {});
  // Makes the sink's columns Nullable if the operation leaves them without a value. Returns true if it has changed the table.
  [[nodiscard]] bool relax_columns(const MirrorTable& table, const mirror::Table& source, const mirror::RowOperation& operation);

  const Settings& settings_;
  const Context& context_;
  Server server_;
  NameTemplate template_ = settings_.table_template();
  StateTable state_{settings_, server_};
  MirrorTables tables_{settings_, context_, server_};
  MirrorRows rows_{settings_, context_, server_, *this};
  TopicViews views_{settings_, context_, server_};
  std::set<std::string> used_;                            // the tables whose views the next commit checks
  std::map<std::string, std::optional<Reload>> reloads_;  // a cache
  std::atomic<bool> is_reassigned_ = false;
};

}  // namespace sluice::clickhouse_sink
