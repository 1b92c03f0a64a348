// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::app {

// Gives a connector its `applied` configuration back if one of its certificate, key or CA files is being replaced: the file is missing,
// empty or truncated, or the key does not match the certificate. A restart would turn a working connector into a failed one.
void reject_incomplete_credentials(pipeline::DesiredState& desired, const pipeline::DesiredState& applied);

}  // namespace sluice::app
