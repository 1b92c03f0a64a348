// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/source_batch.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include <sluice/abi/kafka_topic.h>
#include <sluice/blocks/block.hpp>

#include "core/base/assert.hpp"
#include "core/base/clock.hpp"
#include "core/entry/limits.hpp"
#include "runtime/base/text.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/pipeline/failure.hpp"

namespace sluice::pipeline {

namespace {

// What an entry must still have room for when a record has been added: the state, which is never split from the records it stands for.
constexpr std::size_t kEntryRoom = entry::kEntryBytesMax - entry::kStateSectionBytesMax;
constexpr std::size_t kRouteErrorBytesMax = 1024;
constexpr std::size_t kGrownBytesMax = 1536ULL << 10;
constexpr std::size_t kGrownBytesPerTopic = 32ULL << 20;
// An entry holds either blocks or records. Where they meet, blocks that expand to less than this are not worth an append of their own.
constexpr std::size_t kOwnEntryBytesMin = 512ULL << 10;

std::size_t stored_bytes(const RecordView& record) {
  return round_up(entry::kMessageHeaderBytes + record.headers.encoded().size() + (record.key ? record.key->size() : 0) +
                      (record.payload ? record.payload->size() : 0),
                  entry::kEntryAlignment);
}

bool is_truncated_letter(const Record& letter) {
  const auto decoded = decode_dead_letter(letter.view());
  return decoded && !decoded->cuts.empty();
}

plugin::Outcome truncation_refusal(const plugin::Outcome& why) {
  return refused(
      plugin::OutcomeClass::kFatal, "pipeline.message_too_large",
      fmt::format("a rejected message does not fit into a dead letter, so it was not acknowledged: {}", why.text),
      "Take the message from the broker and restart the source. To discard it, set failure.record = \"skip\" until it has passed.");
}

}  // namespace

void SourceBatch::add_output(const client::TopicName& topic, std::span<const client::PartitionRef> partitions,
                             client::Partitioner partitioner) {
  Output& output = outputs_.emplace_back();
  output.topic = topic;
  output.name = topic.topic;
  set_partitions(output, partitions, partitioner);
  configured_outputs_ = outputs_.size();
  configured_partitions_ = partitions_;
}

plugin::CallResult<std::uint32_t> SourceBatch::route(std::uint32_t output, std::string_view topic) {
  if (options_.defers_topics && !topic.contains('/')) {
    if (const auto index = find_route(output, topic)) return *index;
  }
  if (!topic.contains('/') || output >= configured_outputs_) return route_transformed(output, topic);
  return stop_routing(topic, metadata::validate(client::TopicName{outputs_[output].topic.stream, std::string(topic)}).error());
}

plugin::CallResult<std::uint32_t> SourceBatch::route_transformed(std::uint32_t output, std::string_view topic) {
  const auto index = open_route(output, topic);
  if (index) return *index;
  return stop_routing(topic, index.error());
}

std::unexpected<plugin::Outcome> SourceBatch::stop_routing(std::string_view topic, const Error& error) {
  polled_.stop = to_outcome(error);
  polled_.stop->text = clean_text(fmt::format("cannot route a record to topic '{}': {}", topic, polled_.stop->text), kRouteErrorBytesMax);
  return std::unexpected(*polled_.stop);
}

Result<std::uint32_t> SourceBatch::open_route(std::uint32_t output, std::string_view topic) {
  SLUICE_TRY(const std::uint32_t index, find_route(output, topic));
  SLUICE_CHECK(open_output(outputs_[index]));
  return index;
}

void SourceBatch::close_route(const client::TopicName& topic) {
  const auto output = std::ranges::find(outputs_, topic, &Output::topic);
  if (output == outputs_.end()) return;
  output->partitions = std::vector<Partition>();
  output->sticky = 0;
}

Result<std::uint32_t> SourceBatch::find_route(std::uint32_t output, std::string_view topic) {
  if (output >= configured_outputs_) return fail(sluice::Errc::kInvalidArgument, fmt::format("there is no [[streams]] entry {}", output));
  auto& routes = outputs_[output].routes;
  if (const auto known = routes.find(topic); known != routes.end()) return known->second;

  const std::size_t slash = topic.find('/');
  auto copy = output == 0 && options_.find_copy ? options_.find_copy(topic) : std::nullopt;
  if (slash != std::string_view::npos) copy = client::TopicName{std::string(topic.substr(0, slash)), std::string(topic.substr(slash + 1))};
  const client::TopicName name = copy.value_or(client::TopicName{outputs_[output].topic.stream, std::string(topic)});
  const auto index = static_cast<std::uint32_t>(std::ranges::find(outputs_, name, &Output::topic) - outputs_.begin());
  if (index == outputs_.size()) {
    SLUICE_CHECK(metadata::validate(name));
    if (name.stream == kDeadLetterStream) return fail(sluice::Errc::kInvalidArgument, "the stream is reserved for dead letters");
    if (index >= kSourceTopicsMax)
      return fail(sluice::Errc::kInvalidArgument, fmt::format("a source may write to at most {} topics", kSourceTopicsMax));
    Output& added = outputs_.emplace_back();
    added.topic = name;
    added.name = topic;
    added.configured = output;
  }
  routes.emplace(topic, index);
  return index;
}

Result<void> SourceBatch::open_output(Output& output) {
  if (!output.partitions.empty()) return {};
  SLUICE_TRY(const client::TopicInfo opened, options_.open_topic(output.topic, output.configured));
  std::vector<client::PartitionRef> partitions(opened.partitions.size());
  std::ranges::transform(opened.partitions, partitions.begin(), &client::PartitionInfo::ref);
  set_partitions(output, partitions, opened.options.partitioner);
  return {};
}

// If a deferred topic cannot be opened, append() reports that.
bool SourceBatch::has_partition(std::uint32_t output, PartitionIndex partition) {
  if (output >= outputs_.size()) return false;
  return partition.value() == 0 || !open_output(outputs_[output]) || partition.value() < outputs_[output].partitions.size();
}

void SourceBatch::set_partitions(Output& output, std::span<const client::PartitionRef> partitions, client::Partitioner partitioner) {
  SLUICE_ASSERT(!partitions.empty(), "output {} without a partition", client::to_string(output.topic));
  output.layout = {narrow<std::uint32_t>(partitions.size()), partitioner};
  for (const client::PartitionRef& ref : partitions) output.partitions.push_back({ref, partitions_++, {}, 0});
}

PolledRecords SourceBatch::take() {
  const auto move_out = [this](Partition& partition) {
    polled_.parts.push_back({partition.ref, partition.place, std::exchange(partition.batch, {})});
  };
  // The state goes with the last part, and is recovered only from the configured outputs.
  const auto configured =
      std::partition(used_.begin(), used_.end(), [this](const Partition* used) { return used->place >= configured_partitions_; });
  for (Partition* partition : used_) move_out(*partition);
  if (configured == used_.end()) move_out(outputs_.front().partitions[outputs_.front().sticky]);
  if (!used_.empty()) {
    for (Output& output : outputs_) output.sticky = (output.sticky + 1) % std::max<std::size_t>(output.partitions.size(), 1);
  }
  used_.clear();
  dead_letter_bytes_ = 0;
  return std::exchange(polled_, {});
}

plugin::AppendAnswer SourceBatch::append(const RecordView& record, std::uint32_t output, std::optional<PartitionIndex> partition) {
  if (output >= outputs_.size()) return plugin::AppendAnswer::kInvalid;
  Output& to = outputs_[output];
  if (to.partitions.empty()) {
    if (const auto opened = open_output(to); !opened) {
      std::ignore = stop_routing(to.name, opened.error());
      return plugin::AppendAnswer::kFull;
    }
  }
  std::size_t index = to.sticky;
  if (partition) {
    index = partition->value();
    if (index >= to.partitions.size()) return plugin::AppendAnswer::kInvalid;
  } else if (to.partitions.size() > 1 && changes::has_topic_position(record)) {
    // A repeat must reach the partition of the original, so events without a key do not take turns.
    index = record.key ? to.layout.partition_of(*record.key) : 0;
    if (const auto headers = changes::with_partition_position(record.headers, index, to.partitions.size())) {
      RecordView marked = record;
      marked.headers = headers->view();
      return append(marked, output, PartitionIndex(narrow<std::uint32_t>(index)));
    }
  } else if (record.key && to.partitions.size() > 1) {
    index = to.layout.partition_of(*record.key);
  }
  Partition& target = to.partitions[index];
  const bool first = target.batch.count() == 0;
  if (target.batch.has_blocks() && target.batch.expanded_bytes() >= kOwnEntryBytesMin) return plugin::AppendAnswer::kFull;
  if (!first && target.batch.size_bytes() + stored_bytes(record) > kEntryRoom) return plugin::AppendAnswer::kFull;
  if (target.batch.count() >= ungrown_records_ &&
      target.batch.size_bytes() + stored_bytes(record) > std::min(kGrownBytesMax, kGrownBytesPerTopic / to.partitions.size())) {
    return plugin::AppendAnswer::kFull;
  }
  if (first) target.batch.reserve(target.size_bytes + (target.size_bytes / 16));
  Result<void> added;
  if (record.id == U128{}) {
    RecordView named = record;
    named.id = next_id();
    added = target.batch.add(named);
  } else {
    added = target.batch.add(record);
  }
  if (!added) {
    plugin::Outcome why;
    why.outcome_class = plugin::OutcomeClass::kPermanent;
    why.scope = plugin::Scope::kRecord;
    why.code = added.error().code();
    why.text = added.error().message();
    return refuse(record, output, why);
  }
  if (first) used_.push_back(&target);
  target.size_bytes = target.batch.size_bytes();
  ++polled_.records;
  if (!record.payload && options_.on_table_gone && output >= configured_outputs_) {
    if (const auto table = changes::table_mention(record); table && table->is_gone) options_.on_table_gone(to.topic);
  }
  return plugin::AppendAnswer::kOk;
}

std::optional<plugin::AppendAnswer> SourceBatch::append_block(const blocks::Block& block, std::uint32_t output,
                                                              std::optional<PartitionIndex> partition) {
  const PartitionIndex index = partition.value_or(PartitionIndex(0));
  if (!has_partition(output, index)) return plugin::AppendAnswer::kInvalid;
  if (outputs_[output].partitions.empty() || (!partition && outputs_[output].partitions.size() > 1)) return std::nullopt;
  // Only the record path keeps a producer from routing with this header.
  for (const blocks::Block& part : block.parts()) {
    if (std::ranges::count(part.shape().headers, SLUICE_KAFKA_TOPIC_HEADER, &blocks::HeaderPattern::name) > 0) return std::nullopt;
  }
  Partition& target = outputs_[output].partitions[index.value()];
  const bool first = target.batch.count() == 0;
  if (target.batch.has_blocks()) {
    if (target.batch.size_bytes() + block.bytes().size() > kGrownBytesMax) return plugin::AppendAnswer::kFull;
  } else if (block.rows() < blocks::kUsefulRowsMin || (!first && block.expanded_bytes() < kOwnEntryBytesMin)) {
    return std::nullopt;
  }
  if (!target.batch.add_block(block, {last_id_.low + 1, last_id_.high}))
    return first ? std::nullopt : std::optional(plugin::AppendAnswer::kFull);
  if (first) used_.push_back(&target);
  last_id_.low += block.rows();
  polled_.records += block.rows();
  return plugin::AppendAnswer::kOk;
}

plugin::AppendAnswer SourceBatch::refuse(const RecordView& record, std::uint32_t output, const plugin::Outcome& why) {
  if (output >= outputs_.size()) return plugin::AppendAnswer::kInvalid;
  switch (options_.refused) {
    case config::Disposition::kSkip:
      ++polled_.skipped;
      return plugin::AppendAnswer::kOk;
    case config::Disposition::kStop:
      if (!polled_.stop) polled_.stop = why;
      return plugin::AppendAnswer::kFull;
    case config::Disposition::kDeadLetter:
      break;
  }
  if (!polled_.dead_letters.empty() && dead_letter_bytes_ >= entry::kRecordBytesMax) return plugin::AppendAnswer::kFull;
  DeadLetterReason reason = make_reason(why);
  reason.connector = options_.connector;
  reason.plugin_version = options_.plugin_version;
  reason.failed_at = system_clock().wall();
  reason.from_sink = false;
  reason.source.cluster_id = options_.cluster_id;
  reason.source.topic = outputs_[output].topic;
  polled_.dead_letters.push_back(encode_dead_letter(record, reason));
  if (options_.stops_at_truncation && is_truncated_letter(polled_.dead_letters.back())) {
    polled_.dead_letters.pop_back();
    if (!polled_.stop) polled_.stop = truncation_refusal(why);
    return plugin::AppendAnswer::kFull;
  }
  const RecordView stored = polled_.dead_letters.back().view();
  dead_letter_bytes_ += stored_bytes(stored);
  return plugin::AppendAnswer::kOk;
}

}  // namespace sluice::pipeline
