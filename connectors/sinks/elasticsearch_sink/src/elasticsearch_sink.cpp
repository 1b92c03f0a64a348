// SPDX-License-Identifier: Apache-2.0
#include "elasticsearch_sink.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <utility>

#include <sluice/change/closest_type.hpp>
#include <sluice/time/rfc3339.hpp>

#include "connectors/lib/cdc/described_payload.hpp"
#include "connectors/lib/documents/index_headers.hpp"
#include "connectors/lib/upserts/hidden_key.hpp"

namespace sluice::elasticsearch_sink {
namespace {

bool is_from_index(const Record& record) {
  return !header_or_empty(record, documents::kIndexHeader).empty();
}

// With milliseconds, as the default date mapping stores it.
std::string timestamp_text(std::int64_t time_us) {
  const std::string text = us_to_rfc3339(time_us);
  return text.substr(0, text.size() - 4) + 'Z';
}

// Reads ISO 8601 as the server does, where a time without a zone is UTC. The size of a Unix time tells seconds from milliseconds.
std::optional<std::int64_t> document_time_us(JsonValue field) {
  if (field.kind() == JsonKind::kNumber) {
    std::int64_t count = 0;
    std::from_chars(field.text().data(), field.text().data() + field.text().size(), count);
    if (count < 100'000'000 || count >= 100'000'000'000'000) return std::nullopt;
    return count * (count < 100'000'000'000 ? 1'000'000 : 1000);
  }
  constexpr std::size_t kDateSize = 10;
  if (field.text().size() < kDateSize) return std::nullopt;
  if (const auto time = rfc3339_to_us(field.text())) return time;
  std::string text(field.text());
  for (const char* const rest : {"Z", ":00", ":00Z", "T00:00:00Z"}) {
    if (const auto time = rfc3339_to_us(text + rest)) return time;
  }
  return rfc3339_to_us(text.insert(text.size() - 2, ":"));  // an offset such as +0100
}

std::string kafka_document_id(const Batch& batch, const Record& record) {
  const sluice_record& abi = record.abi();
  std::string id = fmt::format("{}+{}+{}", kafka_topic_of(batch, record), batch.origin_of(record).partition,
                               abi.origin != nullptr ? abi.origin->offset : abi.offset);
  if ((abi.flags & SLUICE_RECORD_IS_PART) != 0) id += fmt::format("+{}", abi.part_index);
  return id;
}

}  // namespace

ElasticsearchSink::ElasticsearchSink(Config config, Context& context)
    : settings_(std::move(config)),
      context_(context),
      cluster_(settings_, context),
      api_(settings_, cluster_),
      index_template_("/index", settings_.mode == Mode::kDataStream ? settings_.alias() : settings_.index),
      id_template_("/id", settings_.id),
      payload_(settings_.text_field, "payload_field"),
      order_(context,
             {.read = [this](const std::string& key) { return state_.read_note(key); },
              .write = [this](const std::string& key, const std::string& text) { return state_.write_note(key, text); }},
             {.unordered = "elasticsearch.retry_order", .record = "elasticsearch.rejected", .server = "elasticsearch.unavailable"}) {}

void ElasticsearchSink::open() {
  std::string index = index_template_.is_constant() ? index_template_.example() : "";
  lower_ascii(index);
  if (const int status = api_.probe(); status != 0) {
    has_failed_probe_ = true;
    context_.set_condition({.code = kProbeFailed,
                            .severity = Severity::kInfo,
                            .text = fmt::format("the server answered {} to GET /; records are sent anyway", status),
                            .hint = "check `url` and the credentials"});
  }
  api_.check_target(index);
  if (settings_.mode != Mode::kCdc) return;
  const mirror::MirrorOptions options = settings_.mirror_options({.record_error = "elasticsearch.rejected", .exclusive_targets = true});
  target_.emplace(index_target_.emplace(settings_, context_), stored_field_name, "elasticsearch.rejected");
  mirror_.emplace(*target_, options, context_);
}

std::string ElasticsearchSink::act_detached(const Config& settings, Context& context, const ActionRequest& request) {
  if (settings.mode != Mode::kCdc) throw RecordError("elasticsearch.rejected", "only a sink in cdc mode mirrors tables");
  IndexTarget indexes(settings, context, /*only_reads=*/true);
  documents::RenamingTarget target(indexes, stored_field_name, "elasticsearch.rejected");
  return mirror::verify_action(target, context, request, /*shared=*/false);
}

// The topics show the conflict before any event has overwritten a document.
void ElasticsearchSink::refuse_shared_indexes(std::span<const Assignment> parts) {
  if (index_template_.uses_content() || has_plain_names_) return;
  std::map<std::string, std::string> owners;
  for (const Assignment& part : parts) {
    if (part.stream() == "dlq") continue;
    std::string index = mirror::render_table_name(index_template_, {.stream = part.stream(), .topic = part.topic()});
    lower_ascii(index);
    const std::string topic = std::string("topic ").append(part.stream()).append("/").append(part.topic());
    if (const std::string& owner = owners.try_emplace(index, topic).first->second; owner != topic) {
      throw ConnectorError("elasticsearch.unavailable", fmt::format("{} and {} would overwrite each other in {}", owner, topic, index),
                           {.hint = "give each table its own topic, and use {topic} in index"});
    }
  }
}

void ElasticsearchSink::assign(std::span<const Assignment> parts, std::span<std::uint64_t> /*resume_next*/) {
  topics_.assign(parts);
  if (!mirror_) return order_.assign(parts);
  refuse_shared_indexes(parts);
  mirror_->assign(parts);
  mirror_->start_maintenance();
}

void ElasticsearchSink::revoke(std::span<const Assignment> parts) {
  topics_.revoke(parts);
  if (mirror_) mirror_->revoke(parts);
}

void ElasticsearchSink::write(const Batch& batch, WriteResult& result) {
  if (std::exchange(has_failed_probe_, false)) context_.clear_condition(kProbeFailed);
  if (mirror_) return mirror_->write(batch, result);
  rows_.begin_batch();
  chosen_.clear();
  const auto send_in_order = [&] {
    try {
      send_batch(batch);
    } catch (const OutcomeError& error) {
      settle_order(/*blames_next=*/error.outcome().scope == OutcomeScope::kRecord);
      throw;
    }
    settle_order(/*blames_next=*/false);
  };
  order_.run(batch, [&] { body_.write(result, send_in_order); });
}

void ElasticsearchSink::send_batch(const Batch& batch) {
  try {
    for (const Record record : batch) body_.add([&](std::string& out) { encode_document(batch, record, out); });
  } catch (const TransientError&) {
    api_.send(body_);  // the error concerns the first record that is not settled
    throw;
  }
  api_.send(body_);
}

// No record is delivered unless the order is stored. A record that is retried may become a dead letter too.
void ElasticsearchSink::settle_order(bool blames_next) {
  const std::uint32_t settled = body_.settled();
  body_.settle_until(0);
  order_.settle(settled + (blames_next ? 1 : 0), [&](std::uint32_t row) { return row == settled || body_.rejected().contains(row); });
  body_.settle_until(settled);
}

bool ElasticsearchSink::admit(const Record& record) {
  // A data stream never replaces a document.
  return settings_.mode == Mode::kDataStream ||
         order_.admit(body_.size(), index_, id_, /*merges=*/settings_.mode == Mode::kUpsert && !record.is_tombstone());
}

void ElasticsearchSink::select_index(const Batch& batch, const Record& record, JsonValue document) {
  if (!index_.empty() && index_template_.is_constant()) return;
  const auto own_time = settings_.time_field.empty() ? std::nullopt : document_time_us(document[settings_.time_field]);
  const auto time = std::chrono::floor<std::chrono::seconds>(std::chrono::microseconds(own_time.value_or(record.event_time_us())));
  const NameTemplate::Input input{.location = batch.origin_of(record), .time = time.count(), .record = &record};
  index_template_.render(input, index_);
  has_plain_names_ ? normalize_plain_name(index_) : lower_ascii(index_);
  if (!index_template_.is_constant()) check_index_name(settings_, index_);
  if (has_plain_names_) choose_name(input);
}

void ElasticsearchSink::choose_name(const NameTemplate::Input& input) {
  alias_template_.render(input, alias_);
  lower_ascii(alias_);
  std::string& chosen = chosen_[alias_];
  if (chosen.empty()) {
    if (is_index_name(alias_)) check_index_name(settings_, alias_);
    const Batch::Location origin = input.location;
    const auto rival = topics_.find_rival(origin, settings_.index, [&](std::string_view /*stream*/, std::string_view topic) {
      return are_inseparable(settings_.index, std::string(origin.topic), std::string(topic));
    });
    if (rival) throw shared_index(*rival, origin.topic, index_);
    std::string plain = plain_name("", origin.topic);
    lower_ascii(plain);
    const auto is_plain = [&](std::string_view /*stream*/, std::string_view topic) {
      std::string name(topic);
      lower_ascii(name);
      return name == plain;
    };
    chosen = PlainNames(cluster_, indexes_).claim(index_, alias_, /*is_reserved=*/topics_.find(is_plain).has_value());
  }
  index_ = chosen;
}

void ElasticsearchSink::begin_item(std::string_view action, std::string& out) const {
  check_document_id(id_);
  append_action(action, index_, id_, out, routing_);
}

bool ElasticsearchSink::select_id(const Batch& batch, const Record& record) {
  const bool lacks_key = settings_.id == "{key}" && !record.has_key() && !record.is_tombstone();
  if (lacks_key && !keyless_.admit(schemas_.read(record), index_))
    throw RecordError("record.invalid_name", "the record has no value for {key}", {.hint = kKeyHint});
  if (settings_.id.empty() || lacks_key) {
    id_ = settings_.default_id == DefaultId::kKafka ? kafka_document_id(batch, record) : dedup_key(batch, record);
    return false;
  }
  id_template_.render(batch, record, id_);
  if (settings_.key_format == KeyFormat::kText) return true;
  const JsonValue key = key_.parse(id_);
  if ((key.kind() != JsonKind::kString && !key.as_int64()) || key.text().empty()) {
    throw RecordError("record.invalid_name", "the key is the document ID, so it must be an integer or a string that is not empty",
                      {.hint = "select a field of the key with the transform ExtractField$Key"});
  }
  id_ = key.text();
  return true;
}

void ElasticsearchSink::encode_tombstone(const Batch& batch, const Record& record, std::string& out) {
  if (settings_.on_tombstone == OnTombstone::kFail) {
    throw RecordError("record.invalid_payload", "the record's value is null", {.hint = "set on_tombstone to ignore or delete"});
  }
  const bool has_key = record.has_key() && (settings_.key_format == KeyFormat::kText || record.key() != "null");
  if (settings_.on_tombstone == OnTombstone::kIgnore || !has_key) return;
  select_index(batch, record);
  if (select_id(batch, record) && admit(record)) begin_item("delete", out);
}

void ElasticsearchSink::write_source(const Record& record, JsonValue document, JsonWriter& json) {
  if (settings_.mapping == Mapping::kConnectSchema) return write_connect_document(document["schema"], document["payload"], json);
  static const TableSchema kUndescribed;
  const TableSchema* table = settings_.native_types && settings_.text_field.empty() ? schemas_.read_closest(record) : nullptr;
  if (table != nullptr && cdc::is_envelope(document, *table)) table = nullptr;
  table = table == nullptr && infers_ ? &kUndescribed : names_.rename(unsigned_.mark(record, table), is_from_index(record));
  if (const std::string_view mappings = header_or_empty(record, documents::kMappingHeader); table != nullptr && !mappings.empty())
    table = &rows_.copy_mappings(index_, *table, mappings);
  AddedTime time;
  if (!settings_.time_field.empty() && !document[settings_.time_field].exists() && !is_from_index(record))
    time = {.field = settings_.time_field, .text = us_to_rfc3339(record.event_time_us())};
  if (table != nullptr && rows_.write(index_, *table, document, time, settings_.mode == Mode::kUpsert, json)) return;
  payload_.append_to(source_.erase(), time.field, time.text);
  json.raw(source_);
}

// An index that an earlier release has filled has the documents on other shards, so the header's routing is not applied.
void ElasticsearchSink::read_routing(const Record& record, JsonValue document) {
  routing_ = document["_routing"].text();
  if (header_or_empty(record, documents::kRoutingHeader).empty() || std::exchange(has_reported_routing_, true)) return;
  context_.set_condition({.code = "elasticsearch.no_routing",
                          .text = "the source's documents have a custom routing, which their copies lack, so a routed search misses some",
                          .hint = "Set `rows = true` in the source, which is the default of edition 4, and copy them into a new index."});
}

JsonValue ElasticsearchSink::read_document(const Batch& batch, const Record& record) {
  try {
    const JsonValue document = payload_.read(record);
    if (!settings_.text_field.empty() || settings_.mapping == Mapping::kConnectSchema) return document;
    if (is_from_index(record)) read_routing(record, document);
    const TableSchema* const table = document[kDocCountField].exists() ? schemas_.read(record) : nullptr;
    const std::string_view renamed = names_.rename(document, table, is_from_index(record));
    if (renamed.empty()) return document;
    sluice_record copy = record.abi();
    copy.payload = abi_bytes(renamed);
    return payload_.read(Record(copy));
  } catch (const RecordError&) {
    // The record may be edited and retried, so its document's later records must be noted.
    if (settings_.id == "{key}" && !record.key_or_empty().empty() && !index_template_.uses_content()) {
      select_index(batch, record);
      if (select_id(batch, record)) static_cast<void>(admit(record));
    }
    throw;
  }
}

void ElasticsearchSink::encode_document(const Batch& batch, const Record& record, std::string& out) {
  routing_.clear();
  if (settings_.id.find("{key}") != std::string::npos) upserts::reject_hidden_key(record);
  const bool is_explicit = settings_.on_tombstone != OnTombstone::kAuto;
  const std::string_view text = record.payload_or_empty();
  if (is_explicit && (record.is_tombstone() || (settings_.text_field.empty() && (text.empty() || text == "null")))) {
    return encode_tombstone(batch, record, out);
  }
  const JsonValue document = record.is_tombstone() ? JsonValue() : read_document(batch, record);
  const bool has_schema = settings_.mapping == Mapping::kConnectSchema;
  if (is_explicit && has_schema && document["payload"].is_null()) return encode_tombstone(batch, record, out);
  select_index(batch, record, document);
  const bool has_own_id = select_id(batch, record);
  if (has_own_id && !admit(record)) return;
  if (record.is_tombstone()) {
    if (has_own_id && settings_.mode != Mode::kDataStream) return begin_item("delete", out);
    throw RecordError("record.invalid_payload", "the record is a tombstone, which has no payload to store");
  }
  if (has_schema) {
    if (!document["schema"].exists() || document["payload"].kind() != JsonKind::kObject) {
      throw RecordError("record.invalid_payload",
                        R"(the payload needs the members "schema" and "payload", and the latter must be an object)");
    }
    mappings_.ensure(index_, document["schema"]);
  }
  if (settings_.mode == Mode::kUpsert) {
    begin_item("update", out);
    JsonWriter json(out);
    write_source(record, document, json.begin_object().key("doc_as_upsert").boolean(true).key("doc"));
    json.end_object();
  } else if (settings_.mode == Mode::kDataStream) {
    begin_item("create", out);
    payload_.append_to(out, document[kStreamTimeField].exists() ? "" : kStreamTimeField, timestamp_text(record.event_time_us()));
  } else {
    begin_item("index", out);
    JsonWriter json(out);
    write_source(record, document, json);
  }
  out += '\n';
}

}  // namespace sluice::elasticsearch_sink
