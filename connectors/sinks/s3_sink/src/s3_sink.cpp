// SPDX-License-Identifier: Apache-2.0
#include "s3_sink.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "connectors/lib/offsets/partition_list.hpp"
#include "file_check.hpp"
#include "object_export.hpp"
#include "staged_store.hpp"

namespace sluice::s3 {
namespace {

void remove_state_objects(ObjectStore& store, const std::string& directory, const offsets::PartitionList& partitions) {
  for (const std::string& key : store.list_table(directory)) {
    // The key has the topic, the partition and a hash. Only the content names the stream.
    const auto belongs_to = [&](const offsets::NamedPartition& each) {
      if (key.substr(0, key.rfind('-')) != directory + partition_label(each.topic, each.partition)) return false;
      const auto state = Announcement::decode(store.get(key).value_or(""));
      return !state || state->origin.empty() || state->origin.ends_with('/' + each.stream);
    };
    if (partitions.empty() || std::ranges::any_of(partitions, belongs_to)) store.remove(key);
  }
}

}  // namespace

S3Sink::S3Sink(Config settings, Context& context)
    : settings_(std::move(settings)),
      context_(context),
      store_(settings_.directory.empty() ? make_bucket_store(settings_, context) : make_directory_store(settings_, context)),
      rows_(settings_) {
  if (settings_.staged) store_ = std::make_unique<StagedStore>(settings_, context, std::move(store_));
}

std::string S3Sink::act_detached(const Config& settings, Context& context, const ActionRequest& request) {
  if (request.name == "check_export" || request.name == "finish_export") {
    if (!settings.exports()) throw RecordError("file.export", "the connector does not have the setting `export_key`");
    return request.name == "check_export" ? check_export(settings, context) : finish_export(settings, context, request.arguments);
  }
  const S3Sink sink(settings, context);
  if (request.name == "check_files") return check_files(settings, *sink.store_, context.connector_key());
  if (request.name == "forget_offsets") {
    if (!settings.names_objects()) throw ConfigError("/object_template", "only a sink with `object_template` can forget its offsets");
    const std::string states = settings.state_directory() + key_segment(context.connector_key()) + '/';
    remove_state_objects(*sink.store_, states, offsets::requested_partitions(request.arguments));
    return "{}";
  }
  if (auto* const staged = dynamic_cast<StagedStore*>(sink.store_.get()))
    request.name == "publish_files" ? staged->publish() : staged->discard();
  return "{}";
}

void S3Sink::open() {
  if (settings_.exports()) {
    export_.emplace(export_settings(settings_), context_);
  } else {
    store_->open();
  }
}

void S3Sink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> resume_next) {
  if (export_) return writers::TableExport::assign(resume_next);
  std::map<PartitionId, PartitionWriter> added;  // a failed call assigns nothing
  for (std::size_t i = 0; i < parts.size(); ++i) {
    resume_next[i] = added.try_emplace(id_of(parts[i]), settings_, *store_, rows_, context_, parts[i]).first->second.durable_next();
  }
  writers_.merge(added);
}

void S3Sink::write(const Batch& batch, WriteResult& result) {
  if (export_) return export_->write(batch, result);
  limit_memory();
  PartitionWriter& writer = writers_.at(id_of(batch));
  const std::uint64_t durable_before = writer.durable_next();
  while (result.accepted() < batch.size()) {
    PartitionWriter& original = settings_.mode == SinkMode::kUpsert ? take_turn(batch, batch[result.accepted()], writer) : writer;
    const std::uint64_t offset = batch[result.accepted()].offset();
    result.accept_until(writer.append(batch, result.accepted(), original));
    if (writer.has_ended_table()) writer.upload();
    if (writer.durable_next() != durable_before || durable_before == offset + 1) result.durable_until(writer.durable_next());
  }
}

bool S3Sink::takes_blocks() const {
  const std::string& path = settings_.path_template;
  const bool path_varies_by_row = path.find("{key}") != std::string::npos || path.find("{field.") != std::string::npos;
  return settings_.writes_tables() && settings_.mode != SinkMode::kUpsert && !settings_.names_objects() && !path_varies_by_row;
}

void S3Sink::write_blocks(const BlockBatch& batch, BlockResult& result) {
  if (export_) return export_->write_blocks(batch, result);
  PartitionWriter& writer = writers_.at(id_of(batch.first_records()));
  for (std::uint32_t i = 0; i < batch.size(); ++i) {
    limit_memory();
    if (!writer.append_block(batch, i, result)) return;
  }
}

// A retried dead letter changes the files of its original partition, so their uploads must not overlap.
PartitionWriter& S3Sink::take_turn(const Batch& batch, const Record& record, PartitionWriter& writer) {
  if (!record.is_redriven()) {
    if (retrying_ && writers_.contains(*retrying_)) writers_.at(*retrying_).upload();
    retrying_.reset();
    return writer;
  }
  const Batch::Location from = batch.origin_of(record);
  const auto original = writers_.find({std::string(from.stream), std::string(from.topic), from.partition});
  if (original == writers_.end()) {
    throw RecordError("s3.cannot_upsert",
                      fmt::format("this worker does not read partition {} of {}/{}", from.partition, from.stream, from.topic),
                      {.hint = "retry it while one daemon runs the sink, with workers = 1"});
  }
  original->second.upload();
  retrying_ = id_of(batch);
  return original->second;
}

void S3Sink::limit_memory() {
  const auto size_of = [](const auto& entry) { return entry.second.buffered_bytes(); };
  std::size_t total = 0;
  for (const auto& entry : writers_) total += size_of(entry);
  while (total > settings_.buffer_size.bytes) {
    PartitionWriter& largest = std::ranges::max_element(writers_, {}, size_of)->second;
    total -= largest.buffered_bytes();
    largest.upload();
  }
}

void S3Sink::flush(FlushResult& /*result*/) {
  for (auto& [id, writer] : writers_) writer.upload();
}

void S3Sink::revoke(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) writers_.erase(id_of(part));
}

void S3Sink::close() {
  if (export_) export_->close();
}

}  // namespace sluice::s3
