// SPDX-License-Identifier: Apache-2.0
// The text of a job's files.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

[[nodiscard]] std::string daemon_file_text(const std::vector<std::filesystem::path>& plugin_path);

// Writes `file` as TOML with comments. `streams_comment` goes above [[streams]]. `full` adds the other settings as comments.
[[nodiscard]] std::string connector_file_text(const plugin::ConnectorDescriptor& connector, const boost::json::object& file,
                                              std::string_view streams_comment, bool full);

// The [source] or [sink] table of a job file. `implied` are the settings that the loader derives, which are shown as defaults.
[[nodiscard]] std::string job_end_text(const plugin::ConnectorDescriptor& connector, boost::json::value schema, const std::string& plugin,
                                       const boost::json::object& settings, const boost::json::object& implied, bool full);
[[nodiscard]] std::string job_file_text(const std::string& name, std::int64_t edition, const std::string& ends,
                                        const std::vector<std::filesystem::path>& plugin_path);

}  // namespace sluice::app
