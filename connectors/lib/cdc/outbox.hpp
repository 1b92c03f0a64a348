// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/source.hpp>

namespace sluice::cdc {

using Headers = std::vector<std::pair<std::string_view, std::string>>;

// What the records of one table have in common.
struct Destination {
  std::string topic = {};
  Route route = {};
  Headers headers = {};
};

struct Event {
  std::shared_ptr<const Destination> destination = {};  // null: a checkpoint without a record
  std::optional<std::string> key = {};
  std::shared_ptr<const std::string> prefix = {};  // the start of the payload, if many events share it
  std::optional<std::string> payload = {};         // follows `prefix`
  std::int64_t timestamp_us = 0;
  Headers headers = {};  // in addition to the destination's
  Format format = Format::kJson;

  [[nodiscard]] std::size_t payload_bytes() const { return (prefix ? prefix->size() : 0) + (payload ? payload->size() : 0); }
};

// Holds events from the time they are read until the log acknowledges them. A nack or a lost connection therefore never makes the reader
// go back. `State` is the position to resume from after an event, and has `std::string encode() const`. rest() and drain() also need
// `bool at_rest`.
template <typename State>
class Outbox {
 public:
  void push(Event event, State state) {
    entries_.push_back({std::move(event), std::move(state)});
    unsent_bytes_ += entries_.back().bytes();
  }
  // Stores `state` together with the last event, or on its own if that has been sent.
  void checkpoint(State state) {
    if (has_unsent()) {
      entries_.back().state = std::move(state);
    } else {
      push({}, std::move(state));
    }
  }
  // No later event is sent until the log has stored the state of the last entry. Call it after checkpoint().
  void barrier() {
    if (!empty()) entries_.back().is_barrier = true;
  }

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  [[nodiscard]] bool in_flight() const { return sent_ > 0; }
  [[nodiscard]] bool has_unsent() const { return sent_ < entries_.size(); }
  [[nodiscard]] bool fills(const PollRequest& request) const {
    return entries_.size() - sent_ >= request.max_records || unsent_bytes_ >= request.max_bytes;
  }

  // Marks the stored state as `at_rest` once no event has been sent for `pause`. The next event then waits until a state without the
  // mark is stored, because a crash can leave a batch's events in the log without its state.
  void rest(const State& stored, std::uint64_t now_ns, std::chrono::nanoseconds pause) {
    if (std::exchange(sent_event_, false)) last_event_ns_ = now_ns;
    if (resting_ || !empty() || std::chrono::nanoseconds(now_ns - last_event_ns_) < pause) return;
    resting_ = stored;
    push({}, stored);
  }

  // Replaces send() in the polls of a clean stop. It sends the remaining events, and marks the last state as `at_rest`.
  void drain(const State& stored, SourceWriter& writer) {
    if (in_flight() || (resting_ && empty())) return;
    if (resting_ || waking_) {
      // None of these events has been sent, so the next instance can read them again.
      const auto first_event = std::ranges::find_if(entries_, &Entry::has_record);
      for (auto entry = first_event; entry != entries_.end(); ++entry) unsent_bytes_ -= entry->bytes();
      entries_.erase(first_event, entries_.end());
      waking_ = false;
    }
    if (empty()) push({}, stored);
    stopping_ = true;
    send(writer);
  }

  void send(SourceWriter& writer) {
    if (resting_ && std::ranges::any_of(entries_, &Entry::has_record)) {
      if (in_flight()) return;
      entries_.push_front({{}, *std::exchange(resting_, std::nullopt)});
      waking_ = true;
    }
    std::size_t end = sent_;
    const auto follows_barrier = [&] { return end > 0 && entries_[end - 1].is_barrier; };
    while (end < (waking_ ? 1 : entries_.size()) && !follows_barrier() && append(entries_[end].event, writer)) ++end;
    if (end == sent_) return;
    State state = entries_[end - 1].state;
    if constexpr (requires { state.at_rest; }) state.at_rest = resting_ || (stopping_ && end == entries_.size());
    writer.checkpoint(state.encode());
    batches_.push_back(end - sent_);
    for (; sent_ < end; ++sent_) unsent_bytes_ -= entries_[sent_].bytes();
  }

  // Replaces send() in one poll. The batch has only `event` and no new state, and a nack drops it.
  void send_alone(const Event& event, SourceWriter& writer) {
    const bool had_sent = sent_event_;
    append(event, writer);
    sent_event_ = had_sent;
    if (writer.expects_result()) batches_.push_back(0);
  }

  // Applies the result of the oldest batch, and returns the state that is now durable, if any.
  std::optional<State> settle(BatchResult result) {
    if (result == BatchResult::kNacked) {
      // The host nacks all later batches too before it polls again.
      for (; sent_ > 0; --sent_) unsent_bytes_ += entries_[sent_ - 1].bytes();
      batches_.clear();
      return std::nullopt;
    }
    const std::size_t count = batches_.at(0);
    batches_.pop_front();
    if (count == 0) return std::nullopt;
    State state = std::move(entries_[count - 1].state);
    entries_.erase(entries_.begin(), entries_.begin() + static_cast<std::ptrdiff_t>(count));
    sent_ -= count;
    waking_ = false;
    if (resting_) resting_ = state;
    return state;
  }

 private:
  struct Entry {
    Event event;
    State state;
    bool is_barrier = false;
    [[nodiscard]] std::size_t bytes() const { return event.payload_bytes(); }
    [[nodiscard]] bool has_record() const { return event.destination != nullptr; }
  };

  // The result is valid until the next call.
  std::optional<std::string_view> whole_payload(const Event& event) {
    if (!event.prefix || !event.payload) return event.payload;
    if (joined_prefix_ != event.prefix) {
      joined_ = *event.prefix;
      joined_prefix_ = event.prefix;
    }
    joined_.resize(event.prefix->size());
    return joined_.append(*event.payload);
  }

  bool append(const Event& event, SourceWriter& writer) {
    if (!event.destination) return true;
    sent_event_ = true;
    headers_.clear();
    for (const auto& [name, value] : event.destination->headers) headers_.emplace_back(name, value);
    for (const auto& [name, value] : event.headers) headers_.emplace_back(name, value);
    const SourceRecord record{.key = event.key,
                              .payload = whole_payload(event),
                              .headers = headers_,
                              .origin_timestamp_us = event.timestamp_us,
                              .format = event.format,
                              .topic = event.destination->topic};
    return writer.append(record, event.destination->route) != AppendResult::kFull;
  }

  std::deque<Entry> entries_;
  std::deque<std::size_t> batches_;  // number of entries in each unacknowledged batch
  std::size_t sent_ = 0;
  std::size_t unsent_bytes_ = 0;
  std::vector<Header> headers_;
  std::string joined_;  // starts with `joined_prefix_`
  std::shared_ptr<const std::string> joined_prefix_;
  std::optional<State> resting_;  // the stored state, while states are marked
  bool waking_ = false;           // the first entry removes the mark, and is sent alone
  bool stopping_ = false;         // no entry will follow the last one
  bool sent_event_ = true;        // since the last call of rest()
  std::uint64_t last_event_ns_ = 0;
};

}  // namespace sluice::cdc
