// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/api/http/router.hpp"
#include "runtime/definitions/service.hpp"

namespace sluice::connect {

// Makes the daemon's status and dead-letter routes name a posted connector's keys, instead of the settings of its translation.
// `definitions` outlives the router.
void translate_hints(http::Router& router, const definitions::Service& definitions);

}  // namespace sluice::connect
