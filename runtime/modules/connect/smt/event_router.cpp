// SPDX-License-Identifier: Apache-2.0
// Debezium's outbox EventRouter. The step route_outbox does the same job on values without Connect schemas.
#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include <sluice/change/headers.hpp>

#include "runtime/changes/records.hpp"
#include "runtime/modules/connect/smt/expanded_json.hpp"
#include "runtime/modules/connect/smt/smt.hpp"

namespace sluice::smt {
namespace {

// An entry of table.fields.additional.placement.
struct PlacedColumn {
  std::string_view column{};
  std::string_view alias{};
  bool is_header = true;  // otherwise it goes beside the payload
};

std::vector<PlacedColumn> read_placed_columns(Settings& settings) {
  constexpr std::string_view kKey = "table.fields.additional.placement";
  std::vector<PlacedColumn> all;
  for (const std::string_view item : settings.list(kKey)) {
    const Names parts = split_trimmed(item, ':');
    const std::string place = parts.size() == 2 || parts.size() == 3 ? lower_case(parts[1]) : "";
    if (place == "partition") settings.reject(kKey, "cannot place a column as the partition; a routed record is placed by its key");
    if (place != "header" && place != "envelope")
      settings.reject(kKey, "must be a list of COLUMN:header or COLUMN:envelope, each with an optional :NAME");
    all.push_back({parts[0], parts.size() == 3 && !parts[2].empty() ? parts[2] : parts[0], place == "header"});
  }
  return all;
}

Datum outbox_column(const Datum& row, std::string_view name) {
  const Schema* const schema = row.schema->find(name);
  if (schema == nullptr)
    throw DataError(fmt::format("the table has no column '{}'; name the outbox's columns, or select its topic with a predicate", name));
  return {schema, row.get(name, true)};
}

struct EventRouter {
  JavaPattern topic;
  std::string_view id_column{};
  std::string_view key_column{};
  std::string_view payload_column{};
  std::string_view route_column{};
  std::optional<std::string_view> time_column{};
  std::optional<std::string_view> version_column{};
  std::vector<PlacedColumn> placed{};
  std::optional<JsonExpansion> expansion{};
  bool ignores_missing = false;
  bool tombstone_on_empty = false;
  bool fails_updates = false;

  void set_timestamp(const Datum& envelope, const Datum& row, Message& message) const {
    std::optional<std::int64_t> time = envelope.get("ts_ms", true).to_int64();
    const Datum given = time_column ? outbox_column(row, *time_column) : Datum();
    if (time_column && (!is_null(given.value) || given.schema->type != Type::kInt64)) {
      const std::string_view type = given.schema->name.value_or("");
      std::int64_t per_ms = type == "io.debezium.time.Timestamp" ? 1 : 0;
      if (type == "io.debezium.time.MicroTimestamp") per_ms = 1000;
      if (type == "io.debezium.time.NanoTimestamp") per_ms = 1'000'000;
      if (per_ms == 0 || given.schema->type != Type::kInt64)
        throw DataError("table.field.event.timestamp must name a timestamp without a time zone, in an adaptive time.precision.mode");
      time = given.value.to_int64().value_or(0) / per_ms;
    }
    if (time && (*time < 0 || *time > std::numeric_limits<std::int64_t>::max() / 1000))
      throw DataError(fmt::format("the event's time of {} ms cannot be a record's timestamp", *time));
    message.timestamp_ms = time.value_or(message.timestamp_ms);
  }

  [[nodiscard]] bool is_skipped(const PlacedColumn& entry, const Datum& row) const {
    return ignores_missing && row.schema->find(entry.column) == nullptr;
  }

  [[nodiscard]] Datum with_envelope(const Datum& payload, const Datum& row, std::string_view route, Message& message) const {
    if (is_null(payload.value) && !payload.schema->optional) throw DataError("the required payload is null");
    Value out = tagged(Type::kStruct, Value::object());
    std::vector<Member> members{{"payload", payload.schema}};
    out.append(message.arena, "payload", payload.value);
    for (const PlacedColumn& entry : placed) {
      if (entry.is_header || is_skipped(entry, row)) continue;
      const Datum column = outbox_column(row, entry.column);
      out.append(message.arena, entry.alias, column.value);
      members.push_back({entry.alias, column.schema});
    }
    const Datum version = version_column ? outbox_column(row, *version_column) : Datum();
    if (!is_null(version.value) && class_of(version.value) != Type::kInt32)
      throw DataError("table.field.event.schema.version must name an int32");
    const auto make_schema = [&] {
      const std::string_view own = row.schema->name.value_or("");
      const std::size_t last = own.rfind('.') + 1;
      const std::string name = fmt::format("{}{}{}{}", own.substr(0, last), route, own.empty() ? "" : ".", own.substr(last));
      return Schema{.name = message.schemas.arena().copy(name), .version = version.value.to_int64(), .members = members};
    };
    const std::string variant = fmt::format("{} {} {}", fmt::ptr(payload.schema), version.value.text(), route);
    return {message.schemas.derive(this, row.schema, make_schema, variant), out};
  }

