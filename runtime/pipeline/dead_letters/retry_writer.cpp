// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/retry_writer.hpp"

#include <utility>

namespace sluice::pipeline {

Result<RetryWriter> RetryWriter::begin(const store::Store& store, client::PartitionRef partition, const std::string& name,
                                       Incarnation letters) {
  SLUICE_TRY(const auto begun, store.states.begin_source(partition, {name}));
  RetryWriter writer;
  writer.writer_ = &store.writer;
  writer.partition_ = partition;
  writer.name_ = name;
  writer.letters_ = letters;
  writer.epoch_ = begun.epoch;
  writer.sequence_ = begun.state ? begun.state->sequence : begun.forgotten_sequence;
  writer.stored_ = RetriedOffsets::decode(begun.state, letters);
  return writer;
}

Result<client::AppendResult> RetryWriter::commit(const RetriedOffsets& retried) {
  stored_.add(retried);
  ByteVector bytes = stored_.encode(letters_);
  if (bytes.size() > client::kSourceStateBytesMax) {
    return fail(sluice::Errc::kLimit,
                "over 65,000 dead letters still wait between retried ones; make the transforms accept or drop them, and retry again");
  }
  SLUICE_CHECK(batch_.set_state({.connector = name_, .state_version = 1, .sequence = ++sequence_, .bytes = std::move(bytes)}, epoch_));
  return writer_->append(partition_, std::exchange(batch_, {}));
}

}  // namespace sluice::pipeline
