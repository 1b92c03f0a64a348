// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/table_encoder.hpp"

#include <algorithm>
#include <utility>

#include <sluice/topic_name.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/debezium/name_filter.hpp"

namespace sluice::debezium {
namespace {

// Starts with the release of Debezium that tests/servers/debezium compares with.
constexpr std::string_view kFormatVersion = "3.7.1.Sluice";
constexpr std::size_t kTypicalPayloadBytes = 960;
constexpr std::size_t kTypicalKeyBytes = 96;

bool starts_surrogate_pair(char c) {
  return static_cast<std::uint8_t>(c) >= 0xF0;
}

// Debezium writes '_' for each UTF-16 unit that Kafka does not allow in a topic name.
std::string qualified_name(const TableId& table) {
  std::string name;
  for (const char c : table.schema + '.' + table.name) {
    if (c == '.' || c == '-' || is_topic_name({&c, 1})) {
      name += c;
    } else if ((static_cast<std::uint8_t>(c) & 0xC0U) != 0x80U) {
      name += starts_surrogate_pair(c) ? "__" : "_";
    }
  }
  return name;
}

// `name` is a topic's, so Avro forbids only a hyphen or a leading digit in it.
std::string adjusted_schema_name(std::string name, cdc::NameAdjustment mode) {
  if (mode == cdc::NameAdjustment::kNone) return name;
  std::ranges::replace(name, '-', '_');
  return name.front() >= '0' && name.front() <= '9' ? '_' + name : name;
}

// JsonConverter escapes the characters above U+FFFF, and writes hexadecimal digits in upper case.
std::string with_java_escapes(std::string_view json) {
  std::string out;
  for (std::size_t length = 0; !json.empty(); json.remove_prefix(length)) {
    if (starts_surrogate_pair(json.front()) && json.size() > 4 && is_utf8(json.substr(0, 4))) {
      length = 4;
      std::uint32_t point = static_cast<std::uint8_t>(json.front()) & 7U;
      for (const char c : json.substr(1, 3)) point = (point << 6U) | (static_cast<std::uint8_t>(c) & 0x3FU);
      out += fmt::format("\\u{:X}\\u{:X}", 0xD800 + ((point - 0x10000) >> 10U), 0xDC00 + (point & 0x3FFU));
    } else if (json.starts_with("\\u")) {
      length = 6;
      out.append(json.substr(0, 5)).push_back(json[5] >= 'a' ? static_cast<char>(json[5] - 'a' + 'A') : json[5]);
    } else {
      length = json.front() == '\\' ? 2 : 1;
      out += json.substr(0, length);
    }
  }
  return out;
}

void write_plain_fields(std::span<const SourceField> fields, JsonWriter& json) {
  for (const SourceField& field : fields) json.raw(plain_field(field.type, field.name, field.optional));
}

void write_snapshot_field(JsonWriter& json) {
  json.begin_object().key("type").string("string").key("optional").boolean(true).key("name").string("io.debezium.data.Enum");
  json.key("version").number(1).key("parameters").begin_object();
  json.key("allowed").string("true,first,first_in_data_collection,last_in_data_collection,last,false,incremental").end_object();
  json.key("default").string("false").key("field").string("snapshot").end_object();
}

// Writes the envelope's fields after the rows.
void write_metadata_fields(const Table& table, JsonWriter& json) {
  constexpr auto kFirst =
      std::to_array<SourceField>({{"string", "version"}, {"string", "connector"}, {"string", "name"}, {"int64", "ts_ms"}});
  constexpr auto kPlace = std::to_array<SourceField>({{"string", "db"}, {"string", "sequence", true}});
  constexpr auto kTimes = std::to_array<SourceField>({{"int64", "ts_ms", true}, {"int64", "ts_us", true}, {"int64", "ts_ns", true}});
  constexpr auto kBlock = std::to_array<SourceField>({{"string", "id"}, {"int64", "total_order"}, {"int64", "data_collection_order"}});
  json.begin_object().key("type").string("struct").key("fields").begin_array();
  write_plain_fields(kFirst, json);
  write_snapshot_field(json);
  write_plain_fields(kPlace, json);
  write_plain_fields(std::span(kTimes).subspan(1), json);
  write_plain_fields(table.source_fields, json);
  json.end_array().key("optional").boolean(false).key("name").string(fmt::format("io.debezium.connector.{}.Source", table.connector));
  json.key("version").number(1).key("field").string("source").end_object();

  json.begin_object().key("type").string("struct").key("fields").begin_array();
  write_plain_fields(kBlock, json);
  json.end_array().key("optional").boolean(true).key("name").string("event.block");
  json.key("version").number(1).key("field").string("transaction").end_object();

  json.raw(plain_field("string", "op"));
  write_plain_fields(kTimes, json);
}

std::string source_start(std::string_view connector, std::string_view name) {
  return cdc::json_text([&](JsonWriter& json) {
    json.begin_object().key("version").string(kFormatVersion).key("connector").string(connector).key("name").string(name).end_object();
  });
}

// An object with the one member "snapshot".
std::string_view snapshot_member(const cdc::Change& change) {
  if (!change.is_snapshot) return R"({"snapshot":"false"})";
  if (change.last_row == cdc::LastRow::kNo) return R"({"snapshot":"true"})";
  return change.last_row == cdc::LastRow::kOfTable ? R"({"snapshot":"last_in_data_collection"})" : R"({"snapshot":"last"})";
}

std::string position_header(std::string_view generation, const cdc::Change& change) {
  constexpr std::size_t kNumberBytesMax = 21;
  std::string out;
  out.reserve(generation.size() + (2 * kNumberBytesMax));
  out += generation;
  for (const std::int64_t number : {change.commit, change.index}) cdc::append_number(number, out += ' ');
  return out;
}

void write_fine_times(std::int64_t us, JsonWriter& json) {
  const fmt::format_int digits(us);
  const std::string_view number(digits.data(), digits.size());
  json.raw_key(R"("ts_us")").raw(number);
  json.raw_key(R"("ts_ns")").next_value().append(number).append(us == 0 ? "" : "000");
}

}  // namespace

std::string topic_of(const cdc::CaptureSettings& settings, const TableId& table) {
  const std::string& stream = settings.debezium.stream;
  const std::string prefix = settings.debezium.prefix_topics ? settings.topic_prefix + '.' : "";
  return to_topic_name(prefix.substr(stream.empty() ? 0 : stream.size() + 1) + qualified_name(table));
}

TableEncoder::TableEncoder(const cdc::CaptureSettings& settings, Table table, OnLoss on_loss)
    : settings_(settings.debezium),
      table_(std::move(table)),
      on_loss_(std::move(on_loss)),
      schema_name_(adjusted_schema_name(settings.topic_prefix + '.' + qualified_name(table_.id), settings_.schema_names)),
      source_start_(source_start(table_.connector, settings.topic_prefix)),
      quoted_database_(cdc::json_quote(table_.database)) {
  const auto filter = settings_.filters_columns() ? std::optional(NameFilter(settings_)) : std::nullopt;
  for (const Column& column : table_.columns) {
    if (!filter || filter->selects_column(table_.id.schema, table_.id.name, column.name)) row_.push_back(fields_.size());
    if (column.key_position != 0) key_.push_back(fields_.size());
    const bool is_text = table_.id.lists(settings_.text_columns, column.name);
    fields_.emplace_back(is_text ? Column{.name = column.name, .nullable = column.nullable} : column, settings_);
  }
  std::ranges::sort(key_, {}, [this](std::size_t i) { return std::pair(table_.columns[i].key_position, i); });
  key_template_ = cdc::ObjectTemplate(table_.columns, key_);
  row_template_ = cdc::ObjectTemplate(table_.columns, row_);
  write_schemas();
}

JsonWriter& TableEncoder::begin_struct(const std::vector<std::size_t>& fields, bool optional, std::string_view name_suffix,
                                       JsonWriter& json) const {
  json.begin_object().key("type").string("struct").key("fields").begin_array();
  for (const std::size_t i : fields) json.raw(fields_[i].schema);
  return json.end_array().key("optional").boolean(optional).key("name").string(fmt::format("{}.{}", schema_name_, name_suffix));
}

void TableEncoder::write_schemas() {
  if (!settings_.schemas) return;
  key_schema_ =
      with_java_escapes(cdc::json_text([this](JsonWriter& json) { begin_struct(key_, /*optional=*/false, "Key", json).end_object(); }));
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  json.begin_object().key("schema").begin_object().key("type").string("struct").key("fields").begin_array();
  for (const std::string_view field : {"before", "after"})
    begin_struct(row_, /*optional=*/true, "Value", json).key("field").string(field).end_object();
  write_metadata_fields(table_, json);
  json.end_array().key("optional").boolean(false).key("name").string(schema_name_ + ".Envelope").key("version").number(2).end_object();
  value_start_ = std::make_shared<const std::string>(std::exchange(json.key("payload").next_value(), {}));
  json.end_object();
  value_end_ = text;
}

// The catalog can be ahead of the stream, and show a NOT NULL constraint that the row precedes.
void TableEncoder::allow_nulls(const cdc::Tuple& row) {
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    if (row.at(i).kind != cdc::Cell::Kind::kNull || fields_[i].column.nullable) continue;
    fields_[i].column.nullable = true;
    fields_[i] = Field(fields_[i].column, settings_);
    write_schemas();
  }
}

