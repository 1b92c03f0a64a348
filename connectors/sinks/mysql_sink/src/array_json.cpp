// SPDX-License-Identifier: Apache-2.0
#include "array_json.hpp"

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/values/array_text.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/widening.hpp>

namespace sluice::mysql_sink {
namespace {

void append_element(std::string value, TypeKind kind, std::string& out) {
  if (kind == TypeKind::kBool) {
    out += value == "t" ? "true" : "false";
  } else if (kind == TypeKind::kJson || (values::is_number_kind(kind) && values::split_number(value, values::NumberSyntax::kJson))) {
    out += value;
  } else {
    if (const std::size_t space = value.find(' ');
        (kind == TypeKind::kTimestamp || kind == TypeKind::kTimestampTz) && space != std::string::npos) {
      value[space] = 'T';
      if (const std::size_t zone = value.find("+00"); zone != std::string::npos) value.insert(zone + 3, ":00");
    }
    append_json_string(value, out);
  }
}

}  // namespace

std::optional<std::string> array_to_json(std::string_view text, TypeKind kind, char delimiter) {
  using Token = values::ArrayScanner::Token;
  values::ArrayScanner scanner(text, delimiter);
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  std::string buffer;
  for (Token token = scanner.next(); token != Token::kEnd; token = scanner.next()) {
    if (token == Token::kInvalid || scanner.has_bounds()) return std::nullopt;
    if (token == Token::kItem) {
      append_element(std::string(scanner.item(buffer)), kind, json.next_value());
    } else if (token == Token::kOpen) {
      json.begin_array();
    } else if (token == Token::kClose) {
      json.end_array();
    } else {
      json.null();
    }
  }
  return out;
}

}  // namespace sluice::mysql_sink
