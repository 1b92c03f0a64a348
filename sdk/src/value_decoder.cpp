// SPDX-License-Identifier: Apache-2.0
#include <sluice/values/decoder.hpp>

#include <algorithm>

#include <sluice/outcome.hpp>
#include <sluice/values/numbers.hpp>
#include <sluice/values/scalars.hpp>

namespace sluice::values {
namespace {

Fit discard_value(Value& out) {
  out.reset();
  return Fit::kReplaced;
}

// Applies the destination's own limit, and its substitute for null.
Fit finish_value(Fit fit, const Storage& storage, Value& out) {
  if (storage.adjust != nullptr && !out.is_null()) fit = std::max(fit, storage.adjust(out));
  if (!out.is_null() || storage.has_null) return fit;
  out.reset(storage.kind);
  for (std::size_t i = 0; i < storage.names.size(); ++i) {
    Value& member = out.add_item();
    member.name = storage.names[i];
    finish_value(fit, storage.children.at(i), member);
  }
  return std::max(fit, Fit::kRounded);
}

Fit decode_json_number(JsonValue number, const Storage& long_numbers, Value& out) {
  if (const auto integer = number.as_int64()) {
    out.reset(TypeKind::kInt64);
    out.integer = *integer;
    return Fit::kExact;
  }
  // A double holds some longer numbers, but would not print them as they were written.
  constexpr int kDoubleDigits = 15;
  const bool is_short = split_number(number.text()).value_or(Number()).count <= kDoubleDigits;
  if (const auto real = is_short ? parse_double(number.text()) : std::nullopt) {
    out.reset(TypeKind::kDouble);
    out.real = *real;
    return Fit::kExact;
  }
  return decode_scalar(number.text(), long_numbers, out);
}

Fit decode_json_tree(JsonValue json, const Storage& storage, std::int64_t depth, Value& out) {
  out.reset();
  if (json.is_null()) return depth == 0 ? Fit::kRounded : Fit::kExact;  // JSON's null differs from a null column
  if (json.kind() == JsonKind::kNumber) return decode_json_number(json, storage.children.front(), out);
  if (json.kind() == JsonKind::kBool) return decode_scalar(json.text(), {.kind = TypeKind::kBool}, out);
  if (json.kind() == JsonKind::kString) return decode_scalar(json.text(), {}, out);
  if (depth >= storage.max) return Fit::kReplaced;
  out.reset(json.kind() == JsonKind::kArray ? TypeKind::kList : TypeKind::kMap);
  Fit fit = Fit::kExact;
  for (const JsonValue member : json) {
    Value& item = out.add_item();
    item.name = member.key();
    fit = std::max(fit, decode_json_tree(member, storage, depth + 1, item));
  }
  return fit;
}

}  // namespace

Fit Decoder::decode(JsonValue field, const Storage& storage, bool has_database_text, Value& out) {
  has_database_text_ = has_database_text;
  return any(field, storage, out);
}

Fit Decoder::any(JsonValue field, const Storage& storage, Value& out) {
  out.reset();
  return finish_value(!field.exists() || field.is_null() ? Fit::kExact : present(field, storage, out), storage, out);
}

Fit Decoder::present(JsonValue field, const Storage& storage, Value& out) {
  const JsonKind kind = field.kind();
  if (storage.kind == TypeKind::kJson && !(kind == JsonKind::kString && has_database_text_)) {
    if (!storage.children.empty()) return decode_json_tree(field, storage, 0, out);
    out.reset(TypeKind::kJson);
    field.append_json(out.text);
    return Fit::kExact;
  }
  if (kind != JsonKind::kArray && kind != JsonKind::kObject) return text(field.text(), storage, out);
  if (kind == JsonKind::kArray && storage.kind == TypeKind::kList) return list(field, storage, out);
  if (kind == JsonKind::kObject && storage.kind > TypeKind::kList) return members(field, storage, out);
  if (storage.kind != TypeKind::kString && storage.kind > TypeKind::kOther) return discard_value(out);
  out.reset(TypeKind::kString);
  field.append_json(out.text);
  return Fit::kExact;
}

Fit Decoder::text(std::string_view text, const Storage& storage, Value& out) {
  if (storage.kind == TypeKind::kList) {
    ArrayScanner scanner(text);
    if (scanner.next() != ArrayScanner::Token::kOpen) return discard_value(out);
    const Fit fit = list(scanner, storage, out);
    if (out.is_null() || scanner.next() != ArrayScanner::Token::kEnd) return discard_value(out);
    return scanner.has_bounds() ? std::max(fit, Fit::kRounded) : fit;
  }
  if (storage.kind != TypeKind::kJson) return decode_scalar(text, storage, out);
  try {
    const JsonValue json = json_.parse(text);
    if (!storage.children.empty()) return decode_json_tree(json, storage, 0, out);
  } catch (const RecordError&) {
    return discard_value(out);
  }
  out.reset(TypeKind::kJson);
  out.text = text;
  return Fit::kExact;
}

Fit Decoder::list(JsonValue array, const Storage& storage, Value& out) {
  const Storage& element = storage.children.at(0);
  const bool nests = storage.nests && element.kind != TypeKind::kList && (element.kind != TypeKind::kJson || has_database_text_);
  out.reset(TypeKind::kList);
  Fit fit = Fit::kExact;
  for (const JsonValue item : array) {
    Value& decoded = out.add_item();
    fit = std::max(fit, nests && item.kind() == JsonKind::kArray ? list(item, storage, decoded) : any(item, element, decoded));
  }
  return fit;
}

// Reads from an opening brace to its closing one. `out` is null if the text is invalid or has the wrong dimensions.
Fit Decoder::list(ArrayScanner& scanner, const Storage& storage, Value& out) {
  using Token = ArrayScanner::Token;
  const Storage& element = storage.children.at(0);
  const bool has_lists = element.kind == TypeKind::kList;
  out.reset(TypeKind::kList);
  Fit fit = Fit::kExact;
  for (Token token = scanner.next(); token != Token::kClose; token = scanner.next()) {
    Value& item = out.add_item();
    if (token == Token::kOpen && (has_lists || storage.nests)) {
      fit = std::max(fit, list(scanner, has_lists ? element : storage, item));
      if (item.is_null()) return discard_value(out);
    } else if (token == Token::kNull || (token == Token::kItem && !has_lists)) {
      fit = std::max(fit, finish_value(token == Token::kNull ? Fit::kExact : text(scanner.item(item_), element, item), element, item));
    } else {
      return discard_value(out);
    }
  }
  return fit;
}

Fit Decoder::members(JsonValue object, const Storage& storage, Value& out) {
  out.reset(storage.kind);
  Fit fit = Fit::kExact;
  const auto add = [&](std::string_view name, JsonValue member, const Storage& type) {
    Value& item = out.add_item();
    item.name = name;
    fit = std::max(fit, any(member, type, item));
  };
  for (std::size_t i = 0; i < storage.names.size(); ++i) add(storage.names[i], object[storage.names[i]], storage.children.at(i));
  for (const JsonValue member : object) {
    if (storage.kind == TypeKind::kMap) {
      add(member.key(), member, storage.children.at(1));
    } else if (!member.is_null() && std::ranges::find(storage.names, member.key()) == storage.names.end()) {
      fit = Fit::kReplaced;
    }
  }
  return fit;
}

void append_original(JsonValue field, std::string& out) {
  if (field.kind() != JsonKind::kString) return field.append_json(out);
  out += field.text();
}

}  // namespace sluice::values
