// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string_view>

namespace sluice::changes {

// The error of route_outbox for an update. Unlike its other errors, it does not mean that a message is missing.
inline constexpr std::string_view kOutboxUpdate =
    R"(an outbox row was updated, and only inserts become messages; insert a new row instead, or set updates = "drop")";

}  // namespace sluice::changes
