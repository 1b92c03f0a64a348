// SPDX-License-Identifier: Apache-2.0
#include "json_literal.hpp"

#include <map>

#include <fmt/format.h>

#include <sluice/json_document.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/mysql/json_numbers.hpp"

namespace sluice::mysql_sink {
namespace {

// Collects the arguments of JSON_REPLACE, each after a comma.
struct NumberReplacements {
  const mysql::Connection& connection;
  std::string_view column;
  std::string arguments = {};

  // JsonDocument bounds the depth of the recursion.
  void add(JsonValue value, const std::string& path) {
    if (value.kind() == JsonKind::kArray) {
      std::size_t index = 0;
      for (const JsonValue item : value) add(item, fmt::format("{}[{}]", path, index++));
    } else if (value.kind() == JsonKind::kObject) {
      std::map<std::string_view, JsonValue> members;  // the last of equal names counts
      for (const JsonValue member : value) members[member.key()] = member;
      for (const auto& [name, member] : members) {
        std::string inner = path + '.';
        append_json_string(name, inner);
        add(member, inner);
      }
    } else if (value.kind() == JsonKind::kNumber) {
      const auto literal = mysql::json_number_literal(value.text());
      if (!literal) {
        throw RecordError("mysql.record", fmt::format("the value for column {} has a number that MySQL's JSON would round", column),
                          {.hint = "Make the column LONGTEXT. JSON holds doubles, and decimals of up to 65 digits."});
      }
      if (!literal->empty()) arguments += fmt::format(",{},{}", connection.literal(path), *literal);
    }
  }
};

// Missing for invalid JSON.
JsonValue parse_if_valid(JsonDocument& document, std::string_view json) {
  try {
    return document.parse(json);
  } catch (const RecordError&) {
    return {};
  }
}

}  // namespace

void append_json_literal(const mysql::Connection& connection, std::string_view column, std::string_view json, std::string& sql) {
  NumberReplacements numbers{.connection = connection, .column = column};
  if (mysql::may_misread_number(json)) {
    JsonDocument document;
    numbers.add(parse_if_valid(document, json), "$");
  }
  if (numbers.arguments.empty()) return connection.append_literal(json, sql);
  sql += fmt::format("JSON_REPLACE({}{})", connection.literal(json), numbers.arguments);
}

}  // namespace sluice::mysql_sink
