// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/fetch_session.hpp"

#include "core/base/random.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::size_t kSessionNodeBytes = 112;  // of a topic or partition in its map

}  // namespace

ErrorCode FetchSession::begin(FetchRequest& request) {
  if (!is_incremental(request)) {
    const bool opens = request.session_epoch == 0;
    if (opens || request.session_id == id_) close();
    request.forgotten_topics_data.clear();
    if (opens && update(request)) {
      id_ = static_cast<std::int32_t>(system_random().next() % INT32_MAX) + 1;
      next_epoch_ = 1;
    }
    return ErrorCode::kNone;
  }
  if (id_ == 0 || request.session_id != id_) return ErrorCode::kFetchSessionIdNotFound;
  if (request.session_epoch != next_epoch_) return ErrorCode::kInvalidFetchSessionEpoch;
  if (!update(request)) return ErrorCode::kFetchSessionIdNotFound;
  next_epoch_ = next_epoch_ % INT32_MAX + 1;
  if (topics_.empty()) close();
  request.topics.clear();
  for (const auto& [name, partitions] : topics_) {
    auto& wanted = request.topics.emplace_back(name).partitions;
    for (const auto& [index, partition] : partitions) wanted.push_back(partition.wanted);
  }
  return ErrorCode::kNone;
}

bool FetchSession::update(const FetchRequest& request) {
  for (const auto& topic : request.topics) {
    for (const auto& wanted : topic.partitions) topics_[topic.topic][wanted.partition].wanted = wanted;
  }
  for (const auto& forgotten : request.forgotten_topics_data) {
    const auto topic = topics_.find(forgotten.topic);
    if (topic == topics_.end()) continue;
    for (const std::int32_t index : forgotten.partitions) topic->second.erase(index);
    if (topic->second.empty()) topics_.erase(topic);
  }
  std::size_t bytes = 0;
  for (const auto& [name, partitions] : topics_) bytes += name.size() + (1 + partitions.size()) * kSessionNodeBytes;
  const bool fits = charge_.others() + bytes <= kAllBytesMax;
  fits ? charge_.set(bytes) : close();
  return fits;
}

void FetchSession::close() {
  id_ = 0;
  topics_.clear();
  charge_.set(0);
}

void FetchSession::finish(const FetchRequest& request, FetchResponse& response) {
  if (id_ == 0 || request.session_epoch == -1) return;
  response.session_id = id_;
  for (auto& topic : response.responses) {
    std::erase_if(topic.partitions, [&](const auto& sent) {
      Partition& known = topics_.at(topic.topic).at(sent.partition_index);
      const bool is_same = sent.error_code == ErrorCode::kNone && sent.records.value_or(Bytes()).empty() &&
                           sent.high_watermark == known.high_watermark && sent.last_stable_offset == known.last_stable_offset &&
                           sent.log_start_offset == known.log_start_offset;
      // The end of an error is a change too.
      known.high_watermark = sent.error_code == ErrorCode::kNone ? sent.high_watermark : -1;
      known.last_stable_offset = sent.last_stable_offset;
      known.log_start_offset = sent.log_start_offset;
      return is_same && is_incremental(request);
    });
  }
  std::erase_if(response.responses, [](const auto& topic) { return topic.partitions.empty(); });
}

}  // namespace sluice::kafka_api