Loss TableEncoder::append_cell(const Field& field, const cdc::Cell& cell, std::string& out) const {
  const std::size_t start = out.size();
  Loss loss = Loss::kNone;
  if (cell.kind == cdc::Cell::Kind::kText) {
    loss = append_value(field.column, settings_, cell.text, out);
  } else if (cell.kind == cdc::Cell::Kind::kUnchanged) {
    out += field.placeholder;
    if (field.placeholder.empty()) loss = Loss::kUnchanged;
  } else if (settings_.replace_null_with_default && field.stand_in != "null") {
    loss = Loss::kNullAsDefault;
  }
  if (out.size() == start) out += field.stand_in;
  return loss;
}

void TableEncoder::write_row(const cdc::Tuple* row, bool is_new, JsonWriter& json) const {
  if (row == nullptr) {
    json.null();
    return;
  }
  std::string& out = json.next_value();
  const auto append_one = [&](std::size_t i) {
    const Loss loss = append_cell(fields_[i], row->at(i), out);
    if (loss != Loss::kNone && is_new) on_loss_(fields_[i].column.name, loss);
  };
  row_template_.append(append_one, out);
}

std::string TableEncoder::key(const cdc::Tuple& row) const {
  std::string out;
  out.reserve(key_schema_.size() + kTypicalKeyBytes);
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  if (settings_.schemas) json.begin_object().raw_key(R"("schema")").raw(key_schema_).raw_key(R"("payload")");
  const std::size_t start = json.next_value().size();
  key_template_.append([&](std::size_t i) { append_cell(fields_[i], row.at(i), out); }, out);
  const std::string_view values = std::string_view(out).substr(start);
  if (std::ranges::any_of(values, [](char c) { return c == '\\' || starts_surrogate_pair(c); }))
    out.replace(start, values.size(), with_java_escapes(values));
  if (settings_.schemas) json.end_object();
  return out;
}

