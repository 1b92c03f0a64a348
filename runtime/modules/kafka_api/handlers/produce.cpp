// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "core/metadata/kafka_configs.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/kafka_api/broker/existing_topic.hpp"
#include "runtime/modules/kafka_api/broker/pending_response.hpp"
#include "runtime/modules/kafka_api/counters.hpp"
#include "runtime/modules/kafka_api/handlers/configured_codec.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"
#include "runtime/modules/kafka_api/protocol/messages/produce.hpp"
#include "runtime/modules/kafka_api/protocol/record_batch.hpp"

namespace sluice::kafka_api {
namespace {

using PendingProduce = std::shared_ptr<PendingResponse<ProduceRequest>>;
using ProduceResult = ProduceResponse::TopicProduceResponse::PartitionProduceResponse;

constexpr std::int16_t kZstdProduceVersion = 7;
constexpr std::size_t kRequestInflatedBytesMax = 4 * kInflatedBytesMax;

bool has_produced_partitions(const TopicSet& topics, const ProduceRequest& request) {
  return std::ranges::all_of(request.topic_data, [&](const auto& data) {
    const Topic* topic = topics.find(data.name);
    return topic != nullptr &&
           std::ranges::all_of(data.partition_data, [&](const auto& one) { return topic->partition(one.index).has_value(); });
  });
}

bool producer_recovers_from(ErrorCode code) {
  using enum ErrorCode;
  constexpr std::array kCodes{kNone,           kUnknownTopicOrPartition,  kNotLeaderOrFollower,     kRequestTimedOut,  kNotEnoughReplicas,
                              kCorruptMessage, kOutOfOrderSequenceNumber, kDuplicateSequenceNumber, kKafkaStorageError};
  return std::ranges::find(kCodes, code) != kCodes.end();
}

// A producer with acks=0 gets no response. It notices a failure only by the closed connection.
void send_produce_response(Counters& counters, const Call<ProduceRequest>& call, const ProduceResponse& response) {
  const bool silent = call.request.acks == 0;
  bool failed = false;
  for (const auto& topic : response.responses) {
    for (const ProduceResult& result : topic.partition_responses) {
      if (silent ? result.error_code == ErrorCode::kNone : producer_recovers_from(result.error_code)) continue;
      failed = true;
      ++counters.rejected_batches;
      logging::Logger().warn("rejected a batch for `{}` from the Kafka client at {}: {}", clean_text(topic.name, 249),
                             call.caller->peer.host,
                             result.error_message.value_or(fmt::format("error {}", static_cast<int>(result.error_code))));
    }
  }
  if (!silent) return call.respond(response);
  failed ? call.exchange->close("a batch with acks=0 was not stored") : call.exchange->finish({});
}

void set_produce_error(ProduceResult& result, Refusal refusal) {
  result.error_code = refusal.code;
  if (!refusal.message.empty()) result.error_message = std::move(refusal.message);
}

// The batches of one request on their way into the log.
class Production {
 public:
  Production(Broker& broker, std::shared_ptr<Counters> counters, PendingProduce pending)
      : broker_(broker), counters_(std::move(counters)), pending_(std::move(pending)) {}

  void run(const TopicSet& topics) {
    Call<ProduceRequest>& call = pending_->call;
    const Outcome<void> valid = check_request(call.request);
    pending_->response.responses.reserve(call.request.topic_data.size());
    for (const auto& data : call.request.topic_data) {
      const Outcome<const Topic*> topic =
          valid ? find_existing_topic(topics, *call.caller, http::Role::kReadWrite, data.name) : std::unexpected(valid.error());
      auto& results = pending_->response.responses.emplace_back(data.name).partition_responses;
      results.reserve(data.partition_data.size());
      for (const auto& partition : data.partition_data) {
        results.push_back({.index = partition.index, .error_code = ErrorCode::kRequestTimedOut, .base_offset = -1});
        const auto led = find_led_partition(broker_, topic, partition.index, -1);
        const std::size_t refused_before = refused_records_.size();
        auto batch = led ? decode(led->topic->stored.options, partition.records.value_or(Bytes())) : std::unexpected(led.error());
        batch ? append(*led, *std::move(batch), results.back()) : set_produce_error(results.back(), std::move(batch).error());
        for (std::size_t i = refused_before; i < refused_records_.size(); ++i)
          results.back().record_errors.push_back({refused_records_[i]});
      }
    }
    call.request.topic_data.clear();
    call.frame.reset();
    call.exchange->allow_next(bytes_);
  }

