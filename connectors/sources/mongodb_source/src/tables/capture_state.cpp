// SPDX-License-Identifier: Apache-2.0
#include "capture_state.hpp"

#include <algorithm>

#include <sluice/base64.hpp>
#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "bson_value.hpp"

namespace sluice::mongodb_source {

void CaptureState::edit_tables(const std::function<void(Tables&)>& edit) {
  Shared edited{.tables = tables(), .encoded = {}};
  edit(edited.tables);
  JsonWriter json(edited.encoded, JsonWriter::Text::kUnchecked);
  json.begin_object();
  for (const auto& [name, table] : edited.tables) {
    json.key(name).begin_object().key("id").string(table.id).key("version").number(table.version).key("since").number(table.since);
    if (!table.columns.empty()) {
      json.key("columns").begin_object();
      for (const auto& [column, definition] : table.columns) json.key(column).string(definition);
      json.end_object();
    }
    json.key("phase").number(static_cast<int>(table.phase)).end_object();
  }
  json.end_object();
  shared_ = std::make_shared<const Shared>(std::move(edited));
}

std::string CaptureState::encode() const {
  std::string out;
  JsonWriter json(out, JsonWriter::Text::kUnchecked);
  json.begin_object().key("generation").string(generation).key("layout").string(layout).key("position_name").string(position_name);
  json.key("database").string(database).key("resume_token").string(base64_encode(token)).key("commit").number(commit);
  json.key("reading").string(reading).key("cursor").string(cursor).key("rows").number(rows);
  landmarks.write(json.key("landmark"));
  json.key("collections").raw(shared_->encoded).end_object();
  return out;
}

CaptureState CaptureState::decode(std::string_view text) {
  const auto foreign = [] {
    return FatalError("mongodb.state", "the stored state is not the position of a MongoDB mirror",
                      {.hint = "If you changed `envelope`, change it back. To start over, run `sluice state reset`."});
  };
  JsonDocument document;
  JsonValue root;
  try {
    root = document.parse(text);
  } catch (const RecordError&) {
    throw foreign();
  }
  CaptureState state;
  state.generation = root["generation"].text();
  state.layout = root["layout"].text();
  state.position_name = root["position_name"].text();
  state.database = root["database"].text();
  state.token = base64_decode(root["resume_token"].text()).value_or("");
  state.commit = root["commit"].as_int64().value_or(0);
  state.reading = root["reading"].text();
  state.cursor = root["cursor"].text();
  state.rows = static_cast<std::uint64_t>(root["rows"].as_int64().value_or(0));
  state.landmarks = Landmarks::read(root["landmark"]);
  state.edit_tables([&](Tables& tables) {
    constexpr auto kIncomplete = static_cast<std::int64_t>(Table::Phase::kIncomplete);
    for (const JsonValue table : root["collections"]) {
      const std::int64_t phase = std::clamp<std::int64_t>(table["phase"].as_int64().value_or(kIncomplete), 0, kIncomplete);
      tables[std::string(table.key())] = {.id = std::string(table["id"].text()),
                                          .version = table["version"].as_int64().value_or(0),
                                          .since = table["since"].as_int64().value_or(0),
                                          .phase = static_cast<Table::Phase>(phase)};
      for (const JsonValue column : table["columns"]) tables[std::string(table.key())].columns.emplace(column.key(), column.text());
    }
  });
  const bool reads_unknown_table = !state.reading.empty() && !state.tables().contains(state.reading);
  if (state.generation.empty() || !BsonValue(state.token)["_data"].exists() || reads_unknown_table) throw foreign();
  return state;
}

}  // namespace sluice::mongodb_source
