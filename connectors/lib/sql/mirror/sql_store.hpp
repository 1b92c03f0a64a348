// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/mirror/store.hpp>

#include "connectors/lib/sql/mirror/mirror_target.hpp"
#include "connectors/lib/sql/offset_row.hpp"

namespace sluice::sql {

// The engine's state in kTablesTable, kHeldTable and the offsets table.
class SqlStore final : public mirror::Store {
 public:
  // `has_begun` means that the session is in a transaction that has done nothing yet. `offsets` is needed only for lock_progress.
  SqlStore(Session& sql, const Dialect& dialect, std::string_view connector, bool has_begun = false, OffsetRow* offsets = nullptr)
      : sql_(sql), dialect_(dialect), connector_(sql.literal(connector)), has_begun_(has_begun), offsets_(offsets) {}

  void begin() override;
  void commit(const std::optional<Progress>& progress) override;
  void rollback() override { sql_.rollback(/*first_attempt=*/true); }
  [[nodiscard]] Progress lock_progress(const Batch& /*batch*/) override { return offsets_->lock(sql_); }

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

 private:
  [[nodiscard]] std::string where(std::string_view column, const std::string& name) const;

  Session& sql_;
  const Dialect& dialect_;
  const std::string connector_;
  bool has_begun_;
  OffsetRow* offsets_;
};

}  // namespace sluice::sql
