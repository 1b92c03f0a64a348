// SPDX-License-Identifier: Apache-2.0
// Retries a source's dead letters without its plugin. docs/adr/0098-nothing-is-stranded.md gives the reasons.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/retry_order.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"

namespace sluice::pipeline {

struct SourceRetryRequest {
  std::optional<Offset> only{};
  bool force = false;  // also retry records that may overwrite newer ones
  std::stop_token stop{};
};

struct SourceRetryReport {
  struct Problem {
    Offset offset{};
    std::string text{};
  };
  std::uint64_t taken = 0;
  std::uint64_t left = 0;           // the requested dead letters that still wait
  std::vector<Problem> problems{};  // the first dead letter with each of a few distinct problems
};

// Returns why no retry or edit can deliver this dead letter of a source, or an empty text.
[[nodiscard]] std::string_view why_not_retriable(const DeadLetter& letter);

// Runs the waiting dead letters through the source's transforms, and appends the outputs to its topics. Blocks. After an error or a
// crash, another call continues without duplicates. Errors: kNotFound; kFenced if a later call has taken over; those of the store.
[[nodiscard]] Result<SourceRetryReport> retry_source_dead_letters(const store::Store& store, const DesiredConnector& source,
                                                                  const RetryReaders& readers, const SourceRetryRequest& request);

}  // namespace sluice::pipeline
