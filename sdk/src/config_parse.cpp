// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <charconv>
#include <cmath>
#include <limits>
#include <stdexcept>

#include <sluice/binding_schema.hpp>
#include <sluice/duration.hpp>
#include <sluice/json_pointer.hpp>
#include <sluice/outcome.hpp>
#include <sluice/size.hpp>

#include "thunk.hpp"

namespace sluice::detail {
namespace {

namespace json = boost::json;

std::string_view kind_name(const json::value& value) {
  switch (value.kind()) {
    case json::kind::null:
      return "null";
    case json::kind::bool_:
      return "a boolean";
    case json::kind::int64:
    case json::kind::uint64:
      return "a whole number";
    case json::kind::double_:
      return "a fraction";
    case json::kind::string:
      return "a string";
    case json::kind::array:
      return "a list";
    case json::kind::object:
      return "a table";
  }
  return "something else";
}

[[noreturn]] void wrong_type(const std::string& pointer, std::string_view expected, const json::value& got) {
  throw ConfigError(pointer, std::string("expected ").append(expected).append(", got ").append(kind_name(got)));
}

std::string limit_text(const Value& limit, FieldType type) {
  if (const auto* number = std::get_if<double>(&limit)) {
    std::array<char, 400> text{};  // holds any double without an exponent
    return {text.data(), std::to_chars(text.data(), text.data() + text.size(), *number, std::chars_format::fixed).ptr};
  }
  const std::int64_t value = std::get<std::int64_t>(limit);
  if (type == FieldType::kDuration) return format_duration(Duration(value));
  if (type == FieldType::kSize) return format_size(Size{static_cast<std::uint64_t>(value)});
  return std::to_string(value);
}

template <typename T>
void check_range(const Field& field, const std::string& pointer, T value, std::string_view what) {
  if (value >= std::get<T>(*field.min) && value <= std::get<T>(*field.max)) return;
  throw ConfigError(pointer, std::string(what) + " is out of range: it must be from " + limit_text(*field.min, field.type) + " to " +
                                 limit_text(*field.max, field.type));
}

void check_length(const Field& field, const std::string& pointer, std::size_t length, std::string_view unit) {
  const auto min = static_cast<std::size_t>(std::get<std::int64_t>(*field.min));
  const auto max = static_cast<std::size_t>(std::get<std::int64_t>(*field.max));
  if (length >= min && length <= max) return;
  if (length == 0) throw ConfigError(pointer, "must not be empty");
  throw ConfigError(pointer, "has " + std::to_string(length) + ' ' + std::string(unit) + ": it must have from " + std::to_string(min) +
                                 " to " + std::to_string(max));
}

// As JSON Schema and the host count: not in bytes.
std::size_t characters_of(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xC0) != 0x80; }));
}

std::string read_text(const std::string& pointer, const json::value& value, std::string_view expected = "a string") {
  const json::string* text = value.if_string();
  if (text == nullptr) wrong_type(pointer, expected, value);
  return {text->data(), text->size()};
}

Value read_integer(const Field& field, const std::string& pointer, const json::value& value) {
  if (value.is_uint64()) throw ConfigError(pointer, "the value is out of range: it must be at most " + limit_text(*field.max, field.type));
  const std::int64_t* number = value.if_int64();
  if (number == nullptr) wrong_type(pointer, "a whole number", value);
  check_range(field, pointer, *number, "the value");
  return *number;
}

Value read_number(const Field& field, const std::string& pointer, const json::value& value) {
  if (!value.is_number()) wrong_type(pointer, "a number", value);
  const double number = value.to_number<double>();
  check_range(field, pointer, number, "the value");
  return number;
}

Value read_enum(const Field& field, const std::string& pointer, const json::value& value) {
  std::string text = read_text(pointer, value);
  if (std::find(field.names.begin(), field.names.end(), text) != field.names.end()) return text;
  for (const auto& [old_value, current] : field.old_values) {
    if (old_value == text) return current;
  }
  std::string allowed;
  for (const std::string& name : field.names) allowed += (allowed.empty() ? "\"" : ", \"") + name + '"';
  const auto suggestion = nearest(text, field.names);
  throw ConfigError(pointer, "must be one of " + allowed, suggestion ? "did you mean \"" + *suggestion + "\"?" : "");
}

Value read_duration(const Field& field, const std::string& pointer, const json::value& value) {
  const auto duration = parse_duration(read_text(pointer, value, "a duration such as \"500ms\" or \"1m30s\""));
  if (!duration) throw ConfigError(pointer, "is not a duration", "write whole numbers with units d, h, m, s, ms: \"500ms\", \"1m30s\"");
  check_range(field, pointer, std::int64_t{duration->count()}, "the duration");
  return std::int64_t{duration->count()};
}

