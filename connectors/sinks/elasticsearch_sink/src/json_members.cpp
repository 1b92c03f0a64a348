// SPDX-License-Identifier: Apache-2.0
#include "json_members.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <map>

#include <sluice/json_writer.hpp>
#include <sluice/values/numbers.hpp>

#include "field_names.hpp"
#include "field_values.hpp"
#include "json_object.hpp"

namespace sluice::elasticsearch_sink {
namespace {

using values::Fit;
using FieldChanges = std::map<std::string, std::string, std::less<>>;  // JSON by name; an empty text removes the field

struct FieldCount {
  std::int64_t members = 0;
  std::int64_t fields = 0;  // includes subfields, as the server's limit does
};

FieldCount count_fields(JsonValue mapping) {
  FieldCount count;
  for (const JsonValue subfield : mapping["fields"]) count.fields += 1 + count_fields(subfield).fields;
  for (const JsonValue member : mapping["properties"]) {
    const FieldCount inner = count_fields(member);
    count.members += 1 + inner.members;
    count.fields += 1 + inner.fields;
  }
  return count;
}

bool has_keyword_member(JsonValue field) {
  bool found = field["type"].text() == "keyword" && field["meta"]["sluice_type"].text() == "member";
  for (const JsonValue member : field["properties"]) found = found || has_keyword_member(member);
  return found;
}

// The server reads dots as a path, and refuses a blank part.
bool is_member_name(std::string_view name) {
  constexpr std::size_t kNameBytesMax = 255;
  if (name.size() > kNameBytesMax) return false;
  const std::size_t dot = name.find('.');
  return std::ranges::any_of(name.substr(0, dot), [](unsigned char c) { return c > ' '; }) &&
         (dot == std::string_view::npos || is_member_name(name.substr(dot + 1)));
}

std::string_view member_type(JsonKind kind) {
  if (kind == JsonKind::kObject) return "object";
  if (kind == JsonKind::kNumber) return "double";
  return kind == JsonKind::kBool ? "boolean" : "keyword";
}

// The server omits the type of an object that has members.
std::string_view mapped_type(JsonValue field) {
  return field["type"].exists() ? field["type"].text() : "object";
}

// The server reads such a string as a double.
bool is_decimal_text(std::string_view text) {
  const auto number = values::split_number(text, values::NumberSyntax::kJson);
  return number && number->whole_digits() <= std::numeric_limits<double>::max_exponent10;
}

bool is_collection(std::span<const TableColumn> columns) {
  static const std::optional<std::string> key = stored_field_name("_id", /*is_whole_key=*/false);
  return std::ranges::any_of(columns, [](const TableColumn& column) { return column.key && column.name == key; });
}

// One pass over a value, which plans at most `room` new fields.
class MemberWalk {
 public:
  MemberWalk(FieldCount room, StringMembers strings) : room_(room), strings_(strings) {}

  // `is_member` is false until the walk enters JSON, which may be part of a struct.
  void write(JsonValue value, JsonValue field, const std::string& path, bool is_member, JsonWriter& json) {
    if (value.kind() == JsonKind::kArray) {
      json.begin_array();
      for (const JsonValue item : value) write(item, field, path, is_member, json);
      json.end_array();
    } else if (value.is_null() || (is_member ? mapped_type(field) != "object" && !is_own_field(field) : !has_json_members(field))) {
      json.value(value);
    } else if (is_member && !claim(field, path, member_type(value.kind()), value.text())) {
      fit = Fit::kReplaced;
      json.null();
    } else if (value.kind() == JsonKind::kObject) {
      write_object(value, field, path, is_member || is_json_object(field), json);
    } else {
      constexpr std::int64_t kExactInDouble = std::int64_t{1} << 53U;
      const std::int64_t integer = value.kind() == JsonKind::kNumber ? value.as_int64().value_or(0) : 0;
      if (integer > kExactInDouble || integer < -kExactInDouble) fit = std::max(fit, Fit::kRounded);
      json.value(value);
    }
  }

