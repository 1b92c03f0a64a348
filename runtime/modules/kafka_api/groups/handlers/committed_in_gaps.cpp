// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/handlers/committed_in_gaps.hpp"

namespace sluice::kafka_api {
namespace {

// The stored offset leads to the same records, so a partition without a quorum does not hold up the response for longer.
constexpr std::chrono::seconds kGapLookupWait{1};

// [connection's thread]
struct PendingOffsetFetch {
  Call<OffsetFetchRequest> call;
  OffsetFetchResponse response;
  std::size_t awaited = 0;
  bool sent = false;

  void send() {
    if (!std::exchange(sent, true)) call.respond(response);
  }
};

void look_up_gaps(const Broker& broker, const TopicSet& topics, const std::shared_ptr<PendingOffsetFetch>& pending) {
  for (auto& named : pending->response.topics) {
    const Topic* topic = topics.find(named.name);
    for (auto& fetched : named.partitions) {
      const auto partition = topic != nullptr && fetched.committed_offset >= 0 ? topic->partition(fetched.partition_index) : std::nullopt;
      if (!partition) continue;
      ++pending->awaited;
      const Offset stored(static_cast<std::uint64_t>(fetched.committed_offset));
      broker.log.current_bounds(*partition, [pending, &fetched, stored](const Result<client::OffsetBounds>& bounds) {
        pending->call.exchange->post([pending, &fetched, offset = bounds ? bounds->without_gaps(stored) : stored] {
          fetched.committed_offset = static_cast<std::int64_t>(offset.value());
          if (--pending->awaited == 0) pending->send();
        });
      });
    }
  }
  if (pending->awaited == 0) return pending->send();
  // The timer belongs to the exchange, which `pending` owns.
  pending->call.exchange->after(kGapLookupWait, [weak = std::weak_ptr(pending)] {
    if (const auto alive = weak.lock()) alive->send();
  });
}

}  // namespace

void respond_without_gaps(const Broker& broker, TopicSetPtr topics, Call<OffsetFetchRequest> call, OffsetFetchResponse response) {
  const auto pending = std::make_shared<PendingOffsetFetch>(PendingOffsetFetch{std::move(call), std::move(response)});
  pending->call.exchange->post([&broker, topics = std::move(topics), pending] { look_up_gaps(broker, *topics, pending); });
}

}  // namespace sluice::kafka_api
