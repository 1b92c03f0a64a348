// SPDX-License-Identifier: Apache-2.0
#include "cdc_state.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cdc/stored_key.hpp"

namespace sluice::postgres {
namespace {

[[noreturn]] void throw_corrupt_state() {
  throw FatalError("postgres.state", "the stored state was not written by postgres_cdc_source",
                   {.hint = "Give the connector a new `key`."});
}

std::uint64_t state_number(JsonValue value) {
  const std::int64_t number = value.as_int64().value_or(-1);
  if (number < 0) throw_corrupt_state();
  return static_cast<std::uint64_t>(number);
}

std::uint64_t optional_number(JsonValue value) {
  return value.exists() ? state_number(value) : 0;
}

std::string state_text(JsonValue value) {
  if (value.kind() != JsonKind::kString) throw_corrupt_state();
  return std::string(value.text());
}

std::vector<JsonValue> state_items(JsonValue array, std::size_t count) {
  std::vector<JsonValue> items;
  for (const JsonValue item : array) items.push_back(item);
  if (items.size() != count) throw_corrupt_state();
  return items;
}

Numbers state_numbers(JsonValue array) {
  Numbers numbers;
  for (const JsonValue item : array) numbers.push_back(static_cast<std::int64_t>(state_number(item)));
  return numbers;
}

std::int64_t leading_number(std::string_view text) {
  std::int64_t number = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc()) throw_corrupt_state();
  return number;
}

Key decode_key(JsonValue array) {
  auto key = cdc::decode_key(array);
  if (!key) throw_corrupt_state();
  return *std::move(key);
}

// The state is written with every batch, so the shape is a short array that lists only the absent columns.
void write_shape(const Shape& shape, JsonWriter& json) {
  json.begin_array().number(shape.attribute_count).begin_array();
  for (std::int64_t number = 1; number <= shape.attribute_count; ++number) {
    if (!std::ranges::binary_search(shape.columns, number)) json.number(number);
  }
  json.end_array();
  cdc::write_numbers(shape.key, json);
  json.begin_object();
  for (const auto& [number, entry] : shape.excluded) json.key(std::to_string(number)).string(entry);
  json.end_object().number(shape.signature).number(shape.basis).number(shape.attributes).number(shape.filenode);
  json.number(shape.newest_member).number(shape.members).end_array();
}

// Older releases reject a longer array, so the rest of a shape is in members of its table.
void write_shape_members(const Shape& shape, JsonWriter& json) {
  if (!shape.partitions.empty()) {
    json.key("bounds").begin_array();
    for (const Partition& partition : shape.partitions) json.raw(partition.encode());
    json.end_array();
  }
  if (shape.generated != 0) json.key("generated").number(shape.generated);
  if (!shape.sent_generated.empty()) cdc::write_numbers(shape.sent_generated, json.key("sent_generated"));
}

Shape decode_shape(JsonValue table) {
  constexpr std::uint64_t kAttributesMax = 1600;
  const auto items = state_items(table["shape"], 10);
  Shape shape{.key = state_numbers(items[2]),
              .attribute_count = static_cast<std::int64_t>(std::min(state_number(items[0]), kAttributesMax)),
              .signature = state_number(items[4]),
              .basis = state_number(items[5]),
              .attributes = state_number(items[6]),
              .filenode = static_cast<Oid>(state_number(items[7])),
              .newest_member = static_cast<Oid>(state_number(items[8])),
              .members = state_number(items[9]),
              .sent_generated = state_numbers(table["sent_generated"]),
              .generated = optional_number(table["generated"])};
  for (const JsonValue entry : table["bounds"]) {
    std::optional<Partition> partition = Partition::decode(entry);
    if (!partition) throw_corrupt_state();
    shape.partitions.push_back(*std::move(partition));
  }
  const Numbers absent = state_numbers(items[1]);
  for (std::int64_t number = 1; number <= shape.attribute_count; ++number) {
    if (!std::ranges::binary_search(absent, number)) shape.columns.push_back(number);
  }
  for (const JsonValue entry : items[3]) shape.excluded[leading_number(entry.key())] = state_text(entry);
  return shape;
}

// The table must have a shape.
void write_table_members(const TableState& table, JsonWriter& json) {
  if (table.unsent != TableState::Unsent::kNothing) json.key("unsent").number(static_cast<int>(table.unsent));
  json.key("table").begin_array().string(table.name.schema).string(table.name.name).string(table.entry).number(table.version).end_array();
  write_shape(*table.shape, json.key("shape"));
  if (table.step != TableState::Step::kStreaming) {
    json.key("snapshot").begin_array().number(static_cast<int>(table.step)).boolean(table.reload).boolean(table.drops).string(table.reason);
    cdc::write_key(table.cursor, json);
    json.number(table.rows).end_array();
  }
  if (!table.keys.empty()) cdc::write_keys(table.keys, json.key("keys"));
  if (!table.partitions.empty()) cdc::write_numbers(table.partitions, json.key("partitions"));
  if (!table.labels.empty()) cdc::write_key(table.labels, json.key("labels"));
  if (!table.unmet_exclusions.empty()) cdc::write_key(table.unmet_exclusions, json.key("unmet_exclusions"));
  if (table.marks_end) json.key("marks_end").boolean(true);
  if (table.sent_early) json.key("sent_early").boolean(true);
  if (table.truncated_by != 0) json.key("truncated_by").number(table.truncated_by);
  if (!table.filled.empty()) cdc::write_numbers(table.filled, json.key("filled"));
  if (!table.removed.empty()) cdc::write_numbers(table.removed, json.key("removed"));
  if (table.omitted != TableState::Omitted::kNothing) json.key("omitted").number(static_cast<int>(table.omitted));
  if (table.repeats) json.key("repeats").boolean(true);
  if (table.swapped) json.key("swapped").boolean(true);
  if (table.vacated) json.key("vacated").begin_array().string(table.vacated->schema).string(table.vacated->name).end_array();
  write_shape_members(*table.shape, json);
  table.losses.write_member(json);
  if (const Problem& trouble = table.trouble)
    json.key("trouble").begin_array().string(trouble.code).string(trouble.text).string(trouble.hint).end_array();
}

// Release 0.1 reads `lsn` and `version`, and takes a new snapshot if the version differs.
std::string encode_table(const TableState& table) {
  return cdc::json_text([&](JsonWriter& json) {
    json.begin_object().key(fmt::format("{}:{}", table.name.oid, table.topic)).begin_object();
    json.key("lsn").number(table.legacy_lsn).key("version").string(table.has_work() ? "" : table.legacy_version);
    if (table.shape) write_table_members(table, json);
    json.end_object().end_object();
  });
}

TableState decode_table(JsonValue entry) {
  TableState table{.name = {.oid = static_cast<Oid>(leading_number(entry.key()))},
                   .topic = std::string(entry.key().substr(entry.key().find(':') + 1)),
                   .partitions = state_numbers(entry["partitions"]),
                   .labels = decode_key(entry["labels"]),
                   .legacy_version = state_text(entry["version"]),
                   .legacy_lsn = state_number(entry["lsn"])};
  if (!entry["shape"].exists()) return table;
  const auto names = state_items(entry["table"], 4);
  table.name.schema = state_text(names[0]);
  table.name.name = state_text(names[1]);
  table.entry = state_text(names[2]);
  table.version = state_number(names[3]);
  table.shape = std::make_shared<Shape>(decode_shape(entry));
  if (entry["snapshot"].exists()) {
    const auto snapshot = state_items(entry["snapshot"], 6);
    if (state_number(snapshot[0]) > static_cast<std::uint64_t>(TableState::Step::kEnding)) throw_corrupt_state();
    table.step = static_cast<TableState::Step>(state_number(snapshot[0]));
    table.reload = snapshot[1].as_bool().value_or(true);
    table.drops = snapshot[2].as_bool().value_or(true);
    table.reason = state_text(snapshot[3]);
    table.cursor = decode_key(snapshot[4]);
    table.rows = state_number(snapshot[5]);
  }
  for (const JsonValue key : entry["keys"]) table.keys.push_back(decode_key(key));
  table.unmet_exclusions = decode_key(entry["unmet_exclusions"]);
  table.marks_end = entry["marks_end"].as_bool().value_or(false);
  table.sent_early = entry["sent_early"].as_bool().value_or(false);
  table.truncated_by = static_cast<std::uint32_t>(entry["truncated_by"].as_int64().value_or(0));
  table.filled = state_numbers(entry["filled"]);
  table.removed = state_numbers(entry["removed"]);
  table.omitted = static_cast<TableState::Omitted>(std::min<std::uint64_t>(optional_number(entry["omitted"]), 3));
  table.repeats = entry["repeats"].as_bool().value_or(false);
  table.swapped = entry["swapped"].as_bool().value_or(false);
  if (entry["vacated"].exists()) {
    const auto vacated = state_items(entry["vacated"], 2);
    table.vacated = TableName{.schema = state_text(vacated[0]), .name = state_text(vacated[1])};
  }
  table.losses = debezium::Losses::decode(entry);
  table.unsent = static_cast<TableState::Unsent>(std::min<std::uint64_t>(optional_number(entry["unsent"]), 3));
  if (entry["trouble"].exists()) {
    const auto trouble = state_items(entry["trouble"], 3);
    table.trouble = {.code = state_text(trouble[0]), .text = state_text(trouble[1]), .hint = state_text(trouble[2])};
  }
  return table;
}

}  // namespace

