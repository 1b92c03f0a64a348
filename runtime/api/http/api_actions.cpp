// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <sluice/abi/actions.h>

#include "runtime/api/http/api.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"

namespace sluice::http {

namespace json = boost::json;

namespace {

constexpr std::uint64_t kInstanceActionTimeoutMs = 30'000;
constexpr std::uint64_t kActionTimeoutMaxMs = 300'000;

Result<Response> list_actions(Api& api, const Request& request) {
  const std::string& key = request.parameters.at("key");
  SLUICE_TRY(const auto descriptor, api.supervisor.descriptor(key));
  json::array actions;
  for (const plugin::ActionDescriptor& action : descriptor.actions) {
    actions.push_back(json::object{{"name", action.name},
                                   {"summary", action.summary},
                                   {"kind", action.is_detached ? "detached" : "instance"},
                                   {"changes_data", action.changes_data}});
  }
  return json_response(json::object{{"connector", key}, {"actions", std::move(actions)}});
}

// The arguments reach the connector as they were sent, so that numbers stay exact.
Result<std::string> action_arguments(const Request& request) {
  if (request.body.empty()) return "{}";
  boost::system::error_code error;
  const json::value parsed = json::parse(request.body, error);
  if (error) return fail(Errc::kBadRequest, fmt::format("the body is not JSON: {}", error.message()));
  if (!parsed.is_object()) return fail(Errc::kBadRequest, "the body must be a JSON object");
  return request.body;
}

// A problem document with the connector's own code, text and hint.
Response action_failure(const plugin::Outcome& outcome) {
  using enum plugin::OutcomeClass;
  ErrorKind kind = ErrorKind::kRetry;
  if (outcome.outcome_class == kPermanent) kind = outcome.scope == plugin::Scope::kRecord ? ErrorKind::kInvalidInput : ErrorKind::kConflict;
  if (outcome.outcome_class == kInvalidConfig) kind = ErrorKind::kConflict;
  if (outcome.outcome_class == kFatal) kind = ErrorKind::kGiveUp;
  return problem({.name = outcome.code, .kind = kind, .explanation = outcome.hint}, outcome.text);
}

Result<Response> run_action(Api& api, const Request& request) {
  const std::string& key = request.parameters.at("key");
  SLUICE_TRY(const auto action, api.supervisor.find_action(key, request.parameters.at("name")));
  if (action.changes_data && request.role < Role::kAdmin) {
    return fail(Errc::kForbidden, fmt::format("action '{}' changes data, so it requires the admin role", action.name));
  }
  SLUICE_TRY(const auto timeout_ms, query_number(request, "timeout_ms", kActionTimeoutMaxMs));
  SLUICE_TRY(std::string arguments, action_arguments(request));
  const std::chrono::milliseconds timeout(timeout_ms.value_or(action.is_detached ? kActionTimeoutMaxMs : kInstanceActionTimeoutMs));
  SLUICE_TRY(const auto result, api.supervisor.act(key, action, std::move(arguments), {timeout, request.stop}));
  if (!result) return action_failure(result.error());
  return Response{.body = *result + "\n"};
}

}  // namespace

void add_action_routes(Router& router, Api& api) {
  router.add({.method = "GET", .pattern = "/api/v1/connectors/{key}/actions", .handler = once_started(api, list_actions)});
  router.add({.method = "POST",
              .pattern = std::string(kRunActionRoute),
              .handler = once_started(api, run_action),
              .body_bytes_max = SLUICE_ACTION_ARGUMENTS_MAX_BYTES,
              .waits = true});
}

}  // namespace sluice::http
