// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/messages/list_offsets.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/broker/pending_response.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/handlers/time_search.hpp"

namespace sluice::kafka_api {
namespace {

using OffsetResult = ListOffsetsResponse::ListOffsetsTopicResponse::ListOffsetsPartitionResponse;

constexpr std::int64_t kLatestOffset = -1;
constexpr std::int64_t kEarliestOffset = -2;
constexpr std::int64_t kEarliestLocalOffset = -4;
constexpr std::int64_t kLatestTieredOffset = -5;
constexpr std::chrono::seconds kSearchTimeout{15};  // below the clients' request timeouts

struct OffsetSearch {
  OffsetResult* result;
  TimeSearch::Query query;
  bool has_bounds = false;
  Offset visible_end{};  // as in Kafka, a match from here on is not reported
};

// The lowest special timestamp that is accepted in a version of the request.
std::int64_t lowest_timestamp(std::int16_t version) {
  if (version >= 9) return kLatestTieredOffset;
  if (version == 8) return kEarliestLocalOffset;
  return version == 7 ? TimeSearch::kHighest : kEarliestOffset;
}

void run_searches(TimeSearch& search, const std::vector<OffsetSearch>& searches) {
  for (const auto& [result, query, has_bounds, visible_end] : searches) {
    if (!has_bounds) continue;
    const auto found = search.find(query);
    // Unlike a timeout, this code is retried by all clients.
    result->error_code = found                              ? ErrorCode::kNone
                         : found.error().is(Errc::kTimeout) ? ErrorCode::kLeaderNotAvailable
                                                            : to_refusal(found.error()).code;
    if (!found || !*found || (*found)->offset >= visible_end) {
      result->leader_epoch = -1;
      continue;
    }
    result->offset = static_cast<std::int64_t>((*found)->offset.value());
    result->timestamp = (*found)->millis;
  }
}

client::Completion<client::OffsetBounds> use_bounds(std::shared_ptr<void> pending, OffsetResult& result, std::int64_t timestamp,
                                                    client::Isolation isolation, OffsetSearch* search) {
  return [pending = std::move(pending), &result, timestamp, isolation, search](Result<client::OffsetBounds> bounds) mutable {
    const std::shared_ptr<void> released = std::move(pending);
    if (!bounds) {
      result.error_code = to_refusal(bounds.error()).code;
      return;
    }
    const Offset end = isolation == client::Isolation::kCommitted ? bounds->stable : bounds->end;
    if (search != nullptr) {
      search->visible_end = end;
      search->query.first = bounds->first;
      search->query.next = bounds->end;
      search->has_bounds = true;
    } else {
      result.error_code = ErrorCode::kNone;
      result.offset = static_cast<std::int64_t>((timestamp == kLatestOffset ? end : bounds->first).value());
    }
  };
}

void list_offsets(Broker& broker, TimeSearch& search, Call<ListOffsetsRequest> call, const TopicSet& topics) {
  const auto searches = std::make_shared<std::vector<OffsetSearch>>();
  std::size_t partitions = 0;
  for (const auto& wanted : call.request.topics) partitions += wanted.partitions.size();
  searches->reserve(partitions);
  // Moving the response keeps its elements in place.
  const auto send = [&search, searches](Call<ListOffsetsRequest> done, ListOffsetsResponse response) {
    if (searches->empty()) return done.respond(response);
    const std::shared_ptr<Exchange> exchange = done.exchange;
    Task task = [&search, searches, done = std::move(done), response = std::move(response)] {
      run_searches(search, *searches);
      done.respond(response);
    };
    exchange->post([&search, task = std::move(task)]() mutable { search.run(std::move(task)); });
  };
  const auto pending = std::make_shared<PendingResponse<ListOffsetsRequest>>(std::move(call), send);
  const auto deadline = std::chrono::steady_clock::now() + kSearchTimeout;
  pending->response.topics.reserve(pending->call.request.topics.size());
  for (const auto& wanted : pending->call.request.topics) {
    const auto topic = find_existing_topic(topics, *pending->call.caller, http::Role::kReadOnly, wanted.name);
    auto& results = pending->response.topics.emplace_back(wanted.name).partitions;
    results.reserve(wanted.partitions.size());
    std::map<std::int32_t, int> mentions;
    for (const auto& partition : wanted.partitions) ++mentions[partition.partition_index];
    for (const auto& [index, epoch, timestamp] : wanted.partitions) {
      if (const int count = std::exchange(mentions[index], 0); count != 1) {
        if (count > 1) results.emplace_back(index, ErrorCode::kInvalidRequest);
        continue;
      }
      auto led = find_led_partition(broker, topic, index, epoch);
      if (timestamp < lowest_timestamp(pending->call.version)) led = refuse(ErrorCode::kUnsupportedVersion);
      OffsetResult& result = results.emplace_back(index, led ? ErrorCode::kNotLeaderOrFollower : led.error().code);
      if (!led) continue;
      if (timestamp == kLatestTieredOffset) {  // there is no tiered storage
        result.error_code = ErrorCode::kNone;
        continue;
      }
      result.leader_epoch = leader_epoch(led->view);
      OffsetSearch* by_time = nullptr;
      if (timestamp >= 0 || timestamp == TimeSearch::kHighest) {
        const bool log_time = led->topic->stored.options.timestamp_type == metadata::TimestampType::kLogAppendTime;
        by_time = &searches->emplace_back(&result, TimeSearch::Query{led->ref, log_time, {}, {}, timestamp, deadline});
      }
      broker.log.current_bounds(led->ref,
                                use_bounds(pending, result, timestamp, isolation_of(pending->call.request.isolation_level), by_time));
    }
  }
}

}  // namespace

void add_list_offsets(Dispatcher& dispatcher, Broker& broker, TimeSearch& search) {
  add_with_topics<ListOffsetsRequest>(dispatcher, broker, [&broker, &search](Call<ListOffsetsRequest> call, const TopicSetPtr& topics) {
    list_offsets(broker, search, std::move(call), *topics);
  });
}

}  // namespace sluice::kafka_api