 private:
  static Outcome<void> check_request(const ProduceRequest& request) {
    if (request.acks < -1 || request.acks > 1) return refuse(ErrorCode::kInvalidRequiredAcks, "acks must be 0, 1 or all");
    return {};
  }

  [[nodiscard]] bool keeps_zstd(const client::TopicOptions& options) const {
    return broker_.log.feature_level() >= metadata::FeatureLevel::kKafkaBatches && options.compression != entry::Codec::kNone &&
           configured_codec(options).value_or(KafkaCodec::kZstd) == KafkaCodec::kZstd;
  }

  Outcome<ProducedBatch> decode(const client::TopicOptions& options, Bytes records) {
    if (options.batch_bytes_max && records.size() > *options.batch_bytes_max) {
      return refuse(ErrorCode::kMessageTooLarge,
                    fmt::format("the batch has {} bytes; the topic's max.message.bytes is {}", records.size(), *options.batch_bytes_max));
    }
    if (std::max(inflated_, bytes_) >= kRequestInflatedBytesMax)
      return refuse(ErrorCode::kMessageTooLarge, fmt::format("the request decompresses to more than {} bytes", kRequestInflatedBytesMax));
    thread_local SeededRandom low(system_random().next());
    thread_local SeededRandom high(system_random().next());
    const bool is_create_time = options.timestamp_type == metadata::TimestampType::kCreateTime;
    const auto limits = is_create_time ? metadata::kafka_time_limits(options) : metadata::KafkaTimeLimits();
    auto batch = decode_batch(records, {.first_id = {low.next(), high.next()},
                                        .now = system_clock().wall(),
                                        .needs_keys = options.cleanup != metadata::Cleanup::kDelete,
                                        .inflated_bytes = &inflated_,
                                        .before_max = limits.timestamp_before,
                                        .after_max = limits.timestamp_after,
                                        .allows_zstd = pending_->call.version >= kZstdProduceVersion,
                                        .allows_extended_names = broker_.log.feature_level() >= metadata::FeatureLevel::kRowBlocks,
                                        .keeps_zstd = keeps_zstd(options),
                                        .refused_records = &refused_records_});
    if (batch && batch->producer && batch->producer->is_transactional && !pending_->call.request.transactional_id)
      return refuse(ErrorCode::kTransactionalIdAuthorizationFailed, "the batch is transactional, but the request has no transactional id");
    if (batch) bytes_ += batch->kept ? batch->kept->stored_bytes() : batch->records.size_bytes();
    return batch;
  }

  void append(const LedPartition& led, ProducedBatch batch, ProduceResult& result) {
    const bool log_time = led.topic->stored.options.timestamp_type == metadata::TimestampType::kLogAppendTime;
    auto done = [pending = pending_, counters = counters_, &result, log_time](Result<client::LeaderAppend> stored) mutable {
      const PendingProduce released = std::move(pending);
      if (!stored) return set_produce_error(result, to_refusal(stored.error()));
      result.error_code = ErrorCode::kNone;
      result.base_offset = static_cast<std::int64_t>(stored->base_offset.value());
      if (stored->first_offset) result.log_start_offset = static_cast<std::int64_t>(stored->first_offset->value());
      if (!stored->timestamp) return;
      counters->produced_records += stored->next_offset - stored->base_offset;
      if (log_time) result.log_append_time_ms = to_millis(*stored->timestamp);
    };
    if (batch.kept) return broker_.log.append(led.ref, led.view, *std::move(batch.kept), batch.producer, std::move(done));
    broker_.log.append(led.ref, led.view, std::move(batch.records), batch.producer, batch.codec, std::move(done));
  }

  Broker& broker_;
  std::shared_ptr<Counters> counters_;
  PendingProduce pending_;
  std::size_t bytes_ = 0;
  std::size_t inflated_ = 0;
  std::vector<std::int32_t> refused_records_;
};

}  // namespace

void add_produce(Dispatcher& dispatcher, Broker& broker, std::shared_ptr<Counters> counters) {
  const auto produce = [&broker, counters = std::move(counters)](Call<ProduceRequest> call, const TopicSetPtr& topics) {
    const auto send = [counters](const Call<ProduceRequest>& done, const ProduceResponse& response) {
      send_produce_response(*counters, done, response);
    };
    Production(broker, counters, std::make_shared<PendingResponse<ProduceRequest>>(std::move(call), send)).run(*topics);
  };
  dispatcher.add<ProduceRequest>(
      [&broker, produce](Call<ProduceRequest> call) { with_recent_topics(broker, std::move(call), has_produced_partitions, produce); });
}

}  // namespace sluice::kafka_api
