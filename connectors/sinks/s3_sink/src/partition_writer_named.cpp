// SPDX-License-Identifier: Apache-2.0
// How PartitionWriter adds records when `object_template` names the objects.
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include <sluice/record_json.hpp>

#include "partition_writer.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kNamedKeyBytesMax = 1024;
constexpr std::size_t kNamedLevelBytesMax = 255;

bool is_same_schema(const ConnectSchemaPtr& one, const ConnectSchemaPtr& other) {
  return one == other || one->text() == other->text();
}

}  // namespace

std::string PartitionWriter::named_key(const std::string& stem, std::uint64_t offset) const {
  // A retried dead letter has its original stem, but an offset of the dead-letter topic.
  return fmt::format("{}{:0{}}{}{}", stem, offset, settings_.offset_digits, named_->is_retry ? '-' + stem_ : "", named_->keys.ending());
}

void PartitionWriter::read_named(const Batch& batch, const Record& record, NamedEntry& entry) {
  entry.text = record.payload_or_empty();
  if (settings_.format == SinkFormat::kNdjson) {
    entry.own_text.clear();
    if (settings_.record_envelope) {
      append_record_json(batch, record, settings_.nested_payload, entry.own_text);
    } else {
      append_event_json(batch, record, entry.own_text);
    }
    entry.text = entry.own_text;
  }
  const bool has_envelope = settings_.envelope == Envelope::kConnect && !record.is_tombstone();
  if (has_envelope) entry.text = open_connect_document(entry.text, named_->last_schema);
  entry.schema = has_envelope ? named_->last_schema : nullptr;
  entry.skipped = settings_.format != SinkFormat::kNdjson && (record.is_tombstone() || (has_envelope && entry.text == "null"));
  if (entry.skipped && !settings_.skips_tombstones())
    throw RecordError("s3.tombstone", "a record without a value cannot be written", {.hint = "set skip_tombstones = true"});
  if (entry.skipped) return;
  if (settings_.format == SinkFormat::kAvro) entry.avro = AvroDatum::of(record);
  const Batch::Location from = batch.origin_of(record);
  if (!record.headers().empty() && kafka_topic_of(batch, record) != kafka_name(from.stream, from.topic)) {
    throw RecordError("record.invalid_name", "a router renamed the topic, so two topics could get the same object keys",
                      {.hint = "remove the router, or use path_template"});
  }
  const bool needs_json = named_->keys.uses_fields() || settings_.path_time == PathTime::kField || settings_.format == SinkFormat::kParquet;
  entry.json =
      needs_json && !record.is_tombstone() ? entry.document.parse(has_envelope ? entry.text : record.payload_or_empty()) : JsonValue();
  entry.time_ms = named_->clock.time_of(record, entry.json, context_);
  named_->keys.render_stem({from, named_->clock.local_step(entry.time_ms), &record}, entry.json, entry.target.directory);
  entry.skipped = is_written(entry.target.directory, record.offset());
}

bool PartitionWriter::can_project(const ConnectSchema& from, const ConnectSchema& to) const {
  if (settings_.format == SinkFormat::kAvro) return false;  // the record is encoded already
  if (settings_.schema_changes == SchemaChanges::kSplit || !from.version() || !to.version()) return false;
  return (settings_.schema_changes == SchemaChanges::kBackward ? from.version() <= to.version() : from.version() >= to.version()) &&
         from.fits(to);
}

bool PartitionWriter::has_space_for_named(std::size_t count) const {
  std::set<std::string_view> added;
  for (std::size_t i = 0; i < count && !objects_.empty(); ++i) {
    const NamedEntry& entry = named_->entries[i];
    if (entry.skipped) continue;
    if (settings_.rotate_interval.count() > 0 && entry.time_ms - named_->first_time_ms >= settings_.rotate_interval.count()) return false;
    const auto found = objects_.find(entry.target);
    if (found == objects_.end()) {
      added.insert(entry.target.directory);
    } else if (!is_same_schema(entry.schema, found->second.schema) && !can_project(*entry.schema, *found->second.schema)) {
      return false;
    }
  }
  // A replay gets other stems from the wall clock, so recovery could not tell which records a partly complete upload has written.
  return added.empty() || objects_.size() + added.size() <= (settings_.path_time == PathTime::kWall ? 1 : settings_.max_open_objects);
}