Capture& CdcState::edit() {
  // Without a queued event that refers to it, the capture can change in place.
  const auto copy =
      capture.use_count() == 1 ? std::const_pointer_cast<Capture>(capture) : std::make_shared<Capture>(capture ? *capture : Capture{});
  capture = copy;
  ++copy->revision;
  copy->encoded_tables.reset();
  return *copy;
}

std::shared_ptr<const TableState> CdcState::table(Oid oid) const {
  if (!capture) return nullptr;
  const auto found = capture->tables.find(oid);
  return found == capture->tables.end() ? nullptr : found->second;
}

void CdcState::put(TableState table) {
  table.encoded = encode_table(table);
  const Oid oid = table.name.oid;
  edit().tables[oid] = std::make_shared<TableState>(std::move(table));
}

void CdcState::update(Oid oid, const std::function<void(TableState&)>& change) {
  TableState copy = *capture->tables.at(oid);
  change(copy);
  put(std::move(copy));
}

void CdcState::set_excluded(Exclusions excluded) {
  if (excluded == capture->excluded) return;
  std::map<std::pair<std::string, bool>, std::vector<Oid>> groups;
  for (const auto& [oid, exclusion] : excluded) groups[{exclusion.entry, exclusion.is_wanted}].push_back(oid);
  Capture& edited = edit();
  edited.excluded = std::move(excluded);
  edited.encoded_excluded.clear();
  if (groups.empty()) return;
  JsonWriter json(edited.encoded_excluded, JsonWriter::Text::kUnchecked);
  json.begin_array();
  for (const auto& [key, oids] : groups) {
    json.begin_array().string(key.first).boolean(key.second);
    cdc::write_numbers(oids, json);
    json.end_array();
  }
  json.end_array();
}

