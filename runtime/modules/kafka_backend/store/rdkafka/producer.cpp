// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/rdkafka/producer.hpp"

#include <chrono>
#include <condition_variable>
#include <tuple>
#include <vector>

namespace sluice::store::kafka {

struct Producer::Deliveries {
  struct Progress {
    std::string topic{};
    std::size_t outstanding = 0;
    std::int64_t first_offset = -1;
    rd_kafka_resp_err_t error{};
    bool maybe_stored = false;
  };

  void report(rd_kafka_event_t* event) {
    const std::lock_guard lock(mutex);
    while (const rd_kafka_message_t* message = rd().event_message_next(event)) {
      const auto found = tickets.find(reinterpret_cast<Ticket>(message->_private));
      if (found == tickets.end()) continue;
      Progress& progress = found->second;
      --progress.outstanding;
      if (progress.first_offset < 0) progress.first_offset = message->offset;
      // librdkafka reports success for a failed request once a later one succeeds, although a broker that did not know the producer may
      // lack its records. Such a report names no broker, and the outcome is unknown, as after a timeout.
      const bool is_assumed = !message->err && rd().message_broker_id(message) < 0;
      if (!progress.error) progress.error = is_assumed ? RD_KAFKA_RESP_ERR__MSG_TIMED_OUT : message->err;
      progress.maybe_stored = progress.maybe_stored || rd().message_status(message) != RD_KAFKA_MSG_STATUS_NOT_PERSISTED;
    }
    changed.notify_all();
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::map<Ticket, Progress> tickets;
  Ticket last = 0;
};

namespace {

constexpr std::chrono::milliseconds kDeliverySlice{100};
constexpr std::chrono::milliseconds kFlushPulseInterval{3};
constexpr int kAbortTimeoutMs = 3000;

Error unknown_outcome(const Error& cause) {
  return Error(sluice::Errc::kTimeout, cause.message() + "; the records may have been stored").with("cause", std::string(cause.code()));
}

// librdkafka takes a null pointer to mean an absent key or value.
const void* pointer_to(const std::optional<Bytes>& bytes) {
  if (!bytes) return nullptr;
  return bytes->empty() ? static_cast<const void*>("") : bytes->data();
}

}  // namespace

Result<std::unique_ptr<Producer>> Producer::open(std::shared_ptr<Connection> connection, const std::string& transactional_id) {
  // Callers wait for their appends, which bounds the queue.
  Properties role{{"enable.idempotence", "true"},
                  {"message.max.bytes", std::to_string(kMessageBytesMax)},
                  {"queue.buffering.max.messages", "10000000"},
                  {"retry.backoff.ms", "20"},
                  {"linger.ms", transactional_id.empty() ? "1" : "250"},
                  {transactional_id.empty() ? "message.timeout.ms" : "transaction.timeout.ms", "20000"}};
  if (!transactional_id.empty()) role["transactional.id"] = transactional_id;
  const auto deliveries = std::make_shared<Deliveries>();
  const auto report = [deliveries](rd_kafka_event_t* event) { deliveries->report(event); };
  SLUICE_TRY(Client client, Client::open(std::move(connection), RD_KAFKA_PRODUCER, std::move(role), {.deliveries = report}));
  return std::make_unique<Producer>(std::move(client), deliveries);
}

Producer::~Producer() {
  // An open transaction holds back its partitions' readers until it times out.
  if (in_transaction_ && client_.connection().check())
    std::ignore = to_result("abort", rd().abort_transaction(client_.get(), kAbortTimeoutMs));
}

Result<rd_kafka_topic_t*> Producer::open_topic(const TopicPartition& to, const std::string& compression) {
  const std::lock_guard lock(topics_mutex_);
  OpenTopic& topic = topics_[to.topic];
  if (!topic.handle) {
    SLUICE_TRY(topic.handle, client_.topic(to.topic, compression));
  }
  if (to.index >= topic.partitions) {
    SLUICE_TRY(const auto metadata, client_.metadata(topic.handle.get()));
    topic.partitions = metadata->topics->partition_cnt;
  }
  return topic.handle.get();
}

Result<Producer::Ticket> Producer::send(const TopicPartition& to, const std::string& compression, std::size_t count,
                                        const std::function<OutgoingMessage()>& next) {
  SLUICE_TRY(rd_kafka_topic_t* const topic, open_topic(to, compression));
  std::unique_lock lock(deliveries_->mutex);
  const Ticket ticket = ++deliveries_->last;
  deliveries_->tickets[ticket] = {to.topic, count};
  lock.unlock();
  void* const opaque = reinterpret_cast<void*>(ticket);  // NOLINT(performance-no-int-to-ptr): reports may outlive the caller
  for (std::size_t i = 0; i < count; ++i) {
    const OutgoingMessage message = next();
    // clang-format off
    const auto code = rd().producev(client_.get(),
        RD_KAFKA_VTYPE_RKT, topic, RD_KAFKA_VTYPE_PARTITION, to.index,
        RD_KAFKA_VTYPE_KEY, pointer_to(message.key), message.key.value_or(Bytes{}).size(),
        RD_KAFKA_VTYPE_VALUE, pointer_to(message.value), message.value.value_or(Bytes{}).size(),
        RD_KAFKA_VTYPE_HEADERS, message.headers, RD_KAFKA_VTYPE_TIMESTAMP, message.timestamp_ms,
        RD_KAFKA_VTYPE_MSGFLAGS, RD_KAFKA_MSG_F_COPY, RD_KAFKA_VTYPE_OPAQUE, opaque, RD_KAFKA_VTYPE_END);
    // clang-format on
    if (!code) continue;
    if (message.headers != nullptr) rd().headers_destroy(message.headers);
    SLUICE_CHECK(check_transaction("write to Kafka"));
    const Error error = client_.connection().error("write to Kafka topic " + to.topic, code);
    return fail(i == 0 || in_transaction_ ? error : unknown_outcome(error));
  }
  return ticket;
}

Result<Producer::Ticket> Producer::send_value(const std::string& topic, std::string_view key, std::string_view value) {
  return send({topic}, {}, 1,
              [&] { return OutgoingMessage{as_bytes(key), value.empty() ? std::nullopt : std::optional(as_bytes(value))}; });
}

Result<std::int64_t> Producer::await(Ticket ticket) {
  std::unique_lock lock(deliveries_->mutex);
  const Deliveries::Progress& progress = deliveries_->tickets.at(ticket);
  const std::string action = "write to Kafka topic " + progress.topic;
  Result<void> outcome;
  for (auto next_check = Steady::now() + kDeliverySlice; outcome && progress.outstanding > 0;) {
    const std::size_t before = progress.outstanding;
    lock.unlock();
    // librdkafka 2.0 spins while overdue messages wait behind a request in flight. A long linger and brief flushes limit that.
    if (in_transaction_) rd().flush(client_.get(), 1);
    if (Steady::now() >= next_check) {
      next_check = Steady::now() + kDeliverySlice;
      outcome = client_.connection().check();
      if (outcome) outcome = check_transaction(action);
    }
    lock.lock();
    deliveries_->changed.wait_for(lock, in_transaction_ ? kFlushPulseInterval : kDeliverySlice,
                                  [&] { return progress.outstanding != before; });
  }
  const Deliveries::Progress ended = progress;
  deliveries_->tickets.erase(ticket);
  lock.unlock();
  if (outcome && !ended.error) return ended.first_offset;
  if (ended.error < 0) SLUICE_CHECK(check_transaction(action));  // a local error may only be the consequence
  const Error error = ended.error ? client_.connection().error(action, ended.error) : outcome.error();
  return fail(!in_transaction_ && (ended.maybe_stored || ended.outstanding > 0) ? unknown_outcome(error) : error);
}

Result<void> Producer::to_result(std::string_view action, rd_kafka_error_t* error) const {
  const Handle<rd_kafka_error_t> owned(error);
  if (!owned) return {};
  return fail(client_.connection().error(action, rd().error_code(error), rd().error_string(error)));
}

// librdkafka has no getter for the error that failed a transaction, but every transactional call returns it.
Result<void> Producer::check_transaction(std::string_view action) const {
  if (!in_transaction_) return {};
  Handle<rd_kafka_error_t> error(rd().begin_transaction(client_.get()));
  if (rd().error_code(error.get()) == RD_KAFKA_RESP_ERR__STATE) return {};
  return to_result(action, error.release());
}

Result<void> Producer::init_transactions(const std::string& topic) {
  SLUICE_CHECK(open_topic({topic}, {}));  // without a connection, librdkafka backs off for 500 ms
  return to_result("initialise Kafka transactions", rd().init_transactions(client_.get(), kRequestTimeoutMs));
}

Result<void> Producer::begin() {
  SLUICE_CHECK(to_result("begin a Kafka transaction", rd().begin_transaction(client_.get())));
  in_transaction_ = true;
  return {};
}

Result<void> Producer::commit() {
  const auto committed = to_result("commit a Kafka transaction", rd().commit_transaction(client_.get(), kRequestTimeoutMs));
  if (!committed) return fail(unknown_outcome(committed.error()));
  in_transaction_ = false;
  return {};
}

Result<void> SharedProducer::use(const std::function<Result<void>(Producer&)>& write) {
  SLUICE_CHECK(connection_->check());
  std::shared_ptr<Producer> producer;
  std::unique_lock lock(mutex_);
  if (!current_) {
    SLUICE_TRY(current_, Producer::open(connection_));
  }
  producer = current_;
  lock.unlock();
  auto written = write(*producer);
  lock.lock();
  if (!written && current_ == producer) current_.reset();
  return written;
}

Result<std::int64_t> SharedProducer::put(const std::string& topic, const Properties& values) {
  std::int64_t offset = -1;
  SLUICE_CHECK(use([&](Producer& producer) -> Result<void> {
    std::vector<Producer::Ticket> tickets;
    for (const auto& [key, value] : values) {
      SLUICE_TRY(tickets.emplace_back(), producer.send_value(topic, key, value));
    }
    for (const Producer::Ticket ticket : tickets) {
      SLUICE_TRY(offset, producer.await(ticket));
    }
    return {};
  }));
  return offset;
}

}  // namespace sluice::store::kafka
