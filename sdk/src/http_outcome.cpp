// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>

#include <sluice/http_client.hpp>

namespace sluice {
namespace {

constexpr std::size_t kBodyInTextBytes = 500;

struct StatusHint {
  int status;
  const char* hint;
};
constexpr auto kStatusHints = std::to_array<StatusHint>({
    {400, "the server rejected the record: compare its payload with the format that the server expects"},
    {401, "check the credentials in the configuration"},
    {402, "check the billing status and quota of the account"},
    {403, "check the credentials and their permissions"},
    {404, "check the path of the URL"},
    {405, "check the method and the path of the URL"},
    {407, "check the user name and password in the proxy setting"},
    {410, "the endpoint was removed: configure its new URL"},
    {413, "the request exceeds the server's size limit: lower the batch size"},
    {415, "check that the server accepts the Content-Type and the compression"},
    {421, "the server does not serve this host name: check the host in the URL"},
    {426, "the server requires another protocol: try an https:// URL"},
    {502, "a gateway cannot reach the service: check that the service is running"},
    {503, "the service is down or overloaded: check its health"},
    {504, "a gateway timed out waiting for the service: check its health"},
});

std::string hint_of(int status) {
  if (status >= 300 && status < 400) return "redirects are not followed: configure the URL that the server redirects to";
  const auto* found = std::find_if(kStatusHints.begin(), kStatusHints.end(), [status](const StatusHint& h) { return h.status == status; });
  return found == kStatusHints.end() ? "" : found->hint;
}

Outcome outcome_of_answer(const HttpResult& result, Verdict verdict) {
  Outcome outcome;
  outcome.outcome_class = verdict.outcome_class;
  outcome.scope = verdict.scope;
  outcome.code = "http.status";
  outcome.text = "the server answered " + std::to_string(result.status);
  if (!result.body.empty()) outcome.text += ": " + result.body.substr(0, kBodyInTextBytes);
  outcome.hint = hint_of(result.status);
  outcome.http_status = result.status;
  outcome.retry_after = result.retry_after;
  return outcome;
}

Outcome outcome_of_failure(const HttpResult& result, TransportFailure failure, bool idempotent) {
  const Verdict verdict = classify_transport_failure(failure, idempotent);
  Outcome outcome;
  outcome.outcome_class = verdict.outcome_class;
  outcome.scope = verdict.scope;
  outcome.code = failure == TransportFailure::kNotSent ? "http.not_sent" : "http.no_answer";
  outcome.text = failure == TransportFailure::kNotSent ? "the request could not be sent: " : "no response to the request: ";
  outcome.text += result.problem;
  outcome.hint = result.hint;
  return outcome;
}

}  // namespace

std::optional<Outcome> http_outcome(const HttpResult& result, bool idempotent) {
  switch (result.end) {
    case HttpEnd::kAnswered: {
      const auto verdict = classify_http_status(result.status);
      return verdict ? std::optional(outcome_of_answer(result, *verdict)) : std::nullopt;
    }
    case HttpEnd::kNotSent:
      return outcome_of_failure(result, TransportFailure::kNotSent, idempotent);
    case HttpEnd::kBrokenWhileSending:
      return outcome_of_failure(result, TransportFailure::kBrokenWhileSending, idempotent);
    case HttpEnd::kBrokenAfterSending:
      return outcome_of_failure(result, TransportFailure::kBrokenAfterSending, idempotent);
    case HttpEnd::kCancelled:
      break;
  }
  return CancelledError().outcome();
}

}  // namespace sluice
