// SPDX-License-Identifier: Apache-2.0
// Builds the output of `sluice status` from the daemon's responses. No I/O.
#pragma once

#include <string>

#include <boost/json/value.hpp>

#include "core/base/result.hpp"

namespace sluice::app {

// Each is the response of the GET route with its name.
struct StatusResponses {
  boost::json::value nodes{};
  boost::json::value cluster{};  // null on a standalone node
  boost::json::value connectors{};
  Result<boost::json::value> topics{};
  boost::json::value removed_jobs{};  // null if they are unknown
};

// The document that --json prints. It lists every problem.
[[nodiscard]] boost::json::value status_report(const StatusResponses& responses);

// The report on one screen: long lists are cut.
[[nodiscard]] std::string status_text(const boost::json::value& report);

}  // namespace sluice::app
