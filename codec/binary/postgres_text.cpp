// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/postgres_text.hpp"

#include <charconv>

#include "codec/value/json.hpp"

namespace sluice::format {
namespace {

// Accepts only what the server writes: no spaces between elements, and no lower bounds, which a list cannot keep.
class PostgresArrayReader {
 public:
  PostgresArrayReader(std::string_view text, Arena& arena) : rest_(text), arena_(arena) {}

  Value read_all() {
    const Value array = read_array(1);
    require(rest_.empty());
    return array;
  }

 private:
  static void require(bool condition) {
    if (!condition) throw FormatError("the schema expects an array, but the string is not a PostgreSQL array such as {1,2}");
  }
  bool skip(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_.remove_prefix(1);
    return true;
  }

  Value read_array(std::size_t depth) {
    require(skip('{'));
    Value array = Value::array();
    if (skip('}')) return array;
    do {
      check_limits(depth, arena_);
      array.push(arena_, rest_.starts_with('{') ? read_array(depth + 1) : read_element());
    } while (skip(','));
    require(skip('}'));
    return array;
  }

  Value read_element() {
    if (skip('"')) return read_quoted();
    const std::string_view word = rest_.substr(0, rest_.find_first_of(",{}\"\\ \t\r\n"));
    require(!word.empty());
    rest_.remove_prefix(word.size());
    // `box` is the one type whose elements are separated by semicolons and have unquoted commas.
    if (word.starts_with('(') && transform::is_json_number(word.substr(1)))
      throw FormatError("an array of PostgreSQL's box type cannot be converted; write it to a string");
    return word == "NULL" ? Value() : Value::string(word);
  }

  Value read_quoted() {
    std::string text;
    while (!skip('"')) {
      skip('\\');
      require(!rest_.empty());
      text += rest_.front();
      rest_.remove_prefix(1);
    }
    return Value::string(arena_.copy(text));
  }

  std::string_view rest_;
  Arena& arena_;
};

}  // namespace

std::optional<std::string> parse_bytea(std::string_view text) {
  if (!text.starts_with("\\x") || text.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (std::size_t at = 2; at < text.size(); at += 2) {
    unsigned char byte = 0;
    if (std::from_chars(text.data() + at, text.data() + at + 2, byte, 16).ptr != text.data() + at + 2) return std::nullopt;
    bytes += static_cast<char>(byte);
  }
  return bytes;
}

Value parse_postgres_array(std::string_view text, Arena& arena) {
  return PostgresArrayReader(text, arena).read_all();
}

Value postgres_element_as(Kind kind, const Value& element) {
  const std::string_view text = element.text();
  if (kind == Kind::kBool && (text == "t" || text == "f")) return Value::boolean(text == "t");
  return kind == Kind::kNumber && transform::is_json_number(text) ? Value::number(text) : element;
}

}  // namespace sluice::format
