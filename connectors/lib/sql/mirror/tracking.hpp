// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <sluice/mirror/marks.hpp>
#include <sluice/mirror/tracked_table.hpp>

#include "connectors/lib/sql/session.hpp"

namespace sluice::sql {

struct Tracking;

// JSON values in kTablesTable, whose column `connector` has the connector's key followed by a scope. No key has a slash.
class SqlNotes final : public mirror::Notes {
 public:
  SqlNotes(const Tracking& tracking, std::string scope) : tracking_(&tracking), scope_(std::move(scope)) {}

  [[nodiscard]] std::optional<std::string> get(const std::string& key) const;
  [[nodiscard]] Entries list(const std::string& key_prefix) const override;
  // Adds the entry if it is missing, locks it until the transaction ends, and returns its value.
  std::string lock(const std::string& key, const std::string& initial);
  // Does nothing if the entry is missing.
  void update(const std::string& key, const std::string& value);
  void set(const std::string& key, std::optional<std::string> value) override;

  // The statements of lock.
  [[nodiscard]] std::string insert_statement(const std::string& key, const std::string& initial) const;
  [[nodiscard]] std::string lock_statement(const std::string& key) const;
  // While this is on, list reads all entries once, and again only after a write.
  void keep_entries(bool keeps) {
    keeps_entries_ = keeps;
    if (!keeps) kept_.reset();
  }

 private:
  [[nodiscard]] Entries read(const std::string& key_prefix) const;
  [[nodiscard]] std::string connector() const;
  [[nodiscard]] std::string where(const std::string& key) const;

  const Tracking* tracking_;
  std::string scope_;
  Entries unstored_;
  bool keeps_entries_ = false;
  mutable std::optional<Entries> kept_;
};

// What a mirror keeps in kTablesTable. One thread at a time.
struct Tracking {
  Tracking(const Dialect& sql_dialect, const Context& host, bool apply_truncates)
      : dialect(sql_dialect), context(host), marks(mark_notes, host, apply_truncates) {}

  // The mark that a table of this job needs in its present state. A held or reloading table has another condition instead.
  [[nodiscard]] std::optional<mirror::Mark> mark_of(const mirror::TrackedTable& table) const;
  // Call in the transaction that stores a table.
  void follow(const mirror::TrackedTable& before, const mirror::TrackedTable& after);

  const Dialect& dialect;
  const Context& context;
  Session* sql = nullptr;  // of the current call; null if the user may not write kTablesTable, so that the notes stay in memory
  std::string job;
  SqlNotes tables{*this, ""};                 // each TrackedTable
  SqlNotes partitions{*this, "/partitions"};  // missed starts, and the owners of open transactions
  SqlNotes sources{*this, "/debezium"};       // a SourceRow for each schema.table
  SqlNotes derived{*this, "/derived"};        // for such a table, a TrackedTable that has only `derived`
  SqlNotes mark_notes{*this, "/marks"};       // the scope ends in the job once that is known
  mirror::Marks marks;
};

// A source table whose events have no table header.
struct SourceRow {
  // How far a snapshot has filled a new target. Targets store the numbers.
  enum class Refill : std::uint8_t { kNone, kAwaited, kBegun, kStartMissed };

  std::string database = {};
  std::string target = {};   // TargetName::label; empty in a row that release 0.2.0 wrote
  std::string columns = {};  // UntrackedEvents::signature
  Refill refill = Refill::kNone;
  std::vector<std::string> left_behind = {};  // its earlier targets, which have missed changes
  // Earlier releases stored these in place of marks. They are never written.
  bool columns_changed = false;
  bool lost_in_failover = false;

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static SourceRow decode(const std::string& name, std::string_view text);
  // The name, the text and the connector of the rows of all connectors.
  [[nodiscard]] static Session::Rows list_all(Session& sql);
  [[nodiscard]] static std::string list_statement();
};

}  // namespace sluice::sql
