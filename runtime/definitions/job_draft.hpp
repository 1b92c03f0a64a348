// SPDX-License-Identifier: Apache-2.0
// A job file that came through the API, and its connectors.
#pragma once

#include <string>
#include <vector>

#include "runtime/config/jobs/declaration.hpp"
#include "runtime/definitions/service.hpp"
#include "runtime/store/store.hpp"

namespace sluice::definitions {

struct JobDraft {
  struct End {
    std::string name{};   // "source", "sink", or the NAME of [sinks.NAME]
    Document document{};  // not yet checked against the allow-list; see Service::resolve()
    config::JobDeclaration declaration{};
  };
  std::string name{};
  std::vector<End> ends{};  // the source is first
  std::string masked_toml{};
};

// Inspects only installed plugins, resolves no reference and contacts no server. Errors: config.invalid.
[[nodiscard]] Result<JobDraft> draft_job(const Service& service, const boost::json::value& input);

// Fails with kExists if a connector has one of the job's keys, or if its stream has a topic or a connector.
[[nodiscard]] Result<void> require_unused_name(const JobDraft& job, const Loaded& loaded, const store::Store& store);

}  // namespace sluice::definitions
