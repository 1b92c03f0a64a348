// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/async_sink.hpp>
#include <sluice/http/bulk.hpp>

namespace sluice::clickhouse_sink {

// A batch that waits for the writing thread. The daemon frees its records with the last completion.
struct QueuedBatch {
  // The rows from `first` on go to `table`.
  struct Run {
    std::uint32_t first;
    std::string table;
    std::string conversion{};  // of the table's latest definition, which also reads the earlier rows
  };

  Batch batch;
  Completion completion;
  std::size_t bytes = 0;
  // In insert mode. The rows can end early, with a record that must be retried.
  BulkBody rows{};
  std::vector<Run> runs{};
};

// For each batch, the index of the first batch of its partition.
[[nodiscard]] inline std::vector<std::size_t> number_partitions(std::span<const QueuedBatch> batches) {
  std::vector<std::size_t> numbers;
  numbers.reserve(batches.size());
  for (const QueuedBatch& queued : batches) {
    const auto first = std::ranges::find_if(batches, [&](const QueuedBatch& other) {
      return other.batch.partition() == queued.batch.partition() && other.batch.topic() == queued.batch.topic() &&
             other.batch.stream() == queued.batch.stream();
    });
    numbers.push_back(static_cast<std::size_t>(first - batches.begin()));
  }
  return numbers;
}

// Runs `work` and returns the failure that it throws.
template <typename Work>
[[nodiscard]] std::optional<Outcome> failure_of(const Work& work) {
  try {
    work();
  } catch (const OutcomeError& error) {
    return error.outcome();
  } catch (const std::exception& error) {
    return FatalError("plugin.exception", error.what()).outcome();
  }
  return std::nullopt;
}

}  // namespace sluice::clickhouse_sink
