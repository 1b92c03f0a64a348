// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "core/base/ids.hpp"
#include "core/base/result.hpp"
#include "core/entry/batch.hpp"
#include "core/entry/record.hpp"
#include "core/partition/client_table.hpp"
#include "core/partition/op.hpp"

namespace sluice::client {

using partition::RequestId;

// A batch on its way into one partition. Records are encoded as they are added, so the caller's bytes are free after add().
// One owner, any thread, until it is given to append(). Limits: entry::kRecordBytesMax per record, entry::kEntryBytesMax in all.
class AppendBatch {
 public:
  // Errors: client::Errc::kRecordTooLarge, kBatchTooLarge (this record does not fit any more); the batch is unchanged then.
  [[nodiscard]] Result<void> add(const RecordView& record) { return builder_.add(record); }
  // As entry::BatchBuilder::add_block(). Only for a log that accepts row blocks.
  [[nodiscard]] Result<void> add_block(const blocks::Block& block, U128 first_id) { return builder_.add_block(block, first_id); }
  [[nodiscard]] bool has_blocks() const { return builder_.has_blocks(); }
  [[nodiscard]] std::size_t expanded_bytes() const { return builder_.expanded_bytes(); }
  // The source's state after these records, stored in the same entry. `epoch` is that of begin_source(). A batch without records may carry
  // state alone. Errors: kStateTooLarge, and names that are too long; the batch is unchanged then.
  [[nodiscard]] Result<void> set_state(partition::SourceState state, Epoch epoch) {
    SLUICE_CHECK(partition::validate(state));
    state_ = partition::StateEnvelope{epoch, std::move(state)};
    return {};
  }
  // As set_state(), but as a patch to `stored` if that halves the size. The append then fails with kStateSequence unless `stored` is the
  // partition's state of this source. Only for a log that accepts state patches.
  [[nodiscard]] Result<void> set_state_after(const partition::SourceState& stored, const partition::SourceState& state, Epoch epoch);
  // For a source's batch that carries no state: it is refused with kFenced unless `epoch` is the source's current one.
  void set_fence(std::string source, Epoch epoch) { fence_.emplace(std::move(source), epoch); }
  // A batch with the same identity and the same records is stored once, however often it is appended. It carries records.
  void set_request(RequestId request) { request_ = request; }
  // Overrides the topic's codec. A repeated request matches its first attempt only if both use the same codec.
  void set_codec(entry::Codec codec) { codec_ = codec; }
  void reserve(std::size_t bytes) { builder_.reserve(bytes); }
  // Spares append() the compression, if `codec` is the topic's and no record is added.
  void compress_ahead(entry::Codec codec) { builder_.compress_ahead(codec_.value_or(codec)); }

  [[nodiscard]] std::uint32_t count() const { return builder_.count(); }
  [[nodiscard]] std::size_t size_bytes() const { return builder_.bytes(); }  // of the records, before compression
  [[nodiscard]] bool has_state() const { return state_.has_value(); }

  struct Contents {
    entry::BatchBuilder records;
    std::optional<partition::StateEnvelope> state;
    std::optional<std::pair<std::string, Epoch>> fence;
    std::optional<RequestId> request;
  };
  // For a back end other than Client.
  [[nodiscard]] Contents release() && { return {std::move(builder_), std::move(state_), std::move(fence_), request_}; }

 private:
  friend class Client;
  entry::BatchBuilder builder_;
  std::optional<partition::StateEnvelope> state_;
  std::optional<std::pair<std::string, Epoch>> fence_;
  std::optional<RequestId> request_;
  std::optional<entry::Codec> codec_;
};

}  // namespace sluice::client