std::string CdcState::encode() const {
  constexpr std::size_t kTypicalOtherBytes = 512;
  const std::string& tables = capture->encoded_tables.text([this](JsonWriter& json) {
    json.begin_object();
    for (const auto& entry : capture->tables) json.raw_members(entry.second->encoded);
    json.end_object();
  });
  std::string out;
  out.reserve(tables.size() + capture->encoded_excluded.size() + kTypicalOtherBytes);
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("slot").string(capture->slot).key("system_id").string(capture->system_id);
  json.key("generation").string(capture->generation).key("lsn").number(position.lsn).key("index").number(position.index);
  json.key("last_snapshot_lsn").number(0).key("epoch").number(capture->epoch).key("fork").number(capture->fork);
  json.key("next_oid").number(capture->next_oid);
  json.key("timeline").begin_array().number(latest->timeline.id).number(latest->timeline.start).end_array();
  json.key("unseen").begin_array();
  for (const Transaction& t : latest->unseen) json.begin_array().number(t.xid).number(t.commit_lsn).end_array();
  json.end_array().key("requests").begin_array();
  for (const auto& [oid, revision] : latest->requests) {
    if (revision > capture->revision) json.number(oid);
  }
  json.end_array().key("snapshots").raw(tables);
  if (!capture->encoded_excluded.empty()) json.key("excluded").raw(capture->encoded_excluded);
  capture->dropped.write_member(json);
  if (!capture->signal_cursor.empty()) json.key("signal_cursor").string(capture->signal_cursor);
  if (at_rest) json.key("at_rest").boolean(true);
  if (capture->trims_padding) json.key("trims_padding").boolean(true);
  json.end_object();
  return out;
}

CdcState CdcState::decode(std::string_view text, Latest& latest) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    throw_corrupt_state();
  }
  CdcState state{.capture = {}, .position = {.lsn = state_number(root["lsn"]), .index = state_number(root["index"])}, .latest = &latest};
  Capture& stored = state.edit();
  stored.slot = state_text(root["slot"]);
  stored.system_id = state_text(root["system_id"]);
  stored.generation = state_text(root["generation"]);
  stored.epoch = optional_number(root["epoch"]);
  stored.fork = optional_number(root["fork"]);
  stored.next_oid = static_cast<Oid>(optional_number(root["next_oid"]));
  stored.signal_cursor = root["signal_cursor"].text();
  stored.trims_padding = root["trims_padding"].as_bool().value_or(false);
  state.at_rest = root["at_rest"].as_bool().value_or(false);
  for (const JsonValue table : root["snapshots"]) state.put(decode_table(table));
  Exclusions excluded;
  for (const JsonValue group : root["excluded"]) {
    const auto items = state_items(group, 3);
    for (const std::int64_t oid : state_numbers(items[2]))
      excluded[static_cast<Oid>(oid)] = {.entry = state_text(items[0]), .is_wanted = items[1].as_bool().value_or(false)};
  }
  state.set_excluded(std::move(excluded));
  if (root["timeline"].exists()) {
    const auto timeline = state_items(root["timeline"], 2);
    latest.timeline = {.id = state_number(timeline[0]), .start = state_number(timeline[1])};
  }
  for (const JsonValue entry : root["unseen"]) {
    const auto items = state_items(entry, 2);
    latest.unseen.push_back({.xid = static_cast<std::uint32_t>(state_number(items[0])), .commit_lsn = state_number(items[1])});
  }
  for (const std::int64_t oid : state_numbers(root["requests"])) latest.requests[static_cast<Oid>(oid)] = UINT64_MAX;
  return state;
}

std::string format_lsn(std::uint64_t lsn) {
  return fmt::format("{:X}/{:X}", lsn >> 32U, static_cast<std::uint32_t>(lsn));
}

}  // namespace sluice::postgres
