// SPDX-License-Identifier: Apache-2.0
// Actions: requests that an operator sends to a connector through the API. A connector class declares them as public members:
//
//   static constexpr std::array<sluice::Action, 1> kActions{{{"snapshot", "Reads a table again", sluice::ActionKind::kInstance, true}}};
//   std::string act(const sluice::ActionRequest& request);                                          for kInstance
//   static std::string act_detached(const Config&, sluice::Context&, const sluice::ActionRequest&);   for kDetached
//
// Both functions return a JSON object or throw an error of outcome.hpp. The error goes to the action's caller and does not stop the
// connector. RecordError means that the arguments are invalid. The SDK rejects names that kActions does not list.
#pragma once

#include <cstdint>
#include <string_view>

#include <sluice/abi/actions.h>

namespace sluice {

enum class ActionKind : std::int32_t {
  // Runs on the worker thread of the open instance, between its other calls. A source may be paused or have batches in flight.
  kInstance = SLUICE_ACTION_INSTANCE,
  // Runs on another thread with a Context of its own, also while the connector is stopped. It must end when Context::stop() is requested.
  kDetached = SLUICE_ACTION_DETACHED,
};

struct Action {
  const char* name;     // [a-z][a-z0-9_]*
  const char* summary;  // one line
  ActionKind kind;
  // Requires the admin role. For a kInstance action of a source, the host responds only after the next poll has been stored in the log.
  bool changes_data;
};

// Views, valid for the call.
struct ActionRequest {
  std::string_view name;
  std::string_view arguments;  // a JSON object
};

}  // namespace sluice
