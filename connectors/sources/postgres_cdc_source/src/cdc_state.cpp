// SPDX-License-Identifier: Apache-2.0
#include "cdc_state.hpp"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include <sluice/json_document.hpp>

#include "connectors/lib/cdc/stored_key.hpp"

#include "connectors/lib/debezium/signals.hpp"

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
std::string encode_shape(const Shape& shape) {
  Numbers absent;
  for (std::int64_t number = 1; number <= shape.attribute_count; ++number) {
    if (!std::ranges::binary_search(shape.columns, number)) absent.push_back(number);
  }
  std::string excluded;
  for (const auto& [number, entry] : shape.excluded) append_item(excluded, fmt::format(R"("{}":{})", number, cdc::json_quote(entry)), ",");
  return fmt::format("[{},[{}],[{}],{{{}}},{},{},{},{},{},{}]", shape.attribute_count, fmt::join(absent, ","), fmt::join(shape.key, ","),
                     excluded, shape.signature, shape.basis, shape.attributes, shape.filenode, shape.newest_member, shape.members);
}

// Older releases reject a longer array, so the rest of a shape is in members of its table.
std::string encode_shape_members(const Shape& shape) {
  std::string bounds;
  for (const Partition& partition : shape.partitions) append_item(bounds, partition.encode(), ",");
  std::string out = bounds.empty() ? "" : fmt::format(R"(,"bounds":[{}])", bounds);
  if (shape.generated != 0) out += fmt::format(R"(,"generated":{})", shape.generated);
  if (!shape.sent_generated.empty()) out += fmt::format(R"(,"sent_generated":[{}])", fmt::join(shape.sent_generated, ","));
  return out;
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

// Release 0.1 reads `lsn` and `version`, and takes a new snapshot if the version differs.
std::string encode_table(const TableState& table) {
  std::string out = fmt::format(R"({}:{{"lsn":{},"version":{})", cdc::json_quote(fmt::format("{}:{}", table.name.oid, table.topic)),
                                table.legacy_lsn, cdc::json_quote(table.has_work() ? "" : table.legacy_version));
  if (!table.shape) return out + '}';
  if (table.unsent != TableState::Unsent::kNothing) out += fmt::format(R"(,"unsent":{})", static_cast<int>(table.unsent));
  out += fmt::format(R"(,"table":[{},{},{},{}],"shape":{})", cdc::json_quote(table.name.schema), cdc::json_quote(table.name.name),
                     cdc::json_quote(table.entry), table.version, encode_shape(*table.shape));
  if (table.step != TableState::Step::kStreaming) {
    out += fmt::format(R"(,"snapshot":[{},{},{},{},{},{}])", static_cast<int>(table.step), table.reload, table.drops,
                       cdc::json_quote(table.reason), cdc::encode_key(table.cursor), table.rows);
  }
  std::string keys;
  for (const Key& key : table.keys) append_item(keys, cdc::encode_key(key), ",");
  if (!keys.empty()) out += fmt::format(R"(,"keys":[{}])", keys);
  if (!table.partitions.empty()) out += fmt::format(R"(,"partitions":[{}])", fmt::join(table.partitions, ","));
  if (!table.labels.empty()) out += R"(,"labels":)" + cdc::encode_key(table.labels);
  if (!table.unmet_exclusions.empty()) out += R"(,"unmet_exclusions":)" + cdc::encode_key(table.unmet_exclusions);
  if (table.marks_end) out += R"(,"marks_end":true)";
  if (table.sent_early) out += R"(,"sent_early":true)";
  if (table.truncated_by != 0) out += fmt::format(R"(,"truncated_by":{})", table.truncated_by);
  if (!table.filled.empty()) out += fmt::format(R"(,"filled":[{}])", fmt::join(table.filled, ","));
  if (!table.removed.empty()) out += fmt::format(R"(,"removed":[{}])", fmt::join(table.removed, ","));
  if (table.omitted != TableState::Omitted::kNothing) out += fmt::format(R"(,"omitted":{})", static_cast<int>(table.omitted));
  if (table.repeats) out += R"(,"repeats":true)";
  if (table.swapped) out += R"(,"swapped":true)";
  out += encode_shape_members(*table.shape) + table.losses.encode();
  if (const Problem& trouble = table.trouble) {
    out += fmt::format(R"(,"trouble":[{},{},{}])", cdc::json_quote(trouble.code), cdc::json_quote(trouble.text),
                       cdc::json_quote(trouble.hint));
  }
  return out + '}';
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
  std::string items;
  for (const auto& [key, oids] : groups)
    append_item(items, fmt::format("[{},{},[{}]]", cdc::json_quote(key.first), key.second, fmt::join(oids, ",")), ",");
  Capture& edited = edit();
  edited.excluded = std::move(excluded);
  edited.encoded_excluded = items.empty() ? "" : fmt::format(R"(,"excluded":[{}])", items);
}

std::string CdcState::encode() const {
  std::string unseen;
  for (const Transaction& t : latest->unseen) append_item(unseen, fmt::format("[{},{}]", t.xid, t.commit_lsn), ",");
  Numbers requests;
  for (const auto& [oid, revision] : latest->requests) {
    if (revision > capture->revision) requests.push_back(oid);
  }
  const std::string head = fmt::format(
      R"({{"slot":{},"system_id":{},"generation":{},"lsn":{},"index":{},"last_snapshot_lsn":0,"epoch":{},"fork":{},"next_oid":{},)"
      R"("timeline":[{},{}],"unseen":[{}],"requests":[{}],"snapshots":{{)",
      cdc::json_quote(capture->slot), cdc::json_quote(capture->system_id), cdc::json_quote(capture->generation), position.lsn,
      position.index, capture->epoch, capture->fork, capture->next_oid, latest->timeline.id, latest->timeline.start, unseen,
      fmt::join(requests, ","));
  const std::string tail = fmt::format("}}{}{}{}{}{}}}", capture->encoded_excluded, capture->dropped.encode(),
                                       debezium::encode_signal_cursor(capture->signal_cursor), at_rest ? R"(,"at_rest":true)" : "",
                                       capture->trims_padding ? R"(,"trims_padding":true)" : "");
  return capture->encoded_tables.between(head, capture->tables, tail);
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
