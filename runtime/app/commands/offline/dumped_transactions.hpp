// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include "core/entry/entry.hpp"

namespace sluice::app {

// Finds the outcomes of the Kafka transactions in one partition's segment files. Unlike partition::TransactionIndex, it needs no
// checkpoint, and accepts that retention or corruption has removed a begin or an end.
class DumpedTransactions {
 public:
  enum class Outcome : std::uint8_t { kCommitted, kAborted, kUnknown };

  // Takes the readable entries in the order of the log.
  void add(const entry::EntryView& entry);
  [[nodiscard]] bool has_open_records() const;
  // A batch outside any transaction is committed.
  [[nodiscard]] Outcome outcome_of(const entry::EntryHeader& batch) const;

 private:
  struct Producer {
    std::uint64_t number = 0;  // of its newest begin or end
    bool has_begun = false;
    std::optional<Offset> first_offset{};  // of its undecided records
  };

  Op last_op_;
  std::map<std::int64_t, Producer> producers_;
  // By producer id and first offset. It has an item only where a producer's outcome changes.
  std::map<std::pair<std::int64_t, Offset>, Outcome> outcomes_;
};

}  // namespace sluice::app