Value read_size(const Field& field, const std::string& pointer, const json::value& value) {
  const auto size = parse_size(read_text(pointer, value, "a size such as \"8MiB\""));
  if (!size) throw ConfigError(pointer, "is not a size", "write a whole number with its unit: \"512B\", \"64KiB\", \"8MiB\", \"1GB\"");
  check_range(field, pointer, static_cast<std::int64_t>(size->bytes), "the size");
  return static_cast<std::int64_t>(size->bytes);
}

Value read_list(const Field& field, const std::string& pointer, const json::value& value) {
  const json::array* array = value.if_array();
  if (array == nullptr) wrong_type(pointer, "a list of strings", value);
  check_length(field, pointer, array->size(), "entries");
  std::vector<std::string> list;
  list.reserve(array->size());
  for (std::size_t i = 0; i < array->size(); ++i) list.push_back(read_text(child_pointer(pointer, std::to_string(i)), (*array)[i]));
  return list;
}

Value read_integer_list(const Field& field, const std::string& pointer, const json::value& value) {
  const json::array* array = value.if_array();
  if (array == nullptr) wrong_type(pointer, "a list of integers", value);
  check_length(field, pointer, array->size(), "entries");
  std::vector<std::int64_t> list;
  for (const json::value& item : *array) {
    if (!item.is_int64()) wrong_type(child_pointer(pointer, std::to_string(list.size())), "a 64-bit integer", item);
    list.push_back(item.get_int64());
  }
  return list;
}

Value read_map(const Field& field, const std::string& pointer, const json::value& value) {
  const json::object* object = value.if_object();
  if (object == nullptr) wrong_type(pointer, "a table of strings", value);
  check_length(field, pointer, object->size(), "entries");
  TextPairs pairs;
  for (const auto& entry : *object) {
    const std::string at = child_pointer(pointer, entry.key());
    pairs.emplace_back(entry.key(),
                       field.names.empty() ? read_text(at, entry.value()) : std::get<std::string>(read_enum(field, at, entry.value())));
  }
  return pairs;
}

Value read_value(const Field& field, const std::string& pointer, const json::value& value) {
  switch (field.type) {
    case FieldType::kBool:
      if (!value.is_bool()) wrong_type(pointer, "true or false", value);
      return value.get_bool();
    case FieldType::kInteger:
      return read_integer(field, pointer, value);
    case FieldType::kNumber:
      return read_number(field, pointer, value);
    case FieldType::kText:
    case FieldType::kSecret: {
      std::string text = read_text(pointer, value);
      check_length(field, pointer, characters_of(text), "characters");
      return text;
    }
    case FieldType::kEnum:
      return read_enum(field, pointer, value);
    case FieldType::kDuration:
      return read_duration(field, pointer, value);
    case FieldType::kSize:
      return read_size(field, pointer, value);
    case FieldType::kTextList:
      return read_list(field, pointer, value);
    case FieldType::kIntegerList:
      return read_integer_list(field, pointer, value);
    case FieldType::kTextMap:
    case FieldType::kSecretMap:
      return read_map(field, pointer, value);
    case FieldType::kSection:
      break;
  }
  throw FatalError("sdk.binding", "a section cannot be read as a value: " + pointer);
}

void refuse_unknown_keys(const Schema& schema, const json::object& object, const std::string& pointer) {
  std::vector<std::string> known;
  known.reserve(schema.fields.size());
  for (const Field& field : schema.fields) known.push_back(field.name);
  for (const auto& entry : object) {
    if (std::find(known.begin(), known.end(), entry.key()) != known.end()) continue;
    const auto suggestion = nearest(entry.key(), known);
    throw ConfigError(child_pointer(pointer, entry.key()), "unknown key \"" + std::string(entry.key()) + '"',
                      suggestion ? "did you mean \"" + *suggestion + "\"?" : "");
  }
}

// Removes the value at a dotted path, and each table that this leaves empty.
std::optional<json::value> take_at(json::object& object, std::string_view path) {
  const std::size_t dot = path.find('.');
  const std::string key(path.substr(0, dot));
  json::value* member = object.if_contains(key);
  if (member == nullptr || (dot != std::string_view::npos && !member->is_object())) return std::nullopt;
  std::optional<json::value> taken = dot == std::string_view::npos ? *member : take_at(member->get_object(), path.substr(dot + 1));
  if (dot == std::string_view::npos || member->get_object().empty()) object.erase(key);
  return taken;
}

