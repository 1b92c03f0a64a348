// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/outcome_window.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::pipeline {

namespace {

plugin::Outcome ratio_exceeded(std::uint64_t dead, std::uint64_t total, const plugin::Outcome& last) {
  plugin::Outcome outcome;
  outcome.outcome_class = plugin::OutcomeClass::kPermanent;
  outcome.scope = plugin::Scope::kConnector;
  outcome.code = kDeadLetterRatioCode;
  outcome.text =
      fmt::format("{} of the last {} records became dead letters, more than [failure] dead_letter.max_ratio allows; the last one: {}", dead,
                  total, last.text);
  outcome.hint = "Inspect the records with `sluice dlq list`, fix the cause, then run `sluice connector restart`.";
  outcome.http_status = last.http_status;
  return outcome;
}

}  // namespace

void OutcomeWindow::push(bool dead, std::uint64_t records) {
  if (records == 0) return;
  records = std::min(records, kOutcomesMax);
  if (!runs_.empty() && runs_.back().dead == dead) {
    runs_.back().records += records;
  } else {
    runs_.push_back({dead, records});
  }
  total_ += records;
  if (dead) dead_ += records;
  while (total_ > kOutcomesMax) {
    Run& oldest = runs_.front();
    const std::uint64_t gone = std::min(oldest.records, total_ - kOutcomesMax);
    oldest.records -= gone;
    total_ -= gone;
    if (oldest.dead) dead_ -= gone;
    if (oldest.records == 0) runs_.pop_front();
  }
}

void OutcomeWindow::delivered(std::uint64_t records) {
  const std::lock_guard lock(mutex_);
  push(false, records);
}

std::optional<plugin::Outcome> OutcomeWindow::dead_lettered(const plugin::Outcome& why) {
  const std::lock_guard lock(mutex_);
  push(true, 1);
  if (total_ < total_min_ || static_cast<double>(dead_) <= ratio_max_ * static_cast<double>(total_)) return std::nullopt;
  stop_ = ratio_exceeded(dead_, total_, why);
  stopped_ = true;
  return stop_;
}

std::optional<plugin::Outcome> OutcomeWindow::stop() const {
  if (!stopped_) return std::nullopt;
  const std::lock_guard lock(mutex_);
  return stop_;
}

void OutcomeWindow::reopen() {
  const std::lock_guard lock(mutex_);
  if (!stopped_.exchange(false)) return;
  stop_.reset();
  runs_.clear();
  total_ = dead_ = 0;
  total_min_ = kOutcomesMax;
}

}  // namespace sluice::pipeline
