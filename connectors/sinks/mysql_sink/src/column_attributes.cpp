// SPDX-License-Identifier: Apache-2.0
#include "column_attributes.hpp"

#include <vector>

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include "connectors/lib/sql/tokens/tokens.hpp"

namespace sluice::mysql_sink {
namespace {

// Splits one column's definition at the spaces outside quotes, comments and parentheses. Its expressions get the new `name`.
std::vector<std::string> definition_words(std::string_view text, std::size_t position, std::string_view name) {
  const std::vector<sql::Token> tokens = sql::tokenize(text, sql::kPrintedByMysql);
  sql::Tokens table(tokens);
  table.skip_to("(");
  const std::vector<sql::Tokens> columns = table.take_group().items();
  std::vector<std::string> words;
  if (position == 0 || position > columns.size()) return words;
  const char* previous_end = nullptr;
  int depth = 0;
  for (sql::Tokens in = columns[position - 1]; !in.empty();) {
    const sql::Token& token = in.take();
    if (depth == 0 && token.spelling.data() != previous_end) {
      words.emplace_back();
    } else {
      words.back().append(previous_end, token.spelling.data());
    }
    words.back() += token.kind == sql::Token::Kind::kQuotedName && token.spelling == words.front() ? name : token.spelling;
    previous_end = token.spelling.data() + token.spelling.size();
    depth += token.is("(") ? 1 : token.is(")") ? -1 : 0;
  }
  return words;
}

bool is_date_time(const mysql::ColumnType& type) {
  return type.base == "datetime" || type.base == "timestamp";
}

bool is_text_or_blob(const mysql::ColumnType& type) {
  return type.base.ends_with("text") || type.base.ends_with("blob");
}

// MariaDB prints a binary default as raw bytes, which a hint cannot show.
std::string hex_literal(std::string_view quoted) {
  std::string hex = "0x";
  const std::vector<sql::Token> tokens = sql::tokenize(quoted, sql::kPrintedByMysql, 1);
  for (const char c : tokens.at(0).text) hex += fmt::format("{:02X}", static_cast<unsigned char>(c));
  return hex;
}

// MySQL needs the column's precision in CURRENT_TIMESTAMP, and an expression as the default of a large type.
std::string adapt_value(std::string value, const mysql::ColumnType& type) {
  if (value.starts_with('\'') && !is_utf8(value)) value = hex_literal(value);
  const bool is_now = value.starts_with("CURRENT_TIMESTAMP") || value.starts_with("current_timestamp");
  if (is_now && is_date_time(type)) return "CURRENT_TIMESTAMP(" + std::to_string(type.length) + ')';
  const bool is_large = is_text_or_blob(type) || type.base == "json" || mysql::is_geometry(type.base);
  return is_large && !value.starts_with('(') ? '(' + value + ')' : value;
}

}  // namespace

ColumnAttributes ColumnAttributes::read(std::string_view create_table, std::size_t position, const Change& change) {
  const std::vector<std::string> words = definition_words(create_table, position, change.name);
  const mysql::ColumnType& type = change.type;
  ColumnAttributes kept;
  // The name and the type come first.
  for (std::size_t i = 2; i < words.size(); ++i) {
    const std::string& word = words[i];
    const auto skip = [&](std::size_t count) {
      i += count;
      return i < words.size() ? words[i] : std::string();
    };
    if (word == "CHARACTER" || word == "COLLATE") {
      skip(word == "COLLATE" ? 1 : 2);
    } else if (word == "DEFAULT") {
      if (const std::string value = skip(1); value != "NULL" && !change.drops_default)
        kept.others += " DEFAULT " + adapt_value(value, type);
    } else if (word == "ON") {
      if (const std::string value = skip(2); is_date_time(type)) kept.others += " ON UPDATE " + adapt_value(value, type);
    } else if (word == "CHECK") {
      // This check is MariaDB's JSON type.
      const std::string test = skip(1);
      if (words[1] != "longtext" || test != "(json_valid(" + change.name + "))") kept.others += " CHECK " + test;
    } else if (word == "AUTO_INCREMENT") {
      if (type.integer_bits() != 0 && !change.leaves_key) kept.others += ' ' + word;
    } else if (word == "zerofill") {
      if (type.is_unsigned) kept.of_type += " ZEROFILL";
    } else if (word.ends_with("COMPRESSED*/")) {
      if (is_text_or_blob(type) || type.base.starts_with("var")) kept.of_type += " COMPRESSED";
    } else if (word.starts_with("/*!80003 SRID")) {
      if (mysql::is_geometry(type.base)) kept.others += ' ' + word;
    } else if (word != "unsigned" && word != "NOT" && word != "NULL") {
      kept.others += ' ' + word;
    }
  }
  return kept;
}

}  // namespace sluice::mysql_sink
