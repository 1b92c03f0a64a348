// SPDX-License-Identifier: Apache-2.0
// Debezium's ExtractNewRecordState and ByLogicalTableRouter.
#include <fmt/format.h>

#include <algorithm>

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

struct ExtractNewRecordState {
  std::string_view deletes{};  // drop, tombstone, delete-to-tombstone or rewrite
  bool keeps_tombstones = false;
  bool use_default = true;
  std::string_view route_field{};
  std::vector<EnvelopeField> fields{};
  std::vector<EnvelopeField> headers{};

  static Smt read(Settings& settings, bool is_old_class) {
    ExtractNewRecordState smt{.use_default = settings.use_default(),
                              .route_field = settings.text("route.by.field"),
                              .fields = EnvelopeField::read(settings, "add.fields"),
                              .headers = EnvelopeField::read(settings, "add.headers")};
    const std::string_view old_mode = settings.choice("delete.handling.mode", {"drop", "rewrite", "none"});
    const bool drops_tombstones = settings.flag("drop.tombstones", true);
    const bool is_old = is_old_class || settings.find("delete.handling.mode") || settings.find("drop.tombstones");
    if (!settings.find("delete.tombstone.handling.mode") && is_old) {
      smt.deletes = old_mode == "none" ? "tombstone" : old_mode;
      smt.keeps_tombstones = !drops_tombstones;
      return smt;
    }
    smt.deletes = settings.choice("delete.tombstone.handling.mode",
                                  {"tombstone", "drop", "rewrite", "rewrite-with-tombstone", "delete-to-tombstone"});
    smt.keeps_tombstones = smt.deletes == "rewrite-with-tombstone";
    if (smt.keeps_tombstones) smt.deletes = "rewrite";
    return smt;
  }

  [[nodiscard]] Schema row_schema(const Datum& envelope, const Schema& row, SchemaCache& schemas) const {
    Schema out = row.basics();
    out.members = row.members;
    if (deletes == "rewrite") out.members.push_back({"__deleted", schemas.add({.type = Type::kString, .optional = true})});
    for (const EnvelopeField& added : fields) {
      const Schema* const source = added.in(envelope).schema;
      if (source == nullptr) continue;
      if (source->type == Type::kStruct)
        throw DataError(fmt::format("add.fields cannot add the struct '{}'; name its fields", added.field));
      Schema field = source->basics();
      field.optional = true;
      out.members.push_back({added.name, schemas.add(field)});
    }
    return out;
  }

  void route(const Datum& row, Message& message) const {
    if (route_field.empty()) return;
    if (row.schema->require(route_field).type != Type::kString) throw DataError("route.by.field must name a string");
    const std::string_view topic = row.get(route_field, false).text();
    if (topic.find_first_not_of(" \t\r\n") != std::string_view::npos) message.topic = topic;
  }

  void operator()(Datum& target, Message& message) const {
    if (is_null(target.value)) {
      for (const EnvelopeField& header : headers) {
        if (header.field == "op") message.headers.emplace_back(header.name, "d");
      }
      message.is_dropped = !keeps_tombstones;
      return;
    }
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
    for (const EnvelopeField& added : fields) {
      if (const Datum field = added.in(envelope); field.schema != nullptr) out.append(message.arena, added.name, field.value);
    }
    target = {
        message.schemas.derive(this, envelope.schema, [&] { return row_schema(envelope, *row.schema, message.schemas); }, image), out};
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
  return {{"ExtractNewRecordState", [](Settings& settings) { return ExtractNewRecordState::read(settings, false); }},
          {"UnwrapFromEnvelope", [](Settings& settings) { return ExtractNewRecordState::read(settings, true); }},
          {"ByLogicalTableRouter", ByLogicalTableRouter::make},
          {"outbox.EventRouter", make_event_router},
          {"EventRouter", make_event_router}};
}

}  // namespace sluice::smt
