// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/source_retry.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <span>
#include <utility>

#include <fmt/format.h>

#include "core/base/checksum.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/config/transform_config.hpp"
#include "runtime/pipeline/dead_letters/retry_writer.hpp"
#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/source/sink_reservations.hpp"
#include "runtime/pipeline/source/source_batch.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::size_t kRetryProblemsMax = 10;

class SourceRetry {
 public:
  SourceRetry(const store::Store& store, const DesiredConnector& source, const RetryReaders& readers, const SourceRetryRequest& request,
              const client::TopicInfo& letters)
      : store_(store), source_(source), readers_(readers), request_(request), letters_(letters) {}

  Result<SourceRetryReport> run() {
    const client::PartitionInfo& partition = letters_.partitions.front();
    if (!source_.config.transforms_json.empty()) {
      SLUICE_TRY(chain_, config::make_chain(source_.config));
    }
    SLUICE_TRY(RetryWriter marks, RetryWriter::begin(store_, partition.ref, kRetriedSource, letters_.incarnation));
    SLUICE_TRY(const RetryProgress progress, read_retry_progress(store_, source_.config.key, letters_));
    if (request_.only && progress.replaced.contains(*request_.only)) leave(*request_.only, "it was edited; retry its replacement");
    settled_ = progress.settled();
    settled_.add(Offset(0), partition.first_offset);
    const Offset end = request_.only ? request_.only->next() : partition.stable_offset();
    for (Offset next = settled_.next_missing(request_.only.value_or(Offset(0))); next < end;) {
      if (request_.stop.stop_requested()) return fail(sluice::Errc::kCancelled, "the retry was cancelled; run it again to continue");
      SLUICE_TRY(const auto read, store_.reader.read(partition.ref, {.from = next}));
      if (read.next <= next) return fail(sluice::Errc::kTimeout, "cannot read the dead letters; run the retry again");
      const std::uint64_t taken_before = report_.taken;
      for (const client::LogRecord& stored : read.records) {
        settled_.add(std::exchange(next, stored.offset.next()), stored.offset);  // offsets without a record
        if (stored.offset < end && !settled_.contains(stored.offset)) SLUICE_CHECK(retry(stored));
      }
      settled_.add(next, read.next);
      SLUICE_CHECK(append_outputs());
      if (report_.taken > taken_before) SLUICE_CHECK(marks.commit(settled_));
      next = settled_.next_missing(read.next);
    }
    return report_;
  }

 private:
  struct Target {
    client::TopicInfo topic;
    RetryOrder order;
    std::map<client::PartitionRef, RetryWriter> writers{};
    std::vector<std::pair<Offset, RetryOrder::Row>> pending_rows{};
  };
  struct Placed {
    Target* target;
    RetryWriter* writer;
    RecordView record;
    std::optional<RetryOrder::Row> row;
  };

  void leave(Offset offset, std::string_view why) {
    ++report_.left;
    const bool is_new = std::ranges::count(report_.problems, why, &SourceRetryReport::Problem::text) == 0;
    if (is_new && report_.problems.size() < kRetryProblemsMax) report_.problems.push_back({offset, std::string(why)});
  }

  Result<void> retry(const client::LogRecord& stored) {
    const auto letter = decode_dead_letter(stored.record);
    std::string problem = letter ? std::string(why_not_retriable(*letter)) : std::string(letter.error().message());
    if (letter && problem.empty()) {
      SLUICE_TRY(const RecordOutputs outputs, run_transforms(*letter));
      SLUICE_TRY(problem, outputs.failure ? Result<std::string>(outputs.failure->text) : add_outputs(stored.offset, *letter, outputs));
    }
    if (problem.empty()) {
      settled_.add(stored.offset, stored.offset.next());
      ++report_.taken;
    } else {
      leave(stored.offset, problem);
    }
    return {};
  }

  Result<RecordOutputs> run_transforms(const DeadLetter& letter) {
    const client::TopicName& topic = letter.reason.source.topic;
    RecordOutputs outputs;
    bool is_unavailable = false;
    const auto receive = [&](std::size_t, const transform::Transformed& result) {
      is_unavailable = result.failure && result.failure->error.kind() == ErrorKind::kRetry;
      outputs = check_outputs(result, topic.topic, source_.config);
    };
    // A record without a time of its own keeps that of its arrival.
    RecordView record = letter.record;
    if (record.origin_timestamp == TimestampUs()) record.origin_timestamp = letter.reason.failed_at;
    if (chain_) {
      chain_->run({&record, 1}, {.topic = topic.topic, .stream = topic.stream, .scope = std::nullopt}, receive);
    } else {
      const transform::Output unchanged{record, topic.topic};
      receive(0, {.outputs = {&unchanged, 1}});
    }
    if (is_unavailable) return fail(sluice::Errc::kTimeout, outputs.failure->text);
    return outputs;
  }

  // Adds all outputs of a dead letter to their writers, or returns why it adds none.
  Result<std::string> add_outputs(Offset offset, const DeadLetter& letter, const RecordOutputs& outputs) {
    if (pending_bytes_ + outputs.bytes > kTransformedBytesMax) SLUICE_CHECK(append_outputs());
    std::vector<Placed> placed;
    for (const RecordOutputs::Part& part : outputs.parts) {
      client::TopicName name = letter.reason.source.topic;
      if (part.topic) name = client::parse_topic_name(*part.topic).value_or(client::TopicName{name.stream, *part.topic});
      if (name.stream == kDeadLetterStream) return "its route leads to the stream that is reserved for dead letters";
      if (targets_.size() >= kSourceTopicsMax && !targets_.contains(name))
        return fmt::format("a source may write to at most {} topics", kSourceTopicsMax);
      const RecordView record = part.record.view();
      SLUICE_TRY(Target* const target, open_target(name));
      SLUICE_TRY(RetryWriter* const writer, open_writer(*target, record));
      if (writer->stored().contains(offset)) continue;  // by an interrupted retry
      const auto row = request_.force ? std::nullopt : target->order.row_of(record, letter);
      SLUICE_TRY(const bool is_outdated, row ? target->order.is_outdated(*row) : Result<bool>(false));
      if (is_outdated) return "it could overwrite a newer record with the same key; to deliver it anyway, retry with --force";
      placed.push_back({target, writer, record, row});
    }
    for (const Placed& output : placed) {
      SLUICE_CHECK(output.writer->add(output.record));
      if (!output.row) continue;
      output.target->order.retried(*output.row);
      output.target->pending_rows.emplace_back(offset, *output.row);
    }
    pending_bytes_ += outputs.bytes;
    return std::string();
  }

