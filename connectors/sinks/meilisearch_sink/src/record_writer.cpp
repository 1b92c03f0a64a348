// SPDX-License-Identifier: Apache-2.0
#include "record_writer.hpp"

#include <utility>
#include <vector>

#include <sluice/delivery/documents.hpp>

#include "documents.hpp"

namespace sluice::meilisearch_sink {

RecordWriter::RecordWriter(const Settings& settings, HttpApi& api, Context& context)
    : ChunkedSink(context, {.max_records = 10'000, .max_bytes = 8 * kMiB}),
      api_(api),
      tasks_(api, context),
      index_(settings.index_template()),
      has_index_per_topic_(settings.index.find("{topic}") != std::string::npos || settings.index.find("{plain_name}") != std::string::npos),
      configured_key_(settings.primary_key),
      wraps_payload_(!settings.payload_field.empty()),
      payload_(settings.payload_field, "payload_field") {}

void RecordWriter::push(const Batch& batch, std::span<const Record> records) {
  std::string index;
  index_.render({.location = batch.origin_of(records.front())}, index);
  if (!keys_.contains(index)) keys_.emplace(index, choose_key(index, records.front()));
  std::string documents;
  JsonWriter json(documents);
  json.begin_array();
  for (const Record& record : records) write_document(batch, record, index, json);
  json.end_array();
  if (upload_.index != index || upload_.documents != documents) {
    upload_ = {};
    Task task = tasks_.enqueue("POST", "/indexes/" + index + "/documents", documents, {{"primaryKey", keys_.at(index)}});
    upload_ = {.index = index, .documents = std::move(documents), .task = std::move(task)};
  }
  const auto failure = tasks_.await(upload_.task);
  upload_ = {};
  if (!failure) return;
  keys_.erase(index);  // another writer may have created the index
  throw OutcomeError(failure->outcome);
}

// Meilisearch's own guess fails if several fields end in "id", and merges records if the only one is not unique.
std::string RecordWriter::choose_key(const std::string& index, const Record& first) {
  if (const HttpResult& result = api_.send({.url = "/indexes/" + index}); result.status != 404) {
    const JsonResponse response(result, {});
    std::string stored(response.json()["primaryKey"].text());
    if (!stored.empty() && !configured_key_.empty() && stored != configured_key_) {
      throw ConfigError("/primary_key", "the index " + index + " has the primary key " + stored + ", not " + configured_key_,
                        "remove `primary_key`, or choose another `index`");
    }
    if (!stored.empty()) return stored;
  }
  if (!configured_key_.empty()) return configured_key_;
  const TableSchema* table = schemas_.read(first);
  if (table == nullptr || !has_index_per_topic_) return kOwnKey;
  const std::vector<std::string> key = key_names(table->columns);
  const bool is_valid_id = key.size() == 1 && (table->find(key[0])->type.kind == TypeKind::kUuid || fields_.read(first)[key[0]].as_int64());
  return is_valid_id ? key[0] : kOwnKey;
}

void RecordWriter::write_document(const Batch& batch, const Record& record, const std::string& index, JsonWriter& json) {
  const std::string& key = keys_.at(index);
  const JsonValue row = payload_.read(record);
  const TableSchema* table = schemas_.read(record);
  const std::vector<std::string> names = table != nullptr ? key_names(table->columns) : std::vector<std::string>();
  const std::string origin = table != nullptr ? std::string(batch.origin_of(record).topic) + '/' + table->name : "";
  if (!names.empty() && key != kOwnKey && configured_key_.empty() &&
      (!has_index_per_topic_ || names != std::vector{key} || owners_.try_emplace(index, origin).first->second != origin)) {
    throw ConfigError("/index", "the index " + index + " has the primary key " + key + ", so different rows could replace each other",
                      "set `primary_key` if " + key + " is unique across all rows that you send there, or choose a new `index`");
  }
  const std::string_view hidden = table != nullptr ? header_or_empty(record, "sluice.hidden_key") : "";
  if (!hidden.empty() && (key == hidden || (key == kOwnKey && names.empty())))
    throw RecordError("meilisearch.rejected", "a transform has hidden a field of the key; use the transform hash, or set `primary_key`");
  json.begin_object();
  if (!row[key].exists()) {
    const JsonValue fields = wraps_payload_ && (key != kOwnKey || !names.empty()) ? fields_.read(record) : row;
    if (fields[key].exists()) {
      json.key(key).value(fields[key]);
    } else if (key == kOwnKey) {
      json.key(key).string(names.empty() ? dedup_uuid(batch, record) : row_uuid(origin, fields, names));
    } else {
      throw RecordError("meilisearch.rejected", "the record lacks " + key + ", the primary key of the index");
    }
  }
  for (const JsonValue member : row) json.key(member.key()).raw(document_value(member, wraps_payload_ ? nullptr : table));
  json.end_object();
}

}  // namespace sluice::meilisearch_sink
