// SPDX-License-Identifier: Apache-2.0
#include "mongodb_sink.hpp"

#include <algorithm>
#include <bit>

#include "bson_record.hpp"
#include "connectors/lib/cdc/described_payload.hpp"
#include "connectors/lib/upserts/hidden_key.hpp"
#include "definitions.hpp"

namespace sluice::mongodb_sink {
namespace {

// False if the field `_id` is an ordinary column, which has the key's value only by chance.
bool is_own_id_the_key(const DescribedRows::Row& row, const Document& id) {
  const JsonValue own_id = row.fields["_id"];
  if (!can_be_id(own_id) || !bson_equal(single("_id", own_id).get(), id.get())) return false;
  const TableColumn* const column = row.table == nullptr ? nullptr : row.table->find("_id");
  return column == nullptr || column->key || std::ranges::none_of(row.table->columns, &TableColumn::key);
}

}  // namespace

void MongodbSink::open() {
  collections_.check(client_.emplace(settings_, context_));
  if (settings_.mode != Mode::kCdc) return;
  client_.reset();  // the target has its own
  const mirror::MirrorOptions options =
      settings_.mirror_options({.record_error = "mongodb.record", .merges_untracked = settings_.collection_template().is_constant()});
  mirror_.emplace(target_, options, context_);
}

std::string MongodbSink::act_detached(const Config& settings, Context& context, const ActionRequest& request) {
  if (settings.mode != Mode::kCdc) throw RecordError("mongodb.record", "only a sink in cdc mode mirrors tables");
  if (request.name == mongodb::kDefinitions.name) return apply_definitions(settings, context, request);
  CollectionTarget collections(settings, context);
  documents::RenamingTarget target(collections, stored_field_name, "mongodb.record");
  return mirror::verify_action(target, context, request, /*shared=*/!settings.apply_truncates);
}

void MongodbSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) {
  topics_.assign(parts);
  if (!mirror_) return order_.assign(parts);
  collection_target_.waiting().expect_changes();
  mirror_->assign(parts);
  mirror_->start_maintenance();
}

void MongodbSink::revoke(std::span<const Assignment> parts) {
  topics_.revoke(parts);
  if (mirror_) mirror_->revoke(parts);
}

void MongodbSink::write(const Batch& batch, WriteResult& result) {
  if (mirror_) {
    collection_target_.waiting().begin_batch(batch[0].origin_timestamp_us());
    mirror_->write(batch, result);
    return collection_target_.waiting().end_batch();
  }
  context_.throw_if_cancelled();
  collections_.begin_batch();
  BulkWriter writer(*client_, result, order_, collections_.depends_on_record());
  order_.run(batch, [&] {
    try {
      write_records(batch, writer);
    } catch (const OutcomeError& error) {
      if (error.outcome().scope == OutcomeScope::kRecord)
        order_.settle(result.accepted() + 1, [](std::uint32_t /*index*/) { return true; });
      throw;
    }
  });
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

std::optional<Document> MongodbSink::read_key(const Record& record) {
  key_fields_.clear();
  if (settings_.mode == Mode::kUpsert) upserts::reject_hidden_key(record);
  if (settings_.mode != Mode::kUpsert || !record.has_key()) return std::nullopt;
  if (!record.key_or_empty().starts_with('{')) return single("_id", record.key_or_empty());
  for (const JsonValue field : key_.parse(record.key_or_empty())) key_fields_.push_back({.name = field.key(), .value = field});
  return IdForm().id_of(key_fields_);
}

DescribedRows::Row MongodbSink::read_row(const Record& record, const Collection& collection) {
  if (record.is_tombstone() || !settings_.payload_field.empty()) return {};
  DescribedRows::Row row{.fields = payload_.parse(record.payload_or_empty())};
  if (row.fields.kind() != JsonKind::kObject) reject_record("the payload is not a JSON object");
  check_names(row.fields);
  if (settings_.native_types || settings_.infer_types) row.table = schemas_.read_closest(record);
  if (row.table != nullptr && cdc::is_envelope(row.fields, *row.table)) row.table = nullptr;
  row.has_native_types = settings_.native_types && row.table != nullptr && collections_.has_native_types(*client_, collection.name);
  if (settings_.infer_types) row.inferred = collections_.infer(*client_, collection.name, row.table, row.fields);
  return row;
}

Document MongodbSink::position_id(const Batch& batch, const Record& record, const Collection& collection) {
  if (settings_.mode == Mode::kUpsert && (record.is_tombstone() || !keyless_.admit(schemas_.read(record), collection.name)))
    throw RecordError("mongodb.record", "an upsert needs a record key or the field _id", {.hint = kKeyHint});
  return single("_id", dedup_key(batch, record));
}

void MongodbSink::add_record(const Batch& batch, const Record& record, BulkWriter& writer) {
  const std::string_view topic = batch.origin_of(record).topic;
  if (settings_.collection.empty() && !settings_.is_target_name(topic)) {
    throw ConfigError("/collection", "topic " + std::string(topic) + " cannot be a collection name", "Set `collection`.");
  }
  const Collection& collection = collections_.find(*client_, collections_.name_for(*client_, batch, record, topic));
  if (settings_.mode == Mode::kBson) return add_bson_record(settings_.bson, batch, record, collection, writer);
  if (record.is_tombstone() && settings_.mode == Mode::kInsert) reject_record("a tombstone cannot be inserted");
  std::optional<Document> id = read_key(record);
  if (id && !writer.admit(collection, *id)) return;
  DescribedRows::Row row = read_row(record, collection);
  if (id) {
    row.is_id_the_key = is_own_id_the_key(row, *id);
  } else if (can_be_id(row.fields["_id"])) {
    row.is_id_the_key = true;
    id = single("_id", row.fields["_id"]);
    if (!writer.admit(collection, *id)) return;
  } else {
    id = position_id(batch, record, collection);
  }
  if (!key_fields_.empty()) {
    const std::span<const TableColumn> columns = row.table != nullptr ? row.table->columns : std::span<const TableColumn>();
    const IdForm& form = collections_.id_form(*client_, collection.name, columns, /*deletes=*/record.is_tombstone());
    if (form.is_native()) id = form.id_of(key_fields_, columns);
  }
  if (record.is_tombstone()) return writer.add(collection, Action::kDelete, *std::move(id));
  settings_.payload_field.empty() ? rows_.add_fields(*id, row, collection) : id->add(settings_.payload_field, record.payload_or_empty());
  writer.add(collection, settings_.mode == Mode::kInsert ? Action::kInsert : Action::kReplace, *std::move(id));
}

}  // namespace sluice::mongodb_sink
