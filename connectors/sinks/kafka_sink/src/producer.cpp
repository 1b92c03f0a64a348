// SPDX-License-Identifier: Apache-2.0
#include "producer.hpp"

#include <optional>
#include <string_view>

namespace sluice::kafka {
namespace {

constexpr int kFlushSliceMs = 100;

Properties producer_defaults(const SinkSettings& settings) {
  return {
      {"compression.type", std::string(enum_names(Compression{})[static_cast<std::size_t>(settings.compression)].name)},
      {"enable.idempotence", "true"},
      {"acks", "all"},
      {"partitioner", "murmur2_random"},
      {"message.timeout.ms", "30000"},
      {"message.max.bytes", "16777216"},  // above Sluice's record limit, so the topic's limit decides
      {"topic.metadata.propagation.max.ms", "5000"},
  };
}

// librdkafka distinguishes null from empty by the pointer. It takes a mutable pointer but only copies from it.
void* data_or_null(std::optional<std::string_view> bytes) {
  if (!bytes) return nullptr;
  return const_cast<char*>(bytes->empty() ? "" : bytes->data());  // NOLINT(cppcoreguidelines-pro-type-const-cast)
}

rd_kafka_headers_t* copy_headers(std::span<const Header> headers) {
  if (headers.empty()) return nullptr;
  rd_kafka_headers_t* copy = rd_kafka_headers_new(headers.size());
  for (const Header& header : headers) {
    rd_kafka_header_add(copy, header.name().data(), std::ssize(header.name()), data_or_null(header.value()), std::ssize(header.value()));
  }
  return copy;
}

// librdkafka reports success for a failed request once a later one succeeds. But a broker that does not know the producer yet accepts any
// sequence number, so the earlier records may be missing. Their reports name no broker.
void store_report(const rd_kafka_message_t& message) {
  const bool is_assumed = message.err == RD_KAFKA_RESP_ERR_NO_ERROR && rd_kafka_message_broker_id(&message) < 0;
  *static_cast<DeliveryReport*>(message._private) = {.error = is_assumed ? RD_KAFKA_RESP_ERR__RETRY : message.err,
                                                     .partition = message.partition};
}

}  // namespace

Producer::Producer(const SinkSettings& settings, const Context& context)
    : settings_(settings),
      context_(context),
      client_(RD_KAFKA_PRODUCER, settings, producer_defaults(settings), context, {.delivery = store_report}) {
  client_.metadata(false);
}

std::span<const DeliveryReport> Producer::send(const Batch& batch, const Routes& routes, std::span<const std::uint32_t> indexes) {
  const std::string* topic = nullptr;
  rd_kafka_topic_t* handle = nullptr;
  reports_.assign(indexes.size(), {});
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    if (topic != routes.topic_of(indexes[i])) {
      topic = routes.topic_of(indexes[i]);
      handle = client_.topic(*topic);
    }
    const Record record = batch[indexes[i]];
    const bool preserve = settings_.partitioning == Partitioning::kPreserve;
    const std::int32_t partition = preserve ? static_cast<std::int32_t>(batch.origin_of(record).partition) : RD_KAFKA_PARTITION_UA;
    rd_kafka_resp_err_t error = enqueue(handle, partition, record, reports_[i]);
    if (error == RD_KAFKA_RESP_ERR__QUEUE_FULL) {
      wait_for_reports();
      error = enqueue(handle, partition, record, reports_[i]);
    }
    if (error != RD_KAFKA_RESP_ERR_NO_ERROR) reports_[i].error = error;
  }
  wait_for_reports();
  return reports_;
}

rd_kafka_resp_err_t Producer::enqueue(rd_kafka_topic_t* topic, std::int32_t partition, const Record& record, DeliveryReport& report) {
  // Not event_time_us(), because Kafka has no timestamps before 1970.
  const std::int64_t timestamp_ms = (record.origin_timestamp_us() > 0 ? record.origin_timestamp_us() : record.timestamp_us()) / 1000;
  rd_kafka_headers_t* headers = copy_headers(record.headers());
  const rd_kafka_resp_err_t error =
      rd_kafka_producev(client_.get(), RD_KAFKA_VTYPE_RKT, topic,                                                //
                        RD_KAFKA_VTYPE_PARTITION, partition,                                                     //
                        RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY,                                            //
                        RD_KAFKA_VTYPE_KEY, data_or_null(record.key()), record.key_or_empty().size(),            //
                        RD_KAFKA_VTYPE_VALUE, data_or_null(record.payload()), record.payload_or_empty().size(),  //
                        RD_KAFKA_VTYPE_TIMESTAMP, timestamp_ms,                                                  //
                        RD_KAFKA_VTYPE_HEADERS, headers,                                                         //
                        RD_KAFKA_VTYPE_OPAQUE, static_cast<void*>(&report), RD_KAFKA_VTYPE_END);
  // The message owns the headers only on success.
  if (error != RD_KAFKA_RESP_ERR_NO_ERROR && headers != nullptr) rd_kafka_headers_destroy(headers);
  return error;
}

void Producer::wait_for_reports() {
  while (rd_kafka_flush(client_.get(), kFlushSliceMs) != RD_KAFKA_RESP_ERR_NO_ERROR) context_.throw_if_cancelled();
}

}  // namespace sluice::kafka
