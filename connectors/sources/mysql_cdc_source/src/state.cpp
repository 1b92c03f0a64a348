// SPDX-License-Identifier: Apache-2.0
#include "state.hpp"

#include <algorithm>
#include <span>

#include <sluice/utf8.hpp>
#include "connectors/lib/cdc/json_text.hpp"
#include "connectors/lib/cdc/stored_key.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kStoredUncapturedMax = 64;  // the state has a size limit
constexpr std::size_t kBytesWithShapesMax = 640U << 10U;
constexpr std::size_t kTableBytes = 250;  // typical, without the shape

constexpr auto kTableNumbers = std::to_array<std::pair<std::string_view, std::int64_t TableState::*>>({{"id", &TableState::id},
                                                                                                       {"version", &TableState::version},
                                                                                                       {"columns", &TableState::signature},
                                                                                                       {"key", &TableState::key_signature},
                                                                                                       {"created", &TableState::created},
                                                                                                       {"rows", &TableState::rows}});
constexpr auto kTableFlags = std::to_array<std::pair<std::string_view, bool TableState::*>>({{"guessed", &TableState::guessed},
                                                                                             {"announces", &TableState::announces},
                                                                                             {"reload", &TableState::reload},
                                                                                             {"marks_end", &TableState::marks_end},
                                                                                             {"untraced", &TableState::untraced},
                                                                                             {"empty", &TableState::is_empty},
                                                                                             {"vacated", &TableState::vacated}});

[[noreturn]] void throw_foreign_state() {
  throw FatalError("mysql.state", "the stored state was not written by mysql_cdc_source", {.hint = "Give the connector a new `key`."});
}

std::int64_t number_of(JsonValue value) {
  return value.as_int64().value_or(0);
}

std::string text_of(JsonValue value) {
  return std::string(value.text());
}

Key decode_key(JsonValue array) {
  auto key = cdc::decode_key(array);
  if (!key) throw_foreign_state();
  return *std::move(key);
}

void write_name(const TableName& name, JsonWriter& json) {
  json.begin_object().key("db").string(name.database).key("table").string(name.table).end_object();
}

template <typename Range>
void write_names(const Range& names, JsonWriter& json) {
  json.begin_array();
  for (const TableName& name : names) write_name(name, json);
  json.end_array();
}

TableName decode_name(JsonValue name) {
  return {text_of(name["db"]), text_of(name["table"])};
}

void write_bookmark(const Bookmark& mark, JsonWriter& json) {
  json.begin_object().key("file").string(mark.file).key("offset").number(mark.offset).key("check").number(mark.check).end_object();
}

Bookmark decode_bookmark(JsonValue mark) {
  return {text_of(mark["file"]), number_of(mark["offset"]), number_of(mark["check"])};
}

// The state is written with every batch, so empty members are left out.
std::string encode_table(const TableState& table) {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  write_name(table.name, json.begin_object().key("name"));
  for (const auto& [name, member] : kTableNumbers) {
    if (table.*member != 0) json.key(name).number(table.*member);
  }
  for (const auto& [name, member] : kTableFlags) {
    if (table.*member) json.key(name).boolean(true);
  }
  if (!table.notes.empty()) {
    json.key("notes").begin_object();
    for (const auto& [column, note] : table.notes)
      json.key(column).begin_object().key("id").number(note.id).key("as").string(note.excluded_as).end_object();
    json.end_object();
  }
  if (!table.former_names.empty()) write_names(table.former_names, json.key("former"));
  if (!table.excluded.empty()) json.key("excluded").strings(table.excluded);
  if (table.has_work()) {
    json.key("step").number(static_cast<int>(table.step)).key("reason").string(table.reason);
    cdc::write_key(table.cursor, json.key("cursor"));
    cdc::write_keys(table.keys, json.key("keys"));
  }
  if (!table.renamed_from.table.empty()) write_name(table.renamed_from, json.key("renamed_from"));
  if (!table.withheld_as.table.empty()) write_name(table.withheld_as, json.key("withheld_as"));
  if (!table.unsent.empty()) json.key("unsent").string(table.unsent);
  if (const Shadow& shadow = table.shadow; !shadow.table.empty()) {
    json.key("shadow").begin_object().key("table").string(shadow.table).key("alter").string(shadow.alter);
    json.key("sql_mode").number(shadow.sql_mode).key("traced").boolean(shadow.is_traced).key("trigger").string(shadow.trigger).end_object();
  }
  if (!table.encoded_shape.empty()) json.key("shape").raw(table.encoded_shape);
  table.losses.write_member(json);
  if (const Problem& trouble = table.trouble)
    json.key("code").string(trouble.code).key("text").string(trouble.text).key("hint").string(trouble.hint);
  json.end_object();
  return out;
}

