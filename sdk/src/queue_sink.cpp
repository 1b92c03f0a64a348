// SPDX-License-Identifier: Apache-2.0
#include <sluice/queue/sink.hpp>

#include <algorithm>
#include <map>
#include <utility>

namespace sluice {
namespace {

constexpr std::uint32_t kPipelineWindow = 2048;
// An idle sink gets no calls, so it sends no keepalives. It replaces a connection that the broker may have dropped meanwhile.
constexpr Duration kPipelineIdleMax{30'000};

}  // namespace

void PipelinedSink::open() {
  check_connectivity(context_, connect_policy_, [this] { ensure_connected(); });
}

void PipelinedSink::write(const Batch& batch, WriteResult& result) {
  try {
    ensure_connected();
    while (result.accepted() < batch.size()) write_window(batch, result);
  } catch (...) {
    retrying_ = true;
    close();
    throw;
  }
}

void PipelinedSink::close() {
  reusable_until_ns_ = 0;
  disconnect();
}

void PipelinedSink::ensure_connected() {
  if (context_.monotonic_ns() >= reusable_until_ns_) {
    close();
    connect();
  }
  reusable_until_ns_ = time_after_ns(context_.monotonic_ns(), kPipelineIdleMax);
}

void PipelinedSink::write_window(const Batch& batch, WriteResult& result) {
  const std::uint32_t begin = result.accepted();
  // A retry sends its first record alone. If that one keeps failing, the records behind it are not repeated each time.
  const std::uint32_t end = std::min(batch.size(), begin + (std::exchange(retrying_, false) ? 1 : kPipelineWindow));
  std::map<std::uint32_t, Outcome> rejected;
  for (std::uint32_t i = begin; i < end; ++i) {
    try {
      send(batch, batch[i]);
    } catch (const RecordError& error) {
      rejected.emplace(i, error.outcome());
    }
  }
  for (std::uint32_t i = begin; i < end; ++i) {
    try {
      if (!rejected.contains(i)) confirm(batch, batch[i]);
    } catch (const RecordError& error) {
      rejected.emplace(i, error.outcome());
    }
    if (rejected.contains(i)) result.fail(i, rejected.at(i));
    result.deliver_until(i + 1);
  }
}

}  // namespace sluice
