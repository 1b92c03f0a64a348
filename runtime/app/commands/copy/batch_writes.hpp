// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "runtime/app/commands/copy/publication.hpp"

namespace sluice::app {

// Writes to the destination batch by batch. A directory's sink stages its files until the end, unless the copy follows its source.
[[nodiscard]] std::unique_ptr<Publication> make_batch_writes(CopyState& state);

}  // namespace sluice::app
