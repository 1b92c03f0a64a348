// SPDX-License-Identifier: Apache-2.0
#include "state.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>
#include <sluice/utf8.hpp>
#include "connectors/lib/cdc/stored_key.hpp"
#include "connectors/lib/sql/text.hpp"

#include "connectors/lib/debezium/signals.hpp"

namespace sluice::mysql_cdc {
namespace {

using cdc::encode_key, cdc::json_quote;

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

template <typename Range, typename Encode>
std::string encode_list(const Range& items, const Encode& encode) {
  std::string list;
  for (const auto& item : items) sql::append_item(list, encode(item), ",");
  return list;
}

Key decode_key(JsonValue array) {
  auto key = cdc::decode_key(array);
  if (!key) throw_foreign_state();
  return *std::move(key);
}

std::string encode_name(const TableName& name) {
  return fmt::format(R"({{"db":{},"table":{}}})", json_quote(name.database), json_quote(name.table));
}

TableName decode_name(JsonValue name) {
  return {text_of(name["db"]), text_of(name["table"])};
}

std::string encode_bookmark(const Bookmark& mark) {
  return fmt::format(R"({{"file":{},"offset":{},"check":{}}})", json_quote(mark.file), mark.offset, mark.check);
}

Bookmark decode_bookmark(JsonValue mark) {
  return {text_of(mark["file"]), number_of(mark["offset"]), number_of(mark["check"])};
}

// The state is written with every batch, so empty members are left out.
std::string encode_table(const TableState& table) {
  std::string out = R"({"name":)" + encode_name(table.name);
  for (const auto& [name, member] : kTableNumbers) {
    if (table.*member != 0) out += fmt::format(R"(,"{}":{})", name, table.*member);
  }
  for (const auto& [name, member] : kTableFlags) {
    if (table.*member) out += fmt::format(R"(,"{}":true)", name);
  }
  const auto note = [](const auto& entry) {
    return fmt::format(R"({}:{{"id":{},"as":{}}})", json_quote(entry.first), entry.second.id, json_quote(entry.second.excluded_as));
  };
  if (!table.notes.empty()) out += fmt::format(R"(,"notes":{{{}}})", encode_list(table.notes, note));
  if (!table.former_names.empty()) out += fmt::format(R"(,"former":[{}])", encode_list(table.former_names, encode_name));
  if (!table.excluded.empty()) out += fmt::format(R"(,"excluded":[{}])", encode_list(table.excluded, json_quote));
  if (table.has_work()) {
    out += fmt::format(R"(,"step":{},"reason":{},"cursor":{},"keys":[{}])", static_cast<int>(table.step), json_quote(table.reason),
                       encode_key(table.cursor), encode_list(table.keys, encode_key));
  }
  if (!table.renamed_from.table.empty()) out += R"(,"renamed_from":)" + encode_name(table.renamed_from);
  if (!table.withheld_as.table.empty()) out += R"(,"withheld_as":)" + encode_name(table.withheld_as);
  if (!table.unsent.empty()) out += R"(,"unsent":)" + json_quote(table.unsent);
  if (const Shadow& shadow = table.shadow; !shadow.table.empty()) {
    out += fmt::format(R"(,"shadow":{{"table":{},"alter":{},"sql_mode":{},"traced":{},"trigger":{}}})", json_quote(shadow.table),
                       json_quote(shadow.alter), shadow.sql_mode, shadow.is_traced, json_quote(shadow.trigger));
  }
  if (!table.encoded_shape.empty()) out += R"(,"shape":)" + table.encoded_shape;
  out += table.losses.encode();
  if (const Problem& trouble = table.trouble)
    out += fmt::format(R"(,"code":{},"text":{},"hint":{})", json_quote(trouble.code), json_quote(trouble.text), json_quote(trouble.hint));
  return out + '}';
}

std::string encode_uncaptured(std::span<const std::shared_ptr<const TableState>> tables) {
  if (tables.empty()) return "";
  const auto newest = tables.last(std::min(tables.size(), kStoredUncapturedMax));
  return fmt::format(R"(,"uncaptured":[{}])", encode_list(newest, [](const auto& table) { return std::string_view(table->encoded); }));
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
  const std::string head =
      fmt::format(R"({{"gtids":{},"commit":{},"open":{},"index":{},"last":{},"configured_generation":{},"origin":{},"generation":{},)"
                  R"("server":{},"routing":{},"epoch":{},"fork":{},"prepared":{{{}}}{},"tables":[)",
                  json_quote(position->gtids.text()), position->commit, json_quote(position->open), index, encode_bookmark(position->last),
                  capture->configured_generation, json_quote(capture->origin), json_quote(capture->generation), json_quote(capture->server),
                  capture->routing, capture->epoch, capture->fork,
                  encode_list(capture->prepared, [](const auto& xa) { return json_quote(xa.first) + ':' + encode_bookmark(xa.second); }),
                  position->offset == 0 ? "" : fmt::format(R"(,"offset":{})", position->offset));
  std::string tail =
      ']' + encode_uncaptured(capture->uncaptured) + capture->dropped.encode() + debezium::encode_signal_cursor(capture->signal_cursor);
  if (!capture->presumed_plain.empty()) tail += fmt::format(R"(,"presumed_plain":[{}])", encode_list(capture->presumed_plain, encode_name));
  if (capture->foreign_keys) tail += R"(,"foreign_keys":)" + *capture->foreign_keys;
  tail += at_rest ? R"(,"at_rest":true})" : "}";
  return capture->encoded_tables.between(head, capture->tables, tail);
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
