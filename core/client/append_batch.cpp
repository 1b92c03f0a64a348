// SPDX-License-Identifier: Apache-2.0
#include "core/client/append_batch.hpp"

#include "core/partition/state_patch.hpp"

namespace sluice::client {

Result<void> AppendBatch::set_state_after(const partition::SourceState& stored, const partition::SourceState& state, Epoch epoch) {
  SLUICE_CHECK(partition::validate(state));
  ByteVector patch = partition::make_patch(stored.bytes, state.bytes);
  if (patch.size() > state.bytes.size() / 2) return set_state(state, epoch);
  state_ = partition::StateEnvelope{.epoch = epoch,
                                    .state = {.connector = state.connector,
                                              .state_version = state.state_version,
                                              .writer_version = state.writer_version,
                                              .sequence = state.sequence,
                                              .accounting = state.accounting,
                                              .in = state.in,
                                              .bytes = std::move(patch)},
                                    .base_sequence = stored.sequence};
  return {};
}

}  // namespace sluice::client