  void operator()(Datum& target, Message& message) const {
    message.is_dropped = is_null(target.value);
    if (message.is_dropped || !is_debezium_envelope(target)) return;
    target.require_fields();
    const std::string_view op = target.get("op", true).text();
    if (op == "u" && fails_updates) throw DataError("a row of the outbox table was updated, and table.op.invalid.behavior is fatal");
    const auto marks_repeat = [](const auto& header) { return header.first == cdc::kRepeatHeader; };
    message.is_dropped = op == "u" || op == "d" || (op == "r" && std::ranges::any_of(message.headers, marks_repeat));
    if (message.is_dropped) return;
    const Datum row{&target.schema->require("after"), target.get("after", true)};
    if (is_null(row.value)) throw DataError("the event has no row; skip truncates of the outbox table in the source");
    row.require_fields();
    Datum payload = outbox_column(row, payload_column);
    set_timestamp(target, row, message);
    // The message is no change event.
    std::erase_if(message.headers,
                  [](const auto& header) { return header.first.starts_with("sluice.") && changes::is_protocol_header(header.first); });
    message.add_header("id", outbox_column(row, id_column));
    for (const PlacedColumn& entry : placed) {
      if (entry.is_header && !is_skipped(entry, row)) message.add_header(entry.alias, outbox_column(row, entry.column));
    }
    const Value route = outbox_column(row, route_column).value;
    if (!route.is(Kind::kString)) throw DataError(fmt::format("the column '{}' of route.by.field must hold a string", route_column));
    const bool is_text = payload.value.is(Kind::kString);
    const auto is_blank = [](char c) { return static_cast<unsigned char>(c) <= ' '; };
    const bool is_empty = is_null(payload.value) || (is_text && std::ranges::all_of(payload.value.text(), is_blank));
    if (expansion && is_text)
      payload = expansion->expand(payload.value.text(), payload_column, message.arena, message.schemas).value_or(payload);
    if (!std::ranges::all_of(placed, &PlacedColumn::is_header)) payload = with_envelope(payload, row, route.text(), message);
    message.key = outbox_column(row, key_column);
    message.topic = message.arena.copy(topic.rewrite(route.text()).value_or(std::string(route.text())));
    target = is_empty && tombstone_on_empty ? Datum() : payload;
  }
};

}  // namespace

Smt make_event_router(Settings& settings) {
  settings.default_to("route.topic.regex", "(?<routedByValue>.*)");
  settings.default_to("route.topic.replacement", "outbox.event.${routedByValue}");
  EventRouter smt{.topic = JavaPattern(settings, "route.topic.regex", "route.topic.replacement"),
                  .id_column = settings.text("table.field.event.id", "id"),
                  .key_column = settings.text("table.field.event.key", "aggregateid"),
                  .payload_column = settings.text("table.field.event.payload", "payload"),
                  .route_column = settings.text("route.by.field", "aggregatetype"),
                  .time_column = settings.find("table.field.event.timestamp"),
                  .version_column = settings.find("table.field.event.schema.version"),
                  .placed = read_placed_columns(settings),
                  .ignores_missing = settings.choice("table.field.additional.missing", {"error", "ignore"}) == "ignore",
                  .tombstone_on_empty = settings.flag("route.tombstone.on.empty.payload", false),
                  .fails_updates = settings.choice("table.op.invalid.behavior", {"warn", "error", "fatal"}) == "fatal"};
  const JsonExpansion expansion{
      .keeps_nulls = settings.choice("table.json.payload.null.behavior", {"ignore", "optional_bytes"}) != "ignore",
      .keeps_empty_arrays = settings.choice("table.json.payload.empty.array.behavior", {"ignore", "optional_string"}) != "ignore"};
  if (settings.flag("table.expand.json.payload", false)) smt.expansion = expansion;
  (void)settings.find("table.field.event.type");  // Debezium accepts it and does not use it
  return smt;
}

}  // namespace sluice::smt