void write_uncaptured(std::span<const std::shared_ptr<const TableState>> tables, JsonWriter& json) {
  json.begin_array();
  for (const auto& table : tables.last(std::min(tables.size(), kStoredUncapturedMax))) json.raw(table->encoded);
  json.end_array();
}

TableState decode_table(JsonValue entry) {
  TableState table{.name = decode_name(entry["name"]),
                   .step = static_cast<Step>(number_of(entry["step"])),
                   .reason = text_of(entry["reason"]),
                   .cursor = decode_key(entry["cursor"]),
                   .trouble = {text_of(entry["code"]), text_of(entry["text"]), text_of(entry["hint"])}};
  table.losses = debezium::Losses::decode(entry);
  table.renamed_from = decode_name(entry["renamed_from"]);
  table.withheld_as = decode_name(entry["withheld_as"]);
  table.unsent = text_of(entry["unsent"]);
  const JsonValue shadow = entry["shadow"];
  table.shadow = {text_of(shadow["table"]), text_of(shadow["alter"]), number_of(shadow["sql_mode"]),
                  shadow["traced"].as_bool().value_or(false), text_of(shadow["trigger"])};
  if (auto shape = Shape::decode(entry["shape"])) table.shape = std::make_shared<Shape>(*std::move(shape));
  if (table.step > Step::kReading) throw_foreign_state();
  for (const auto& [name, member] : kTableNumbers) table.*member = number_of(entry[name]);
  for (const auto& [name, member] : kTableFlags) table.*member = entry[name].exists();
  for (const JsonValue note : entry["notes"]) table.notes.emplace(note.key(), ColumnNote{number_of(note["id"]), text_of(note["as"])});
  for (const JsonValue name : entry["former"]) table.former_names.push_back(decode_name(name));
  for (const JsonValue column : entry["excluded"]) table.excluded.insert(text_of(column));
  for (const JsonValue key : entry["keys"]) table.keys.push_back(decode_key(key));
  return table;
}

}  // namespace

Capture& State::edit() {
  const auto copy =
      capture.use_count() == 1 ? std::const_pointer_cast<Capture>(capture) : std::make_shared<Capture>(capture ? *capture : Capture{});
  capture = copy;
  ++copy->revision;
  copy->encoded_tables.reset();
  return *copy;
}

std::shared_ptr<const TableState> State::table(const TableName& name) const {
  if (!capture) return nullptr;
  const auto found = capture->tables.find(name);
  return found == capture->tables.end() ? nullptr : found->second;
}

// A shape that does not fit is lost at a restart, which can cost a snapshot.
void State::put(TableState table) {
  const auto known = this->table(table.name);
  if (!table.shape) {
    table.encoded_shape.clear();
  } else if (!known || known->shape != table.shape) {
    table.encoded_shape = table.shape->encode();
    std::size_t bytes = table.encoded_shape.size();
    for (const auto& [name, other] : capture->tables) bytes += kTableBytes + (other == known ? 0 : other->encoded_shape.size());
    if (bytes > kBytesWithShapesMax || !is_utf8(table.encoded_shape)) table.encoded_shape.clear();
  }
  std::string encoded = encode_table(table);
  if (known && encoded == table.encoded && known->shape == table.shape) return;
  table.encoded = std::move(encoded);
  auto& slot = edit().tables[table.name];
  slot = std::make_shared<TableState>(std::move(table));
}

