// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/node/disk/data_directory.hpp"

namespace sluice::node {

// Adds what a replica needs to each group of a cleanly stopped standalone node: a state record that declares the whole log committed, and
// the transfer checkpoints that a standalone node does not write. The directory stays valid for a standalone node. [blocking]
[[nodiscard]] Result<void> seed_replicas(storage::Storage& storage, const DataDirectory& directory);

}  // namespace sluice::node