  [[nodiscard]] std::string new_properties() const {
    std::string out;
    if (added_.empty()) return out;
    JsonWriter json(out);
    json.begin_object();
    for (const auto& [path, member] : added_) json.key(path).raw(member.mapping);
    json.end_object();
    return out;
  }

  std::string text;
  Fit fit = Fit::kExact;
  bool lacks_room = false;

 private:
  struct Added {
    std::string_view type;
    std::string mapping;
  };

  [[nodiscard]] bool takes_string(JsonValue field, std::string_view value) const {
    return mapped_type(field) == "text" || field["fields"]["keyword"].exists() ||
           (strings_ == StringMembers::kByValue && mapped_type(field) == "double" && is_decimal_text(value));
  }

  [[nodiscard]] bool claim(JsonValue field, const std::string& path, std::string_view type, std::string_view value = {}) {
    constexpr int kDotsMax = 18;  // index.mapping.depth.limit is 20
    if (field.exists()) return type == mapped_type(field) || (type == "keyword" && takes_string(field, value));
    if (const auto found = added_.find(path); found != added_.end()) return found->second.type == type;
    if (std::ranges::count(path, '.') > kDotsMax) return false;
    MemberMapping mapping = room_.members < 1 ? MemberMapping() : member_mapping(type, strings_, value);
    if (room_.members < 1 || room_.fields < mapping.fields) {
      lacks_room = true;
      return false;
    }
    room_ = {.members = room_.members - 1, .fields = room_.fields - mapping.fields};
    added_.emplace(path, Added{.type = type, .mapping = std::move(mapping.json)});
    return true;
  }

  [[nodiscard]] bool claim_parents(JsonValue field, const std::string& path, std::string_view name) {
    for (std::size_t dot = name.find('.'); dot != std::string_view::npos; dot = name.find('.', dot + 1)) {
      if (!claim(find_field(field, name.substr(0, dot)), fmt::format("{}.{}", path, name.substr(0, dot)), "object")) return false;
    }
    return true;
  }

  void write_object(JsonValue object, JsonValue field, const std::string& path, bool has_members, JsonWriter& json) {
    json.begin_object();
    for (const JsonValue member : object) {
      if (has_members && !(is_member_name(member.key()) && claim_parents(field, path, member.key()))) {
        fit = Fit::kReplaced;
        continue;
      }
      write(member, find_field(field, member.key()), fmt::format("{}.{}", path, member.key()), has_members, json.key(member.key()));
    }
    json.end_object();
  }

