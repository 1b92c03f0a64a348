// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/input_list.hpp"

#include <fmt/format.h>

#include <fstream>
#include <sstream>

#include <sluice/json_writer.hpp>
#include <sluice/utf8.hpp>

#include "connectors/lib/readers/plan/plan.hpp"

namespace sluice::readers {
namespace {

std::shared_ptr<const SheetFacts> read_sheet_facts(JsonValue sheet) {
  if (!sheet.exists()) return nullptr;
  const auto number = [](JsonValue value) { return static_cast<std::uint64_t>(value.as_int64().value_or(0)); };
  auto facts = std::make_shared<SheetFacts>();
  for (const JsonValue column : sheet["columns"]) {
    facts->columns.push_back({.text_row = number(column["row"]),
                              .text = std::string(column["text"].text()),
                              .has_fraction = column["fraction"].as_bool() == true,
                              .has_long_number = column["long"].as_bool() == true,
                              .has_duration = column["duration"].as_bool() == true,
                              .number = number(column["number"]),
                              .name = std::string(column["name"].text())});
  }
  for (const JsonValue note : sheet["notes"]) facts->notes.emplace_back(note.text());
  facts->first_row = static_cast<std::uint32_t>(number(sheet["first_row"]));
  facts->has_header = sheet["has_header"].as_bool() != false;
  facts->has_chosen_range = sheet["has_chosen_range"].as_bool() == true;
  facts->has_chosen_end = sheet["has_chosen_end"].as_bool() == true;
  facts->odd = {number(sheet["odd_row"]), std::string(sheet["odd_rows"].text()), std::string(sheet["first_column"].text()),
                std::string(sheet["range_end"].text())};
  facts->cells_below = sheet["cells_below"].text();
  facts->name = sheet["name"].text();
  facts->is_chosen = sheet["is_chosen"].as_bool() == true;
  facts->has_siblings = sheet["has_siblings"].as_bool() == true;
  facts->table = sheet["table"].text();
  for (const JsonValue name : sheet["unchosen"]) facts->unchosen.emplace_back(name.text());
  return facts;
}

}  // namespace

std::string SheetFacts::to_json() const {
  std::string out;
  JsonWriter json(out);
  json.begin_object().key("columns").begin_array();
  for (const Column& column : columns) {
    json.begin_object().key("row").number(column.text_row).key("text").raw(json_quoted(column.text));
    json.key("fraction").boolean(column.has_fraction).key("long").boolean(column.has_long_number);
    json.key("duration").boolean(column.has_duration).key("number").number(column.number);
    json.key("name").raw(json_quoted(column.name)).end_object();
  }
  json.end_array().key("notes").raw(json_list(notes)).key("first_row").number(first_row).key("has_header").boolean(has_header);
  json.key("has_chosen_range").boolean(has_chosen_range);
  json.key("has_chosen_end").boolean(has_chosen_end).key("odd_row").number(odd.first_row).key("odd_rows").raw(json_quoted(odd.rows));
  json.key("first_column").raw(json_quoted(odd.first_column)).key("range_end").raw(json_quoted(odd.range_end));
  json.key("cells_below").raw(json_quoted(cells_below)).key("name").raw(json_quoted(name)).key("is_chosen").boolean(is_chosen);
  json.key("table").raw(json_quoted(table)).key("unchosen").raw(json_list(unchosen)).end_object();
  return out;
}

std::shared_ptr<const InputList> InputList::load(const std::string& path) {
  if (path.empty()) return nullptr;
  const std::ifstream file(path);
  std::ostringstream json;
  if (!(json << file.rdbuf())) throw ConfigError("/list_file", fmt::format("{} is missing, empty or not readable", path));
  auto list = std::make_shared<InputList>();
  try {
    JsonDocument document;
    const JsonValue table = document.parse(json.view());
    for (const JsonValue name : table["blank"]) list->blank_.emplace(name.text());
    for (const JsonValue name : table["sheets"]) list->sheets_.emplace(name.text());
    for (const JsonValue entry : table["files"]) {
      const std::string_view name = entry["is_unpacked"].as_bool() == true ? entry["name"].text() : "";
      list->entries_.emplace(entry["path"].text(), Entry{std::string(name), read_sheet_facts(entry["sheet"]),
                                                         entry["is_csv"].as_bool() == true, list->entries_.size() + 1});
    }
  } catch (const RecordError& error) {
    throw ConfigError("/list_file", fmt::format("{} is not a valid list: {}", path, error.what()));
  }
  return list;
}

const InputList::Entry* InputList::find(std::string_view path) const {
  const auto found = entries_.find(encoded_path(path));
  return found == entries_.end() ? nullptr : &found->second;
}

bool InputList::has_lost(std::string_view name) const {
  const std::string_view workbook = name.substr(0, name.rfind('/') + 1);
  const auto sibling = sheets_.lower_bound(workbook);
  const bool is_listed = sibling != sheets_.end() && sibling->starts_with(workbook) && sibling->rfind('/') + 1 == workbook.size();
  return blank_.contains(name) || (is_listed && !sheets_.contains(name));
}

std::string encoded_path(std::string_view path) {
  std::string encoded;
  while (!path.empty()) {
    const std::size_t size = path.front() == '%' ? 0 : utf8_character_bytes(path);
    size == 0 ? encoded += fmt::format("%{:02X}", static_cast<unsigned char>(path.front())) : encoded += path.substr(0, size);
    path.remove_prefix(std::max<std::size_t>(size, 1));
  }
  return encoded;
}

std::string stable_path(const InputList* list, const std::string& path) {
  const InputList::Entry* const entry = list != nullptr ? list->find(path) : nullptr;
  return entry == nullptr || entry->name.empty() ? path : entry->name;
}

}  // namespace sluice::readers
