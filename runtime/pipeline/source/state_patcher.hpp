// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>

#include "core/client/types.hpp"

namespace sluice::pipeline {

// Stores a split's large states as patches, so that a commit costs what it has changed. A patch applies to the previous state in the same
// partition. The first state in each partition is stored whole, and so is the first after a failed append. Worker thread only.
class StatePatcher {
 public:
  // Sets `next` as the state of `batch`, which goes to `to`. `current` is the last acknowledged state.
  [[nodiscard]] Result<void> set_state(client::AppendBatch& batch, client::PartitionRef to, Epoch epoch, const client::SourceState& current,
                                       const client::SourceState& next) const;
  // The state after `replaced` has been acknowledged in partition `to`.
  void stored(client::PartitionRef to, client::SourceState replaced);

 private:
  std::optional<client::PartitionRef> current_in_;
  std::map<client::PartitionRef, client::SourceState> earlier_;  // the last states of the other partitions, if they are large
};

}  // namespace sluice::pipeline
