// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <sluice/source.hpp>

#include "connectors/lib/cdc/event_group.hpp"

namespace sluice::cdc {

struct ChangeShape;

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
  std::uint32_t block_rows = 0;                   // if not 0, `payload` is a row block that stands for this many events
  std::shared_ptr<const ChangeShape> shape = {};  // if set, `payload` has the cells of a packed change

  // The key and payload of a packed change.
  [[nodiscard]] Event unpack() const;
  // The events of a row block.
  [[nodiscard]] std::vector<Event> expand() const;
  [[nodiscard]] std::size_t payload_bytes() const { return (prefix ? prefix->size() : 0) + (payload ? payload->size() : 0); }
};

// Holds events from the time they are read until the log acknowledges them. A nack or a lost connection therefore never makes the reader
// go back. `State` is the position to resume from after an event, and has `std::string encode() const`. rest() and drain() also need
// `bool at_rest`.
template <typename State>
class Outbox {
 public:
  // Returns the state after the given number of a block's rows.
  using StateInBlock = std::function<State(std::uint32_t)>;

  // A poll can end inside a row block. Without `in_block`, `state` must therefore hold after each of its rows.
  void push(Event event, State state, StateInBlock in_block = {}) {
    if (event.block_rows > 0 && !in_block) in_block = [state](std::uint32_t /*rows*/) { return state; };
    entries_.push_back({std::move(event), std::move(state), std::move(in_block)});
    unsent_.add(entries_.back());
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
    return unsent_.events >= request.max_records || unsent_.bytes >= request.max_bytes;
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
      for (auto entry = first_event; entry != entries_.end(); ++entry) unsent_.remove(*entry);
      entries_.erase(first_event, entries_.end());
      waking_ = false;
    }
    if (empty()) push({}, stored);
    stopping_ = true;
    send(writer);
  }

  // With `request`, packed changes can be sent in mixed blocks.
  void send(SourceWriter& writer, const PollRequest* request = nullptr) {
    if (resting_ && std::ranges::any_of(entries_, &Entry::has_record)) {
      if (in_flight()) return;
      entries_.push_front({{}, *std::exchange(resting_, std::nullopt)});
      unsent_.add(entries_.front());
      waking_ = true;
    }
    std::size_t end = sent_;
    const bool groups = request != nullptr && unsent_.packed > 0 && !waking_ && writer.takes_blocks();
    const bool is_full = groups && !send_group(*request, writer, end);
    while (!is_full && end < (waking_ ? 1 : entries_.size()) && !follows_barrier(end)) {
      const std::uint32_t taken = append(entries_[end].event, writer);
      if (taken < entries_[end].events()) {
        if (taken > 0) expand_block(end);
        end += taken;
        break;
      }
      ++end;
    }
    if (end == sent_) return;
    State state = entries_[end - 1].state;
    if constexpr (requires { state.at_rest; }) state.at_rest = resting_ || (stopping_ && end == entries_.size());
    writer.checkpoint(state.encode());
    batches_.push_back(end - sent_);
    for (; sent_ < end; ++sent_) unsent_.remove(entries_[sent_]);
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
      for (; sent_ > 0; --sent_) unsent_.add(entries_[sent_ - 1]);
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
    StateInBlock in_block = {};
    bool is_barrier = false;
    [[nodiscard]] std::uint32_t events() const { return std::max(event.block_rows, 1U); }
    [[nodiscard]] std::size_t bytes() const { return event.payload_bytes(); }
    [[nodiscard]] bool has_record() const { return event.destination != nullptr; }
  };

  struct Totals {
    std::size_t events = 0;
    std::size_t bytes = 0;
    std::size_t packed = 0;

    void add(const Entry& entry) {
      events += entry.events();
      bytes += entry.bytes();
      if (entry.event.shape) ++packed;
    }
    void remove(const Entry& entry) {
      events -= entry.events();
      bytes -= entry.bytes();
      if (entry.event.shape) --packed;
    }
  };

  [[nodiscard]] bool follows_barrier(std::size_t index) const { return index > 0 && entries_[index - 1].is_barrier; }

  // Sends the entries from `end` on as an EventGroup, if that has blocks, and advances `end`. Returns false if the poll is full.
  bool send_group(const PollRequest& request, SourceWriter& writer, std::size_t& end) {
    EventGroup group(request);
    for (std::size_t next = end; next < entries_.size() && !follows_barrier(next) && group.add(entries_[next].event);) ++next;
    if (!group.has_blocks()) return true;
    sent_event_ = true;
    const std::vector<bool> taken = group.send(writer, [&](const Event& event) { return append(event, writer) > 0; });
    auto flag = std::find(taken.begin(), taken.end(), false);
    end += static_cast<std::size_t>(flag - taken.begin());
    if (flag == taken.end()) return true;
    // The poll has ended inside the group. Events that overtook others move before them, and the state stays before the first of those.
    std::vector<Entry> left;
    for (std::size_t at = end; flag != taken.end(); ++flag, ++at) {
      Entry& entry = entries_[at];
      if (*flag) {
        left.back().state = std::exchange(entry.state, entries_[end - 1].state);
        left.back().is_barrier = std::exchange(entry.is_barrier, false);
        entries_[end++] = std::move(entry);
      } else {
        left.push_back(std::move(entry));
      }
    }
    std::ranges::move(left, entries_.begin() + static_cast<std::ptrdiff_t>(end));
    return false;
  }

  // Replaces an unsent block with an entry for each row, so that a batch can end between them.
  void expand_block(std::size_t index) {
    const auto block = entries_.begin() + static_cast<std::ptrdiff_t>(index);
    std::vector<Entry> rows;
    rows.reserve(block->events());
    for (Event& event : block->event.expand()) {
      rows.push_back({std::move(event), block->in_block(static_cast<std::uint32_t>(rows.size() + 1))});
      unsent_.add(rows.back());
    }
    rows.back().state = std::move(block->state);
    rows.back().is_barrier = block->is_barrier;
    unsent_.remove(*block);
    entries_.insert(entries_.erase(block), std::make_move_iterator(rows.begin()), std::make_move_iterator(rows.end()));
  }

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

  // Returns the number of events that the poll took.
  std::uint32_t append(const Event& event, SourceWriter& writer) {
    if (!event.destination) return 1;
    if (event.shape) return append(event.unpack(), writer);
    sent_event_ = true;
    if (event.block_rows > 0)
      return writer.append_block({.bytes = *event.payload, .topic = event.destination->topic}, event.destination->route);
    headers_.clear();
    for (const auto& [name, value] : event.destination->headers) headers_.emplace_back(name, value);
    for (const auto& [name, value] : event.headers) headers_.emplace_back(name, value);
    const SourceRecord record{.key = event.key,
                              .payload = whole_payload(event),
                              .headers = headers_,
                              .origin_timestamp_us = event.timestamp_us,
                              .format = event.format,
                              .topic = event.destination->topic};
    return writer.append(record, event.destination->route) == AppendResult::kFull ? 0 : 1;
  }

  std::deque<Entry> entries_;
  std::deque<std::size_t> batches_;  // number of entries in each unacknowledged batch
  std::size_t sent_ = 0;
  Totals unsent_;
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
