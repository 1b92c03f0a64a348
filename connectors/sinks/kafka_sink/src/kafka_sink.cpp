// SPDX-License-Identifier: Apache-2.0
#include "kafka_sink.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include "connectors/lib/kafka/topic_access.hpp"

namespace sluice::kafka {
namespace {

// Each rejection stalls the producer while it resets its sequence numbers, so the search narrows faster than a bisection.
constexpr std::size_t kWindowDivisor = 8;
// librdkafka never forgets a topic, so the producer is replaced at this number.
constexpr std::size_t kOpenTopicsMax = 1000;

// True if the content of a record caused the error. The broker reports it for every record in the same request.
bool is_rejection(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE || error == RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE ||
         error == RD_KAFKA_RESP_ERR_INVALID_RECORD || error == RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP;
}

// True if the error concerns one topic or partition, and an operator can fix it.
bool is_refusal(rd_kafka_resp_err_t error) {
  return error == RD_KAFKA_RESP_ERR__UNKNOWN_TOPIC || error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION ||
         error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART || error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
         error == RD_KAFKA_RESP_ERR_TOPIC_EXCEPTION;
}

// Marks the records that need no resend and returns the first error. A record that overtook a failed one in its Kafka partition stays
// unmarked: it is sent again, so that the last value of each key is the newest.
rd_kafka_resp_err_t mark_done(const Routes& routes, std::span<const std::uint32_t> indexes, std::span<const DeliveryReport> reports,
                              std::vector<bool>& done) {
  rd_kafka_resp_err_t first_error = RD_KAFKA_RESP_ERR_NO_ERROR;
  std::set<std::pair<const std::string*, std::int32_t>> failed;
  for (std::size_t i = 0; i < indexes.size(); ++i) {
    const std::string* topic = routes.topic_of(indexes[i]);
    if (reports[i].error == RD_KAFKA_RESP_ERR_NO_ERROR) {
      done[indexes[i]] = !failed.contains({topic, reports[i].partition}) && !failed.contains({topic, RD_KAFKA_PARTITION_UA});
    } else {
      if (failed.empty()) first_error = reports[i].error;
      failed.emplace(topic, reports[i].partition);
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
  connect();
  if (topic_template_.is_constant()) check_topic();
}

void KafkaSink::connect() {
  producer_.reset();
  topics_.clear();
  producer_ = std::make_unique<Producer>(settings_, context_);
}

// Reports through a condition, because the broker may create the topic at the first write.
void KafkaSink::check_topic() {
  const std::string& topic = settings_.topic;
  Client observer(RD_KAFKA_PRODUCER, settings_, {}, context_, {}, {{"allow.auto.create.topics", "false"}});
  const rd_kafka_resp_err_t error = observer.refresh_topic(topic);
  if (error == RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART) {
    context_.set_condition({.code = "kafka.topic_missing",
                            .text = "Kafka topic " + topic + " did not exist when the sink connected",
                            .hint = "check `topic`, or create the topic unless the broker has auto.create.topics.enable"});
  } else if (error == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED ||
             !find_forbidden_topics(observer, {topic}, RD_KAFKA_ACL_OPERATION_WRITE, context_).empty()) {
    context_.set_condition({.code = "kafka.access_denied",
                            .severity = Severity::kError,
                            .text = "this user could not write to Kafka topic " + topic + " when the sink connected",
                            .hint = "check `topic`, and grant the Write permission on it"});
  }
}

void KafkaSink::write(const Batch& batch, WriteResult& result) {
  if (!producer_) connect();
  try {
    deliver(batch, result);
  } catch (const CancelledError&) {
    throw;  // close follows, and may block
  } catch (const TransientError&) {
    throw;
  } catch (...) {
    producer_.reset();
    throw;
  }
}

// If a refused record had company, each of its retries would repeat the later records.
std::vector<std::uint32_t> KafkaSink::select(const Routes& routes, const std::vector<bool>& done, std::uint32_t next, std::size_t window) {
  const std::string& first = *routes.topic_of(next);
  if (topics_.size() >= kOpenTopicsMax && !topics_.contains(first)) connect();
  const TopicState state = topics_[first];
  if (state == TopicState::kRefused) producer_->client().refresh_topic(first);  // else librdkafka notices a fix only after minutes
  if (state != TopicState::kWritten && !topic_template_.is_constant()) return {next};
  std::vector<std::uint32_t> indexes;
  const std::string* accepted = &first;
  for (std::uint32_t i = next; i < done.size() && indexes.size() < window; ++i) {
    if (done[i]) continue;
    if (routes.topic_of(i) != accepted) {
      accepted = routes.topic_of(i);
      const auto found = topics_.find(*accepted);
      if (found == topics_.end() || found->second != TopicState::kWritten) break;
    }
    indexes.push_back(i);
  }
  return indexes;
}

// After a rejection it sends smaller windows, and fails a record only if Kafka rejects it alone.
void KafkaSink::deliver(const Batch& batch, WriteResult& result) {
  const Routes routes(topic_template_, batch);
  std::vector<bool> done(batch.size());
  for (std::uint32_t i = 0; i < batch.size(); ++i) done[i] = routes.topic_of(i) == nullptr;
  std::uint32_t next = 0;
  const auto advance = [&] {
    for (; next < batch.size() && done[next]; ++next) {
      if (routes.topic_of(next) == nullptr) result.fail(next, routes.error_of(next));
    }
    if (next > 0) result.deliver_until(next);
  };
  std::size_t window = batch.size();
  for (advance(); next < batch.size();) {
    context_.throw_if_cancelled();
    const std::vector<std::uint32_t> indexes = select(routes, done, next, window);
    const rd_kafka_resp_err_t error = mark_done(routes, indexes, producer_->send(batch, routes, indexes), done);
    const std::string& first = *routes.topic_of(next);
    if (done[next] && std::exchange(topics_[first], TopicState::kWritten) != TopicState::kWritten) {
      for (const char* code : {"kafka.topic_missing", "kafka.access_denied"}) context_.clear_condition(code);
    }
    if (is_rejection(error) && indexes.size() == 1) {
      result.fail(next, rejection(first, error));
      done[next] = true;
    }
    advance();
    if (error == RD_KAFKA_RESP_ERR_NO_ERROR) {
      ++window;
    } else if (is_rejection(error)) {
      if (topics_[first] == TopicState::kWritten || indexes.size() > 1) window = std::max<std::size_t>(1, indexes.size() / kWindowDivisor);
    } else {
      fail_at(*routes.topic_of(next), error);
    }
  }
}

// A refusal is the record's fault if other records can go elsewhere. The failure policy then applies, and other partitions continue.
void KafkaSink::fail_at(const std::string& topic, rd_kafka_resp_err_t error) {
  const Outcome failure = producer_->client().failure("write to topic " + topic, error).outcome();
  const bool is_one_partition = error == RD_KAFKA_RESP_ERR__UNKNOWN_PARTITION && settings_.partitioning == Partitioning::kPreserve;
  if (!is_refusal(error) || (topic_template_.is_constant() && !is_one_partition)) throw OutcomeError(failure);
  topics_[topic] = TopicState::kRefused;
  throw TransientError(failure.code, failure.text, {.hint = failure.hint});
}

}  // namespace sluice::kafka
