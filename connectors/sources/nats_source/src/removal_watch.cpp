// SPDX-License-Identifier: Apache-2.0
#include "removal_watch.hpp"

#include <algorithm>
#include <sstream>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/nats/protocol.hpp"

namespace sluice::nats {

StreamState StreamState::parse(JsonValue info) {
  const auto number = [&](const char* name) { return parse_number(info["state"][name].text()).value_or(0); };
  const auto limit = [&](const char* name) { return std::max<std::int64_t>(info["config"][name].as_int64().value_or(0), 0); };
  std::vector<std::uint64_t> deleted;
  for (const JsonValue sequence : info["state"]["deleted"]) deleted.push_back(parse_number(sequence.text()).value_or(0));
  return {.created = std::string(info["created"].text()),
          .first = number("first_seq"),
          .last = number("last_seq"),
          .holes = number("num_deleted"),
          .deleted = std::move(deleted),
          .max_messages = static_cast<std::uint64_t>(limit("max_msgs")),
          .has_other_limits = limit("max_age") > 0 || limit("max_bytes") > 0 || limit("max_msgs_per_subject") > 0,
          .keeps_acknowledged = info["config"]["retention"].text() == "limits"};
}

ConsumerState ConsumerState::parse(JsonValue info) {
  const auto number = [&](const char* name) { return parse_number(info["delivered"][name].text()).value_or(0); };
  return {.created_us = rfc3339_to_us(info["created"].text()).value_or(0),
          .delivered = number("stream_seq"),
          .has_delivered = number("consumer_seq") > 0};
}

bool ConsumerState::is_unused_on(const StreamState& stream) const {
  return !has_delivered && created_us >= rfc3339_to_us(stream.created).value_or(0);
}

std::string RemovalWatch::connected(const StreamState& state, std::uint64_t delivered, bool consumer_is_new) {
  const bool replaced = !created_.empty() && (state.last < position_ || (consumer_is_new && state.created != created_));
  if (created_.empty() || replaced) position_ = consumer_is_new && state.first > delivered ? state.first - 1 : delivered;
  if (created_.empty() || replaced) reviewed_ = state.last;
  created_ = state.created;
  known_last_ = state.last;
  return replaced ? "stream " + stream_ + " was replaced or reset, so its unread messages may be lost" : "";
}

bool RemovalWatch::needs_state(std::span<const std::uint64_t> sequences) {
  std::uint64_t position = position_;
  for (const std::uint64_t sequence : sequences) {
    if (sequence > position + 1) return true;
    position = std::max(position, sequence);
  }
  position_ = position;
  return sequences.empty();
}

std::string RemovalWatch::pulled(const StreamState& state, std::span<const std::uint64_t> sequences, bool nothing_in_flight) {
  // With a filter, most jumps are other subjects. In a work queue or an interest stream, their consumers remove them.
  const bool detectable = !filtered_ || state.keeps_acknowledged;
  const bool idle = sequences.empty() && nothing_in_flight;
  if (idle && filtered_ && state.first <= position_ + 1) position_ = std::max(position_, known_last_);
  const std::uint64_t last_before_pull = std::exchange(known_last_, state.last);
  std::string loss;
  for (const std::uint64_t sequence : sequences) {
    const bool removed = state.first > position_ + 1 || (!filtered_ && state.holes > 0 && state.keeps_acknowledged);
    if (sequence > position_ + 1 && removed && detectable && loss.empty()) loss = describe(position_ + 1, sequence - 1);
    position_ = std::max(position_, sequence);
  }
  if (idle && state.first > position_ + 1) {
    if (detectable) loss = describe(position_ + 1, state.first - 1);
    position_ = state.first - 1;
  } else if (idle && !filtered_ && state.holes > 0 && state.keeps_acknowledged && last_before_pull > position_) {
    loss = describe(position_ + 1, last_before_pull);
    position_ = last_before_pull;
  }
  return loss;
}

bool RemovalWatch::needs_review(const StreamState& state, bool was_away) {
  const bool is_behind = position_ < std::exchange(last_at_review_, state.last);
  if (!(was_away || is_behind) || state.last <= std::max(position_, reviewed_)) return false;
  if (state.keeps_acknowledged) return state.holes > 0;
  // Other consumers remove their messages from a work queue or an interest stream. Only a limit takes those of this one.
  return state.has_other_limits || (state.max_messages > 0 && state.last - position_ > state.max_messages);
}

std::string RemovalWatch::review(const StreamState& state) {
  const std::uint64_t known = std::max(position_, reviewed_);
  std::uint64_t first = UINT64_MAX;
  std::uint64_t last = 0;
  const auto note = [&](std::uint64_t from, std::uint64_t to) {
    if (to <= known) return;
    first = std::min(first, std::max(from, known + 1));
    last = std::max(last, to);
  };
  if (!state.keeps_acknowledged && state.first > 0) note(0, state.first - 1);
  if (state.holes > state.deleted.size()) note(state.first, state.last);
  for (const std::uint64_t sequence : state.deleted) note(sequence, sequence);
  if (last == 0) return "";
  reviewed_ = last;
  return "unread messages that matched the subject may have left stream " + stream_ + ", between sequences " + std::to_string(first) +
         " and " + std::to_string(last);
}

std::string RemovalWatch::describe(std::uint64_t first, std::uint64_t last) const {
  return "messages " + std::to_string(first) + " to " + std::to_string(last) + " left stream " + stream_ + " before they were read" +
         (filtered_ ? ", and some may have matched the subject" : "");
}

std::string RemovalWatch::encode() const {
  return created_.empty() ? "" : stream_ + ' ' + created_ + ' ' + std::to_string(position_);
}

void RemovalWatch::restore(std::string_view line) {
  std::istringstream in{std::string(line)};
  std::string stream;
  if (!(in >> stream >> created_ >> position_) || stream != stream_) created_.clear();
}

}  // namespace sluice::nats
