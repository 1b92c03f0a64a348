// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/worker/worker_step.hpp"

#include <algorithm>

#include "runtime/transform/worker/messages.hpp"
#include "runtime/transform/worker/worker_process.hpp"

namespace sluice::transform {

void WorkerStep::prepare(std::span<Event* const> events) {
  queue_.clear();
  std::ranges::copy_if(events, std::back_inserter(queue_), [this](const Event* event) { return sends(*event); });
  pending_ = queue_;
  reply_ = {};
  one_by_one_ = false;
  unavailable_.reset();
}

Result<void> WorkerStep::apply(Event& event, Arena& arena, Events& out) {
  if (!sends(event)) return pass(event, out);
  if (unavailable_) return fail(*unavailable_);
  auto done = transform(event, arena, out);
  if (!done && done.error().kind() == ErrorKind::kRetry) unavailable_ = done.error();
  return done;
}

Result<void> WorkerStep::pass(const Event& event, Events& out) {
  out.push_back(event);
  return {};
}

Result<void> WorkerStep::transform(Event& event, Arena& arena, Events& out) {
  // The chain skips the remaining events of a record that has failed.
  while (pending_.front() != &event) take_outputs();
  if (reply_.empty()) SLUICE_CHECK(fetch(arena));
  std::string_view lines = arena.copy(take_outputs());
  if (lines.starts_with(kWorkerErrorMark)) return fail(Errc::kDecode, std::string(take_line(lines).substr(1)));
  if (lines.starts_with(kWorkerRetryMark)) return fail(worker_unavailable(std::string(take_line(lines).substr(1))));
  return read_outputs(event, lines, arena, out);
}

// Removes the first pending event and returns its part of the reply.
std::string_view WorkerStep::take_outputs() {
  pending_ = pending_.subspan(1);
  const std::string_view before = reply_;
  while (!take_line(reply_).empty()) {
  }
  return before.substr(0, before.size() - reply_.size());
}

// A failed batch does not tell which record is at fault, so the rest then goes one by one.
Result<void> WorkerStep::fetch(Arena& arena) {
  if (!one_by_one_ && pending_.size() > 1 && send(pending_, arena)) return {};
  one_by_one_ = true;
  return send(pending_.first(1), arena);
}

Result<void> WorkerStep::send(std::span<Event* const> events, Arena& arena) {
  request_.clear();
  std::size_t count = 0;
  while (count < events.size() && request_.size() < kWorkerMessageBytes) SLUICE_CHECK(write_record(*events[count++], arena, request_));
  SLUICE_TRY(reply_, call(request_, count));
  return {};
}

}  // namespace sluice::transform
