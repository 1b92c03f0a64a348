// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/json/object.hpp>

#include "runtime/pipeline/sink/seek.hpp"

namespace sluice::http {

// Reads one of the fields `to` (earliest or latest), `offset` and `time`, and the optional `topic` and `partition`.
[[nodiscard]] Result<pipeline::SeekTarget> seek_target(const boost::json::object& body);

}  // namespace sluice::http
