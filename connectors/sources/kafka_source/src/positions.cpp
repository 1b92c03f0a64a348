// SPDX-License-Identifier: Apache-2.0
#include "positions.hpp"

#include <array>
#include <charconv>
#include <initializer_list>
#include <utility>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::kafka {
namespace {

[[noreturn]] void fail_corrupt_state() {
  throw FatalError("kafka.state", "the stored state is not a valid kafka_source state",
                   {.hint = "if another source used this connector key before, run `sluice state reset`"});
}

std::int32_t partition_number(std::string_view text) {
  std::int32_t number = -1;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data(), end, number).ptr != end || number < 0) fail_corrupt_state();
  return number;
}

// The daemon stores 1 MiB. A source with so many partitions still runs, but cannot detect every recreated topic after a restart.
constexpr std::size_t kStateBytesWithFingerprintsMax = 768U << 10;

using StateNumbers = std::array<std::int64_t, 4>;

void append_state_numbers(std::initializer_list<std::int64_t> numbers, std::string& state) {
  JsonWriter json(state);
  json.begin_array();
  for (const std::int64_t number : numbers) json.number(number);
  json.end_array();
}

// Absent numbers are 0.
StateNumbers parse_state_numbers(JsonValue array) {
  StateNumbers numbers{};
  std::size_t count = 0;
  if (array.kind() != JsonKind::kArray) fail_corrupt_state();
  for (const JsonValue element : array) {
    const std::int64_t number = element.as_int64().value_or(-1);
    if (number < 0 || count == numbers.size()) fail_corrupt_state();
    numbers[count++] = number;
  }
  return numbers;
}

// Everything in the state beside the offsets.
struct StateMember {
  std::string_view name;
  void (*encode)(const Position&, std::string&);
  void (*load)(Position&, const StateNumbers&);
};
constexpr StateMember kStateMembers[] = {
    {"topic_ids",
     [](const Position& position, std::string& state) {
       if (position.topic_id != 0) append_state_numbers({position.topic_id}, state);
     },
     [](Position& position, const StateNumbers& n) { position.topic_id = n[0]; }},
    {"fingerprints",
     [](const Position& position, std::string& state) {
       const auto& [first, second] = position.fingerprint;
       if (second.exists()) return append_state_numbers({first.offset, first.hash, second.offset, second.hash}, state);
       if (first.exists()) append_state_numbers({first.offset, first.hash}, state);
     },
     [](Position& position, const StateNumbers& n) {
       position.fingerprint.first = {n[0], static_cast<std::uint32_t>(n[1])};
       if (n[2] > n[0]) position.fingerprint.second = {n[2], static_cast<std::uint32_t>(n[3])};
     }},
    {"holds",
     [](const Position& position, std::string& state) {
       if (const auto& hold = position.hold) append_state_numbers({hold->found_us, hold->offset, hold->deleted}, state);
     },
     [](Position& position, const StateNumbers& n) { position.hold = Hold{n[0], n[1], n[2]}; }},
    {"stale_commits",
     [](const Position& position, std::string& state) {
       if (position.stale_commit > position.acked) append_state_numbers({position.stale_commit}, state);
     },
     [](Position& position, const StateNumbers& n) { position.stale_commit = n[0]; }},
};

}  // namespace

void Position::sample(const rd_kafka_message_t& record) {
  if (record.offset < fetched) candidate = {};
  if (candidate.second.exists()) return;
  (candidate.first.exists() ? candidate.second : candidate.first) = Sample::of(record);
  if (!fingerprint.first.exists() || fingerprint.first == candidate.first) fingerprint = candidate;
}

Position& Positions::at(std::string_view topic, std::int32_t partition) {
  auto found = topics_.find(topic);
  if (found == topics_.end()) found = topics_.try_emplace(std::string(topic)).first;
  const auto [entry, is_new] = found->second.try_emplace(partition);
  if (is_new) entry->second = {.topic = found->first, .sluice_topic = to_topic_name(topic), .partition = partition};
  return entry->second;
}

