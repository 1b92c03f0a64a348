// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/placement/migration.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "core/client/answer.hpp"
#include "core/client/client.hpp"
#include "runtime/definitions/stored_connectors.hpp"
#include "runtime/modules/kafka_backend/placement/roster.hpp"
#include "runtime/modules/kafka_backend/placement/startup.hpp"
#include "runtime/modules/kafka_backend/store/records.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::placement::kafka {

namespace {

namespace kafka = store::kafka;

constexpr std::uint32_t kMigrationBatchRecords = 50'000;
// Of one topic, beyond those that its partitions list. Kafka stores them in one record, and every read goes through them.
constexpr std::size_t kMigrationGapsMax = 4096;

class Migration {
 public:
  Migration(node::Node& node, kafka::Backend& backend, const MigrationOptions& options)
      : node_(node), client_(node), from_(store::make_native_store(client_)), to_(backend), options_(options) {}

  Result<MigrationReport> run() {
    SLUICE_TRY(auto topics, settled_topics());
    for (client::TopicInfo& topic : topics) SLUICE_CHECK(plan(topic));
    SLUICE_CHECK(check_connectors());
    SLUICE_TRY(const U128 id, to_.connect(node_.cluster_id()));
    if (id != node_.cluster_id()) {
      return fail(kafka::Errc::kSetup, fmt::format("other workers have already used the name '{}'; choose another `backend.name`",
                                                   to_.internal().config().name));
    }
    kafka::Table& meta = to_.internal().meta();
    const std::string done = fmt::format("done {}", fingerprint_);
    const std::string earlier = meta.get(kMigrationKey).value;
    if (earlier.starts_with("done") && earlier != done) {
      return fail(kafka::Errc::kSetup,
                  "the log has changed since it was migrated; choose another `backend.name` and `backend.topic_prefix`");
    }
    if (earlier == done) return MigrationReport{.warnings = {"this log was already migrated; nothing was copied"}};
    SLUICE_CHECK(meta.put({{kMigrationKey, kMigrationRunning}}));
    for (const client::TopicInfo& topic : topics) SLUICE_CHECK(copy_topic(topic));
    SLUICE_CHECK(copy_connectors());
    SLUICE_CHECK(meta.put({{kMigrationKey, done}}));
    return report_;
  }

 private:
  Result<partition::PartitionState> state_of(client::PartitionRef ref) {
    return client::Answer<partition::PartitionState>::wait(client::kOperationDeadline, [&](auto done) {
      node_.inspect(ref.group, [done = std::move(done)](const Result<node::PartitionView>& view) mutable {
        if (!view) return done(fail(view.error()));
        done(*view->state);
      });
    });
  }

  Result<void> check_connectors() {
    definitions::StoredConnectors stored(from_->definitions, options_.schemas);
    SLUICE_CHECK(stored.refresh(options_.daemon));
    const pipeline::DesiredState all =
        stored.merge(pipeline::to_desired_state(config::load_connectors(options_.daemon, config::process_environment(), options_.schemas)));
    if (!all.rejected.empty()) return fail(config::Errc::kInvalid, all.rejected.front().message);
    for (const pipeline::DesiredConnector& connector : all.connectors) {
      if (connector.config.node != config::kEveryNode || !keys_.contains(connector.config.key)) continue;
      return fail(kafka::Errc::kSetup, fmt::format("node = \"*\" would give connector '{}' a new key without its position; remove `node`",
                                                   connector.config.key));
    }
    SLUICE_TRY(const auto revisions, from_->definitions.definition_revisions());
    for (const auto& [key, revision] : revisions) fingerprint_ += revision;
    return {};
  }

  // After a power failure, a partition appends an offset gap when it opens. An operation without effect waits for that.
  Result<std::vector<client::TopicInfo>> settled_topics() {
    SLUICE_TRY(const auto topics, from_->topics.list_topics());
    for (const client::TopicInfo& topic : topics) {
      for (const client::PartitionInfo& part : topic.partitions) SLUICE_CHECK(from_->connectors.forget_connector(part.ref, "#barrier"));
    }
    return from_->topics.list_topics();
  }

