// SPDX-License-Identifier: Apache-2.0
// Debezium's ExtractNewRecordState, ExtractNewDocumentState and ByLogicalTableRouter.
#include <fmt/format.h>

#include <algorithm>

#include "runtime/modules/connect/smt/mongo_document.hpp"
#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {
namespace {

// An entry of add.fields or add.headers: [STRUCT.]FIELD[:NAME].
struct EnvelopeField {
  std::string_view parent{};  // empty for the envelope itself
  std::string_view field{};
  std::string name{};

  static std::vector<EnvelopeField> read(Settings& settings, const std::string& key) {
    const std::string_view prefix = settings.text(key + ".prefix", "__");
    std::vector<EnvelopeField> all;
    for (const std::string_view item : settings.list(key)) {
      const Names parts = split_trimmed(item, ':');
      const Names path = parts.empty() ? Names() : split_trimmed(parts.front(), '.');
      if (path.empty() || path.size() > 2 || parts.size() > 2)
        settings.reject(key, "must be a list of FIELD or STRUCT.FIELD, each with an optional :NAME");
      const std::string_view field = path.back();
      std::string_view parent = field == "id" || field == "total_order" || field == "data_collection_order" ? "transaction" : "source";
      if (field == "op" || field == "ts_ms" || field == "ts_us" || field == "ts_ns") parent = {};
      all.push_back({path.size() == 2 ? path.front() : parent, field,
                     parts.size() == 2 ? fmt::format("{}{}", prefix, parts.back()) : fmt::format("{}{}", prefix, fmt::join(path, "_"))});
    }
    return all;
  }

  // The result has no schema if the envelope has no such field.
  [[nodiscard]] Datum in(const Datum& envelope) const {
    const Datum holder = parent.empty() ? envelope : Datum{&envelope.schema->require(parent), envelope.get(parent, false)};
    const Datum& owner = holder.schema->find(field) != nullptr ? holder : envelope;
    return {owner.schema->find(field), is_null(holder.value) ? Value() : format::member(owner.value, field)};
  }
};

// The options that the transforms for rows and for documents share.
struct Unwrapping {
  std::string_view deletes{};  // drop, tombstone, delete-to-tombstone or rewrite
  bool keeps_tombstones = false;
  bool use_default = true;
  std::vector<EnvelopeField> fields{};
  std::vector<EnvelopeField> headers{};

  Unwrapping(Settings& settings, bool is_old_class)
      : use_default(settings.use_default()),
        fields(EnvelopeField::read(settings, "add.fields")),
        headers(EnvelopeField::read(settings, "add.headers")) {
    const std::string_view old_mode = settings.choice("delete.handling.mode", {"drop", "rewrite", "none"});
    const bool drops_tombstones = settings.flag("drop.tombstones", true);
    const bool is_old = is_old_class || settings.find("delete.handling.mode") || settings.find("drop.tombstones");
    if (!settings.find("delete.tombstone.handling.mode") && is_old) {
      deletes = old_mode == "none" ? "tombstone" : old_mode;
      keeps_tombstones = !drops_tombstones;
      return;
    }
    deletes = settings.choice("delete.tombstone.handling.mode",
                              {"tombstone", "drop", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"});
    keeps_tombstones = deletes == "rewrite-with-tombstone";
    if (keeps_tombstones) deletes = "rewrite";
  }

  void pass_tombstone(Message& message) const {
    for (const EnvelopeField& header : headers) {
      if (header.field == "op") message.headers.emplace_back(header.name, "d");
    }
    message.is_dropped = !keeps_tombstones;
  }

  void add_field_schemas(const Datum& envelope, Schema& out, SchemaCache& schemas) const {
    for (const EnvelopeField& added : fields) {
      const Schema* const source = added.in(envelope).schema;
      if (source == nullptr) continue;
      if (source->type == Type::kStruct)
        throw DataError(fmt::format("add.fields cannot add the struct '{}'; name its fields", added.field));
      Schema field = source->basics();
      field.optional = true;
      out.members.push_back({added.name, schemas.add(field)});
    }
  }

  void add_field_values(const Datum& envelope, Value& out, Arena& arena) const {
    for (const EnvelopeField& added : fields) {
      if (const Datum field = added.in(envelope); field.schema != nullptr) out.append(arena, added.name, field.value);
    }
  }
};

struct ExtractNewRecordState : Unwrapping {
  std::string_view route_field;

  ExtractNewRecordState(Settings& settings, bool is_old_class)
      : Unwrapping(settings, is_old_class), route_field(settings.text("route.by.field")) {}

  [[nodiscard]] Schema row_schema(const Datum& envelope, const Schema& row, SchemaCache& schemas) const {
    Schema out = row.basics();
    out.members = row.members;
    if (deletes == "rewrite") out.members.push_back({"__deleted", schemas.add({.type = Type::kString, .optional = true})});
    add_field_schemas(envelope, out, schemas);
    return out;
  }

  void route(const Datum& row, Message& message) const {
    if (route_field.empty()) return;
    if (row.schema->require(route_field).type != Type::kString) throw DataError("route.by.field must name a string");
    const std::string_view topic = row.get(route_field, false).text();
    if (topic.find_first_not_of(" \t\r\n") != std::string_view::npos) message.topic = topic;
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) return pass_tombstone(message);
    if (!is_debezium_envelope(target)) return;
    const Datum envelope = target;
    envelope.require_fields();
    for (const EnvelopeField& header : headers) message.add_header(header.name, header.in(envelope));
    const bool is_delete = is_null(envelope.get("after", use_default));
    const std::string_view image = is_delete ? "before" : "after";
    const Datum row{&envelope.schema->require(image), envelope.get(image, use_default)};
    // A truncate has neither row.
    message.is_dropped = is_null(row.value) || (is_delete && deletes == "drop");
    if (message.is_dropped) return;
    Value out = row.copy_fields(use_default && deletes == "rewrite", message.arena);
    route(is_delete ? row : Datum{row.schema, out}, message);
    if (is_delete && deletes != "rewrite") {
      target = {deletes == "tombstone" ? &envelope.schema->require("after") : nullptr, {}};
      return;
    }
    if (deletes == "rewrite") out.append(message.arena, "__deleted", string_value(is_delete ? "true" : "false"));
    add_field_values(envelope, out, message.arena);
    target = {
        message.schemas.derive(this, envelope.schema, [&] { return row_schema(envelope, *row.schema, message.schemas); }, image), out};
  }
};

struct ExtractNewDocumentState : Unwrapping {
  MongoDocuments documents;
  bool adds_id;  // to a rewritten delete
  std::string_view delimiter;
  Smt flatten;  // empty without flatten.struct

