// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/debezium/table_encoder.hpp"

#include <algorithm>

#include <sluice/topic_name.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/debezium/name_filter.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::debezium {
namespace {

// Starts with the release of Debezium that tests/servers/debezium compares with.
constexpr std::string_view kFormatVersion = "3.7.1.Sluice";
constexpr std::size_t kTypicalPayloadBytes = 960;
constexpr std::size_t kTypicalKeyBytes = 64;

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

std::string plain_fields(std::span<const SourceField> fields) {
  std::string out;
  for (const SourceField& field : fields) sql::append_item(out, plain_field(field.type, field.name, field.optional), ",");
  return out;
}

// The envelope's fields after the rows.
std::string metadata_fields(const Table& table) {
  constexpr auto kFirst =
      std::to_array<SourceField>({{"string", "version"}, {"string", "connector"}, {"string", "name"}, {"int64", "ts_ms"}});
  constexpr auto kPlace = std::to_array<SourceField>({{"string", "db"}, {"string", "sequence", true}});
  constexpr auto kTimes = std::to_array<SourceField>({{"int64", "ts_ms", true}, {"int64", "ts_us", true}, {"int64", "ts_ns", true}});
  constexpr auto kBlock = std::to_array<SourceField>({{"string", "id"}, {"int64", "total_order"}, {"int64", "data_collection_order"}});
  constexpr std::string_view kSnapshotField =
      R"({"type":"string","optional":true,"name":"io.debezium.data.Enum","version":1,"parameters":{"allowed":)"
      R"("true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"},"default":"false","field":"snapshot"})";
  return fmt::format(
      R"({{"type":"struct","fields":[{},{},{},{},{}],"optional":false,"name":"io.debezium.connector.{}.Source","version":1,)"
      R"("field":"source"}},{{"type":"struct","fields":[{}],"optional":true,"name":"event.block","version":1,"field":"transaction"}},{},{})",
      plain_fields(kFirst), kSnapshotField, plain_fields(kPlace), plain_fields(std::span(kTimes).subspan(1)),
      plain_fields(table.source_fields), table.connector, plain_fields(kBlock), plain_field("string", "op"), plain_fields(kTimes));
}

std::string_view snapshot_member(const cdc::Change& change) {
  if (!change.is_snapshot) return R"(,"snapshot":"false")";
  if (change.last_row == cdc::LastRow::kNo) return R"(,"snapshot":"true")";
  return change.last_row == cdc::LastRow::kOfTable ? R"(,"snapshot":"last_in_data_collection")" : R"(,"snapshot":"last")";
}

void append_fine_times(std::int64_t us, std::string& out) {
  cdc::append_number(out, R"(,"ts_us":)", us);
  cdc::append_number(out, R"(,"ts_ns":)", us);
  if (us != 0) out += "000";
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
      source_start_(fmt::format(R"(,"source":{{"version":"{}","connector":"{}","name":"{}","ts_ms":)", kFormatVersion, table_.connector,
                                settings.topic_prefix)),
      source_database_(fmt::format(R"(,"db":{},"sequence":)", cdc::json_quote(table_.database))) {
  const auto filter = settings_.filters_columns() ? std::optional(NameFilter(settings_)) : std::nullopt;
  for (const Column& column : table_.columns) {
    if (!filter || filter->selects_column(table_.id.schema, table_.id.name, column.name)) row_.push_back(fields_.size());
    if (column.key_position != 0) key_.push_back(fields_.size());
    const bool is_text = table_.id.lists(settings_.text_columns, column.name);
    fields_.emplace_back(is_text ? Column{.name = column.name, .nullable = column.nullable} : column, settings_);
  }
  std::ranges::sort(key_, {}, [this](std::size_t i) { return std::pair(table_.columns[i].key_position, i); });
  write_schemas();
}

void TableEncoder::write_schemas() {
  if (!settings_.schemas) return;
  std::string list;
  for (const std::size_t i : key_) sql::append_item(list, fields_[i].schema, ",");
  key_start_ = with_java_escapes(
      fmt::format(R"({{"schema":{{"type":"struct","fields":[{}],"optional":false,"name":"{}.Key"}},"payload":)", list, schema_name_));
  list.clear();
  for (const std::size_t i : row_) sql::append_item(list, fields_[i].schema, ",");
  const std::string row = fmt::format(R"("type":"struct","fields":[{}],"optional":true,"name":"{}.Value")", list, schema_name_);
  value_start_ = std::make_shared<const std::string>(
      fmt::format(R"({{"schema":{{"type":"struct","fields":[{{{0},"field":"before"}},{{{0},"field":"after"}},{1}],)"
                  R"("optional":false,"name":"{2}.Envelope","version":2}},"payload":)",
                  row, metadata_fields(table_), schema_name_));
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
  if (out.back() != '{') out += ',';
  const std::size_t start = out.append(field.label).size();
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

void TableEncoder::append_row(const cdc::Tuple* row, bool is_new, std::string& out) const {
  if (row == nullptr) {
    out += "null";
    return;
  }
  out += '{';
  for (const std::size_t i : row_) {
    const Loss loss = append_cell(fields_[i], row->at(i), out);
    if (loss != Loss::kNone && is_new) on_loss_(fields_[i].column.name, loss);
  }
  out += '}';
}

std::string TableEncoder::key(const cdc::Tuple& row) const {
  std::string out;
  out.reserve(key_start_.size() + kTypicalKeyBytes);
  out.append(key_start_).push_back('{');
  for (const std::size_t i : key_) append_cell(fields_[i], row.at(i), out);
  out += settings_.schemas ? "}}" : "}";
  const std::string_view values = std::string_view(out).substr(key_start_.size());
  if (std::ranges::any_of(values, [](char c) { return c == '\\' || starts_surrogate_pair(c); }))
    out = key_start_ + with_java_escapes(values);
  return out;
}

// Kafka Connect's default header converter writes no schema, and writes a decimal as a number.
std::string TableEncoder::key_header(const cdc::Tuple& row) const {
  std::string out = "{";
  for (const std::size_t i : key_) {
    const Type type = fields_[i].column.type;
    const bool is_decimal = (type == Type::kDecimal && settings_.decimals == cdc::DecimalMode::kPrecise) ||
                            (type == Type::kUnsigned64 && settings_.unsigned_bigints == cdc::UnsignedMode::kPrecise);
    if (is_decimal && !fields_[i].column.is_array && !row.at(i).text.empty() && row[i].text != "NaN") {
      out.append(out.size() > 1 ? "," : "").append(fields_[i].label).append(row[i].text);
    } else {
      append_cell(fields_[i], row.at(i), out);
    }
  }
  return out + '}';
}

cdc::Event TableEncoder::event(const cdc::Change& change) {
  const cdc::RowImages& rows = change.rows;
  if (rows.before != nullptr && !rows.before_is_key) allow_nulls(*rows.before);
  if (rows.after != nullptr) allow_nulls(*rows.after);
  std::string out;
  out.reserve(kTypicalPayloadBytes);
  append_row(rows.before, /*is_new=*/false, out += R"({"before":)");
  append_row(rows.after, /*is_new=*/true, out += R"(,"after":)");
  cdc::append_number(out, source_start_, change.time_us / 1000);
  out.append(snapshot_member(change)).append(source_database_).append(change.sequence);
  append_fine_times(change.time_us, out);
  out.append(change.source).append(R"(},"transaction":null,"op":")").push_back(change.op);
  cdc::append_number(out, R"(","ts_ms":)", change.now_us / 1000);
  append_fine_times(change.now_us, out);
  out += settings_.schemas ? "}}" : "}";

  cdc::Event record{.prefix = value_start_, .payload = std::move(out), .timestamp_us = change.time_us};
  if (const cdc::Tuple* row = rows.after != nullptr ? rows.after : rows.before; row != nullptr && !key_.empty()) record.key = key(*row);
  record.headers.emplace_back(cdc::kPositionHeader, fmt::format("{} {} {}", table_.generation, change.commit, change.index));
  return record;
}

}  // namespace sluice::debezium
