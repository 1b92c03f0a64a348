// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>

#include "connectors/lib/sql/transaction_loop.hpp"
#include "load.hpp"

namespace sluice::sqlite {

// SQLite's steps of the transaction loop, for the modes `insert` and `upsert`. The offsets and the notes are in sluice_state.
//
// An existing database keeps its journal mode, and a one-off job creates its file with a rollback journal. The sink waits 30 seconds for a
// lock. A daemon then retries, but `sluice copy` gives up if the lock persists. A load with --bad-rows holds its lock until it ends.
class Transactions final : public sql::TransactionLoop, private sql::OrderStore {
 public:
  // The arguments outlive this object.
  Transactions(Target& target, const Settings& settings, const Context& context)
      : TransactionLoop(context, "sqlite.rejected", settings.load.is_set),
        target_(target),
        settings_(settings),
        context_(context),
        connector_(context.connector_key()),
        misfits_(context) {}

  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next);
  // The action `load_commit`.
  [[nodiscard]] std::string commit_load(std::string_view arguments);

 private:
  mirror::Progress begin_transaction(const Batch& batch) override;
  sql::OrderStore* order_store(const Batch& /*batch*/) override { return settings_.mode == sql::Mode::kUpsert ? this : nullptr; }
  std::uint32_t apply_record(const Batch& batch, std::uint32_t index, std::uint32_t end, AppliedChanges& applied,
                             const Attempt& attempt) override;
  std::uint32_t apply_block(const BlockBatch& batch, std::uint32_t index) override;
  void commit_transaction(const Batch& batch, const mirror::Progress& progress, std::uint64_t rows) override;
  std::optional<Outcome> row_fault(const OutcomeError& error, const Attempt& attempt) override;
  void roll_back(const Attempt& attempt) override;
  void abandon(const std::exception& error) override;

  [[nodiscard]] bool has_note(const sql::OrderedPartition& partition) const override;
  [[nodiscard]] std::string lock_note(const sql::OrderedPartition& partition) override;
  void update_note(const sql::OrderedPartition& partition, const std::string& note) override;

  // Returns false if the record must be skipped.
  [[nodiscard]] bool admit(const Batch& batch, const Record& record, RowWriter& writer);
  [[nodiscard]] RowWriter& writer_for(const Batch& batch, const Record& record);
  template <typename Partition>
  [[nodiscard]] std::string offset_key(const Partition& part) const;
  [[nodiscard]] std::string note_key(const sql::OrderedPartition& partition) const;
  [[nodiscard]] std::optional<std::uint64_t> stored_offset(const std::string& key);
  [[nodiscard]] bool has_transaction() const { return sqlite3_get_autocommit(target_.handle()) == 0; }

  Target& target_;
  const Settings& settings_;
  const Context& context_;
  const std::string connector_;
  std::string cluster_;
  values::MisfitReport misfits_;
  Load load_{target_, settings_, connector_};
  std::optional<WriteRules> load_rules_;
  std::set<std::string> noted_;  // the names of the partitions with a note
  JsonDocument document_;

  // The state of one transaction.
  std::map<std::string, RowWriter> writers_;  // by table in lower case
  std::uint64_t stored_next_ = 0;
  bool has_savepoint_ = false;
};

}  // namespace sluice::sqlite
