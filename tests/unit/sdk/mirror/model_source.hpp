// SPDX-License-Identifier: Apache-2.0
// A database and its change source, which makes random changes, migrations and snapshots and writes their records.
#pragma once

#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <sluice/change/bulk_change.hpp>
#include <sluice/change/table_info.hpp>

#include "tests/unit/sdk/mirror/memory_target.hpp"

namespace sluice::mirror::simulation {

struct LogRecord {
  std::optional<std::string> key = {};
  std::optional<std::string> payload = {};
  std::vector<std::pair<std::string_view, std::string>> headers = {};
  bool continues = false;  // a later record completes its event or transaction
};
using Topics = std::map<std::string, std::vector<LogRecord>>;

class ModelSource {
 public:
  using Values = std::map<int, std::string>;  // JSON values by column id; a null is absent
  // Every table has these columns. The first two hold numbers that are unique within the table, unless it has no key.
  static constexpr int kId = 1;
  static constexpr int kAlternateId = 2;
  static constexpr int kLabel = 3;

  struct Column {
    int id = 0;
    std::string name = {};
    int oid = 25;
  };
  struct SourceTable {
    int id = 0;
    std::string name = {};
    int key = kId;  // a column id, or 0
    std::vector<Column> columns = {};
    int last_column = 0;
    std::vector<Values> rows = {};
    cdc::Phase phase = cdc::Phase::kPending;
    std::int64_t version = 0;
    bool covers = true;                 // mirrors skip the changes while it is pending
    std::set<std::string> unread = {};  // the keys that the snapshot has yet to send
    bool is_reading = false;
    bool swapped = false;
    // Its first row never changes, so no reload may hide it once the sink has the first snapshot.
    bool has_anchor = false;
    std::optional<std::pair<std::string, std::size_t>> loaded_at = {};  // topic and offset after the first snapshot
  };

  // A point in a topic that can cause or end a condition of the sink.
  struct Milestone {
    enum class Kind : std::uint8_t { kReread, kBegin, kEnd, kGone, kRetype, kBulk, kCascade };
    Kind kind = Kind::kReread;
    std::string name = {};  // of the table at that time
    std::string topic = {};
    std::size_t offset = 0;       // of the next record
    std::string referenced = {};  // kCascade: the first name of the table that selects the rows
  };

  ModelSource(std::mt19937_64& random, bool whole_transactions) : random_(random), whole_transactions_(whole_transactions) {}

  SourceTable& create_table(bool has_key, int rows);
  // One transaction, migration, piece of a snapshot or crash.
  void step();
  void finish_snapshots();
  void request_snapshot(const std::string& label);

  void insert(SourceTable& table, const std::string& text);
  void rename_column(SourceTable& table, int column, std::string name);
  void rename_table(SourceTable& table);
  void drop_table(int id);
  // Announces the columns.
  void mark(const SourceTable& table, cdc::Marker::Kind kind, const std::string& bulk = {});
  void emit_bulk(const SourceTable& table, const cdc::BulkChange& change);
  void advance_snapshot(SourceTable& table);

  [[nodiscard]] bool has_table(const std::string& name) const;
  [[nodiscard]] std::multiset<std::string> rows_of(const SourceTable& table) const;
  [[nodiscard]] static std::string anchor_of(const SourceTable& table) { return "\"anchor " + std::to_string(table.id) + '"'; }

  std::map<int, SourceTable> tables;
  std::set<std::string> dropped;  // the names of tables whose copies may remain
  Topics topics;
  std::vector<Milestone> milestones;
  bool has_poison = false;
  bool has_bulk_changes = false;
  std::vector<std::string> history;

 private:
  [[nodiscard]] std::size_t pick(std::size_t count) { return random_() % count; }
  [[nodiscard]] std::string random_text();
  [[nodiscard]] std::string topic_of(const SourceTable& table) const { return whole_transactions_ ? "all" : "public." + table.name; }
  void note(const SourceTable& table, Milestone::Kind kind);
  void change(SourceTable& table);
  void update(SourceTable& table, Values& row);
  void migrate(SourceTable& table);
  void migrate_with_snapshot(SourceTable& table);
  void add_column_with_default(SourceTable& table);
  void change_in_bulk(SourceTable& table);
  void reread(SourceTable& table);
  void repeat_last_records();

  struct Event {
    char op = 'c';
    const Values* before = nullptr;
    const Values* after = nullptr;
    int unchanged = 0;  // a column id
    std::vector<std::pair<std::string_view, std::string>> headers = {};
  };
  void emit(const SourceTable& table, Event event);
  [[nodiscard]] LogRecord describe(const SourceTable& table) const;
  void append(const std::string& topic, LogRecord record);

  std::mt19937_64& random_;
  const bool whole_transactions_;
  bool in_transaction_ = false;
  std::int64_t commit_ = 1;
  std::int64_t index_ = 0;
  int last_id_ = 0;
  int last_number_ = 0;
  std::vector<std::pair<std::string, LogRecord>> last_step_;
};

}  // namespace sluice::mirror::simulation
