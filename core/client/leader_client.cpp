// SPDX-License-Identifier: Apache-2.0
#include "core/client/leader_client.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "core/client/batch_decoder.hpp"
#include "core/client/read_result.hpp"
#include "core/node/cluster/cluster.hpp"
#include "core/node/node.hpp"

namespace sluice::client {
namespace {

node::Completion<node::PartitionView> with_bounds(Completion<OffsetBounds> done) {
  return [done = std::move(done)](Result<node::PartitionView> view) mutable {
    if (!view) return done(fail(std::move(view).error()));
    done(node::bounds_of(*view));
  };
}

KafkaCodec main_producer_codec(const node::ReadOutcome& outcome) {
  std::array<std::size_t, std::to_underlying(KafkaCodec::kZstd) + 1> bytes{};
  for (const entry::SharedEntry& stored : outcome.entries) {
    const entry::EntryHeader& header = stored.header();
    const auto codec = static_cast<std::size_t>(header.flags & entry::flag::kProducerCodec) >> entry::flag::kProducerCodecShift;
    if (header.kind == entry::EntryKind::kMessages && codec < bytes.size()) bytes[codec] += header.inflated_bytes();
  }
  return static_cast<KafkaCodec>(std::ranges::max_element(bytes) - bytes.begin());
}

// Moves `from` back to the start of its batch, if a Kafka producer compressed that batch.
Offset compressed_batch_start(Offset from, const node::ReadOutcome& outcome) {
  if (from < outcome.prefix_end) return from;
  const auto found = std::ranges::find_if(outcome.entries, [&](const auto& stored) { return stored.header().next_offset > from; });
  if (found == outcome.entries.end()) return from;
  const entry::EntryHeader& header = found->header();
  const bool is_compressed = header.kind == entry::EntryKind::kMessages && (header.flags & entry::flag::kProducerCodec) != 0;
  return is_compressed ? std::clamp(header.base_offset, outcome.prefix_end, from) : from;
}

// Cuts `outcome` to the entries that fit into the limit after decompression. Returns the leading Kafka batches, unless another batch is
// among those entries: a partition in which the forms alternate would otherwise be read one batch at a time.
KafkaBatchRun split_kafka_batches(const ReadRequest& request, node::ReadOutcome& outcome) {
  if (request.from < outcome.prefix_end) return {};
  std::vector<entry::SharedEntry>& entries = outcome.entries;
  auto decoded_end = entries.begin();
  for (std::uint64_t bytes = 0; decoded_end != entries.end(); ++decoded_end) {
    bytes += decoded_end->header().inflated_bytes();
    if (bytes > request.bytes_max && decoded_end != entries.begin()) break;
  }
  const auto run_end = std::ranges::find_if(entries, [](const entry::SharedEntry& stored) {
    return stored.header().kind != entry::EntryKind::kGap && !stored.header().has(entry::flag::kKafkaBatch);
  });
  KafkaBatchRun run{.high_watermark = outcome.high_watermark};
  // Compaction can end inside a batch, whose stored form still has the removed records.
  const bool is_partly_compacted = !entries.empty() && entries.front().header().base_offset < outcome.prefix_end;
  if (run_end >= decoded_end && !is_partly_compacted) {
    for (const entry::SharedEntry& stored : std::span(entries.begin(), run_end)) {
      if (stored.header().has(entry::flag::kKafkaBatch)) run.batches.push_back(stored);
      run.next = stored.header().next_offset;
    }
  }
  entries.erase(decoded_end, entries.end());
  return run;
}

}  // namespace

LeaderClient::LeaderClient(node::Node& node) : node_(node), decoder_(std::make_shared<BatchDecoder>()) {}

U128 LeaderClient::cluster_id() const {
  return node_.cluster_id();
}

Members LeaderClient::members() const {
  if (node_.cluster() == nullptr) return {};
  const node::ClusterStatus status = node_.cluster()->status();
  Members out{.self = status.self, .has_quorum = status.has_quorum, .reachable = {}, .in_sync = {}};
  for (const node::MemberStatus& member : status.members) {
    out.reachable.push_back(member.reachable);
    out.in_sync.push_back(member.in_sync);
  }
  return out;
}

metadata::FeatureLevel LeaderClient::feature_level() const {
  return node_.feature_level();
}

Result<Leadership> LeaderClient::leadership(PartitionRef partition) const {
  return node_.leadership(partition.group);
}

void LeaderClient::topics(std::optional<Op> known, Completion<CatalogTopics> done) {
  node_.inspect_catalog([known, done = std::move(done)](Result<const metadata::Catalog*> catalog) mutable {
    if (!catalog) return done(fail(std::move(catalog).error()));
    const Op applied = (*catalog)->applied();
    if (applied == known) return done(CatalogTopics{applied});
    std::vector<metadata::Topic> out;
    for (const auto& [name, topic] : (*catalog)->topics()) out.push_back(topic);
    done(CatalogTopics{applied, std::move(out)});
  });
}

void LeaderClient::append(PartitionRef partition, std::optional<View> view, AppendBatch batch, std::optional<ProducerSequence> producer,
                          KafkaCodec producer_codec, Completion<LeaderAppend> done) {
  auto draft = std::move(batch).release().records.finish(std::nullopt, node_.compression(partition.group));
  if (!draft) return done(fail(std::move(draft).error()));
  if (feature_level() >= metadata::FeatureLevel::kRowBlocks) draft->set_producer_codec(std::to_underlying(producer_codec));
  append(partition, view, *std::move(draft), producer, std::move(done));
}

void LeaderClient::append(PartitionRef partition, std::optional<View> view, entry::EntryDraft draft,
                          std::optional<ProducerSequence> producer, Completion<LeaderAppend> done) {
  if (producer) draft.set_producer(*producer);
  node_.append_as_leader(partition.group, view, {std::move(draft)}, std::move(done));
}

void LeaderClient::read(PartitionRef partition, std::optional<View> view, const ReadRequest& request, Completion<LeaderRead> done) {
  auto on_read = [request, decoder = decoder_, done = std::move(done)](Result<node::ReadOutcome> outcome) mutable {
    if (!outcome) return done(fail(std::move(outcome).error()));
    KafkaBatchRun stored = request.forwards_kafka_batches ? split_kafka_batches(request, *outcome) : KafkaBatchRun();
    const KafkaCodec codec = main_producer_codec(*outcome);
    ReadRequest whole = request;
    if (request.whole_entries) whole.from = compressed_batch_start(request.from, *outcome);
    auto decode = [whole, decoder, found = *std::move(outcome)]() mutable { return to_read_result(whole, std::move(found), *decoder); };
    done(LeaderRead{std::move(decode), codec, std::move(stored)});
  };
  node_.read_as_leader(partition.group, view,
                       {request.from, request.bytes_max, request.wait_max, request.isolation, request.forwards_kafka_batches},
                       std::move(on_read));
}

void LeaderClient::watch(PartitionRef partition, std::optional<View> view, Offset from, Isolation isolation,
                         std::weak_ptr<const Watcher> watcher, Completion<OffsetBounds> done) {
  node_.watch_as_leader(partition.group, view, from, isolation, std::move(watcher), std::move(done));
}

void LeaderClient::current_bounds(PartitionRef partition, Completion<OffsetBounds> done) {
  node_.inspect(partition.group, with_bounds(std::move(done)));
}

void LeaderClient::trim(PartitionRef partition, Offset floor, Completion<OffsetBounds> done) {
  node_.propose(partition.group, partition::Trim{floor}, with_bounds(std::move(done)));
}

void LeaderClient::transact(PartitionRef partition, const partition::PartitionOp& op, Completion<void> done) {
  node_.propose(partition.group, op, [done = std::move(done)](Result<node::PartitionView> view) mutable {
    done(view ? Result<void>() : fail(std::move(view).error()));
  });
}

void LeaderClient::open_transactions(PartitionRef partition, Completion<std::vector<partition::TransactionRef>> done) {
  node_.inspect(partition.group, [done = std::move(done)](Result<node::PartitionView> view) mutable {
    if (!view) return done(fail(std::move(view).error()));
    std::vector<partition::TransactionRef> open;
    for (const auto& [id, transaction] : view->state->transactions().all()) {
      if (transaction.is_open()) open.push_back(transaction.ref);
    }
    done(std::move(open));
  });
}

}  // namespace sluice::client
