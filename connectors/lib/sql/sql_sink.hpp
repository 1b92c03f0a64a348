// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>

#include <sluice/plugin.hpp>

#include "connectors/lib/sql/connection_age.hpp"
#include "connectors/lib/sql/mirror/mirror.hpp"
#include "connectors/lib/sql/offset_row.hpp"
#include "connectors/lib/sql/open_transaction.hpp"
#include "connectors/lib/sql/table_template.hpp"
#include "connectors/lib/sql/transaction_loop.hpp"

namespace sluice::sql {

inline constexpr Action kForgetOffsets{"forget_offsets", "Deletes a stopped sink's rows in the offsets table", ActionKind::kDetached, true};

// The sink of a database server. It runs TransactionLoop on a Session. Change events that describe their table go through Mirror instead,
// which holds a table that rejects them.
class SqlSink : public Sink, private TransactionLoop, private OpenTransaction::Steps {
 public:
  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  [[nodiscard]] bool takes_blocks() const override;
  void write_blocks(const BlockBatch& batch, BlockResult& result) override;
  void flush(FlushResult& result) override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override { stop(); }
  // The action `load_commit`.
  [[nodiscard]] std::string act(const ActionRequest& request);

 protected:
  // Writes through sessions of type `S`. `settings` derives from SinkSettings.
  template <typename S, typename Settings>
  SqlSink(std::type_identity<S> /*session*/, const Dialect& dialect, const Settings& settings, Context& context)
      : TransactionLoop(context, dialect.record_error, settings.load.is_set),
        dialect_(dialect),
        settings_(aimed<SinkSettings>(settings, context)),
        context_(context),
        connect_([this, own = aimed(settings, context), &context] { return std::make_unique<S>(own, context, mirror_); }) {}

  static constexpr Descriptor describe(const char* id, const char* summary) {
    return {.id = id, .summary = summary, .own_positions = true, .parallel = true, .bulk = true};
  }

  // Ends the background work. Returns the session, or null if it has failed.
  std::unique_ptr<Session> stop();
  // The action kForgetOffsets, on an instance that is not open. If the table is unreadable, returns a value for `offsets_valid_from`.
  [[nodiscard]] std::string forget_offsets(const ActionRequest& request);

 private:
  template <typename Settings>
  [[nodiscard]] static Settings aimed(Settings settings, const Context& context) {
    settings.aim_at_load(context.connector_key());
    return settings;
  }
  [[nodiscard]] OffsetRow open_offsets(Session& session, const Assignment& part);
  void note_skipped_records(const Assignment& part, std::uint64_t stored);
  // Replaces the name of the staging table.
  void name_load_target(Outcome& fault) const;
  void begin_direct(std::span<const Assignment> parts);

  // Runs `statement` unless it is empty. The caller puts the session back on success, so that any exception closes the connection.
  [[nodiscard]] std::unique_ptr<Session> take_session(std::string_view statement);
  // The work of `retrier_`.
  [[nodiscard]] bool maintain();
  void follow_acknowledgements();
  [[nodiscard]] OffsetRow& offsets_of(const Batch& batch);

  // These are in sql_sink_blocks.cpp.
  void write_blocks_alone(const BlockBatch& batch, BlockResult& result);
  bool may_share_transaction(const BlockBatch& batch) final;
  void begin_blocks(const BlockBatch& batch) final;
  std::uint64_t append_blocks(const BlockBatch& batch) final;
  [[nodiscard]] bool may_stay_open() const final { return session_->may_stay_open(); }
  void commit_blocks(const PartitionId& partition) final;
  void discard_blocks() final;

  std::optional<Outcome> write_range(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt) final;
  Progress begin_transaction(const Batch& batch) final;
  OrderStore* order_store(const Batch& batch) final;
  std::uint32_t apply_record(const Batch& batch, std::uint32_t index, std::uint32_t end, AppliedChanges& applied,
                             const Attempt& attempt) final;
  std::uint32_t apply_block(const BlockBatch& batch, std::uint32_t index) final;
  void flush_rows() final { session_->flush(); }
  void commit_transaction(const Batch& batch, const Progress& progress, std::uint64_t rows) final;
  std::optional<Outcome> row_fault(const OutcomeError& error, const Attempt& attempt) final;
  void roll_back(const Attempt& attempt) final;
  void abandon(const std::exception& error) final;

  const Dialect dialect_;
  const SinkSettings settings_;
  Context& context_;
  Mirror mirror_{dialect_, settings_, context_, retry_order()};
  const std::function<std::unique_ptr<Session>()> connect_;  // owns the settings that the session refers to
  std::unique_ptr<Session> session_;
  ConnectionAge session_age_;
  std::map<PartitionId, OffsetRow> offsets_;
  std::optional<OffsetNotes> offset_notes_;  // of the current transaction
  TableTemplate tables_{settings_};
  OpenTransaction open_{*this, context_};
  Progress open_progress_;  // of `open_`, outside `cdc` mode
  bool direct_ = false;     // a direct load has begun
  std::string direct_token_;
  std::uint64_t direct_rows_ = 0;
  std::mutex mutex_;  // guards session_, mirror_ and open_
  std::jthread retrier_;
};

}  // namespace sluice::sql
