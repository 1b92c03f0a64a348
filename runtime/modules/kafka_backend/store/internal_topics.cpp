// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/internal_topics.hpp"

#include <chrono>
#include <condition_variable>
#include <utility>

#include <fmt/format.h>

#include "core/client/types.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::store::kafka {

InternalTopics::InternalTopics(const std::shared_ptr<Connection>& connection, std::unique_ptr<Admin> admin)
    : connection_(connection),
      admin_(std::move(admin)),
      producer_(connection),
      meta_("_" + config().name + ".meta", *connection, *admin_, producer_),
      state_("_" + config().name + ".state", *connection, *admin_, producer_),
      calls_("_" + config().name + ".calls") {}

InternalTopics::~InternalTopics() {
  follower_ = {};
  for (const auto& topic : followed_) rd().consume_stop(topic.get(), 0);
}

Result<void> InternalTopics::start() {
  if (!follower_.joinable()) {
    if (auto reached = admin_->probe(meta_.topic()); !reached && !reached.error().is(client::Errc::kTopicNotFound)) return reached;
    for (const Table* table : {&meta_, &state_}) SLUICE_CHECK(ensure(table->topic(), {{"cleanup.policy", "compact"}}));
    SLUICE_CHECK(ensure(calls_, {{"cleanup.policy", "delete"}, {"retention.ms", "600000"}, {"segment.ms", "600000"}}));
    SLUICE_CHECK(subscribe());
    follower_ = std::jthread([this](const std::stop_token& stop) { follow(stop); });
    prober_ = std::jthread([this](const std::stop_token& stop) { watch_health(stop); });
  }
  return meta_.sync();
}

Result<void> InternalTopics::ensure(const std::string& topic, Properties settings) const {
  if (const auto found = admin_->describe(topic); !found) {
    if (!found.error().is(client::Errc::kTopicNotFound)) return fail(found.error());
    settings.insert({{"segment.bytes", std::to_string(64 << 20)}, {"max.message.bytes", std::to_string(kMessageBytesMax)}});
    if (auto created = admin_->create(topic, 1, settings); created || !created.error().is(client::Errc::kTopicExists)) return created;
  }
  SLUICE_TRY(TopicSettings actual, admin_->settings(topic));
  if (actual.effective["cleanup.policy"] == settings["cleanup.policy"]) return {};
  return fail(Errc::kSetup, fmt::format("Kafka topic {} needs cleanup.policy={}", topic, settings["cleanup.policy"]));
}

Result<void> InternalTopics::subscribe() {
  SLUICE_TRY(const auto calls_end, admin_->offset({calls_}, RD_KAFKA_OFFSET_END));
  const Properties role{{"enable.partition.eof", "true"}, {"auto.commit.enable", "false"}, {"auto.offset.reset", "earliest"},
                        {"check.crcs", "true"},           {"fetch.wait.max.ms", "100"},    {"fetch.error.backoff.ms", "50"}};
  SLUICE_TRY(Client consumer, Client::open(connection_, RD_KAFKA_CONSUMER, role, {}));
  std::vector<Handle<rd_kafka_topic_t>> topics;
  for (const std::string& name : {meta_.topic(), state_.topic(), calls_}) {
    SLUICE_TRY(topics.emplace_back(), consumer.topic(name));
    SLUICE_CHECK(consumer.metadata(topics.back().get()));
  }
  queue_ = consumer_.emplace(std::move(consumer)).new_queue();
  followed_ = std::move(topics);
  for (const auto& topic : followed_) rd().consume_start_queue(topic.get(), 0, topic == followed_.back() ? calls_end : 0, queue_.get());
  return {};
}

void InternalTopics::follow(const std::stop_token& stop) {
  constexpr int kPollMs = 100;
  while (!stop.stop_requested()) {
    const Handle<rd_kafka_message_t> message(rd().consume_queue(queue_.get(), kPollMs));
    if (!message || message->rkt == nullptr) continue;
    const std::string_view topic = rd().topic_name(message->rkt);
    if (topic != calls_) {
      (topic == meta_.topic() ? meta_ : state_).apply(*message);
    } else if (!message->err && key_of(*message) == config().node) {
      const std::lock_guard lock(receiver_mutex_);
      if (receiver_) receiver_(value_of(*message));
    }
  }
}

void InternalTopics::watch_health(const std::stop_token& stop) {
  constexpr std::chrono::milliseconds kProbeInterval{500};
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any timer;
  while (!timer.wait_for(lock, stop, kProbeInterval, [&] { return stop.stop_requested(); })) {
    const bool was_healthy = connection_->check().has_value();
    Result<void> health = admin_->probe(meta_.topic());
    if (!health && was_healthy && !stop.stop_requested()) health = admin_->probe(meta_.topic());  // one lost broker is not an outage
    if (!health && health.error().kind() != ErrorKind::kRetry) health = fail(Errc::kUnavailable, health.error().message());
    if (!health && was_healthy) logging::Logger().warn("{}", health.error().to_string());
    if (health && !was_healthy) logging::Logger().info("Kafka is reachable again");
    connection_->set_health(std::move(health));
  }
}

Result<void> InternalTopics::send_to(const std::string& node, const std::string& message) {
  SLUICE_CHECK(producer_.put(calls_, {{node, message}}));
  return {};
}

void InternalTopics::set_receiver(Receiver receiver) {
  const std::lock_guard lock(receiver_mutex_);
  receiver_ = std::move(receiver);
}

}  // namespace sluice::store::kafka
