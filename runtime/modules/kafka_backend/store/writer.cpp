// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/writer.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <memory>
#include <string_view>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "core/base/clock.hpp"
#include "core/client/answer.hpp"
#include "core/partition/epoch.hpp"

namespace sluice::store::kafka {

namespace {

constexpr Epoch kUnfencedEpoch{~std::uint64_t{0}};
constexpr std::array<std::string_view, 2> kSinkMarkers{"#rollback", "#delivered"};

bool is_sink_marker(std::string_view source) {
  return std::ranges::count(kSinkMarkers, partition::split_of(source)) > 0;
}

Result<Write::Records> seal_records(const Route& to, entry::BatchBuilder builder) {
  SLUICE_TRY(entry::EntryDraft draft, std::move(builder).finish());
  entry::EntryStamp stamp;
  stamp.op = Op(1);
  stamp.timestamp = system_clock().wall();
  entry::SharedEntry bytes = std::move(draft).stamp(stamp);
  SLUICE_TRY(const auto view, entry::BatchView::parse(bytes.view));
  return Write::Records{to, std::move(bytes), view};
}

}  // namespace

bool Writer::is_dead_letter_writer(const Route& route, const std::string& source) const {
  return route.partition.topic == internal_.config().topic_prefix + "dlq.dlq." + source;
}

void Writer::push(const std::string& source, Write write) {
  if (is_sink_marker(source)) return queues_.push_plain(internal_.meta().topic(), std::move(write));
  queues_.push_transactional(std::string(partition::key_of(source)), std::move(write));
}

Result<void> Writer::apply(const std::string& source, const std::function<Result<void>(Ledger&)>& change) {
  SLUICE_CHECK(client::Answer<client::AppendResult>::wait(client::kOperationDeadline,
                                                          [&](auto done) { push(source, {.change = change, .done = std::move(done)}); }));
  return {};
}

Result<std::string> Writer::prepare(std::vector<PartitionBatch> batches, Write& write) {
  std::string source;
  std::map<PartitionRef, Epoch> fences;
  std::optional<std::pair<PartitionRef, partition::StateEnvelope>> state;
  for (PartitionBatch& part : batches) {
    SLUICE_TRY(const Route to, topics_.route(part.partition));
    client::AppendBatch::Contents contents = std::move(part.batch).release();
    if (!contents.records.empty()) {
      SLUICE_TRY(auto records, seal_records(to, std::move(contents.records)));
      if (contents.request) write.request = {internal_.config().node, to.ref, *contents.request, records.bytes.header().body_checksum.low};
      write.records.push_back(std::move(records));
    }
    if (contents.fence) std::tie(source, fences[to.ref]) = *contents.fence;
    if (contents.state && contents.state->epoch != kUnfencedEpoch) {
      source = contents.state->state.connector;
      state.emplace(to.ref, *std::move(contents.state));
    }
  }
  if (source.empty() && write.records.empty()) return fail(sluice::Errc::kInvalidArgument, "a batch needs records or a state");
  if (source.empty()) return source;
  if (write.request) return fail(sluice::Errc::kInvalidArgument, "a source's batch cannot have a request number");
  if (is_sink_marker(source) && !write.records.empty())
    return fail(Errc::kSetup, fmt::format("the split name in '{}' is reserved", source));
  write.change = [source, fences = std::move(fences), state = std::move(state)](Ledger& ledger) -> Result<void> {
    for (const auto& [ref, epoch] : fences) SLUICE_CHECK(ledger.owned(ref, source, epoch));
    return state ? ledger.store(state->first, state->second) : Result<void>();
  };
  return source;
}

void Writer::append_transaction(std::vector<PartitionBatch> batches, Completion<client::AppendResult> done) {
  Write write{.done = std::move(done)};
  const auto source = prepare(std::move(batches), write);
  if (!source) return write.done(fail(source.error()));
  if (!source->empty()) return push(*source, std::move(write));
  if (write.request) return queues_.push_transactional("api." + internal_.config().node, std::move(write));
  const std::string topic = write.records.front().to.partition.topic;
  queues_.push_plain(topic, std::move(write));
}

void Writer::append_async(PartitionRef ref, client::AppendBatch batch, Completion<client::AppendResult> done) {
  std::vector<PartitionBatch> batches;
  batches.push_back({ref, std::move(batch)});
  append_transaction(std::move(batches), std::move(done));
}

void Writer::send(PartitionRef ref, std::span<const RecordView> records, Completion<client::AppendResult> done) {
  client::AppendBatch batch;
  for (const RecordView& record : records) {
    if (const auto added = batch.add(record); !added) return done(fail(added.error()));
  }
  append_async(ref, std::move(batch), std::move(done));
}

void Writer::begin_source_async(PartitionRef ref, const BeginSource& request, Completion<client::BegunSource> done) {
  const auto route = topics_.route(ref);
  if (!route) return done(fail(route.error()));
  if (request.of_sink) return done(client::BegunSource{.epoch = kUnfencedEpoch});
  const auto begun = std::make_shared<client::BegunSource>();
  Write write;
  write.change = [ref, request, begun](Ledger& ledger) -> Result<void> {
    SLUICE_TRY(*begun, ledger.begin(ref, request));
    return {};
  };
  write.done = [begun, done = std::move(done)](const Result<client::AppendResult>& stored) mutable {
    done(stored ? Result<client::BegunSource>(std::move(*begun)) : fail(stored.error()));
  };
  push(request.source, std::move(write));
}

void Writer::forget_split_async(PartitionRef ref, const client::ForgetSplit& request, Completion<void> done) {
  Write write;
  write.change = [ref, request](Ledger& ledger) { return ledger.forget_split(ref, request); };
  write.done = [done = std::move(done)](const Result<client::AppendResult>& stored) mutable {
    done(stored ? Result<void>() : fail(stored.error()));
  };
  push(request.source, std::move(write));
}

Result<std::optional<client::SourceState>> Writer::source_state(PartitionRef ref, const std::string& source) {
  const Table& table = is_sink_marker(source) ? internal_.meta() : internal_.state();
  SLUICE_CHECK(table.sync());
  SLUICE_TRY(auto found, decode_source(table.get(sources_prefix(ref) + source).value));
  return std::move(found.state);
}

Result<std::vector<client::SourceSummary>> Writer::sources(PartitionRef ref, const std::string& connector) {
  SLUICE_CHECK(internal_.state().sync());
  std::vector<client::SourceSummary> found;
  for (const auto& [name, row] : internal_.state().with_prefix(sources_prefix(ref))) {
    if (partition::key_of(name) != connector) continue;
    SLUICE_TRY(const auto source, decode_source(row.value));
    found.push_back({name, source.epoch, source.state ? source.state->sequence : 0, source.forgotten});
  }
  return found;
}

Result<client::SourceLoad> Writer::source_load(PartitionRef ref) {
  // Running sources ask this periodically, and must not wait out another worker's open transaction.
  std::ignore = internal_.state().sync(std::chrono::seconds(1));
  client::SourceLoad load;
  for (const auto& [name, row] : internal_.state().with_prefix(sources_prefix(ref))) {
    ++load.sources;
    load.state_bytes += row.value.size();
  }
  return load;
}

Result<void> Writer::forget_connector(PartitionRef ref, const std::string& connector) {
  const auto forget = [ref, connector](Ledger& ledger) { return ledger.forget_connector(ref, connector); };
  SLUICE_TRY(const auto known, sources(ref, connector));
  if (!known.empty()) SLUICE_CHECK(apply(connector, forget));
  return apply(partition::source_name(connector, kSinkMarkers.front()), forget);
}

Result<void> Writer::import_source(PartitionRef ref, const std::string& source, partition::SourcePosition position) {
  SLUICE_TRY(const Route route, topics_.route(ref));
  if (is_dead_letter_writer(route, source)) return {};
  position.epoch = partition::counter_of(position.epoch);  // placements start again
  return apply(source, [ref, source, position](Ledger& ledger) -> Result<void> {
    ledger.put(ref, source, position);
    return {};
  });
}

}  // namespace sluice::store::kafka
