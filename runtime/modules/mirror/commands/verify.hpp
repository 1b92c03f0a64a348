// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <boost/json/object.hpp>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"

namespace sluice::app {

struct Verification {
  boost::json::object json = {};  // the output of `sluice mirror verify --json`
  std::string summary = {};       // its last lines as text
  bool equal = false;             // every table is equal, and the source has no problem
};

// Compares the selected tables, prints the lines of each unless the console prints JSON, and tells the daemon which were equal.
[[nodiscard]] Result<Verification> verify_mirror(const Console& console, const RemoteMirror& mirror, const MirrorOptions& options);

}  // namespace sluice::app
