// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <boost/json/value.hpp>

#include "runtime/app/commands/online/remote.hpp"

namespace sluice::app {

// Adds `waiting_dead_letters` to a connector's status if some are waiting. The count needs the log, so it has a request of its own with a
// short timeout, whose failure is ignored.
void add_waiting_dead_letters(const Remote& remote, boost::json::value& connector);

}  // namespace sluice::app
