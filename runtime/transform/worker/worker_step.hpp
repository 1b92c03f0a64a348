// SPDX-License-Identifier: Apache-2.0
// A step that sends its records to a worker process in batches.
#pragma once

#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {

class WorkerStep : public Step {
 public:
  void prepare(std::span<Event* const> events) final;
  [[nodiscard]] Result<void> apply(Event& event, Arena& arena, Events& out) final;

 protected:
  // Whether the event goes to the process. If not, pass() handles it.
  [[nodiscard]] virtual bool sends(const Event& event) const { return !event.tombstone; }
  [[nodiscard]] virtual Result<void> pass(const Event& event, Events& out);
  // Appends the event's lines to the request.
  [[nodiscard]] virtual Result<void> write_record(Event& event, Arena& arena, std::string& request) = 0;
  // Sends a request with this number of records. The reply is valid until the next call.
  [[nodiscard]] virtual Result<std::string_view> call(const std::string& request, std::size_t records) = 0;
  // `lines` is the event's part of the reply. It is in the arena.
  [[nodiscard]] virtual Result<void> read_outputs(Event& event, std::string_view lines, Arena& arena, Events& out) = 0;

 private:
  Result<void> transform(Event& event, Arena& arena, Events& out);
  std::string_view take_outputs();
  Result<void> fetch(Arena& arena);
  Result<void> send(std::span<Event* const> events, Arena& arena);

  std::vector<Event*> queue_;
  std::span<Event* const> pending_;
  std::string request_;
  std::string_view reply_;  // covers a prefix of pending_
  bool one_by_one_ = false;
  std::optional<Error> unavailable_;  // the caller will retry the whole batch, so its other records need no attempt
};

}  // namespace sluice::transform
