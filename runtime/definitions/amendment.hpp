// SPDX-License-Identifier: Apache-2.0
// Lets a module correct a definition that an earlier release has derived from a note. The stored version does not change.
#pragma once

#include <string_view>

#include <boost/json/object.hpp>

namespace sluice::definitions {

// Runs whenever a stored definition is loaded to run. `note` may be empty; see note_of().
using Amendment = void (*)(std::string_view note, boost::json::object& values);
// Call it before any thread starts.
void set_amendment(Amendment amend);

}  // namespace sluice::definitions
