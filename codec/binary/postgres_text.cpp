// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/postgres_text.hpp"

#include <sluice/values/array_text.hpp>
#include <sluice/values/bytes.hpp>

#include "codec/value/json.hpp"

namespace sluice::format {
namespace {

using ArrayToken = values::ArrayScanner::Token;

void require_array(bool condition) {
  if (!condition) throw FormatError("the schema expects an array, but the string is not a PostgreSQL array such as {1,2}");
}

// Accepts only what the server writes, so no spaces between elements.
Value read_array_element(const values::ArrayScanner& scanner, Arena& arena) {
  std::string buffer;
  const std::string_view text = scanner.item(buffer);
  if (scanner.is_quoted()) return Value::string(arena.copy(text));
  require_array(text.find_first_of("\\ \t\r\n") == std::string_view::npos);
  // `box` is the one type whose elements are separated by semicolons and have unquoted commas.
  if (text.starts_with('(') && transform::is_json_number(text.substr(1)))
    throw FormatError("an array of PostgreSQL's box type cannot be converted; write it to a string");
  return Value::string(text);
}

// Reads from an opening brace to its closing one.
Value read_array_elements(values::ArrayScanner& scanner, Arena& arena) {
  Value array = Value::array();
  for (ArrayToken token = scanner.next(); token != ArrayToken::kClose; token = scanner.next()) {
    require_array(token != ArrayToken::kInvalid);
    check_limits(static_cast<std::size_t>(scanner.depth()), arena);
    if (token == ArrayToken::kOpen) {
      array.push(arena, read_array_elements(scanner, arena));
    } else {
      array.push(arena, token == ArrayToken::kNull ? Value() : read_array_element(scanner, arena));
    }
  }
  return array;
}

}  // namespace

std::optional<std::string> parse_bytea(std::string_view text) {
  std::string bytes;
  if (!text.starts_with("\\x") || !values::decode_hex(text.substr(2), bytes)) return std::nullopt;
  return bytes;
}

Value parse_postgres_array(std::string_view text, Arena& arena) {
  values::ArrayScanner scanner(text);
  // A list cannot keep lower bounds.
  require_array(!scanner.has_bounds() && scanner.next() == ArrayToken::kOpen);
  const Value array = read_array_elements(scanner, arena);
  require_array(scanner.next() == ArrayToken::kEnd);
  return array;
}

Value postgres_element_as(Kind kind, const Value& element) {
  const std::string_view text = element.text();
  if (kind == Kind::kBool && (text == "t" || text == "f")) return Value::boolean(text == "t");
  return kind == Kind::kNumber && transform::is_json_number(text) ? Value::number(text) : element;
}

}  // namespace sluice::format
