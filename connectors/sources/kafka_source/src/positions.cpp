// SPDX-License-Identifier: Apache-2.0
#include "positions.hpp"

#include <charconv>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>
#include <sluice/topic_name.hpp>

namespace sluice::kafka {
namespace {

[[noreturn]] void fail_corrupt_state() {
  throw FatalError("kafka.state", "the stored state is not a valid kafka_source state",
                   {.hint = "if another source used this connector key before, choose a new key"});
}

std::int32_t partition_number(std::string_view text) {
  std::int32_t number = -1;
  const char* end = text.data() + text.size();
  if (std::from_chars(text.data(), end, number).ptr != end || number < 0) fail_corrupt_state();
  return number;
}

}  // namespace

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
                     {.hint = "correct `brokers`, or use a new connector key to read this cluster"});
  }
  cluster_id_ = cluster_id;
}

void Positions::rewind_to_acked() {
  for (auto& [topic, partitions] : topics_) {
    for (auto& [number, position] : partitions) position.emitted = position.acked;
  }
}

std::string Positions::encode() const {
  std::string state = R"({"cluster_id":)";
  const auto append_key = [&state](std::string_view key) {
    if (state.back() != '{') state += ',';
    append_json_string(key, state);
    state += ':';
  };
  append_json_string(cluster_id_, state);
  state += R"(,"offsets":{)";
  for (const auto& [topic, partitions] : topics_) {
    append_key(topic);
    state += '{';
    for (const auto& [number, position] : partitions) {
      if (position.emitted == kNoOffset) continue;
      append_key(std::to_string(number));
      state += std::to_string(position.emitted);
    }
    state += '}';
  }
  return state + "}}";
}

void Positions::load(std::string_view state) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(state);
  } catch (const RecordError&) {
    fail_corrupt_state();
  }
  if (root["cluster_id"].kind() != JsonKind::kString || root["offsets"].kind() != JsonKind::kObject) fail_corrupt_state();
  cluster_id_ = root["cluster_id"].text();
  for (const JsonValue topic : root["offsets"]) {
    if (topic.kind() != JsonKind::kObject) fail_corrupt_state();
    for (const JsonValue partition : topic) {
      const std::int64_t offset = partition.as_int64().value_or(kNoOffset);
      if (offset < 0) fail_corrupt_state();
      at(topic.key(), partition_number(partition.key())).start_at(offset);
    }
  }
}

}  // namespace sluice::kafka