  explicit ExtractNewDocumentState(Settings& settings)
      : Unwrapping(settings, /*is_old_class=*/false),
        documents{.arrays_as_structs = settings.choice("array.encoding", {"array", "document"}) == "document",
                  .has_avro_names = settings.choice("field.name.adjustment.mode", {"none", "avro"}) == "avro"},
        adds_id(settings.flag("delete.tombstone.handling.mode.rewrite-with-id", false)),
        delimiter(settings.text("flatten.struct.delimiter", "_")),
        flatten(settings.flag("flatten.struct", false) ? make_flatten(delimiter) : Smt()) {}

  static Value document_in(const Value& text, Arena& arena) {
    const Value document = is_null(text) ? Value::object() : parse_extended_json(text.text(), arena);
    if (!document.is(Kind::kObject)) throw DataError("the event's document is not a JSON object");
    return document;
  }

  // An update's event has only the changed fields, unless the source has looked the document up.
  [[nodiscard]] Value updated_fields(const Value& update, const Value& id, Arena& arena) const {
    Value document = document_in(format::member(update, "updatedFields"), arena);
    if (document.find("_id") == nullptr) document.append(arena, "_id", id);
    if (!flatten) return document;
    for (Field& field : document.fields()) {
      std::string name;
      for (const char c : field.name) name += c == '.' ? delimiter : std::string_view(&c, 1);
      field.name = arena.copy(name);
    }
    document.merge_duplicates();
    return document;
  }

  [[nodiscard]] Datum unwrapped(const Datum& envelope, const Value& id, Message& message) const {
    Arena& arena = message.arena;
    envelope.require_fields();
    for (const EnvelopeField& header : headers) message.add_header(header.name, header.in(envelope));
    const Value after = envelope.get("after", false);
    const Value update = envelope.get("updateDescription", false);
    const bool is_delete = is_null(after) && is_null(update);
    message.is_dropped = is_delete && deletes == "drop";
    if (is_delete && deletes != "rewrite") return {};
    Value document = is_null(after) && !is_delete ? updated_fields(update, id, arena)
                                                  : document_in(is_delete ? envelope.get("before", false) : after, arena);
    if (deletes == "rewrite") document.set(arena, "__deleted", Value::boolean(is_delete));
    if (deletes == "rewrite" && adds_id && document.find("_id") == nullptr) document.append(arena, "_id", id);
    const std::string_view envelope_name = envelope.schema->name.value_or("");
    Datum out = documents.to_struct(document, envelope_name.substr(0, envelope_name.rfind('.')), arena, message.schemas);
    if (fields.empty()) return out;
    const auto make_schema = [&] {
      Schema schema = *out.schema;
      add_field_schemas(envelope, schema, message.schemas);
      return schema;
    };
    out.schema = message.schemas.derive(&fields, out.schema, make_schema, fmt::format("{}", fmt::ptr(envelope.schema)));
    add_field_values(envelope, out.value, arena);
    return out;
  }

