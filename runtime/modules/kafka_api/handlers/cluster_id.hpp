// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "core/base/u128.hpp"

namespace sluice::kafka_api {

// The cluster's id as Kafka clients see it.
[[nodiscard]] std::string cluster_id_text(U128 id);

}  // namespace sluice::kafka_api
