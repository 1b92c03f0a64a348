// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/connector/action.hpp>

#include "capture_session.hpp"
#include "connectors/lib/cdc/actions.hpp"

namespace sluice::postgres {

inline constexpr cdc::SnapshotRequest::Dialect kActionDialect{"postgres.action", cdc::NamePattern::Syntax::kStandard, "schema",
                                                              "schema.table"};

struct ActionSubject {
  const CdcConfig& config;
  CaptureProgress& progress;
  CaptureSession& session;
  const CaptureStatus& status;
};

// Runs one of the source's instance actions, which `sluice explain postgres.action` describes. Throws RecordError for bad arguments.
[[nodiscard]] std::string run_action(const ActionRequest& request, const ActionSubject& capture);

}  // namespace sluice::postgres
