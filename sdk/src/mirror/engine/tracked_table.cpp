// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/closest_type.hpp>
#include <sluice/mirror/tracked_table.hpp>

#include <array>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/change/table_schema.hpp>
#include <sluice/json_writer.hpp>

namespace sluice::mirror {
namespace {

using cdc::json_quote;

constexpr auto kTrackedTexts = std::to_array<std::pair<std::string_view, std::string TrackedTable::*>>({
    {"job", &TrackedTable::job},
    {"connector", &TrackedTable::connector},
    {"origin", &TrackedTable::origin},
    {"id", &TrackedTable::id},
    {"source", &TrackedTable::source},
    {"topic", &TrackedTable::topic},
    {"generation", &TrackedTable::generation},
    {"publication", &TrackedTable::publication},
    {"identity", &TrackedTable::identity},
    {"revision", &TrackedTable::revision},
    {"incomplete", &TrackedTable::incomplete},
    {"uncomputed", &TrackedTable::uncomputed},
    {"held", &TrackedTable::held},
    {"hint", &TrackedTable::hint},
    {"left_over", &TrackedTable::left_over},
});
constexpr auto kTrackedFlags = std::to_array<std::pair<std::string_view, bool TrackedTable::*>>({
    {"retired", &TrackedTable::retired},
    {"refused", &TrackedTable::refused},
    {"has_foreign_rows", &TrackedTable::has_foreign_rows},
    {"is_unchecked", &TrackedTable::is_unchecked},
    {"began_with_rows", &TrackedTable::began_with_rows},
    {"merges", &TrackedTable::merges},
    {"reloading", &TrackedTable::reloading},
    {"loading", &TrackedTable::loading},
    {"frozen", &TrackedTable::frozen},
    {"may_defer_key", &TrackedTable::may_defer_key},
    {"key_deferred", &TrackedTable::key_deferred},
});

}  // namespace

Type TrackedColumn::exact_type() const {
  return type_of({.name = name, .native_type = type, .native_modifier = modifier, .base_type = base_type, .base_modifier = base_modifier});
}

Type TrackedColumn::closest_type() const {
  return cdc::closest_type(
      {.name = name, .key = key, .native_type = type, .native_modifier = modifier, .base_type = base_type, .base_modifier = base_modifier},
      details);
}

std::vector<TrackedColumn> track_columns(std::string_view source_columns) {
  std::vector<cdc::TypeDetails> details = cdc::describe_details(source_columns);
  std::vector<TrackedColumn> columns;
  for (ColumnDescription& column : describe_columns(source_columns)) {
    columns.push_back({.id = std::ssize(columns) + 1,
                       .name = std::move(column.name),
                       .type = std::move(column.native_type),
                       .modifier = std::move(column.native_modifier),
                       .key = column.key,
                       .base_type = std::move(column.base_type),
                       .base_modifier = std::move(column.base_modifier),
                       .not_null = column.not_null,
                       .key_position = column.key_position,
                       .details = std::move(details[columns.size()])});
  }
  return columns;
}

std::string encode_columns(const std::vector<TrackedColumn>& columns) {
  std::string list;
  for (const TrackedColumn& c : columns) {
    const std::string base =
        c.base_type.empty() && c.base_modifier.empty()
            ? ""
            : fmt::format(R"(,"base_type":{},"base_modifier":{})", json_quote(c.base_type), json_quote(c.base_modifier));
    std::string constraints = c.not_null ? R"(,"not_null":true)" : "";
    if (c.key_position != 0) constraints += fmt::format(R"(,"key_position":{})", c.key_position);
    if (!c.details.empty()) constraints += R"(,"details":)" + c.details.encode();
    if (c.is_derived) constraints += R"(,"derived":true)";
    if (!list.empty()) list += ',';
    list += fmt::format(R"({{"id":{},"name":{},"type":{},"modifier":{},"key":{},"number":{},"alias":{}{}{}}})", c.id, json_quote(c.name),
                        json_quote(c.type), json_quote(c.modifier), c.key, c.number, json_quote(c.alias), base + constraints,
                        c.generated ? R"(,"generated":true)" : "");
  }
  return '[' + list + ']';
}

std::vector<TrackedColumn> decode_columns(JsonValue array) {
  std::vector<TrackedColumn> columns;
  for (const JsonValue column : array) {
    columns.push_back({.id = column["id"].as_int64().value_or(0),
                       .name = std::string(column["name"].text()),
                       .type = std::string(column["type"].text()),
                       .modifier = std::string(column["modifier"].text()),
                       .key = column["key"].as_bool().value_or(false),
                       .number = column["number"].as_int64().value_or(0),
                       .alias = std::string(column["alias"].text()),
                       .base_type = std::string(column["base_type"].text()),
                       .base_modifier = std::string(column["base_modifier"].text()),
                       .generated = column["generated"].as_bool().value_or(false),
                       .not_null = column["not_null"].as_bool().value_or(false),
                       .key_position = static_cast<int>(column["key_position"].as_int64().value_or(0)),
                       .details = cdc::TypeDetails::decode(column["details"]),
                       .is_derived = column["derived"].as_bool().value_or(false)});
  }
  return columns;
}

DerivedInputs decode_derived_inputs(JsonValue object) {
  DerivedInputs columns;
  for (const JsonValue column : object) {
    std::vector<std::string>& inputs = columns[std::string(column.key())];
    for (const JsonValue input : column) inputs.emplace_back(input.text());
  }
  return columns;
}

void TrackedTable::note_loss(std::string_view reason) {
  if (!incomplete.empty() && recurrences < INT64_MAX) ++recurrences;
  // The end of a reload cures most reasons, so they must not replace one that it does not cure.
  if (!reloading || !needs_another_reload()) incomplete = reason;
}

std::string TrackedTable::encode() const {
  std::string out = fmt::format(R"({{"schema":{},"table":{},"version":{},"columns":{})", json_quote(target.schema),
                                json_quote(target.table), version, encode_columns(columns));
  for (const auto& [name, member] : kTrackedTexts) {
    if (!(this->*member).empty()) out += fmt::format(R"(,"{}":{})", name, json_quote(this->*member));
  }
  for (const auto& [name, member] : kTrackedFlags) {
    if (this->*member) out += fmt::format(R"(,"{}":true)", name);
  }
  if (!orphans.empty()) out += fmt::format(R"(,"orphans":[{}])", fmt::join(orphans, ","));
  if (!unsent.empty()) JsonWriter(out += R"(,"unsent":)", JsonWriter::Text::kUnchecked).strings(unsent);
  if (!derived.empty()) {
    JsonWriter json(out += R"(,"derived_inputs":)", JsonWriter::Text::kUnchecked);
    json.begin_object();
    for (const auto& [name, inputs] : derived) json.key(name).strings(inputs);
    json.end_object();
  }
  for (const auto& [name, column] : computed) {
    out += name == computed.begin()->first ? R"(,"computed":[)" : ",";
    out += fmt::format(R"({{"name":{},"scope":{},"digest":{},"serial":{},"target":{}}})", json_quote(name), json_quote(column.scope),
                       column.digest, column.serial, json_quote(column.target_version));
  }
  if (!computed.empty()) out += ']';
  if (recurrences != 0 && !incomplete.empty()) out += fmt::format(R"(,"recurrences":{})", recurrences);
  if (queued_bytes != 0) out += fmt::format(R"(,"queued_bytes":{})", queued_bytes);
  if (rows_max >= 0) out += fmt::format(R"(,"rows_max":{},"counted_commits":{})", rows_max, counted_commits);
  if (staged_rows_max >= 0) out += fmt::format(R"(,"staged_rows_max":{})", staged_rows_max);
  return out + '}';
}

TrackedTable TrackedTable::decode(std::string_view text) {
  JsonDocument document;
  const JsonValue root = document.parse(text);
  TrackedTable table{.target = {.schema = std::string(root["schema"].text()), .table = std::string(root["table"].text())},
                     .version = root["version"].as_int64().value_or(0)};
  for (const auto& [name, member] : kTrackedTexts) table.*member = root[name].text();
  for (const auto& [name, member] : kTrackedFlags) table.*member = root[name].as_bool().value_or(false);
  table.recurrences = root["recurrences"].as_int64().value_or(0);
  table.queued_bytes = root["queued_bytes"].as_int64().value_or(0);
  for (const JsonValue number : root["orphans"]) table.orphans.push_back(number.as_int64().value_or(0));
  for (const JsonValue name : root["unsent"]) table.unsent.emplace(name.text());
  table.derived = decode_derived_inputs(root["derived_inputs"]);
  table.rows_max = root["rows_max"].as_int64().value_or(-1);
  table.staged_rows_max = root["staged_rows_max"].as_int64().value_or(-1);
  table.counted_commits = root["counted_commits"].as_int64().value_or(0);
  for (const JsonValue column : root["computed"]) {
    table.computed[std::string(column["name"].text())] = {.scope = std::string(column["scope"].text()),
                                                          .digest = column["digest"].as_int64().value_or(0),
                                                          .serial = static_cast<std::uint32_t>(column["serial"].as_int64().value_or(0)),
                                                          .target_version = std::string(column["target"].text())};
  }
  table.columns = decode_columns(root["columns"]);
  return table;
}

}  // namespace sluice::mirror
