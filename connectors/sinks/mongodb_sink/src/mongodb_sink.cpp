// SPDX-License-Identifier: Apache-2.0
#include "mongodb_sink.hpp"

#include <algorithm>
#include <bit>

#include "bson_record.hpp"
#include "connectors/lib/cdc/described_payload.hpp"

namespace sluice::mongodb_sink {

void MongodbSink::open() {
  check_connectivity(context_, settings_.connect.policy(), [this] { collections_.check(client_.emplace(settings_, context_)); });
  if (settings_.mode != Mode::kCdc) return;
  client_.reset();  // the target has its own
  const mirror::MirrorOptions options{.record_error = "mongodb.record",
                                      .apply_truncates = settings_.apply_truncates,
                                      .follow_migrations = settings_.follow_migrations,
                                      .rename_tables = settings_.follow_migrations,
                                      .merges_untracked = settings_.collection_template().is_constant(),
                                      .applies_late_retries = true,
                                      .native_types = settings_.native_types};
  mirror_.emplace(target_, options, context_);
}

std::string MongodbSink::act_detached(const Config& settings, Context& context, const ActionRequest& request) {
  if (settings.mode != Mode::kCdc) throw RecordError("mongodb.record", "only a sink in cdc mode mirrors tables");
  CollectionTarget target(settings, context);
  return mirror::verify_action(target, context, request, /*shared=*/!settings.apply_truncates);
}

void MongodbSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) {
  for (const Assignment& part : parts) collections_.reserve(part.topic());
  if (!mirror_) return;
  mirror_->assign(parts);
  mirror_->start_maintenance();
}

void MongodbSink::revoke(std::span<const Assignment> parts) {
  if (mirror_) mirror_->revoke(parts);
}

void MongodbSink::write(const Batch& batch, WriteResult& result) {
  if (mirror_) return mirror_->write(batch, result);
  context_.throw_if_cancelled();
  BulkWriter writer(*client_, result, collections_.depends_on_record());
  write_records(batch, writer);
}

void MongodbSink::write_records(const Batch& batch, BulkWriter& writer) {
  // The collection may have been created again as another kind.
  if (after_rejection_) collections_.clear();
  // The records after a rejected one are encoded again. Chunks that double keep that work linear if many are bad.
  constexpr std::uint32_t kFirstChunk = 128;
  const bool start_small = std::exchange(after_rejection_, true);
  try {
    for (std::uint32_t i = 0; i < batch.size(); ++i) {
      add_record(batch, batch[i], writer);
      writer.begin_record(i + 1);
      if (start_small && i >= kFirstChunk && std::has_single_bit(i)) writer.flush();
    }
  } catch (const OutcomeError& error) {
    // The SDK blames the first record that is not delivered.
    if (error.outcome().scope == OutcomeScope::kRecord) writer.flush();
    throw;
  }
  writer.flush();
  after_rejection_ = false;
}

Document MongodbSink::document_id(const Batch& batch, const Record& record, JsonValue own_id) {
  if (settings_.mode == Mode::kUpsert && record.has_key()) {
    if (!record.key_or_empty().starts_with('{')) return single("_id", record.key_or_empty());
    std::vector<JsonValue> fields;
    for (const JsonValue field : key_.parse(record.key_or_empty())) fields.push_back(field);
    return id_of(fields);
  }
  if (own_id.is_null()) reject_record("the field _id is null");
  if (own_id.exists()) return single("_id", own_id);
  if (settings_.mode == Mode::kUpsert) {
    const TableSchema* const table = record.is_tombstone() ? nullptr : schemas_.read(record);
    if (table == nullptr || std::ranges::any_of(table->columns, &TableColumn::key))
      reject_record("an upsert needs a record key or the field _id");
  }
  return single("_id", dedup_key(batch, record));
}

Document MongodbSink::document_of(const Batch& batch, const Record& record, const Collection& collection) {
  const JsonValue object = payload_.parse(record.payload_or_empty());
  if (object.kind() != JsonKind::kObject) reject_record("the payload is not a JSON object");
  Document document = document_id(batch, record, object["_id"]);
  check_fields(document, object);
  const TableSchema* const table = settings_.native_types ? schemas_.read_closest(record) : nullptr;
  if (table != nullptr && !cdc::is_envelope(object, *table) && collections_.has_native_types(*client_, collection.name)) {
    rows_.add_fields(document, object, *table, collection);
    return document;
  }
  const DatePaths dates(collection.date_fields);
  for (const JsonValue field : object) {
    if (field.key() != "_id") document.add(field.key(), field, dates.below(field.key()));
  }
  return document;
}

void MongodbSink::add_record(const Batch& batch, const Record& record, BulkWriter& writer) {
  const std::string_view topic = batch.origin_of(record).topic;
  if (settings_.collection.empty() && !settings_.is_target_name(topic)) {
    throw ConfigError("/collection", "topic " + std::string(topic) + " cannot be a collection name", "Set `collection`.");
  }
  const Collection& collection = collections_.find(*client_, collections_.name_for(*client_, batch, record, topic));
  if (settings_.mode == Mode::kBson) return add_bson_record(settings_.bson, batch, record, collection, writer);
  const Action action = settings_.mode == Mode::kInsert ? Action::kInsert : Action::kReplace;
  if (record.is_tombstone()) {
    if (settings_.mode == Mode::kInsert) reject_record("a tombstone cannot be inserted");
    writer.add(collection, Action::kDelete, document_id(batch, record, {}));
  } else if (settings_.payload_field.empty()) {
    writer.add(collection, action, document_of(batch, record, collection));
  } else {
    Document document = document_id(batch, record, {});
    document.add(settings_.payload_field, record.payload_or_empty());
    writer.add(collection, action, std::move(document));
  }
}

}  // namespace sluice::mongodb_sink