  Result<Target*> open_target(const client::TopicName& name) {
    if (const auto known = targets_.find(name); known != targets_.end()) return &known->second;
    const std::vector<config::StreamConfig>& streams = source_.config.streams;
    auto stream = std::ranges::find(streams, name, &config::StreamConfig::name);
    const bool is_routed = stream == streams.end();
    if (is_routed) stream = std::ranges::find_if(streams, [&](const config::StreamConfig& own) { return own.name.stream == name.stream; });
    SLUICE_TRY(const auto topic, find_or_create_topic(store_.topics, name, (stream == streams.end() ? streams.front() : *stream).topic));
    SLUICE_CHECK(reserve_for_sinks(store_, topic, readers_.sinks));
    if (is_routed) {
      // The registration marks the topic as the source's. One under its plain key would fence the running source.
      const store::BeginSource owner{partition::source_name(source_.config.key, "~retry"), source_.placement};
      SLUICE_CHECK(store_.states.begin_source(topic.partitions.front().ref, owner));
    }
    return &targets_.emplace(name, Target{topic, RetryOrder(store_, topic, readers_, request_.stop)}).first->second;
  }

  // A repeated retry must choose the same partition, so records without a key do not take turns.
  Result<RetryWriter*> open_writer(Target& target, const RecordView& record) {
    const client::KeyLayout layout{static_cast<std::uint32_t>(target.topic.partitions.size()), target.topic.options.partitioner};
    const client::PartitionRef partition = target.topic.partitions[record.key ? layout.partition_of(*record.key) : 0].ref;
    if (!target.writers.contains(partition)) {
      const std::string name = fmt::format("{}_{:016x}", kRetriedSource, xxh3_64(as_bytes(source_.config.key)));
      SLUICE_TRY(RetryWriter writer, RetryWriter::begin(store_, partition, name, letters_.incarnation));
      target.writers.emplace(partition, std::move(writer));
    }
    return &target.writers.at(partition);
  }

  Result<void> append_outputs() {
    for (auto& [name, target] : targets_) {
      for (auto& [partition, writer] : target.writers) {
        if (!writer.has_records()) continue;
        SLUICE_TRY(const auto appended, writer.commit(settled_));
        target.order.appended(partition, appended);
      }
      // The source keeps running, and may have written a row between its check and this append.
      SLUICE_CHECK(target.order.catch_up());
      for (const auto& [offset, row] : std::exchange(target.pending_rows, {})) {
        if (target.order.has_newer_in_topic(row)) report_race(offset);
      }
    }
    pending_bytes_ = 0;
    return {};
  }

  void report_race(Offset offset) {
    constexpr const char* kText = "it was delivered while a newer record arrived, and may have overwritten it; check that row";
    logging::Logger(source_.config.key).warn("dead letter {}: {}", offset, kText);
    if (report_.problems.size() < 2 * kRetryProblemsMax) report_.problems.push_back({offset, kText});
  }

  const store::Store& store_;
  const DesiredConnector& source_;
  const RetryReaders& readers_;
  const SourceRetryRequest& request_;
  const client::TopicInfo& letters_;
  std::unique_ptr<transform::Chain> chain_;  // null without transforms
  std::map<client::TopicName, Target> targets_;
  RetriedOffsets settled_;  // includes the dead letters whose outputs are pending
  std::uint64_t pending_bytes_ = 0;
  SourceRetryReport report_;
};

}  // namespace

std::string_view why_not_retriable(const DeadLetter& letter) {
  if (letter.reason.from_sink) return "it belongs to a sink that had this key";
  if (!letter.cuts.empty()) return "it was truncated and is not the whole record; have the origin send it again";
  if (letter.reason.code != "pipeline.transform_failed")
    return "the source itself rejected it, so it may not be a whole record; have the origin send it again";
  if (changes::is_captured(letter.record) || changes::table_mention(letter.record))
    return "it is a change event, which must not follow newer ones; `sluice why` shows how to repair its table";
  return {};
}

Result<SourceRetryReport> retry_source_dead_letters(const store::Store& store, const DesiredConnector& source, const RetryReaders& readers,
                                                    const SourceRetryRequest& request) {
  const auto letters = store.topics.describe_topic(dead_letter_topic(source.config.key));
  if (!letters && !letters.error().is(client::Errc::kTopicNotFound)) return fail(letters.error());
  const client::PartitionInfo partition = letters ? letters->partitions.front() : client::PartitionInfo();
  if (partition.refused) return fail(*partition.refused);
  if (request.only && (*request.only < partition.first_offset || *request.only >= partition.next_offset))
    return fail(sluice::Errc::kNotFound, fmt::format("{} has no dead letter at offset {}", source.config.key, *request.only));
  if (!letters || partition.first_offset == partition.next_offset) return SourceRetryReport();
  return SourceRetry(store, source, readers, request, *letters).run();
}

}  // namespace sluice::pipeline
