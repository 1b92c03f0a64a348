// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "cascades/key_tracker.hpp"
#include "connectors/lib/debezium/signals.hpp"
#include "ddl/migration.hpp"
#include "event_writer.hpp"
#include "tables/exclusion_tracker.hpp"
#include "tables/write_scope.hpp"

namespace sluice::mysql_cdc {

inline constexpr const char* kCascadeCode = "mysql.cascade";

// Keeps the tables of the state in step with the stream, and decides when one needs a snapshot. It lasts for one connection.
class TableTracker {
 public:
  enum class Cause : std::uint8_t {
    kMissedChanges,
    kMigration,  // the table's next changes may not fit its old rows
    kRequest,    // the snapshot is taken even if `snapshot` is off
  };

  TableTracker(const CaptureParts& parts, EventWriter& events) : parts_(parts), state_(parts.progress.state), events_(events) {}

  void start();
  void begin_poll() { warned_.clear(); }
  // Compares the state with the definitions that have become current. Call between transactions.
  void advance(Location location);
  // Applies one effect of a statement. Each event takes the stamp's next index.
  void apply(const Effect& effect, Stamp& stamp);

  // Adds a selected table that is new to the state. Returns false if the table is not captured.
  bool captures(const TableName& name, const ExclusionTracker::Pointer& origin = nullptr);
  // The layout of a captured table's next rows, or nothing if they must not be sent. It completes `columns` from the catalog.
  [[nodiscard]] std::optional<Layout> resolve(const TableName& name, Columns& columns);
  // The layout of a captured table at the stream's position, without a table map. Nothing if it is unknown or blocked.
  [[nodiscard]] std::optional<Layout> layout_of(const TableName& name) const;
  [[nodiscard]] KeyTracker& keys() { return keys_; }
  // Tells consumers of a table in Step::kCreated.
  void introduce(Layout& layout, const Stamp& stamp);

  // Schedules a snapshot, or reports the need for one if `snapshot` is off.
  void reread(const TableName& name, const std::string& reason, Cause cause = Cause::kMissedChanges);
  // Like reread(), for a change that Debezium has no events for either. With `debezium.drop_in`, only the status mentions it.
  void follow_unlogged(const TableName& name, const std::string& reason, Cause cause = Cause::kMigration);
  void reread_all(const std::string& reason, Cause cause = Cause::kMissedChanges);
  // Schedules the snapshots that the signal requests.
  void follow(const debezium::Signal& signal);
  // A foreign key may have changed rows of `child`.
  void saw_cascade(const TableName& child, const TableName& parent);

  // Changes when a read of the table that has not been sent yet becomes invalid.
  [[nodiscard]] std::uint64_t attempt(const TableName& name) { return facts_[name].attempt; }
  // Consumers empty a table when its snapshot begins, so the log must first have a state in which the snapshot is due.
  [[nodiscard]] bool may_read(const TableName& name) { return facts_[name].required_revision <= parts_.progress.stored.capture->revision; }
  // A row of a table without a key has been removed, and its insert may have had no event.
  void warn_of_skipped_rows(const TableName& name);

 private:
  struct Facts {
    bool was_unreadable = false;
    std::uint64_t attempt = 0;
    std::uint64_t required_revision = 0;
    std::int64_t odd_signature = 0;  // of the last table map that differed from the catalog
  };

  void add(const TableName& name, Step step, std::int64_t salt, const ExclusionTracker::Pointer& origin);
  void adopt(const Definition& table);
  [[nodiscard]] bool is_keyless(const TableState& table) const;
  void compare(const Layout& layout);
  void release(const TableName& name, const Stamp& stamp);
  // Removes a table from the state without telling consumers.
  void forget(const TableName& name);
  [[nodiscard]] std::vector<TableName> tables_in(std::string_view database = {}) const;

  // table_migrations.cpp
  void follow_keys(const Effect& effect);
  void change_table(const Effect& effect, Stamp& stamp);
  void write(const Effect& effect);
  void create(const Effect& effect, Stamp& stamp);
  void alter(const Effect& effect, Migration migration, Stamp& stamp);
  void follow_columns(const Effect& effect, const Migration& migration, const Stamp& stamp);
  // Makes consumers start again with an empty table.
  void recreate(const TableName& name, const Stamp& stamp);
  void update_rows(const Effect& effect, const Migration& migration, Stamp& stamp);
  // Returns false, and sends nothing, if the table needs a snapshot instead.
  [[nodiscard]] bool send_bulk_changes(const TableName& name, const Migration& migration, Stamp& stamp);
  void truncate(const TableName& name, const Stamp& stamp);

  // table_swaps.cpp
  void follow_shadow(const Effect& effect);
  void vacate(const TableName& name);
  void drop(const TableName& name, const Stamp& stamp);
  void note_missing(const TableName& name);
  void end_vacancies();
  void rename(const Effect& effect, Stamp& stamp);
  void move(const Effect& effect, const ExclusionTracker::Pointer& origin, const Stamp& stamp);
  void replace(const Effect& rename, const ExclusionTracker::Pointer& origin, Stamp& stamp);

  const CaptureParts parts_;
  State& state_;
  EventWriter& events_;
  std::map<TableName, Facts> facts_;
  std::set<TableName> warned_;                    // of skipped rows in this poll, so that a row needs no call to the host
  std::map<TableName, std::uint64_t> vacancies_;  // the time at which a vacated table counts as dropped
  ExclusionTracker exclusions_{state_, parts_.selection};
  KeyTracker keys_{parts_};
  WriteScope writes_{parts_};
};

}  // namespace sluice::mysql_cdc
