// SPDX-License-Identifier: Apache-2.0
// Contacts the server of one end of a job that does not exist yet. The plugin runs in a child process, and is never polled or written to.
#pragma once

#include <stop_token>
#include <string>

#include "runtime/definitions/job_draft.hpp"
#include "runtime/plugin/trial.hpp"

namespace sluice::definitions {

struct EndProbe {
  const Service& service;
  plugin::PluginCatalog& plugins;
  const JobDraft::End& end;
  std::stop_token stop{};
};

// Opens the connector in a child process, and closes it again.
[[nodiscard]] Result<plugin::TrialReport> open_for_trial(plugin::PluginCatalog& plugins, const config::ConnectorConfig& connector);

// Each validates the end against the allow-list first, and fails with config.invalid. A failure at the server is a result. The results
// have the schema JobProbe of openapi/jobs.json.
[[nodiscard]] Result<boost::json::object> test_connection(const EndProbe& probe);
[[nodiscard]] Result<boost::json::object> list_tables(const EndProbe& probe);
[[nodiscard]] Result<boost::json::object> sample_rows(const EndProbe& probe, const std::string& schema, const std::string& table);

}  // namespace sluice::definitions
