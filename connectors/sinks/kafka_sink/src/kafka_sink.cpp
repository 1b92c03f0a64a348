// SPDX-License-Identifier: Apache-2.0
#include "kafka_sink.hpp"

#include <algorithm>
#include <set>
#include <vector>

namespace sluice::kafka {
namespace {

// Each rejection stalls the producer while it resets its sequence numbers, so the search narrows faster than a bisection.
constexpr std::size_t kWindowDivisor = 8;

// True if the content of a record caused the error. The broker reports it for every record in the same request.
bool is_rejection(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE ||
         error == RD_KAFKA_RESP_ERR_INVALID_RECORD || error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP;
}

// Marks the records that need no resend and returns the first error. A record that overtook a failed one in its Kafka partition stays
// unmarked: it is sent again, so that the last value of each key is the newest.
rd_kafka_resp_err_t mark_done(std::span<const std::uint32_t> indexes, std::span<const DeliveryReport> reports, std::vector<bool>& done) {
  rd_kafka_resp_err_t first_error = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::set<std::int32_t> failed_partitions;
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    if (reports[i].error == RD_KAFKA_RESP_ERR_NO_ERROR) {
      done[indexes[i]] = !failed_partitions.contains(reports[i].partition) && !failed_partitions.contains(RD_KAFKA_PARTITION_UA);
    } else {
      if (failed_partitions.empty()) first_error = reports[i].error;
      failed_partitions.insert(reports[i].partition);
    }
  }
  return first_error;
}

Outcome rejection(const std::string& topic, rd_kafka_resp_err_t error) {
  return RecordError("kafka.record_rejected", "Kafka topic " + topic + " rejected the record: " + rd_kafka_err2str(error),
                     {.hint = "check the topic's max.message.bytes and timestamp limits; a compacted topic requires a key"})
      .outcome();
}

}  // namespace

void KafkaSink::open() {
  check_connectivity(context_, settings_.connect.policy(), [this] { producer_ = std::make_unique<Producer>(settings_, context_); });
}

void KafkaSink::write(const Batch& batch, WriteResult& result) {
  if (!producer_) producer_ = std::make_unique<Producer>(settings_, context_);
  try {
    deliver(batch, result);
  } catch (const CancelledError&) {
    throw;  // close follows, and may block
  } catch (...) {
    producer_.reset();
    throw;
  }
}

// Sends the batch, one topic at a time. After a rejection it sends smaller windows, and fails a record only if Kafka rejects it alone.
void KafkaSink::deliver(const Batch& batch, WriteResult& result) {
  std::vector<bool> done(batch.size());
  std::vector<std::uint32_t> indexes;
  std::string topic;
  std::size_t window = batch.size();
  for (std::uint32_t next = 0; next < batch.size();) {
    context_.throw_if_cancelled();
    const Batch::Location first = batch.origin_of(batch[next]);
    topic_template_.render({.location = first}, topic);
    indexes.clear();
    for (std::uint32_t i = next; i < batch.size() && indexes.size() < window; ++i) {
      const Batch::Location origin = batch.origin_of(batch[i]);
      if (origin.stream != first.stream || origin.topic != first.topic) break;
      if (!done[i]) indexes.push_back(i);
    }
    const rd_kafka_resp_err_t error = mark_done(indexes, producer_->send(topic, batch, indexes), done);
    if (is_rejection(error) && indexes.size() == 1) {
      result.fail(next, rejection(topic, error));
      done[next] = true;
    }
    while (next < batch.size() && done[next]) ++next;
    if (next > 0) result.deliver_until(next);
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
      ++window;
    } else if (is_rejection(error)) {
      window = std::max<std::size_t>(1, indexes.size() / kWindowDivisor);
    } else {
      producer_->client().fail("write to topic " + topic, error);
    }
  }
}

}  // namespace sluice::kafka
