// SPDX-License-Identifier: Apache-2.0
// The error pipeline.busy for a connector that has no running instance on this node, and so has not received the request.
#pragma once

#include <string>
#include <utility>

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>

#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::pipeline {

[[nodiscard]] inline Error not_running(std::string message) {
  return Error(Errc::kBusy, std::move(message)).with("reason", "not_running");
}

// `problem` is the API's document for an error pipeline.busy.
[[nodiscard]] inline bool is_not_running(const boost::json::value& problem) {
  boost::system::error_code missing;
  if (const auto* const reason = problem.find_pointer("/context/reason", missing)) return *reason == "not_running";
  // A node of release 0.4 or earlier sends no reason. Its wording cannot change any more.
  const auto* const detail = problem.find_pointer("/detail", missing);
  return detail != nullptr && detail->is_string() && detail->get_string().find("is not running") != boost::json::string::npos;
}

}  // namespace sluice::pipeline
