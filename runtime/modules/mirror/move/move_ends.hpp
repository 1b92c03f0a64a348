// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include <boost/json/object.hpp>

#include "runtime/modules/mirror/commands/remote_mirror.hpp"

namespace sluice::app {

// The detached actions of a source and a sink, in a daemon or in `sluice copy`.
struct MoveEnds {
  std::function<Result<boost::json::value>(mirror::Side, const std::string& action, const boost::json::object& arguments)> act = {};
  // Runs the source's action `move`, and then the sink's with that result.
  std::function<Result<boost::json::value>(boost::json::object arguments)> relay = {};
  // Waits for the statement of an action that has timed out, if that can happen.
  std::function<Result<void>()> await_idle_target = {};
  bool from_postgres = false;
  bool into_postgres = false;
};

}  // namespace sluice::app