void PartitionWriter::check_named_key(const std::string& key) {
  const auto is_too_long = [](std::string_view level) { return level.size() > kNamedLevelBytesMax; };
  if (key.size() > kNamedKeyBytesMax || std::ranges::any_of(path_levels(key), is_too_long)) {
    throw RecordError("record.invalid_name",
                      fmt::format("the record's object key has {} bytes; the limits are 255 for one level and 1024 in all", key.size()));
  }
  if (key.starts_with(settings_.state_directory()))
    throw RecordError("record.invalid_name", "the record's object key " + key + " is inside state_prefix");
  if (named_->keys.uses_fields()) store_.check_directory(directory_of_key(key));
}

void PartitionWriter::prepare_named(NamedEntry& entry, std::uint64_t offset) {
  if (const auto found = objects_.find(entry.target); found == objects_.end()) {
    const std::string key = named_key(entry.target.directory, offset);
    check_named_key(key);
    named_->existing.load(entry.target.directory, key);
  } else if (!is_same_schema(entry.schema, found->second.schema)) {
    entry.text = entry.own_text = found->second.schema->project(entry.document.parse(entry.text));
    entry.schema = found->second.schema;
    entry.json = entry.document.parse(entry.text);
  }
  if (settings_.format != SinkFormat::kParquet) return;
  if (named_->converter.convert(entry.schema->columns(), entry.json, entry.row) != entry.schema->columns())
    throw RecordError("parquet.invalid_fields", "the payload has a field that its Connect schema lacks");
}

void PartitionWriter::add_named(const NamedEntry& entry, std::uint64_t offset) {
  static const parquet::FileLayout kWholeRows;
  const bool is_avro = settings_.format == SinkFormat::kAvro;
  const auto exists = [&](const auto& record) { return named_->existing.consume(entry.target.directory, record, offset); };
  if (!objects_.contains(entry.target) && (is_avro ? exists(entry.avro) : exists(entry.text))) {
    closed_ = closed_ || (objects_.empty() && named_->existing.empty());  // commits the offsets at the end of the object
    return;
  }
  if (objects_.empty()) named_->first_time_ms = entry.time_ms;
  const auto [found, is_new] = objects_.try_emplace(entry.target);
  OpenObject& object = found->second;
  if (is_new) {
    object.first = offset;
    object.schema = entry.schema;
  }
  if (is_avro) {
    if (is_new) object.avro.emplace(entry.avro.schema, settings_.avro_codec, object.body);
    object.avro->append(entry.avro.bytes, object.body);
    return count_record(object, offset, object.avro->uncompressed_bytes());
  }
  if (settings_.format == SinkFormat::kParquet) {
    if (is_new)
      object.file = std::make_unique<parquet::FileWriter>(settings_.parquet, kWholeRows, entry.schema->columns(), context_.stop());
    object.file->append(entry.row);
  } else {
    text_of(object, entry.target).append(entry.text);
  }
  count_record(object, offset, object.file ? object.file->uncompressed_bytes() : object.text->uncompressed_bytes());
}

void PartitionWriter::append_named(const Batch& batch, std::uint32_t first, std::uint32_t end) {
  const std::uint64_t offset = batch[first].offset();
  const std::size_t count = end - first;
  std::deque<NamedEntry>& entries = named_->entries;
  while (entries.size() < count) entries.emplace_back();
  while (entries.size() > count) entries.pop_back();
  if (closed_) upload();
  named_->is_retry = batch[first].is_redriven();
  ConnectSchemaPtr schema;
  for (std::uint32_t i = 0; i < count; ++i) {
    read_named(batch, batch[first + i], entries[i]);
    if (entries[i].skipped) continue;
    if (schema && !is_same_schema(schema, entries[i].schema))
      throw RecordError("s3.no_envelope", "the parts of a split record have different schemas");
    schema = entries[i].schema;
  }
  if (!has_space_for_named(count)) upload();
  for (NamedEntry& entry : entries) {
    if (!entry.skipped) prepare_named(entry, offset);
  }
  for (const NamedEntry& entry : entries) {
    if (!entry.skipped) add_named(entry, offset);
  }
}

}  // namespace sluice::s3
