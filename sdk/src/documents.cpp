// SPDX-License-Identifier: Apache-2.0
#include <sluice/delivery/documents.hpp>

#include <string_view>

#include <boost/uuid/name_generator_sha1.hpp>
#include <boost/uuid/uuid_io.hpp>
#include <sluice/outcome.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/numbers.hpp>

namespace sluice {
namespace {

void append_document_text(std::string_view text, TypeKind kind, std::string& out) {
  const bool is_number = kind >= TypeKind::kInt16 && kind <= TypeKind::kDecimal && values::split_number(text, values::NumberSyntax::kJson);
  if (is_number && (kind != TypeKind::kDecimal || values::parse_double(text))) {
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
void append_document_array(std::string_view text, const Type& list, std::string& out) {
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
    if (token == Token::kItem) append_document_text(scanner.item(buffer), list.children.at(0).kind, json);
    if (token == Token::kNull) json += "null";
    if (token == Token::kOpen) json += '[';
    if (token == Token::kClose) json += ']';
  }
  out += json;
}

}  // namespace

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
  const TableColumn* column = member.kind() == JsonKind::kString && table != nullptr ? table->find(member.key()) : nullptr;
  if (column == nullptr || (!table->has_database_text && column->type.kind != TypeKind::kDecimal)) {
    member.append_json(out);
  } else if (column->type.kind == TypeKind::kList) {
    append_document_array(member.text(), column->type, out);
  } else {
    append_document_text(member.text(), column->type.kind, out);
  }
}

}  // namespace sluice