void put_at(json::object& object, std::string_view path, const std::string& pointer, json::value value) {
  const std::size_t dot = path.find('.');
  const std::string key(path.substr(0, dot));
  if (dot == std::string_view::npos) {
    object[key] = std::move(value);
    return;
  }
  json::value& table = object.emplace(key, json::object()).first->value();
  if (!table.is_object()) wrong_type(child_pointer(pointer, key), "a table", table);
  put_at(table.get_object(), path.substr(dot + 1), child_pointer(pointer, key), std::move(value));
}

json::value translated(const Alias& alias, const std::string& pointer, const json::value& value) {
  if (alias.values.empty()) return value;
  const std::string text = value.is_string() ? read_text(pointer, value) : json::serialize(value);
  std::string allowed;
  for (const auto& [old_value, current] : alias.values) {
    if (old_value == text) return json::string(current);
    allowed += (allowed.empty() ? "" : ", ") + old_value;
  }
  throw ConfigError(pointer, "must be one of " + allowed);
}

// Moves the value of an old key to its current name. Returns whether that value is the one in effect. The host fills in defaults, so a
// default under one name yields to the other name's value.
bool apply_alias(const Schema& schema, const Alias& alias, const std::string& pointer, json::object& object) {
  const std::optional<json::value> given = take_at(object, alias.old_name);
  if (!given) return false;
  const Field& field = field_at(schema, alias.name);
  const std::string old_pointer = dotted_pointer(pointer, alias.old_name);
  const json::value old_value = translated(alias, old_pointer, *given);
  const Value old_read = read_value(field, old_pointer, old_value);
  if (const std::optional<json::value> current = take_at(object, alias.name)) {
    const Value current_read = read_value(field, dotted_pointer(pointer, alias.name), *current);
    if (old_read == field.fallback || old_read == current_read) {
      put_at(object, alias.name, pointer, *current);
      return false;
    }
    if (current_read != field.fallback) {
      throw ConfigError(old_pointer, alias.old_name + " and " + alias.name + " are the same setting", "set only " + alias.name);
    }
  }
  put_at(object, alias.name, pointer, old_value);
  return true;
}

void read_object(const Schema& schema, json::object object, const std::string& pointer, void* out);

void read_fields(const Schema& schema, const json::object& object, const std::string& pointer, void* out) {
  refuse_unknown_keys(schema, object, pointer);
  for (const Field& field : schema.fields) {
    const std::string here = child_pointer(pointer, field.name);
    const json::value* value = object.if_contains(field.name);
    if (field.type == FieldType::kSection) {
      if (value != nullptr && !value->is_object()) wrong_type(here, "a table", *value);
      read_object(*field.section, value == nullptr ? json::object() : value->get_object(), here, field.descend(out));
    } else if (value != nullptr) {
      try {
        field.set(out, read_value(field, here, *value));
      } catch (const std::invalid_argument& error) {
        throw ConfigError(here, error.what());
      }
    } else if (field.required) {
      throw ConfigError(here, "required key \"" + field.name + "\" is missing", field.description);
    } else {
      field.set(out, Value(*field.fallback));
    }
  }
  if (schema.normalize) schema.normalize(out);
  if (!schema.validate) return;
  try {
    schema.validate(out);
  } catch (const ConfigError& error) {
    // A struct names its own fields; where it stands in the whole only the parser knows.
    throw ConfigError(pointer + error.outcome().pointer, error.outcome().text, error.outcome().hint);
  }
}

void read_object(const Schema& schema, json::object object, const std::string& pointer, void* out) {
  std::vector<const Alias*> used;
  for (const Alias& alias : schema.aliases) {
    if (apply_alias(schema, alias, pointer, object)) used.push_back(&alias);
  }
  try {
    read_fields(schema, object, pointer, out);
  } catch (const ConfigError& error) {
    // Point at the key that the user wrote.
    for (const Alias* alias : used) {
      if (error.outcome().pointer != dotted_pointer(pointer, alias->name)) continue;
      throw ConfigError(dotted_pointer(pointer, alias->old_name), error.outcome().text, error.outcome().hint);
    }
    throw;
  }
}

}  // namespace

void parse_into(const Schema& schema, std::string_view text, void* object) {
  boost::system::error_code error;
  const json::value root = json::parse(json::string_view(text.data(), text.size()), error);
  if (error) throw ConfigError("", "the configuration is not JSON: " + error.message());
  if (!root.is_object()) wrong_type("", "a table", root);
  try {
    read_object(schema, root.get_object(), "", object);
  } catch (const std::exception& thrown) {
    if (!is_library_exception()) throw;
    // Validation does no I/O, so open must not report this as an error to retry.
    std::array<char, 2048> buffer{};
    throw FatalError("plugin.exception", std::string(describe_uncaught("validate_config", thrown.what(), buffer)));
  }
}

}  // namespace sluice::detail
