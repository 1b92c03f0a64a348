// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/broker/topics.hpp"

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/text.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::chrono::seconds kTopicsRefreshAge{1};
constexpr std::chrono::seconds kTopicsAgeMax{5};

}  // namespace

Uuid topic_id(U128 cluster_id, Incarnation incarnation) {
  ByteVector seed;
  ByteWriter(seed).put(cluster_id);
  ByteWriter(seed).put(incarnation.value());
  const U128 hash = xxh3_128(seed);
  Uuid id{};
  store_le(id.data(), hash.low);
  store_le(id.data() + sizeof hash.low, hash.high);
  return id;
}

Outcome<client::TopicName> to_sluice_name(std::string_view kafka_name) {
  const auto name = store::kafka::from_kafka_name(kafka_name, "");
  if (name) return *name;
  return refuse(ErrorCode::kInvalidTopic,
                fmt::format("the topic name `{}` is reserved or invalid; use 1 to 249 letters, digits, dots, dashes and underscores",
                            clean_text(kafka_name, 249)));
}

std::optional<std::string> to_kafka_name(const client::TopicName& name) {
  const auto mapped = store::kafka::to_kafka_name(name, "");
  if (!mapped) return std::nullopt;
  const auto back = to_sluice_name(*mapped);
  return back && *back == name ? std::optional(*mapped) : std::nullopt;
}

void Topics::refresh(client::Completion<TopicSetPtr> done) {
  std::unique_lock lock(mutex_);
  waiting_.push_back(std::move(done));
  if (std::exchange(reading_, true)) return;
  served_.swap(waiting_);
  lock.unlock();
  start_read();
}

TopicSetPtr Topics::recent() {
  std::unique_lock lock(mutex_);
  const auto age = std::chrono::steady_clock::now() - read_at_;
  if (age > kTopicsAgeMax) return nullptr;
  TopicSetPtr out = newest_;
  if (age > kTopicsRefreshAge && !std::exchange(reading_, true)) {
    lock.unlock();
    start_read();
  }
  return out;
}

void Topics::start_read() {
  log_.topics(indexed_op_, [self = shared_from_this()](Result<client::CatalogTopics> catalog) { self->finish_read(std::move(catalog)); });
}

void Topics::finish_read(Result<client::CatalogTopics> catalog) {
  if (catalog && catalog->topics) {
    indexed_ = index(*std::move(catalog->topics));
    indexed_op_ = catalog->applied;
  }
  const Result<TopicSetPtr> result = catalog ? Result<TopicSetPtr>(indexed_) : fail(catalog.error());
  std::unique_lock lock(mutex_);
  if (result) {
    newest_ = *result;
    read_at_ = std::chrono::steady_clock::now();
  }
  auto served = std::exchange(served_, std::exchange(waiting_, {}));
  const bool again = reading_ = !served_.empty();
  lock.unlock();
  for (auto& done : served) done(result);
  if (again) start_read();
}

TopicSetPtr Topics::index(std::vector<metadata::Topic> topics) {
  const auto set = std::make_shared<TopicSet>();
  for (metadata::Topic& stored : topics) {
    const client::TopicName name = stored.name;
    const Uuid id = topic_id(log_.cluster_id(), stored.incarnation);
    if (auto kafka_name = to_kafka_name(name)) {
      set->by_name.emplace(*std::move(kafka_name), Topic{std::move(stored), id});
      continue;
    }
    set->hidden.emplace(name, Topic{std::move(stored), id});
    if (name.stream == metadata::kInternalStream || !warned_.insert(name).second) continue;
    logging::Logger().warn("Kafka clients cannot see the topic {}, because its Kafka name would be too long or belong to another topic",
                           client::to_string(name));
  }
  return set;
}

}  // namespace sluice::kafka_api
