// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "row_writer.hpp"
#include "set_rules.hpp"

namespace sluice::postgres {

// Collects the changes of one transaction and sends many rows in each statement. The changes to one row keep their order: the first
// change to each row is in wave 0, the second in wave 1, and so on. An upsert replaces an upsert that directly precedes it, but the server
// still checks the replaced values. The result equals that of single statements, and so does whether any change fails.
class SetWriter {
 public:
  struct Change {
    const TargetTable& table;
    const Statement& statement;
    const RowChange& change;
    const Tuple& values;
    bool is_new;  // see RowWriter::write
    bool needs_row;
  };

  SetWriter(Connection& sql, RowWriter& writer) : sql_(sql), writer_(writer) {}

  // Returns false if the caller must call send and then write the change itself.
  [[nodiscard]] bool add(const Change& change);
  // Passes every collected change to the RowWriter.
  void send();
  // Drops the collected changes and all knowledge of the tables. Call when a transaction begins or fails, and before DDL.
  void clear();

 private:
  struct Entry {
    const SetStatement* statement;
    std::size_t first_cell;
    std::int64_t rank = 0;
    std::uint32_t wave = 0;
    bool is_replaced = false;
    bool is_new = false;
    bool needs_row = false;
  };
  struct StoredCell {
    std::uint32_t begin;
    std::int32_t size;  // -1 for NULL
  };
  struct Collected {
    std::vector<Entry> entries;
    std::vector<StoredCell> cells;
    std::string text;
    std::pmr::monotonic_buffer_resource arena;
    std::pmr::unordered_map<std::string, std::size_t> latest{&arena};  // the last entry for each result of SetStatement::identify
    std::size_t writes = 0;                                            // the entries that are not replaced
    std::size_t bytes = 0;

    void read(const Entry& entry, Tuple& values) const;
    // Returns false if a value has no binary form of that type.
    [[nodiscard]] bool write_array(std::span<const Entry> group, std::size_t column, ArrayType type, RowWriter::BinaryParameter& out) const;
  };
  struct Table {
    std::size_t changes = 0;
    std::size_t last_sent = 0;  // the changes that were last sent together
    std::optional<SetRules> rules;
    std::map<const Statement*, std::optional<SetStatement>> statements;
    std::unique_ptr<Collected> collected;  // null if no change waits
  };
  using Group = std::span<const Entry>;

  [[nodiscard]] const SetStatement* plan(Table& table, const Change& change);
  [[nodiscard]] bool is_busy(const TargetTable* target) const;
  void load_rules(const TargetTable& needed);
  void follow(Collected& collected, Entry& earlier, Entry& entry, const Tuple& values);
  void send(Table& table);
  void send_wave(const Collected& collected, Group wave);
  void send_rows(const Collected& collected, Group group, bool copies);
  void send_set(const Collected& collected, Group group, const std::string& sql);

  Connection& sql_;
  RowWriter& writer_;
  std::map<const TargetTable*, Table> tables_;
  std::vector<Table*> waiting_;           // the tables with collected changes
  std::vector<const TargetTable*> busy_;  // had enough changes for sets before the last clear; only compared, as they may be gone
  std::size_t added_ = 0;                 // since the last clear
  std::size_t bytes_ = 0;
  bool has_sent_set_ = false;  // since the last clear
  std::string identity_;
  Tuple values_;
};

}  // namespace sluice::postgres
