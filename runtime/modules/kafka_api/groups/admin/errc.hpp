// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "core/base/result.hpp"

namespace sluice::kafka_api {

enum class GroupErrc : std::uint8_t { kNotFound, kActive, kNotCoordinator, kUnavailable };
[[nodiscard]] const ErrorInfo& error_info(GroupErrc code);

}  // namespace sluice::kafka_api
