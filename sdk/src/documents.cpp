// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/documents.hpp>

#include <map>
#include <string_view>

#include <boost/uuid/name_generator_sha1.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/record_json.hpp>
#include <sluice/utf8.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice {
namespace {

// The decimals that become numbers.
enum class DocumentDecimals : bool { kAll, kDoubles };

void append_document_text(std::string_view text, TypeKind kind, DocumentDecimals decimals, std::string& out) {
  const bool is_number = kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal && values::split_number(text, values::NumberSyntax::kJson);
  if (is_number && (kind != TypeKind::kDecimal || decimals == DocumentDecimals::kAll || values::parse_double(text))) {
    out += text;
  } else if (kind == TypeKind::kBool && (text == "t" || text == "f")) {
    out += text == "t" ? "true" : "false";
  } else if (kind == TypeKind::kJson) {
    JsonDocument document;
    document.parse(text).append_json(out);
  } else {
    append_json_string(text, out);
  }
}

// An array with its own bounds stays text.
void append_document_array(std::string_view text, const Type& list, DocumentDecimals decimals, std::string& out) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text);
  std::string json;
  std::string buffer;
  for (Token token = scanner.next(); token != Token::kEnd; token = scanner.next()) {
    if (token == Token::kInvalid || scanner.has_bounds()) {
      append_json_string(text, out);
      return;
    }
    if (token != Token::kClose && !json.empty() && json.back() != '[') json += ',';
    if (token == Token::kItem) append_document_text(scanner.item(buffer), list.children.at(0).kind, decimals, json);
    if (token == Token::kNull) json += "null";
    if (token == Token::kOpen) json += '[';
    if (token == Token::kClose) json += ']';
  }
  out += json;
}

void append_document_value(JsonValue member, const TableSchema* table, DocumentDecimals decimals, std::string& out) {
  const TableColumn* column = member.kind() == JsonKind::kString && table != nullptr ? table->find(member.key()) : nullptr;
  if (column == nullptr || (!table->has_database_text && column->type.kind != TypeKind::kDecimal)) {
    member.append_json(out);
  } else if (column->type.kind == TypeKind::kList) {
    append_document_array(member.text(), column->type, decimals, out);
  } else {
    append_document_text(member.text(), column->type.kind, decimals, out);
  }
}

void write_typed_row(JsonValue row, const TableSchema& table, JsonWriter& json) {
  json.begin_object();
  for (const JsonValue member : row) append_document_value(member, &table, DocumentDecimals::kAll, json.key(member.key()).next_value());
  json.end_object();
}

void write_typed_event(JsonValue event, const TableSchema& table, JsonWriter& json) {
  json.begin_object();
  for (const JsonValue member : event) {
    json.key(member.key());
    if (member.kind() == JsonKind::kObject && (member.key() == "before" || member.key() == "after")) {
      write_typed_row(member, table, json);
    } else {
      json.value(member);
    }
  }
  json.end_object();
}

}  // namespace

std::string key_id(const Record& record) {
  const std::string_view key = record.key_or_empty();
  if (!record.has_key()) throw RecordError("record.invalid_payload", "the record has no key");
  if (!is_utf8(key)) throw RecordError("record.invalid_payload", "the key is not UTF-8");
  if (!key.starts_with('{') || !is_valid_json(key, kJsonNestingMax)) return std::string(key);
  JsonDocument document;
  JsonValue fields = document.parse(key);
  if (fields["schema"].exists() && fields["payload"].kind() == JsonKind::kObject) fields = fields["payload"];  // Kafka Connect's form
  std::map<std::string_view, std::string_view> texts;
  for (const JsonValue field : fields) {
    if (field.is_null() || field.kind() == JsonKind::kArray || field.kind() == JsonKind::kObject) return std::string(key);
    texts[field.key()] = field.text();
  }
  if (texts.size() <= 1) return std::string(texts.empty() ? key : texts.begin()->second);
  std::string id;
  JsonWriter json(id);
  json.begin_array();
  for (const auto& entry : texts) json.string(entry.second);
  json.end_array();
  return id;
}

JsonValue TypedRowParser::parse(const Record& record) & {
  if (record.is_tombstone()) throw RecordError("record.tombstone", "the record has no payload");
  const JsonValue payload = document_.parse(record.payload_or_empty());
  const TableSchema* const table = payload.kind() == JsonKind::kObject ? tables_.read(record) : nullptr;
  if (table == nullptr) return payload;
  std::string typed;
  JsonWriter json(typed);
  if (!header_or_empty(record, cdc::kTableHeader).empty() && payload["op"].exists() && payload["source"].kind() == JsonKind::kObject) {
    write_typed_event(payload, *table, json);
  } else {
    write_typed_row(payload, *table, json);
  }
  return document_.parse(typed);
}

std::string row_uuid(std::string_view table, JsonValue row, std::span<const std::string> key) {
  std::string name = "sluice-row";
  append_json_string(table, name);
  for (const std::string& field : key) {
    const JsonValue value = row[field];
    if (!value.exists() || value.is_null())
      throw RecordError("record.invalid_payload", "the record has no value for its key field " + field);
    name += ':';
    value.append_json(name);
  }
  return to_string(boost::uuids::name_generator_sha1(boost::uuids::ns::url())(name.data(), name.size()));
}

void append_document_member(JsonValue member, const TableSchema* table, std::string& out) {
  append_json_string(member.key(), out);
  out += ':';
  append_document_value(member, table, DocumentDecimals::kDoubles, out);
}

}  // namespace sluice
