// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include <sluice/connector/action.hpp>

#include "capture_session.hpp"

namespace sluice::postgres {

struct ActionSubject {
  const CdcConfig& config;
  CaptureProgress& progress;
  CaptureSession& session;
  const CaptureStatus& status;
};

// Runs one of the source's instance actions, which README.md describes. Throws RecordError for bad arguments.
[[nodiscard]] std::string run_action(const ActionRequest& request, const ActionSubject& capture);

}  // namespace sluice::postgres
