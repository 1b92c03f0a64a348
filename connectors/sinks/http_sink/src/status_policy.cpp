// SPDX-License-Identifier: Apache-2.0
#include "status_policy.hpp"

#include <algorithm>
#include <chrono>

namespace sluice::http_sink {

void classify_request_fault(const HttpSinkConfig& config, Outcome& outcome) {
  const int status = outcome.http_status;
  const bool same_encoding_for_all = config.mode != Mode::kIndividual || config.compression != Compression::kNone;
  if (status == 411 || status == 414 || status == 417 || status == 428 || status == 431 || (status == 415 && same_encoding_for_all)) {
    outcome.outcome_class = OutcomeClass::kTransient;
    outcome.scope = OutcomeScope::kConnector;
    if (outcome.hint.empty()) outcome.hint = "check url and headers against the documentation of the endpoint";
  }
}

void blame_record_url(Outcome& outcome) {
  const int status = outcome.http_status;
  if (status != 403 && status != 404 && status != 405 && status != 410 && status != 414) return;
  // A wrong pattern or a missing permission gives the same statuses for every record, so only 414 is final.
  outcome.outcome_class = status == 414 ? OutcomeClass::kPermanent : OutcomeClass::kTransient;
  outcome.scope = OutcomeScope::kRecord;
  outcome.hint = "check url; to dead-letter such records, add the status to reject_statuses or limit failure.transient";
}

bool apply_configured_statuses(const HttpSinkConfig& config, Outcome& outcome) {
  const bool retry = std::ranges::count(config.retry_statuses, outcome.http_status) > 0;
  if (!retry && std::ranges::count(config.reject_statuses, outcome.http_status) == 0) return false;
  outcome.outcome_class = retry ? OutcomeClass::kTransient : OutcomeClass::kPermanent;
  outcome.scope = OutcomeScope::kRecord;
  return true;
}

void ConflictRetries::retry_if_allowed(const std::string& key, Outcome& conflict) {
  // A key stays behind when the host gives up on its record. Dropping counts only grants extra retries.
  constexpr std::size_t kKeysMax = 200'000;
  if (counts_.size() > kKeysMax) counts_.clear();
  const std::uint32_t used = counts_[key]++;
  if (used >= limit_) return forget(key);
  conflict.outcome_class = OutcomeClass::kTransient;
  conflict.hint = "an earlier request with this Idempotency-Key may still be running; conflict_retries limits the retries";
  if (conflict.retry_after == Duration{0}) conflict.retry_after = std::chrono::seconds(1U << std::min(used, 5U));
}

}  // namespace sluice::http_sink
