// SPDX-License-Identifier: Apache-2.0
#include "point_format.hpp"

#include <algorithm>
#include <cstdlib>

#include <sluice/change/table.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/time/rfc3339.hpp>

#include "query_api.hpp"

namespace sluice::influxdb_source {
namespace {

using influxdb::kNanosColumn;
using influxdb::kSeriesColumn;
using influxdb::kTimeColumn;

bool has_only_floats(const MeasurementSchema::Names& types) {
  return types.contains("float") && !types.contains("integer") && !types.contains("unsigned");
}

// The narrowest type that holds the values of all `types`.
Type type_of_field(const MeasurementSchema::Names& types) {
  if (types.contains("string")) return {.kind = TypeKind::kString};
  if (types.contains("boolean")) return {.kind = types.size() == 1 ? TypeKind::kBool : TypeKind::kString};
  if (types.contains("float")) return {.kind = TypeKind::kDouble};
  if (types.contains("unsigned")) return {.kind = TypeKind::kDecimal, .precision = 20};
  return {.kind = TypeKind::kInt64};
}

void write_key(std::int64_t time, std::string_view series, JsonWriter& json) {
  const std::int64_t nanos = ((time % 1000) + 1000) % 1000;
  json.key(kTimeColumn).string(us_to_rfc3339((time - nanos) / 1000)).key(kNanosColumn).number(nanos).key(kSeriesColumn).string(series);
}

}  // namespace

PointFormat::PointFormat(std::string measurement, MeasurementSchema schema, bool is_keyed)
    : measurement_(std::move(measurement)), schema_(std::move(schema)), is_keyed_(is_keyed) {
  select_columns();
  if (is_keyed_) describe();
}

// The key's columns keep their names, and a field keeps its name before a tag does.
std::string PointFormat::member_name(std::string name, bool is_tag) const {
  const bool is_taken = is_keyed_ && (name == kNanosColumn || name == kSeriesColumn || (is_tag && schema_.fields.contains(name)));
  if (!is_taken) return name;
  const auto is_member = [&](const auto& column) { return column.second.member == name; };
  do {
    name += "_1";
  } while (schema_.fields.contains(name) || schema_.tags.contains(name) || std::ranges::any_of(columns_, is_member));
  return name;
}

// `SELECT *` rounds the integers of a field that has several types, and omits its strings and booleans. It also does not tell a tag from
// a field of the same name. Such fields are selected by type, with the floats first.
void PointFormat::select_columns() {
  const bool shares_name = std::ranges::any_of(schema_.tags, [&](const std::string& tag) { return schema_.fields.contains(tag); });
  select_ = shares_name ? "SELECT *::tag" : "SELECT *";
  for (const auto& [field, types] : schema_.fields) {
    Column column{.member = member_name(field, /*is_tag=*/false), .type = type_of_field(types), .is_float = has_only_floats(types)};
    if (!shares_name) columns_.emplace(field, column);
    column.is_cast = true;
    for (const std::string_view type : {"float", "integer", "unsigned", "string", "boolean"}) {
      if (!types.contains(type) || (!shares_name && (types.size() == 1 || type == "float"))) continue;
      const std::string alias = std::string(field).append("::").append(type);
      select_.append(", ").append(identifier(field)).append("::").append(type).append(" AS ").append(identifier(alias));
      columns_.emplace(alias, column);
    }
  }
  for (const std::string& tag : schema_.tags)
    columns_.emplace(tag, Column{.member = member_name(tag, /*is_tag=*/true), .type = {.kind = TypeKind::kString}, .is_tag = true});
}

void PointFormat::describe() {
  TableSchema table{.name = measurement_,
                    .columns = {{.name = std::string(kTimeColumn), .type = {.kind = TypeKind::kTimestampTz, .scale = 6}, .key = true},
                                {.name = std::string(kNanosColumn), .type = {.kind = TypeKind::kInt16}, .key = true},
                                {.name = std::string(kSeriesColumn), .type = {.kind = TypeKind::kString, .precision = 32}, .key = true}}};
  std::string tags;
  JsonWriter json(tags);
  json.begin_object();
  for (const auto& [name, column] : columns_) {
    if (column.is_tag) json.key(column.member).string(name);
    if (table.find(column.member) == nullptr) table.columns.push_back({.name = column.member, .type = column.type});
  }
  json.end_object();
  headers_ = {{std::string(cdc::kTableSchemaHeader), format_table_schema(table)},
              {std::string(cdc::kWholeRowHeader), "true"},
              {std::string(influxdb::kTagsHeader), tags},
              {std::string(influxdb::kMeasurementHeader), measurement_}};
}

MeasurementSchema::Names PointFormat::unknown_columns(JsonValue columns) const {
  MeasurementSchema::Names unknown;
  for (const JsonValue column : columns) {
    if (is_keyed_ && column.text() != kTimeColumn && !columns_.contains(column.text())) unknown.emplace(column.text());
  }
  return unknown;
}

std::vector<PointFormat::Member> PointFormat::members_of(JsonValue columns, JsonValue row, influxdb::TagSet& tags) const {
  const auto rounded = [](JsonValue number) { return std::strtod(std::string(number.text()).c_str(), nullptr); };
  std::vector<Member> members;
  for (auto name = columns.begin(), cell = row.begin(); name != columns.end() && cell != row.end(); ++name, ++cell) {
    const JsonValue value = *cell;
    if (value.is_null()) continue;
    const auto found = columns_.find((*name).text());
    if (found == columns_.end()) {
      if (!is_keyed_) members.push_back({.name = (*name).text(), .value = value, .is_float = false});
      continue;
    }
    const Column& column = found->second;
    if (column.is_tag && value.text().empty()) continue;
    if (column.is_tag) tags.emplace(found->first, value.text());
    const auto earlier = column.is_cast ? std::ranges::find(members, column.member, &Member::name) : members.end();
    if (earlier == members.end()) {
      members.push_back({.name = column.member, .value = value, .is_float = column.is_float});
    } else if (rounded(earlier->value) == rounded(value)) {
      earlier->value = value;
    }
  }
  return members;
}

// The server sends U+FFFD for each invalid byte, so two series can seem to have the same tags. A result has all points of a time.
std::string PointFormat::series_id(const influxdb::TagSet& tags, std::int64_t time, KeyCounts& keys) const {
  std::string id = influxdb::series_id(measurement_, tags);
  if (std::ranges::none_of(tags, [](const auto& tag) { return tag.second.find("\uFFFD") != std::string_view::npos; })) return id;
  return influxdb::series_id(measurement_, tags, keys[{time, id}]++);
}

Item PointFormat::item_of(JsonValue columns, JsonValue row, std::int64_t time, KeyCounts& keys) const {
  influxdb::TagSet tags;
  const std::vector<Member> members = members_of(columns, row, tags);
  Item item{.format = Format::kJson, .event_time_us = time / 1000, .headers = headers_};
  JsonWriter json(item.payload);
  json.begin_object();
  if (is_keyed_) {
    const std::string series = series_id(tags, time, keys);
    JsonWriter key(item.key.emplace());
    write_key(time, series, key.begin_object());
    key.end_object();
    write_key(time, series, json);
  }
  for (const auto& [name, value, is_float] : members) {
    json.key(name);
    // The server writes 20.0 as 20.
    if (is_float && value.kind() == JsonKind::kNumber && value.text().find_first_of(".eE") == std::string_view::npos) {
      json.raw(std::string(value.text()) + ".0");
    } else {
      json.value(value);
    }
  }
  json.end_object();
  return item;
}

}  // namespace sluice::influxdb_source