  void operator()(Datum& target, Message& message) const {
    const Datum key = message.key;
    if (key.schema == nullptr || !key.schema->name.value_or("").ends_with(".Key")) return;
    if (!is_null(target.value) && !is_debezium_envelope(target)) return;
    key.require_fields();
    const Value id = parse_extended_json(key.get("id", false).text(), message.arena);
    Value key_document = Value::object();
    key_document.append(message.arena, "id", id);
    message.key = documents.to_struct(key_document, std::nullopt, message.arena, message.schemas);
    if (is_null(target.value)) pass_tombstone(message);
    target = is_null(target.value) ? Datum() : unwrapped(target, id, message);
    if (flatten) flatten(target, message);
  }
};

struct ByLogicalTableRouter {
  JavaPattern topic;
  std::optional<JavaPattern> table{};
  std::string_view key_field{};
  bool adds_key_field = true;
  bool has_avro_names = false;

  static Smt make(Settings& settings) {
    ByLogicalTableRouter smt{.topic = JavaPattern(settings, "topic.regex", "topic.replacement"),
                             .key_field = settings.text("key.field.name", "__dbz__physicalTableIdentifier"),
                             .adds_key_field = settings.flag("key.enforce.uniqueness", true),
                             .has_avro_names = settings.choice("schema.name.adjustment.mode", {"none", "avro"}) == "avro"};
    if (!settings.text("key.field.regex").empty()) smt.table.emplace(settings, "key.field.regex", "key.field.replacement");
    (void)settings.integer("logical.table.cache.size");  // it changes no result
    return smt;
  }

  [[nodiscard]] Schema renamed(Schema schema, std::string_view suffix, Message& message) const {
    static const RE2 kNotAvro("^[^A-Za-z_]|[^A-Za-z0-9_.]");
    std::string name = fmt::format("{}.{}", message.topic, suffix);
    if (has_avro_names) RE2::GlobalReplace(&name, kNotAvro, "_");
    schema.name = message.schemas.arena().copy(name);
    schema.fallback = {};
    return schema;
  }

  void rewrite_key(std::string_view old_topic, Message& message) const {
    const Datum key = std::exchange(message.key, {});
    if (is_null(key.value)) return;
    if (key.schema == nullptr) throw DataError("the key has no schema; use JsonConverter with schemas for keys");
    Value out = key.copy_fields(false, message.arena);
    const auto identifier = table ? table->rewrite(old_topic) : std::nullopt;
    if (adds_key_field) out.append(message.arena, key_field, string_value(identifier ? message.arena.copy(*identifier) : old_topic));
    const auto make_schema = [&] {
      Schema schema = renamed(*key.schema, "Key", message);
      if (adds_key_field) schema.members.push_back({key_field, message.schemas.add({.type = Type::kString})});
      return schema;
    };
    message.key = {message.schemas.derive(&key_field, key.schema, make_schema, message.topic), out};
  }

  void operator()(Datum& target, Message& message) const {
    const auto routed = topic.rewrite(message.topic);
    if (!routed || routed->empty()) return;
    rewrite_key(std::exchange(message.topic, message.arena.copy(*routed)), message);
    if (is_null(target.value) || !is_debezium_envelope(target)) return;
    const auto is_row = [](std::string_view name) { return name == "before" || name == "after"; };
    const Value out = target.copy_fields(false, message.arena);
    for (Field& field : out.fields()) {
      if (is_row(field.name) && !is_null(field.value))
        field.value = Datum{target.schema->find(field.name), field.value}.copy_fields(false, message.arena);
    }
    const auto make_schema = [&] {
      Schema schema = renamed(*target.schema, "Envelope", message);
      for (Member& member : schema.members) {
        if (is_row(member.name)) member.schema = message.schemas.add(renamed(*member.schema, "Value", message));
      }
      return schema;
    };
    target = {message.schemas.derive(this, target.schema, make_schema, message.topic), out};
  }
};

}  // namespace

SmtClasses debezium_smts() {
  return {{"ExtractNewRecordState", [](Settings& settings) -> Smt { return ExtractNewRecordState(settings, false); }},
          {"UnwrapFromEnvelope", [](Settings& settings) -> Smt { return ExtractNewRecordState(settings, true); }},
          {.name = "ExtractNewDocumentState",
           .make = [](Settings& settings) -> Smt { return ExtractNewDocumentState(settings); },
           .package = "io.debezium.connector.mongodb.transforms."},
          {"ByLogicalTableRouter", ByLogicalTableRouter::make},
          {"outbox.EventRouter", make_event_router},
          {"EventRouter", make_event_router}};
}

}  // namespace sluice::smt