  FieldCount room_;
  StringMembers strings_;
  std::map<std::string, Added> added_;  // by path
};

// True if `stored` is `whole`, apart from members that are null or missing.
bool is_part_of(JsonValue stored, JsonValue whole) {
  if (!whole.exists() || stored.is_null()) return whole.exists();
  if (stored.kind() != whole.kind()) return false;
  if (stored.kind() == JsonKind::kNumber) return values::parse_double(stored.text()) == values::parse_double(whole.text());
  if (stored.kind() != JsonKind::kObject && stored.kind() != JsonKind::kArray) return stored.text() == whole.text();
  auto next = whole.begin();
  for (const JsonValue part : stored) {
    if (next == whole.end()) return false;
    if (!is_part_of(part, (*next).key() == part.key() ? *next : whole[part.key()])) return false;
    ++next;
  }
  return stored.kind() == JsonKind::kObject || next == whole.end();
}

std::string with_changes(JsonValue document, const FieldChanges& changes) {
  std::string out;
  JsonWriter json(out);
  json.begin_object();
  copy_members(document, [&](std::string_view name) { return !changes.contains(name); }, json);
  for (const auto& [name, value] : changes) {
    if (!value.empty()) json.key(name).raw(value);
  }
  json.end_object();
  return out;
}

// The original of a list is JSON, unless the event had PostgreSQL's text.
JsonValue original_field(JsonValue original, TypeKind kind, JsonDocument& document) {
  if (kind < TypeKind::kList || (kind == TypeKind::kList && !original.text().starts_with('['))) return original;
  try {
    return document.parse(original.text());
  } catch (const RecordError&) {
    return original;
  }
}

}  // namespace

Fit fit_members(TypedIndexes& typed, const std::string& index, const std::string& column, JsonValue value, StringMembers strings,
                std::string& out) {
  const auto walk_with = [&](FieldCount room, bool has_keywords = false) {
    MemberWalk walk(room, has_keywords ? StringMembers::kKeyword : strings);
    JsonWriter json(walk.text);
    walk.write(value, find_field(typed.mapping(index), column), column, /*is_member=*/false, json);
    return walk;
  };
  MemberWalk walk = walk_with({});
  // Another worker may map a member first, so only the server's mapping decides what is written.
  for (std::string tried; walk.lacks_room; walk = walk_with({})) {
    // A column gets a quarter of the index's fields, and the last quarter is left for new columns.
    const std::int64_t quarter = typed.field_limit(index) / 4;
    const JsonValue mapping = typed.mapping(index);
    const JsonValue field = find_field(mapping, column);
    const FieldCount room{.members = quarter - count_fields(field).members, .fields = (3 * quarter) - count_fields(mapping).fields};
    const bool has_room = room.members > 0 && room.fields > 0;
    std::string properties = has_room ? walk_with(room, has_keyword_member(field)).new_properties() : "";
    if (properties.empty() || properties == tried) break;
    typed.try_to_map(index, properties);
    tried = std::move(properties);
  }
  out += walk.text;
  return walk.fit;
}

void JsonMembers::fit(const std::string& index, const std::string& table, std::span<const TableColumn> columns, std::string& source) {
  if (!typed_.has_json(index)) return;
  const JsonValue row = document_.parse(source);
  const StringMembers strings = maps_text_ && is_collection(columns) ? StringMembers::kByValue : StringMembers::kKeyword;
  FieldChanges changes;
  for (const JsonValue field : row) {
    if (field.kind() != JsonKind::kObject && field.kind() != JsonKind::kArray) continue;
    const std::string name(field.key());
    std::string json;
    const Fit fit = fit_members(typed_, index, name, field, strings, json);
    if (fit == Fit::kExact) continue;
    changes[name] = std::move(json);
    const TableColumn kept{.name = values::original_column(name)};
    typed_.extend(index, {&kept, 1});
    misfits_.add(table, name, fit);
    if (row[kept.name].kind() == JsonKind::kString) continue;
    JsonDocument event;
    std::string text;
    values::append_original(event.parse(EventForm().row(source, typed_.stored_columns(index, columns)))[name], text);
    JsonWriter(changes[kept.name].erase()).string(text);
  }
  if (!changes.empty()) source = with_changes(row, changes);
}

void JsonMembers::restore(const std::string& index, std::span<const TableColumn> columns, std::string& source) {
  if (source.find(values::kOriginalPrefix) == std::string::npos || !typed_.has_json(index)) return;
  const JsonValue row = document_.parse(source);
  FieldChanges changes;
  for (const mirror::StoredColumn& column : typed_.stored_columns(index, columns)) {
    const std::string kept = values::original_column(column.name);
    if (row[kept].kind() != JsonKind::kString || row[column.name].is_null() ||
        !has_json_members(find_field(typed_.mapping(index), column.name)))
      continue;
    JsonDocument parsed;
    values::Value value;
    const Fit fit =
        values::Decoder().decode(original_field(row[kept], column.storage.kind, parsed), column.storage, /*has_database_text=*/true, value);
    std::string whole;
    values::append_json(value, values::JsonStyle::kNative, whole);
    if (!is_part_of(row[column.name], parsed.parse(whole))) continue;
    changes[column.name] = std::move(whole);
    if (fit == Fit::kExact) changes[kept] = "";
  }
  if (!changes.empty()) source = with_changes(row, changes);
}

}  // namespace sluice::elasticsearch_sink
