// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include <sluice/json_writer.hpp>

#include "mirror_queries.hpp"

namespace sluice::clickhouse_sink {

[[nodiscard]] inline bool is_null_field(const mirror::Field& field) {
  return field.typed != nullptr ? field.typed->is_null() : field.value.is_null();
}

[[nodiscard]] inline bool is_source_column(const mirror::Table& source, const std::string& column) {
  return source.columns.empty() || std::ranges::count(source.columns, column, &TableColumn::name) > 0;
}

// Stores each operation as a new version of its row, and reads the latest versions. One thread at a time.
//
// An owner's sorting key may have more than the primary key, such as (tenant, toDate(at), id). Each INSERT then looks up its rows first,
// which can scan those columns. A column of PARTITION BY or TTL outside the sorting key costs a read for each delete.
//
// A table without a primary key is sorted by _row_id, and is scanned once for up to 100 updates or deletes. If its owner created it or
// create_tables is off, a repeated snapshot shows each row twice until it ends.
class MirrorRows {
 public:
  // Reports the tables in which an update has found no row to `owner`.
  MirrorRows(const Settings& settings, const Context& context, Server& server, mirror::TableTarget& owner)
      : settings_(settings), context_(context), server_(server), owner_(owner) {}

  // `table` stores the rows of `source`.
  void write(const MirrorTables::Definition& table, const mirror::Table& source, const mirror::RowOperation& operation);
  void flush();
  void discard() { buffers_.clear(); }
  // Skips the rows whose version is below `since`.
  [[nodiscard]] mirror::RowPage read(const MirrorTable& table, const mirror::Table& source, const mirror::RowQuery& query,
                                     std::uint64_t since);

  // Returns the first of `count` versions that are above all that the table has, and above `floor`.
  [[nodiscard]] std::uint64_t take_versions(const MirrorTable& table, std::uint64_t count, std::uint64_t floor = 0);
  // Call it if another writer may have used the tables.
  void forget_versions() { last_versions_.clear(); }
  void delete_older_rows(const MirrorTable& table, std::uint64_t since);

 private:
  // `key` and `values` are JSON objects. `values` lacks the key.
  struct Row {
    mirror::RowOperation::Kind kind;
    std::string key;
    std::string values = "{}";
    bool must_exist = false;
    std::uint64_t version = 0;
  };
  struct Buffer {
    MirrorTables::Definition table{};
    std::string live_name{};
    std::vector<std::string> kept{};  // the columns that an update keeps
    std::vector<std::string> key{};   // the source's
    std::vector<Row> rows{};

    // True if a change can give a row another sorting key. Its new version then does not hide the old one.
    [[nodiscard]] bool moves_rows() const { return table->sorted_count > key.size(); }
    [[nodiscard]] bool deletes_need_values() const { return moves_rows() || table->deletes_need_values; }
  };
  // Values by key, oldest first. A key has several only after an interrupted move.
  using KnownRows = std::map<std::string, std::vector<std::string>>;

  void check_date(const MirrorTable& table, const mirror::Field& field);
  void append_field(const MirrorTable& table, const mirror::Field& field, JsonWriter& json);
  [[nodiscard]] std::string key_object(const MirrorTable& table, std::span<const mirror::Field> fields);
  [[nodiscard]] std::string match_condition(const MirrorTable& table, const mirror::RowQuery& query);
  void look_up(const Buffer& buffer, std::span<const std::string> keys, KnownRows& rows);
  void add_unchanged_values(const Buffer& buffer, std::string_view old, Row& row);
  void complete_rows(Buffer& buffer);

  const Settings& settings_;
  const Context& context_;
  Server& server_;
  mirror::TableTarget& owner_;
  std::map<std::string, Buffer> buffers_;
  std::map<std::string, std::uint64_t> last_versions_;  // by UUID and name
  JsonDocument old_document_;
  JsonDocument new_document_;
};

}  // namespace sluice::clickhouse_sink
