// SPDX-License-Identifier: Apache-2.0
#include "core/client/leader_client.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>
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

LeaderRead undecoded(ReadRequest request, node::ReadOutcome outcome, const std::shared_ptr<BatchDecoder>& decoder) {
  const Offset from = request.from;
  const KafkaCodec codec = main_producer_codec(outcome);
  if (request.whole_entries) request.from = compressed_batch_start(from, outcome);
  auto decode = [request, decoder, found = std::move(outcome)]() mutable { return to_read_result(request, std::move(found), *decoder); };
  return {.from = from, .decode = std::move(decode), .producer_codec = codec};
}

// The leading entries that fit into the limit after decompression, or else the first batch.
std::vector<entry::SharedEntry> fitting_inflated(std::span<const entry::SharedEntry> entries, std::uint64_t bytes_max) {
  auto end = entries.begin();
  bool has_records = false;
  for (std::uint64_t bytes = 0; end != entries.end(); ++end) {
    bytes += end->header().inflated_bytes();
    if (bytes > bytes_max && has_records) break;
    has_records = has_records || end->header().message_count > 0;
  }
  return {entries.begin(), end};
}

// Separates the stored Kafka batches from the other batches. A gap belongs to the batch after it, or else to the last one.
std::vector<LeaderRead> split_by_form(ReadRequest request, node::ReadOutcome outcome, const std::shared_ptr<BatchDecoder>& decoder) {
  const std::vector<entry::SharedEntry> entries = std::exchange(outcome.entries, {});
  const auto has_records = [](const entry::SharedEntry& stored) { return stored.header().message_count > 0; };
  // Compaction can end inside a batch, whose stored form still has the removed records.
  const auto is_forwardable = [&](const entry::SharedEntry& stored) {
    return stored.header().has(entry::flag::kKafkaBatch) && stored.header().base_offset >= outcome.prefix_end;
  };
  std::vector<LeaderRead> runs;
  for (auto begin = entries.begin(); begin != entries.end() || runs.empty();) {
    const auto first = std::find_if(begin, entries.end(), has_records);
    const bool forwards = first != entries.end() && is_forwardable(*first);
    auto end = std::find_if(first, entries.end(), [&](const auto& one) { return has_records(one) && is_forwardable(one) != forwards; });
    while (end != entries.end() && !has_records(end[-1])) --end;
    const std::span run(begin, end);
    outcome.entries = fitting_inflated(run, request.bytes_max);
    runs.push_back(undecoded(request, outcome, decoder));
    if (!run.empty()) request.from = run.back().header().next_offset;
    if (forwards) {
      runs.back().stored = {.next = request.from, .high_watermark = outcome.high_watermark};
      std::ranges::copy_if(run, std::back_inserter(runs.back().stored.batches), has_records);
    }
    begin = end;
  }
  return runs;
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

void LeaderClient::read(PartitionRef partition, std::optional<View> view, const ReadRequest& request,
                        Completion<std::vector<LeaderRead>> done) {
  auto on_read = [request, decoder = decoder_, done = std::move(done)](Result<node::ReadOutcome> outcome) mutable {
    if (!outcome) return done(fail(std::move(outcome).error()));
    if (request.forwards_kafka_batches && request.from >= outcome->prefix_end)
      return done(split_by_form(request, *std::move(outcome), decoder));
    std::vector<LeaderRead> runs;
    runs.push_back(undecoded(request, *std::move(outcome), decoder));
    done(std::move(runs));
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
