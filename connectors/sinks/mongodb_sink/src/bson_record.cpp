// SPDX-License-Identifier: Apache-2.0
#include "bson_record.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <functional>

#include <sluice/change/fingerprint.hpp>

#include "connectors/lib/upserts/hidden_key.hpp"

namespace sluice::mongodb_sink {
namespace {

// MongoDB stores at most 180 levels. The bound also protects the recursive functions here and in libbson.
constexpr int kBsonDepthMax = 180;

bool holds_fields(const bson_iter_t& field) {
  return bson_iter_type(&field) == BSON_TYPE_DOCUMENT || bson_iter_type(&field) == BSON_TYPE_ARRAY;
}

void check_bson(bson_iter_t& field, int depth) {
  if (depth > kBsonDepthMax) reject_record("the document is nested too deeply");
  while (bson_iter_next(&field)) {
    if (!holds_fields(field)) continue;
    bson_iter_t inner;
    if (!bson_iter_recurse(&field, &inner)) reject_record("the BSON is corrupt");
    check_bson(inner, depth + 1);
  }
  if (field.err_off != 0) reject_record("the BSON is corrupt");
}

void for_each_field(const Document& document, const std::function<void(const std::string& name, const bson_iter_t& field)>& visit) {
  bson_iter_t field;
  for (bson_iter_init(&field, document.get()); bson_iter_next(&field);) visit(bson_iter_key(&field), field);
}

Document fields_of(const bson_iter_t& field) {
  const auto& content = bson_iter_value(const_cast<bson_iter_t*>(&field))->value.v_doc;
  return Document(bson_new_from_data(content.data, content.data_len));
}

// Keeps the listed paths and their parents. A path applies to each document of an array.
Document project(const Document& document, const std::vector<std::string>& paths, const std::string& prefix, bool is_array = false) {
  Document out;
  for_each_field(document, [&](const std::string& name, const bson_iter_t& field) {
    const std::string below = is_array ? prefix : prefix + name + '.';
    if (!is_array && std::ranges::none_of(paths, [&](const std::string& path) { return (path + '.').starts_with(below); })) return;
    if (bson_iter_type(&field) == BSON_TYPE_DOCUMENT) {
      out.add(name, project(fields_of(field), paths, below));
    } else if (bson_iter_type(&field) == BSON_TYPE_ARRAY && !is_array) {
      bson_append_array(out.get(), name.c_str(), -1, project(fields_of(field), paths, below, true).get());
    } else {
      bson_append_iter(out.get(), name.c_str(), -1, &field);
    }
  });
  return out;
}

// The finalizer of SplitMix64, which is a bijection.
std::uint64_t scrambled(std::uint64_t bits) {
  bits = (bits ^ bits >> 30U) * 0xBF58476D1CE4E5B9;
  bits = (bits ^ bits >> 27U) * 0x94D049BB133111EB;
  return bits ^ bits >> 31U;
}

// An ObjectId or a UUID that follows from the record's position, so that a replay writes the same document. These ids are stored.
Document generated_id(IdSource source, const Batch& batch, const Record& record) {
  const std::string position = dedup_key(batch, record);
  const std::size_t split = position.rfind(':') + 1;
  std::uint64_t counter = 0;
  std::from_chars(position.data() + split, position.data() + position.size(), counter);
  const std::uint64_t partition = scrambled(cdc::Fingerprint().add(std::string_view(position).substr(0, split)).value());
  std::vector<std::uint8_t> bytes;
  const auto append = [&](std::uint64_t bits, int count) {
    while (count-- > 0) bytes.push_back(static_cast<std::uint8_t>(bits >> (8 * count)));
  };
  Document id;
  if (source == IdSource::kObjectId) {
    append(static_cast<std::uint64_t>(record.timestamp_us() / 1'000'000), 4);
    append(partition + (counter >> 24U), 5);
    append(counter, 3);
    bson_oid_t oid;
    bson_oid_init_from_data(&oid, bytes.data());
    bson_append_oid(id.get(), "_id", -1, &oid);
    return id;
  }
  append(scrambled(partition + counter), 8);
  append(scrambled(scrambled(partition) + counter), 8);
  bytes[6] = static_cast<std::uint8_t>((bytes[6] & 0x0FU) | 0x40U);  // version 4
  bytes[8] = static_cast<std::uint8_t>((bytes[8] & 0x3FU) | 0x80U);  // the variant of RFC 4122
  if (source == IdSource::kBinaryUuid) {
    bson_append_binary(id.get(), "_id", -1, BSON_SUBTYPE_UUID, bytes.data(), 16);
    return id;
  }
  std::string text;
  for (std::size_t i = 0; i < bytes.size(); ++i) text += fmt::format("{}{:02x}", i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", bytes[i]);
  return single("_id", text);
}

Document copied_id(const Document& from, std::string_view what, bool may_be_null) {
  bson_iter_t field;
  if (!bson_iter_init_find(&field, from.get(), "_id") || (!may_be_null && bson_iter_type(&field) == BSON_TYPE_NULL))
    reject_record(fmt::format("the {} has no field _id, or it is null", what));
  Document id;
  id.add_id("_id", from);
  return id;
}

Document chosen_id(const BsonSettings& settings, const Batch& batch, const Record& record, const Document& value) {
  const auto key = [&] {
    upserts::reject_hidden_key(record);
    return record.has_key() ? parse_document(record.key_or_empty(), "key") : Document();
  };
  switch (settings.id) {
    case IdSource::kKey:
      return single("_id", key());
    case IdSource::kKeyId:
      return copied_id(key(), "key", false);
    case IdSource::kValueId:
      return copied_id(value, "value", false);
    case IdSource::kKeyFields:
      return single("_id", project(key(), settings.id_fields, {}));
    case IdSource::kValueFields:
      return single("_id", project(value, settings.id_fields, {}));
    case IdSource::kPosition: {
      const std::uint64_t offset = record.is_redriven() ? record.abi().origin->offset : record.offset();
      std::string id = fmt::format("{}#{}#{}", kafka_topic_of(batch, record), batch.origin_of(record).partition, offset);
      // The records that a transform splits from one share its offset. The first keeps the id that older releases gave to all.
      if ((record.abi().flags & SLUICE_RECORD_IS_PART) != 0 && record.abi().part_index > 0)
        id += fmt::format("#{}", record.abi().part_index);
      return single("_id", id);
    }
    default:
      return generated_id(settings.id, batch, record);
  }
}

// $eq keeps a record's value from being read as an operator.
void add_conditions(Document& filter, const Document& fields, const std::string& prefix, bool flattens) {
  for_each_field(fields, [&](const std::string& name, const bson_iter_t& field) {
    if (name.starts_with('$')) reject_record(fmt::format("the field \"{}\" of the business key starts with $", name));
    if (flattens && bson_iter_type(&field) == BSON_TYPE_DOCUMENT)
      return add_conditions(filter, fields_of(field), prefix + name + '.', true);
    Document equal;
    bson_append_iter(equal.get(), "$eq", -1, &field);
    filter.add(prefix + name, equal);
  });
}

Document business_key_filter(const BsonSettings& settings, const Document& id) {
  const std::optional<Document> fields = id.child("_id");
  if (!fields) reject_record("the _id is not a document of key fields; set bson.overwrite_id if the record has its own _id");
  Document filter;
  add_conditions(filter, *fields, {}, !settings.id_fields.empty());
  if (bson_count_keys(filter.get()) == 0) reject_record("the record has no field of the business key, so it would match any document");
  return filter;
}

Document update_of(Document& fields, bool adds_timestamps) {
  if (!adds_timestamps) return single("$set", fields);
  const auto now = std::chrono::duration_cast<std::chrono::milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
  bson_append_date_time(fields.get(), "_modifiedTS", -1, now);
  Document update = single("$set", fields);
  update.add("$setOnInsert", Document(BCON_NEW("_insertedTS", BCON_DATE_TIME(now))));
  return update;
}

}  // namespace

// BSON ends with a zero byte, and JSON cannot.
Document parse_document(std::string_view bytes, std::string_view what) {
  if (bytes.size() > kDocumentBytesMax) reject_record(fmt::format("the {} exceeds MongoDB's limit of 16 MiB", what));
  const auto* const data = reinterpret_cast<const std::uint8_t*>(bytes.data());
  bson_error_t error{};
  bson_t* parsed = nullptr;
  if (bytes.ends_with('\0')) {
    parsed = bson_new_from_data(data, bytes.size());
  } else if (JsonDocument json; json.parse(bytes).kind() == JsonKind::kObject) {  // libbson would ignore text after the object
    parsed = bson_new_from_json(data, std::ssize(bytes), &error);
  }
  if (parsed == nullptr) reject_record(fmt::format("the {} is neither BSON nor an object in Extended JSON", what));
  Document document(parsed);
  bson_iter_t field;
  if (!bson_iter_init(&field, parsed)) reject_record("the BSON is corrupt");
  check_bson(field, 1);
  return document;
}

void add_bson_record(const BsonSettings& settings, const Batch& batch, const Record& record, const Collection& collection,
                     BulkWriter& writer) {
  if (record.is_tombstone()) {
    if (!settings.delete_on_tombstone) reject_record("the record has no value; set bson.delete_on_tombstone, or filter tombstones out");
    if (!record.has_key()) reject_record("the record has neither a key nor a value");
    Document id = chosen_id(settings, batch, record, {});
    if (writer.admit(collection, id)) writer.add(collection, Action::kDelete, std::move(id));
    return;
  }
  const Document value = parse_document(record.payload_or_empty(), "value");
  const bool keeps_id = !settings.overwrite_id && bson_has_field(value.get(), "_id");
  Document id = keeps_id ? copied_id(value, "value", true) : chosen_id(settings, batch, record, value);
  const bool updates = settings.write == Write::kUpdate || settings.write == Write::kUpdateWithTimestamps;
  const bool is_from_position = !keeps_id && settings.id <= IdSource::kPosition;  // so only a replay repeats it
  if (!is_from_position && settings.write != Write::kInsert && !writer.admit(collection, id, updates)) return;
  std::optional<Document> filter;
  if (settings.business_key || updates) filter = settings.business_key ? business_key_filter(settings, id) : same_id(id);
  Document fields = filter ? Document() : std::move(id);
  for_each_field(value, [&](const std::string& name, const bson_iter_t& field) {
    if (name.starts_with('$')) reject_record(fmt::format("the top-level field \"{}\" starts with $", name));
    if (name == "_id" || (name == "_modifiedTS" && settings.write == Write::kUpdateWithTimestamps)) return;
    bson_append_iter(fields.get(), name.c_str(), -1, &field);
  });
  if (fields.get()->len > kDocumentBytesMax) reject_record("the document exceeds MongoDB's limit of 16 MiB");
  if (filter) {
    Document operation = single("filter", *filter);
    if (updates) {
      operation.add("change", update_of(fields, settings.write == Write::kUpdateWithTimestamps));
    } else {
      operation.add("change", fields);
    }
    return writer.add(collection, updates ? Action::kUpdateMatch : Action::kReplaceMatch, std::move(operation));
  }
  const Action with_own_id = settings.write == Write::kInsert ? Action::kInsertOnly : Action::kReplace;
  writer.add(collection, is_from_position ? Action::kInsert : with_own_id, std::move(fields));
}

}  // namespace sluice::mongodb_sink
