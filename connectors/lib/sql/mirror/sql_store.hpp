// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <sluice/mirror/store.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/mirror/tracking.hpp"
#include "connectors/lib/sql/offset_row.hpp"

namespace sluice::sql {

// The engine's state in kTablesTable, kHeldTable and the offsets table.
class SqlStore final : public mirror::Store {
 public:
  // `has_begun` means that the session is in a transaction that has done nothing yet. `offsets` is needed only for lock_progress.
  explicit SqlStore(Tracking& tracking, bool has_begun = false, OffsetRow* offsets = nullptr)
      : tracking_(tracking),
        sql_(*tracking.sql),
        connector_(sql_.literal(tracking.context.connector_key())),
        has_begun_(has_begun),
        offsets_(offsets) {}
  SqlStore(const SqlStore&) = delete;
  SqlStore& operator=(const SqlStore&) = delete;
  ~SqlStore() override { forget_results(); }

  // Makes the next lock_progress also lock these tables and read a short queue, in the same round trip.
  void expect(std::string queue, std::function<std::vector<UpcomingTable>()> find_tables) {
    open_queue_ = std::move(queue);
    find_tables_ = std::move(find_tables);
  }

  void begin() override;
  void commit(const std::optional<Progress>& progress) override;
  void rollback() override;
  [[nodiscard]] Progress lock_progress(const Batch& batch) override;

  [[nodiscard]] std::string lock_table(const std::string& key) override;
  void save_table(const std::string& key, const std::optional<std::string>& state) override;
  [[nodiscard]] std::vector<TableRow> list_tables(const std::string& id) override;
  [[nodiscard]] std::vector<TableRow> list_writers(const std::string& label) override;

  void append_to_queue(const std::string& queue, std::string_view bytes) override;
  [[nodiscard]] std::vector<Chunk> read_queue(const std::string& queue, std::uint64_t after) override;
  void trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) override;
  void discard_queue(const std::string& queue) override;

  [[nodiscard]] std::string tables_place() const override { return std::string(kTablesTable); }
  [[nodiscard]] std::string queues_place() const override { return std::string(kHeldTable); }
  [[nodiscard]] std::string release_hint() const override { return "drop or rename the target table"; }
  [[nodiscard]] bool release_dropped(const TargetName& target) override;

 private:
  // The target, state and connector of the rows that may name this target.
  [[nodiscard]] std::string writers_statement(const std::string& label) const;
  [[nodiscard]] std::string tables_statement(const std::string& id) const;
  [[nodiscard]] std::set<std::string> list_statements(const std::vector<UpcomingTable>& tables) const;
  // Runs the statement unless `lists_` has its result.
  [[nodiscard]] const Session::Rows& list(const std::string& statement);
  void forget_results();
  // Returns null unless `open_chunks_` has this queue.
  [[nodiscard]] std::vector<Chunk>* known_chunks(const std::string& queue);
  [[nodiscard]] std::string where(std::string_view column, const std::string& name) const;

  Tracking& tracking_;
  Session& sql_;
  const std::string connector_;
  bool has_begun_;
  OffsetRow* offsets_;
  std::map<std::string, std::string> locked_;  // the states that lock_table has returned
  std::string open_queue_;
  std::function<std::vector<UpcomingTable>()> find_tables_;
  std::map<std::string, std::string> locked_ahead_;  // the states that lock_table has not returned yet
  std::map<std::string, Session::Rows> lists_;       // of kTablesTable, by statement; valid until the next lock or write
  std::optional<std::vector<Chunk>> open_chunks_;    // the whole open queue, if this transaction knows it
};

}  // namespace sluice::sql
