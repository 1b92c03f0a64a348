// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/base/bytes.hpp"
#include "core/base/result.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

// Where a source is to go on, in its plugin's own words.
struct ImportedState {
  std::uint32_t state_version = 0;
  std::string writer_version;
  ByteVector bytes;
};
// By split; a source that reads its origin as a whole has one, without a name.
using ImportedStates = std::map<std::string, ImportedState>;

// // Makes them the newest states in the log. What came of the source so far is counted on. Whoever runs it is fenced with that, and has to
// be started again: `begun` is set before the first one. If the log fails half-way, some splits may have got theirs: call it again. Errors:
// base.invalid_argument, those of the core. Blocks for a few calls of the core per split and partition.
[[nodiscard]] Result<void> import_states(const store::Store& store, const config::ConnectorConfig& config, Epoch placement,
                                         const ImportedStates& states, bool& begun);

}  // namespace sluice::pipeline
