// SPDX-License-Identifier: Apache-2.0
#include "removal_watch.hpp"

#include <algorithm>
#include <sstream>

#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/nats/protocol.hpp"

namespace sluice::nats {

StreamState StreamState::parse(JsonValue info) {
  const auto number = [&](const char* name) { return parse_number(info["state"][name].text()).value_or(0); };
  return {.created = std::string(info["created"].text()),
          .first = number("first_seq"),
          .last = number("last_seq"),
          .has_holes = number("num_deleted") > 0,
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
    const bool removed = state.first > position_ + 1 || (!filtered_ && state.has_holes && state.keeps_acknowledged);
    if (sequence > position_ + 1 && removed && detectable && loss.empty()) loss = describe(position_ + 1, sequence - 1);
    position_ = std::max(position_, sequence);
  }
  if (idle && state.first > position_ + 1) {
    if (detectable) loss = describe(position_ + 1, state.first - 1);
    position_ = state.first - 1;
  } else if (idle && !filtered_ && state.has_holes && state.keeps_acknowledged && last_before_pull > position_) {
    loss = describe(position_ + 1, last_before_pull);
    position_ = last_before_pull;
  }
  return loss;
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