void State::put_uncaptured(TableState table) {
  table.encoded = encode_table(table);
  edit().uncaptured.push_back(std::make_shared<TableState>(std::move(table)));
}

void State::update(const TableName& name, const std::function<void(TableState&)>& change) {
  TableState copy = *capture->tables.at(name);
  change(copy);
  put(std::move(copy));
}

std::string State::encode() const {
  constexpr std::size_t kTypicalOtherBytes = 1024;
  const std::string& tables = capture->encoded_tables.text([this](JsonWriter& json) {
    json.begin_array();
    for (const auto& entry : capture->tables) json.raw(entry.second->encoded);
    json.end_array();
  });
  std::string out;
  out.reserve(tables.size() + (capture->foreign_keys ? capture->foreign_keys->size() : 0) + kTypicalOtherBytes);
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("gtids").string(position->gtids.text()).key("commit").number(position->commit);
  json.key("open").string(position->open).key("index").number(index);
  write_bookmark(position->last, json.key("last"));
  json.key("configured_generation").number(capture->configured_generation).key("origin").string(capture->origin);
  json.key("generation").string(capture->generation).key("server").string(capture->server).key("routing").number(capture->routing);
  json.key("epoch").number(capture->epoch).key("fork").number(capture->fork).key("prepared").begin_object();
  for (const auto& [xid, mark] : capture->prepared) write_bookmark(mark, json.key(xid));
  json.end_object();
  if (position->offset != 0) json.key("offset").number(position->offset);
  json.key("tables").raw(tables);
  if (!capture->uncaptured.empty()) write_uncaptured(capture->uncaptured, json.key("uncaptured"));
  capture->dropped.write_member(json);
  if (!capture->signal_cursor.empty()) json.key("signal_cursor").string(capture->signal_cursor);
  if (!capture->presumed_plain.empty()) write_names(capture->presumed_plain, json.key("presumed_plain"));
  if (capture->foreign_keys) json.key("foreign_keys").raw(*capture->foreign_keys);
  if (at_rest) json.key("at_rest").boolean(true);
  json.end_object();
  return out;
}

State State::decode(std::string_view text) {
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    throw_foreign_state();
  }
  const auto gtids = GtidSet::parse(root["gtids"].text());
  if (!gtids || root["gtids"].kind() != JsonKind::kString || number_of(root["commit"]) <= 0) throw_foreign_state();
  State state{.position = std::make_shared<Position>(Position{*gtids, number_of(root["commit"]), decode_bookmark(root["last"]),
                                                              text_of(root["open"]), number_of(root["offset"])}),
              .index = number_of(root["index"])};
  state.edit() = {.configured_generation = number_of(root["configured_generation"]),
                  .origin = text_of(root["origin"]),
                  .generation = text_of(root["generation"]),
                  .server = text_of(root["server"]),
                  .routing = number_of(root["routing"]),
                  .epoch = number_of(root["epoch"]),
                  .fork = number_of(root["fork"])};
  state.edit().signal_cursor = root["signal_cursor"].text();
  state.at_rest = root["at_rest"].as_bool().value_or(false);
  for (const JsonValue xa : root["prepared"]) state.edit().prepared.emplace(xa.key(), decode_bookmark(xa));
  if (std::string keys; root["foreign_keys"].exists()) {
    root["foreign_keys"].append_json(keys);
    state.edit().foreign_keys = std::make_shared<const std::string>(std::move(keys));
  }
  for (const JsonValue name : root["presumed_plain"]) state.edit().presumed_plain.insert(decode_name(name));
  for (const JsonValue table : root["tables"]) state.put(decode_table(table));
  for (const JsonValue table : root["uncaptured"]) state.put_uncaptured(decode_table(table));
  return state;
}

}  // namespace sluice::mysql_cdc
