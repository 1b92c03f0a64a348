// SPDX-License-Identifier: Apache-2.0
// The setting `url` of a connector whose job declaration has URL schemes. See docs/adr/0100-one-url.md.
#pragma once

#include <vector>

#include <boost/json/value.hpp>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/secrets.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// The plugin's JSON Schema with `url`, for the manual and for forms. Null if the plugin has no schema.
[[nodiscard]] boost::json::value schema_with_url(const PluginConnector& plugin);

// Adds `url` to the plugin's own schema.
void declare_url(const PluginConnector& plugin, Schema& schema);

// Replaces `url` with the plugin's own settings. The references in `settings` are resolved, and `schema` has been through declare_url().
// If an end of a job has no address at all, `schema` then requires `url` instead of the plugin's keys. Returns false after an error.
[[nodiscard]] bool translate_url(const PluginConnector& plugin, Schema& schema, Tree& settings, Secrets& secrets,
                                 std::vector<Finding>& findings);

}  // namespace sluice::config
