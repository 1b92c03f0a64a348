// SPDX-License-Identifier: Apache-2.0
// What a partition keeps beside its records: ops, source states, the state of a checkpoint (consumer offsets among it). The first byte of
// the input chooses the decoder. What decodes says the same when it is encoded and decoded again; a shorter, older form need not encode
// to the same bytes.
#include <cstddef>
#include <cstdint>

#include "core/base/assert.hpp"
#include "core/partition/compacted_block.hpp"
#include "core/partition/op.hpp"
#include "core/partition/partition_state.hpp"

namespace {

using sluice::Bytes;
using sluice::partition::PartitionState;

void check_block(Bytes bytes) {
  const auto block = sluice::partition::decode_block(bytes);
  if (!block) return;
  sluice::partition::BlockBuilder builder;
  for (const auto& record : block->records) builder.add(record).value();
  const auto again = sluice::partition::decode_block(builder.finish(sluice::entry::Codec::kLz4)).value();
  SLUICE_ASSERT(again.records.size() == block->records.size() && again.records.back().offset == block->records.back().offset);
}

void check_publish(Bytes bytes) {
  const auto publish = sluice::partition::decode_publish(bytes);
  if (!publish) return;
  SLUICE_ASSERT(sluice::partition::decode_publish(encode(*publish)).value() == *publish);
  SLUICE_ASSERT(publish->prefix.records_from(publish->from) <= publish->prefix.records_from({}));
}

void check_aborted_block(Bytes bytes) {
  const auto ranges = sluice::partition::decode_aborted_block(bytes);
  if (!ranges) return;
  SLUICE_ASSERT(sluice::partition::is_aborted_block(bytes));
  SLUICE_ASSERT(sluice::partition::decode_aborted_block(sluice::partition::encode_aborted_block(*ranges)).value() == *ranges);
}

void check_op(Bytes bytes) {
  check_aborted_block(bytes);
  check_block(bytes);
  check_publish(bytes);
  const auto op = sluice::partition::decode_op(bytes);
  if (!op) return;
  SLUICE_ASSERT(sluice::partition::decode_op(sluice::partition::encode(*op)).value() == *op);
  // Whether it may be applied is another question; to ask it must be harmless.
  (void)PartitionState().check(*op);
}

void check_envelope(Bytes bytes) {
  const auto envelope = sluice::partition::decode_envelope(bytes);
  if (!envelope || !sluice::partition::validate(envelope->state)) return;
  SLUICE_ASSERT(sluice::partition::decode_envelope(sluice::partition::encode_envelope(*envelope)).value() == *envelope);
}

void check_checkpoint(Bytes bytes) {
  const auto state = PartitionState::decode_checkpoint(bytes);
  if (!state) return;
  SLUICE_ASSERT(PartitionState::decode_checkpoint(state->encode_checkpoint()).value() == *state);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  const Bytes bytes(reinterpret_cast<const std::byte*>(data) + 1, size - 1);
  switch (data[0] % 3) {
    case 0:
      check_op(bytes);
      break;
    case 1:
      check_envelope(bytes);
      break;
    default:
      check_checkpoint(bytes);
      break;
  }
  return 0;
}