  // Adapts the topic to Kafka, or refuses it before anything is written.
  Result<void> plan(client::TopicInfo& topic) {
    const std::string name = client::to_string(topic.name);
    SLUICE_CHECK(to_.topics().kafka_name(topic.name));
    client::RetentionOptions& retention = topic.options.retention;
    if (retention.wait_for_consumers && (retention.bytes || retention.age)) {
      report_.warnings.push_back(name + " keeps only its hard size limit, because Kafka's retention cannot wait for sinks");
      retention = {.hard_bytes = retention.hard_bytes};
    }
    for (const client::PartitionInfo& part : topic.partitions) {
      if (part.refused) return fail(*part.refused);
      if (part.open_transaction) {
        return fail(kafka::Errc::kSetup, fmt::format("{} has an open Kafka transaction, which hides its newest records; run the daemon "
                                                     "until the transaction has ended or timed out",
                                                     name));
      }
      if (part.compaction.end > part.first_offset) {
        return fail(kafka::Errc::kSetup, fmt::format("{} has been compacted, and Kafka cannot store its records at their offsets; copy "
                                                     "them with kafka_sink, then delete or purge the topic",
                                                     name));
      }
      SLUICE_TRY(const auto state, state_of(part.ref));
      for (const auto& [source, position] : state.sources()) keys_.emplace(partition::key_of(source));
      fingerprint_ += part.next_offset.value();
      for (const auto& [sink, position] : state.consumers()) {
        keys_.insert(sink);
        fingerprint_ += position.committed_next.value();
        if (position.committed_next >= part.first_offset) continue;
        report_.warnings.push_back(fmt::format("sink '{}' counts the records before offset {} in partition {} of {} as expired", sink,
                                               part.first_offset, part.index, name));
      }
    }
    return find_gaps(topic);
  }

  // An imported batch can skip offsets, which only a read shows.
  Result<void> find_gaps(client::TopicInfo& topic) {
    std::size_t room = kMigrationGapsMax;
    for (const client::PartitionInfo& part : topic.partitions) {
      SLUICE_TRY(const auto state, state_of(part.ref));
      room += state.gaps().size();
    }
    for (client::PartitionInfo& part : topic.partitions) {
      part.gaps.clear();
      Offset expected = part.first_offset;
      for (Offset next = expected; next < part.next_offset && part.gaps.size() <= room;) {
        SLUICE_TRY(const auto read,
                   from_->reader.read(part.ref, {.from = next, .records_max = kMigrationBatchRecords, .whole_entries = true}));
        for (const client::LogRecord& record : read.records) {
          if (record.offset > expected) part.gaps.push_back({expected, record.offset});
          expected = record.offset.next();
        }
        next = read.next;
      }
      if (expected < part.next_offset) part.gaps.push_back({expected, part.next_offset});
      if (part.gaps.size() > room) {
        return fail(kafka::Errc::kSetup,
                    fmt::format("{} has more than {} gaps from an import or from transactions, and Kafka cannot store its records at their "
                                "offsets; copy them with kafka_sink, then delete or purge the topic",
                                client::to_string(topic.name), kMigrationGapsMax));
      }
      room -= part.gaps.size();
    }
    return {};
  }

  Result<void> copy_topic(const client::TopicInfo& topic) {
    SLUICE_TRY(const client::TopicInfo copy, to_.topics().adopt(topic));
    for (const client::PartitionInfo& original : topic.partitions) {
      const client::PartitionInfo& target = copy.partitions.at(original.index.value());
      if (target.refused) return fail(*target.refused);
      SLUICE_CHECK(copy_records(original, target));
      SLUICE_TRY(const auto state, state_of(original.ref));
      for (const auto& [source, position] : state.sources()) SLUICE_CHECK(to_.writer().import_source(target.ref, source, position));
      for (const auto& [sink, position] : state.consumers()) SLUICE_CHECK(to_.offsets().import_position(target.ref, sink, position));
    }
    ++report_.topics;
    return {};
  }

