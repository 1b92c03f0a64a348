// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/polling/cursor.hpp"

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>
#include <sluice/outcome.hpp>

namespace sluice::sql {
namespace {

std::vector<std::string> read_list(JsonValue array) {
  std::vector<std::string> items;
  for (const JsonValue item : array) items.emplace_back(item.text());
  return items;
}

}  // namespace

Cursors::Cursors(const PollingSettings& settings, std::optional<std::string_view> state, std::string_view error_code)
    : settings_(&settings), trims_padding_(settings.trim_padding) {
  const auto unusable = [&](const char* reason) {
    return FatalError(std::string(error_code), reason,
                      {.hint = "Restore the old settings, or give the connector a new `key` to read all rows again."});
  };
  const std::vector<std::string> names = settings.relations();
  std::vector<CursorValues> all(names.size());
  if (state) {
    JsonDocument document;
    JsonValue root;
    try {
      root = document.parse(*state);
    } catch (const RecordError&) {
      throw unusable("the stored state was not written by a polling source");
    }
    trims_padding_ = root["trims_padding"].as_bool().value_or(false);
    const bool has_list = !settings.tables.empty();
    if (root["table"].text() != settings.table || root["tables"].exists() != has_list ||
        read_list(root["columns"]) != settings.cursor_columns) {
      throw unusable("the stored cursor belongs to a different `table` or different `cursor_columns`");
    }
    for (std::size_t i = 0; i < names.size(); ++i) {
      all[i] = read_list(has_list ? root["tables"][names[i]] : root["cursor"]);
      if (!all[i].empty() && all[i].size() != settings.cursor_columns.size()) throw unusable("the stored cursor is corrupt");
    }
  }
  values_ = all.front();
  others_ = std::make_shared<const std::vector<CursorValues>>(std::move(all));
}

void Cursors::advance(std::size_t table, CursorValues values) {
  if (table != current_) {
    auto all = std::make_shared<std::vector<CursorValues>>(*others_);
    (*all)[current_] = std::move(values_);
    others_ = std::move(all);
    current_ = table;
  }
  values_ = std::move(values);
}

std::string Cursors::encode() const {
  std::string state;
  JsonWriter json(state, JsonWriter::Text::kUnchecked);
  json.begin_object();
  if (settings_->tables.empty()) {
    json.key("table").string(settings_->table).key("columns").strings(settings_->cursor_columns).key("cursor").strings(values_);
  } else {
    json.key("tables").begin_object();
    for (std::size_t i = 0; i < settings_->tables.size(); ++i) json.key(settings_->tables[i]).strings(of(i));
    json.end_object().key("columns").strings(settings_->cursor_columns);
  }
  if (trims_padding_) json.key("trims_padding").boolean(true);
  json.end_object();
  return state;
}

}  // namespace sluice::sql
