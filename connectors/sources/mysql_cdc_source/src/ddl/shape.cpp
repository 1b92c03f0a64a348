// SPDX-License-Identifier: Apache-2.0
#include "ddl/shape.hpp"

#include <algorithm>
#include <array>

#include "binlog/bytes.hpp"
#include "connectors/lib/cdc/json_text.hpp"
#include "ddl/tokens.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr auto kColumnFlags = std::to_array<std::pair<char, bool DeclaredColumn::*>>({{'n', &DeclaredColumn::nullable},
                                                                                      {'a', &DeclaredColumn::auto_increment},
                                                                                      {'g', &DeclaredColumn::is_generated},
                                                                                      {'r', &DeclaredColumn::is_rounded},
                                                                                      {'u', &DeclaredColumn::in_unique},
                                                                                      {'?', &DeclaredColumn::is_unnamed}});

std::vector<std::string> decode_texts(JsonValue array) {
  std::vector<std::string> texts;
  for (const JsonValue text : array) texts.emplace_back(text.text());
  return texts;
}

// The name, type, flags, key position, size, collation and labels. The state has a size limit, so empty texts at the end are left out.
std::vector<std::string> declared_texts(const DeclaredColumn& column, const Shape& shape) {
  std::vector<std::string> texts{column.name, column.type_name(), "", "", "", ""};
  for (const auto& [letter, member] : kColumnFlags) texts[2].append(column.*member ? 1 : 0, letter);
  if (column.key_position != 0) texts[3] = std::to_string(column.key_position);
  if (column.size != 0) texts[4] = std::to_string(column.size);
  if (column.has_collation() && column.collation != shape.collation) texts[5] = '=' + column.collation;
  texts.insert(texts.end(), column.labels.begin(), column.labels.end());
  while (column.labels.empty() && texts.back().empty()) texts.pop_back();
  return texts;
}

DeclaredColumn decode_declared(std::vector<std::string> texts, const Shape& shape) {
  constexpr std::size_t kFields = 6;
  texts.resize(std::max(texts.size(), kFields));
  const std::vector<Token> tokens = sql::tokenize(texts[1], sql::Syntax::mysql_statement());
  Tokens type(tokens);
  DeclaredColumn column{take_type(type)};
  column.name = texts[0];
  for (const auto& [letter, member] : kColumnFlags) column.*member = texts[2].find(letter) != std::string::npos;
  column.key_position = parse_number<std::uint32_t>(texts[3]).value_or(0);
  column.size = parse_number<std::uint32_t>(texts[4]).value_or(0);
  if (column.has_collation()) column.collation = texts[5].empty() ? shape.collation : texts[5].substr(1);
  column.labels.assign(texts.begin() + kFields, texts.end());
  return column;
}

}  // namespace

const DeclaredColumn* Shape::find(std::string_view name) const {
  const auto found = std::ranges::find_if(columns, [&](const Column& column) { return sql::same_ignoring_case(column.name, name); });
  return found == columns.end() ? nullptr : &*found;
}

bool Shape::has_columns(const Columns& others) const {
  return std::ranges::equal(columns, others, [](const Column& a, const Column& b) {
    return a.name == b.name && a.type_name() == b.type_name() && a.key_position == b.key_position && a.labels == b.labels;
  });
}

Shape Shape::of(const Columns& columns) {
  Shape shape{.collation = std::string(kUnknownCollation)};
  for (const Column& plain : columns) {
    DeclaredColumn& column = shape.columns.emplace_back(DeclaredColumn{plain});
    if (column.has_collation())
      column.collation = (plain.catalog_charset.empty() ? "" : plain.catalog_charset + '_').append(kUnknownCollation);
    column.in_unique = true;
  }
  return shape;
}

std::string Shape::encode() const {
  return cdc::json_text([this](JsonWriter& json) {
    json.begin_object().key("columns").begin_array();
    for (const DeclaredColumn& column : columns) json.strings(declared_texts(column, *this));
    json.end_array().key("collation").string(collation);
    if (has_primary_key) json.key("primary").boolean(true);
    if (!partitioning.column.empty()) {
      json.key("by").string(partitioning.column).key("function").number(static_cast<int>(partitioning.function));
      json.key(partitioning.is_list ? "lists" : "ranges").begin_object();
      for (const auto& [name, values] : partitioning.partitions) json.key(name).strings(values);
      json.end_object();
    }
    json.end_object();
  });
}

std::optional<Shape> Shape::decode(JsonValue value) {
  const std::int64_t function = value["function"].as_int64().value_or(0);
  if (!value.exists() || function < 0 || function > static_cast<int>(Partitioning::Function::kUnixTimestamp)) return std::nullopt;
  Shape shape{.collation = std::string(value["collation"].text()),
              .has_primary_key = value["primary"].exists(),
              .partitioning = {.column = std::string(value["by"].text()),
                               .function = static_cast<Partitioning::Function>(function),
                               .is_list = value["lists"].exists()}};
  for (const JsonValue column : value["columns"]) shape.columns.push_back(decode_declared(decode_texts(column), shape));
  for (const JsonValue partition : value[shape.partitioning.is_list ? "lists" : "ranges"])
    shape.partitioning.partitions.push_back({std::string(partition.key()), decode_texts(partition)});
  return shape;
}

}  // namespace sluice::mysql_cdc
