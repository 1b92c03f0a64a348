// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/server/store.hpp"

#include <algorithm>
#include <mutex>

#include <fmt/format.h>

#include "core/backup/schema_topic.hpp"
#include "core/base/clock.hpp"
#include "core/client/answer.hpp"
#include "core/client/client.hpp"
#include "core/client/leader_client.hpp"
#include "runtime/modules/registry/server/state.hpp"

namespace sluice::registry {
namespace {

constexpr std::chrono::seconds kSchemaLogTimeout{10};
constexpr std::chrono::seconds kSchemaWriteTimeout{30};  // for all attempts

template <typename T>
T or_store_refusal(Result<T> result) {
  if (!result) throw Refusal(Code::kStore, "The registry's log is unavailable: " + result.error().to_string());
  if constexpr (!std::is_void_v<T>) return *std::move(result);
}

}  // namespace

struct Store::Impl {
  struct End {
    client::PartitionRef partition{};
    Offset offset{};
  };

  Impl(client::Client& log_client, client::LeaderClient& log_leader) : log(log_client), leader(log_leader) {}

  Result<std::optional<client::PartitionRef>> find_partition() {
    if (const std::lock_guard lock(mutex); partition) return partition;
    const auto ask = [&](auto done) { leader.topics(std::nullopt, std::move(done)); };
    SLUICE_TRY(const client::CatalogTopics catalog, client::Answer<client::CatalogTopics>::wait(kSchemaLogTimeout, ask));
    if (!catalog.topics) return std::nullopt;
    const auto found = std::ranges::find(*catalog.topics, backup::schema_topic(), &metadata::Topic::name);
    if (found == catalog.topics->end()) return std::nullopt;
    const std::lock_guard lock(mutex);
    return partition = client::PartitionRef{found->groups.front()};
  }

  Result<client::PartitionRef> create_partition() {
    SLUICE_TRY(auto found, find_partition());
    if (found) return *found;
    const auto created = log.create_topic(backup::schema_topic(), {.segment_bytes = 8U << 20});
    if (created) return created->partitions.front().ref;
    SLUICE_TRY(found, find_partition());
    if (found) return *found;
    return fail(created.error());
  }

  // Returns whether the record before `end` took effect. Requires the lock.
  Result<bool> replay(End end) {
    if (damage) return fail(*damage);
    bool is_applied = false;
    auto deadline = system_clock().monotonic() + kSchemaLogTimeout;
    while (next < end.offset) {
      const client::ReadRequest request{.from = next, .wait_max = std::chrono::milliseconds(100)};
      const auto ask = [&](auto done) { log.read(end.partition, request, std::move(done)); };
      SLUICE_TRY(client::UndecodedRead decode, client::Answer<client::UndecodedRead>::wait(kSchemaLogTimeout, ask));
      SLUICE_TRY(const client::ReadResult read, decode());
      if (read.next > next) deadline = system_clock().monotonic() + kSchemaLogTimeout;
      if (system_clock().monotonic() >= deadline) return fail(Errc::kUnavailable, "this node's copy of the schemas is behind");
      for (const client::LogRecord& found : read.records) {
        try {
          const bool took_effect = state.apply(as_text(found.record.payload.value_or(Bytes())));
          if (found.offset + 1 == end.offset) is_applied = took_effect;
        } catch (const std::exception& error) {
          return fail(damage.emplace(sluice::Errc::kInternal,
                                     fmt::format("cannot apply offset {} of _sluice/schemas: {}", found.offset.value(), error.what())));
        }
      }
      next = read.next;
    }
    return is_applied;
  }

  // Waits for the cluster without the lock, so that cached reads go on.
  Result<void> catch_up() {
    SLUICE_TRY(const auto found, find_partition());
    if (!found) return {};
    const auto ask = [&](auto done) { leader.current_bounds(*found, std::move(done)); };
    SLUICE_TRY(const client::OffsetBounds bounds, client::Answer<client::OffsetBounds>::wait(kSchemaLogTimeout, ask));
    const std::lock_guard lock(mutex);
    SLUICE_CHECK(replay({*found, bounds.next}));
    return {};
  }

  // Returns whether the record took effect. Requires the lock, so that no other thread replays the record first.
  Result<bool> append(client::PartitionRef to, const std::string& record) {
    client::AppendBatch batch;
    SLUICE_CHECK(batch.add({.id = {}, .key = {}, .payload = as_bytes(record), .origin_timestamp = system_clock().wall(), .headers = {}}));
    const auto send = [&](auto done) { log.append(to, std::move(batch), std::move(done)); };
    SLUICE_TRY(const client::AppendResult stored, client::Answer<client::AppendResult>::wait(kSchemaLogTimeout, send));
    return replay({to, stored.next_offset});
  }

  client::Client& log;
  client::LeaderClient& leader;
  std::mutex mutex;
  std::optional<client::PartitionRef> partition;
  Offset next{};
  State state;
  std::optional<Error> damage;  // a record was applied only in part
};

Store::Store(client::Client& client, client::LeaderClient& leader) : impl_(std::make_unique<Impl>(client, leader)) {}

Store::~Store() = default;

std::string Store::cluster() const {
  return to_hex(impl_->leader.cluster_id());
}

void Store::read(const std::function<void(const State&)>& visit) {
  or_store_refusal(impl_->catch_up());
  read_cached(visit);
}

void Store::read_cached(const std::function<void(const State&)>& visit) {
  const std::lock_guard lock(impl_->mutex);
  visit(impl_->state);
}

void Store::write(const std::function<void(const State&, Change&)>& plan) {
  const auto deadline = system_clock().monotonic() + kSchemaWriteTimeout;
  while (system_clock().monotonic() < deadline) {
    or_store_refusal(impl_->catch_up());
    std::unique_lock lock(impl_->mutex);
    Change change;
    plan(impl_->state, change);
    if (change.empty()) return;
    // An older release would cut the schemas of a backup before the records that use them.
    if (impl_->leader.feature_level() < metadata::FeatureLevel::kStatePatches)
      throw Refusal(Code::kStore, "The schema registry needs feature level 3; run `sluice cluster upgrade`");
    if (const std::optional<client::PartitionRef> partition = impl_->partition) {
      if (or_store_refusal(impl_->append(*partition, change.encode(impl_->state.revision, cluster())))) return;
    } else {
      lock.unlock();
      or_store_refusal(impl_->create_partition());
    }
  }
  throw Refusal(Code::kStore, "Other changes of the registry kept coming first; try again");
}

Result<void> Store::mark_restored() {
  SLUICE_TRY(const client::PartitionRef partition, impl_->create_partition());
  SLUICE_CHECK(impl_->catch_up());
  const std::lock_guard lock(impl_->mutex);
  SLUICE_CHECK(impl_->append(partition, Change().encode(impl_->state.revision, "restored")));
  return {};
}

}  // namespace sluice::registry
