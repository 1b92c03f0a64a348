// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "core/entry/entry.hpp"

namespace sluice::entry {

// As EntryDraft::copy_of, but the copy has no state section. `batch` is of kind kMessages.
[[nodiscard]] Result<EntryDraft> copy_without_state(const EntryView& batch);

}  // namespace sluice::entry