// Kafka Connect's default header converter writes no schema, and writes a decimal as a number.
std::string TableEncoder::key_header(const cdc::Tuple& row) const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const std::size_t i : key_) {
    json.key(fields_[i].column.name);
    const Type type = fields_[i].column.type;
    const bool is_decimal = (type == Type::kDecimal && settings_.decimals == cdc::DecimalMode::kPrecise) ||
                            (type == Type::kUnsigned64 && settings_.unsigned_bigints == cdc::UnsignedMode::kPrecise);
    if (is_decimal && !fields_[i].column.is_array && !row.at(i).text.empty() && row[i].text != "NaN") {
      json.raw(row[i].text);
    } else {
      append_cell(fields_[i], row.at(i), json.next_value());
    }
  }
  json.end_object();
  return out;
}

cdc::Event TableEncoder::event(const cdc::Change& change) {
  const cdc::RowImages& rows = change.rows;
  if (rows.before != nullptr && !rows.before_is_key) allow_nulls(*rows.before);
  if (rows.after != nullptr) allow_nulls(*rows.after);
  std::string out;
  out.reserve(kTypicalPayloadBytes);
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  write_row(rows.before, /*is_new=*/false, json.begin_object().raw_key(R"("before")"));
  write_row(rows.after, /*is_new=*/true, json.raw_key(R"("after")"));
  json.raw_key(R"("source")").begin_object().raw_members(source_start_);
  cdc::write_number(R"("ts_ms")", change.time_us / 1000, json);
  json.raw_members(snapshot_member(change)).raw_key(R"("db")").raw(quoted_database_).raw_key(R"("sequence")");
  if (change.sequence.empty()) {
    json.null();
  } else {
    json.string(change.sequence);
  }
  write_fine_times(change.time_us, json);
  json.raw_members(change.source).end_object().raw_members(R"({"transaction":null})");
  cdc::write_op(change, json);
  cdc::write_number(R"("ts_ms")", change.now_us / 1000, json);
  write_fine_times(change.now_us, json);
  json.end_object();
  out += value_end_;

  cdc::Event record{.prefix = value_start_, .payload = std::move(out), .timestamp_us = change.time_us};
  if (const cdc::Tuple* row = rows.after != nullptr ? rows.after : rows.before; row != nullptr && !key_.empty()) record.key = key(*row);
  record.headers.emplace_back(cdc::kPositionHeader, position_header(table_.generation, change));
  return record;
}

}  // namespace sluice::debezium
