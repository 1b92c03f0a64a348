// SPDX-License-Identifier: Apache-2.0
// The table [kafka_connect] of a connector, which the connect module translates whenever the connector is loaded.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

inline constexpr std::string_view kDeferredTable = "kafka_connect";

// Resolves single references for a translation.
struct ReferenceReader {
  const Environment& environment;
  const AllowList* allowed = nullptr;  // null for a connector file
  std::vector<std::string> files{};    // that it has read
  bool has_failed = false;
  Finding::Cause cause = Finding::Cause::kOther;  // of the last failure

  std::expected<std::string, std::string> operator()(const std::string& reference);
};

// Returns the definition for a [kafka_connect] table, or what is wrong.
using TranslateDeferred = std::expected<boost::json::object, std::string> (*)(const boost::json::value& table, ReferenceReader& references);
// Call it before any thread starts.
void set_deferred_translation(TranslateDeferred translate);

// Removes the table, which `connector` must have, and puts its translation beneath the other settings. Returns false after an error.
bool expand_deferred(Tree& connector, ReferenceReader& references, std::vector<Finding>& findings);

}  // namespace sluice::config