void Positions::bind_cluster(const std::string& cluster_id) {
  if (!cluster_id_.empty() && cluster_id_ != cluster_id) {
    throw FatalError("kafka.state", "the stored offsets belong to Kafka cluster " + cluster_id_ + ", but the brokers are in " + cluster_id,
                     {.hint = "correct the address, or run `sluice state reset KEY` to read this cluster"});
  }
  cluster_id_ = cluster_id;
}

void Positions::for_each(const std::function<void(Position&)>& visit) {
  for (auto& [topic, partitions] : topics_) {
    for (auto& [number, position] : partitions) visit(position);
  }
}

void Positions::rewind_to_acked() {
  for_each([](Position& position) { position.emitted = position.acked; });
  changed_ = true;
}

std::string Positions::encode() {
  changed_ = false;
  std::string state;
  JsonWriter json(state, JsonWriter::Text::kUnchecked);
  json.begin_object().key("cluster_id").string(cluster_id_);
  if (copies_topics_) json.key("copies").boolean(true);
  const auto offset = [](const Position& position, std::string& out) {
    if (position.emitted != kNoOffset) out += std::to_string(position.emitted);
  };
  json.key("offsets").raw(encode_member(offset));
  for (const StateMember& member : kStateMembers) {
    constexpr std::size_t kPunctuationBytes = 4;  // a comma, two quotes and a colon
    const std::string value = encode_member(member.encode);
    const bool is_optional = member.name == "topic_ids" || member.name == "fingerprints";
    const bool fits = state.size() + kPunctuationBytes + member.name.size() + value.size() <= kStateBytesWithFingerprintsMax;
    if (value != "{}" && (fits || !is_optional)) json.key(member.name).raw(value);
  }
  json.end_object();
  return state;
}

std::string Positions::encode_member(void (*value)(const Position&, std::string&)) const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  std::string text;
  for (const auto& [topic, partitions] : topics_) {
    bool is_open = false;
    for (const auto& [number, position] : partitions) {
      text.clear();
      value(position, text);
      if (text.empty()) continue;
      if (!std::exchange(is_open, true)) json.key(topic).begin_object();
      json.key(std::to_string(number)).raw(text);
    }
    if (is_open) json.end_object();
  }
  json.end_object();
  return out;
}

OldWarnings Positions::load(std::string_view state) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(state);
  } catch (const RecordError&) {
    fail_corrupt_state();
  }
  if (root["cluster_id"].kind() != JsonKind::kString || root["offsets"].kind() != JsonKind::kObject) fail_corrupt_state();
  cluster_id_ = root["cluster_id"].text();
  copies_topics_ = root["copies"].exists();
  const auto load_member = [&](std::string_view name, const auto& load_value) {
    if (root[name].exists() && root[name].kind() != JsonKind::kObject) fail_corrupt_state();
    for (const JsonValue topic : root[name]) {
      if (topic.kind() != JsonKind::kObject) fail_corrupt_state();
      for (const JsonValue partition : topic) load_value(at(topic.key(), partition_number(partition.key())), partition);
    }
  };
  load_member("offsets", [](Position& position, JsonValue value) {
    const std::int64_t offset = value.as_int64().value_or(kNoOffset);
    if (offset < 0) fail_corrupt_state();
    position.start_at(offset);
    position.is_restored = true;
  });
  for (const StateMember& member : kStateMembers) {
    load_member(member.name, [&](Position& position, JsonValue value) { member.load(position, parse_state_numbers(value)); });
  }
  OldWarnings old;
  load_member("losses", [&](const Position& position, JsonValue value) {
    const StateNumbers n = parse_state_numbers(value);
    old.losses.push_back({&position, n[0], n[1], n[2]});
  });
  load_member("unverified",
              [&](const Position& position, JsonValue value) { old.unverified.emplace_back(&position, parse_state_numbers(value)[0]); });
  if (!old.losses.empty() || !old.unverified.empty()) mark_changed();
  return old;
}

}  // namespace sluice::kafka
