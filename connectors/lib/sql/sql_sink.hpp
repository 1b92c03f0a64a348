// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <tuple>

#include <sluice/plugin.hpp>
#include <sluice/retry_call.hpp>

#include "connectors/lib/sql/mirror/mirror.hpp"
#include "connectors/lib/sql/offset_row.hpp"
#include "connectors/lib/sql/table_template.hpp"

namespace sluice::sql {

inline constexpr Action kForgetOffsets{"forget_offsets", "Deletes a stopped sink's rows in the offsets table", ActionKind::kDetached, true};

// Commits each batch together with its offset. If the database rejects a batch, halves it until the bad record is alone. Change
// events that describe their table go through Mirror instead, which holds the table.
class SqlSink : public Sink {
 public:
  void open() override;
  void assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) override;
  void write(const Batch& batch, WriteResult& result) override;
  void write_blocks(const BlockBatch& batch, BlockResult& result) override;
  void revoke(std::span<const Assignment> parts) override;
  void close() override;
  // The action `load_commit`.
  [[nodiscard]] std::string act(const ActionRequest& request);

 protected:
  // Writes through sessions of type `S`. `settings` derives from SinkSettings and has the retry keys `connect`.
  template <typename S, typename Settings>
  SqlSink(std::type_identity<S> /*session*/, const Dialect& dialect, const Settings& settings, Context& context)
      : dialect_(dialect),
        settings_(aimed<SinkSettings>(settings, context)),
        connect_retry_(settings.connect),
        context_(context),
        connect_([this, own = aimed(settings, context), &context] { return std::make_unique<S>(own, context, mirror_); }) {}

  static constexpr Descriptor describe(const char* id, const char* summary) {
    return {.id = id, .summary = summary, .own_positions = true, .parallel = true, .bulk = true};
  }

  // The action kForgetOffsets, on an instance that is not open. If the table is unreadable, returns a value for `offsets_valid_from`.
  [[nodiscard]] std::string forget_offsets(const ActionRequest& request);
  // For takes_blocks, in a sink whose session can write them.
  [[nodiscard]] bool settings_allow_blocks() const;
  [[nodiscard]] bool takes_mixed_blocks() const override { return settings_.mode == Mode::kCdc; }

 private:
  using PartitionId = std::tuple<std::string, std::string, std::uint32_t>;

  template <typename Settings>
  [[nodiscard]] static Settings aimed(Settings settings, const Context& context) {
    settings.aim_at_load(context.connector_key());
    return settings;
  }
  [[nodiscard]] OffsetRow open_offsets(Session& session, const Assignment& part);
  void note_skipped_records(const Assignment& part, std::uint64_t stored);
  void reject_bad_row(const Record& record) const;
  // Replaces the name of the staging table.
  void name_load_target(Outcome& fault) const;
  void begin_direct(std::span<const Assignment> parts);
  // Like transact, for a direct load.
  [[nodiscard]] std::optional<Outcome> write_direct(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt);

  // Runs `statement` unless it is empty. The caller puts the session back on success, so that any exception closes the connection.
  [[nodiscard]] std::unique_ptr<Session> take_session(std::string_view statement);
  // Writes the records [begin, end) in one transaction. Returns the error if one of them is at fault.
  [[nodiscard]] std::optional<Outcome> transact(const Batch& batch, std::uint32_t begin, std::uint32_t end, bool first_attempt);
  // Commits a prefix of the rows in the session's transaction, and returns the offset after it.
  [[nodiscard]] std::uint64_t load_blocks(Session& session, OffsetRow& offsets, const BlockBatch& batch);
  // The work of `retrier_`.
  [[nodiscard]] bool maintain();
  void follow_acknowledgements();

  const Dialect dialect_;
  const SinkSettings settings_;
  const RetryKeys connect_retry_;
  Context& context_;
  Mirror mirror_{dialect_, settings_, context_};
  const std::function<std::unique_ptr<Session>()> connect_;  // owns the settings that the session refers to
  std::unique_ptr<Session> session_;
  std::map<PartitionId, OffsetRow> offsets_;
  TableTemplate tables_{settings_};
  bool direct_ = false;  // a direct load has begun
  std::string direct_token_;
  std::uint64_t direct_rows_ = 0;
  std::mutex mutex_;  // guards session_ and mirror_
  std::jthread retrier_;
};

}  // namespace sluice::sql