  // An interrupted run must have left a prefix of the original. Then both have the same record at the copy's last offset.
  Result<bool> is_prefix(const client::PartitionInfo& original, const client::PartitionInfo& target, const kafka::Route& route) {
    if (target.next_offset > original.next_offset) return false;
    if (target.next_offset == target.first_offset) return true;
    const client::ReadRequest last{.from = route.from_kafka(route.to_kafka(target.next_offset) - 1), .records_max = 1};
    SLUICE_TRY(const auto ours, from_->reader.read(original.ref, last));
    SLUICE_TRY(const auto theirs, to_.store().reader.read(target.ref, last));
    return !ours.records.empty() && !theirs.records.empty() && ours.records[0].record.id == theirs.records[0].record.id;
  }

  Result<void> copy_records(const client::PartitionInfo& original, const client::PartitionInfo& target) {
    SLUICE_TRY(const kafka::Route route, to_.topics().route(target.ref));
    const auto diverged = [&] {
      return fail(kafka::Errc::kSetup, fmt::format("Kafka topic {} does not match the log; stop other writers, delete it and migrate again",
                                                   route.partition.topic));
    };
    SLUICE_TRY(const bool resumable, is_prefix(original, target, route));
    if (!resumable) return diverged();
    for (Offset next = target.next_offset; next < original.next_offset;) {
      SLUICE_TRY(const auto read, from_->reader.read(original.ref, {.from = next, .records_max = kMigrationBatchRecords}));
      const auto copy = [&](kafka::Producer& producer) -> Result<void> {
        auto record = read.records.begin();
        SLUICE_TRY(const auto ticket, kafka::send_records(producer, route, read.records.size(), [&] { return *record++; }));
        SLUICE_CHECK(producer.await(ticket));
        return {};
      };
      SLUICE_CHECK(to_.internal().producer().use(copy));
      SLUICE_TRY(const auto end, to_.internal().admin().offset(route.partition, RD_KAFKA_OFFSET_END));
      if (end != route.to_kafka(read.next)) return diverged();
      report_.records += read.records.size();
      next = read.next;
    }
    return {};
  }

  Result<void> copy_connectors() {
    // An interrupted run may have copied pauses and definitions that are gone by now.
    SLUICE_TRY(const auto paused, from_->connectors.paused_connectors());
    SLUICE_TRY(auto flags, to_.paused_connectors());
    flags.insert(paused.begin(), paused.end());
    for (const std::string& key : flags) SLUICE_CHECK(to_.set_paused(key, paused.contains(key)));
    SLUICE_TRY(auto revisions, from_->definitions.definition_revisions());
    SLUICE_TRY(auto copied, to_.store().definitions.definition_revisions());
    revisions.merge(copied);
    for (const auto& [key, revision] : revisions) {
      SLUICE_TRY(const auto original, from_->definitions.read_definition(key));
      SLUICE_TRY(const auto earlier, to_.store().definitions.read_definition(key));
      SLUICE_CHECK(to_.store().definitions.write_definition(key, earlier.revision, original.document));
    }
    kafka::Properties owners;  // keeps node-local connectors on this host
    for (const std::string& key : keys_) owners[kOwnerPrefix + key] = to_.internal().config().node;
    return to_.internal().meta().put(owners);
  }

  node::Node& node_;
  client::Client client_;
  std::shared_ptr<const store::Store> from_;
  kafka::Backend& to_;
  const MigrationOptions& options_;
  std::set<std::string> keys_;     // of the connectors that have a position
  std::uint64_t fingerprint_ = 0;  // changes if the log is used again
  MigrationReport report_;
};

}  // namespace

Result<MigrationReport> migrate(node::Node& node, kafka::Backend& backend, const MigrationOptions& options) {
  return Migration(node, backend, options).run();
}

}  // namespace sluice::placement::kafka
