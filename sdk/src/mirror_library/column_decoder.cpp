// SPDX-License-Identifier: Apache-2.0
#include "column_decoder.hpp"

#include <array>
#include <charconv>
#include <cmath>

#include <sluice/values/bytes.hpp>
#include <sluice/values/inference.hpp>
#include <sluice/values/notation.hpp>
#include <sluice/values/scalars.hpp>

#include "channel.hpp"
#include "strict_values.hpp"

namespace sluice::mirror {
namespace {

TypeKind decode_remote_kind(std::string_view name) {
  if (name == "list") return TypeKind::kList;
  if (name == "map") return TypeKind::kMap;
  return name == "struct" ? TypeKind::kStruct : parse_type(name).kind;
}

void read_storage_limits(JsonValue limits, values::Storage& storage) {
  storage.min = limits["min"].as_int64().value_or(INT64_MIN);
  storage.max = limits["max"].as_int64().value_or(INT64_MAX);
  storage.has_non_finite = limits["has_non_finite"].as_bool().value_or(true);
  storage.has_null = limits["has_null"].as_bool().value_or(true);
  if (storage.kind == TypeKind::kUuid) {
    storage.kind = TypeKind::kString;
    storage.adjust = &to_uuid_digits;
  }
  std::size_t at = 0;
  for (const JsonValue child : limits["children"]) read_storage_limits(child, storage.children.at(at++));
}

void append_typed_number(std::string& out, auto... arguments) {
  std::array<char, 32> buffer{};
  out.append(buffer.data(), std::to_chars(buffer.data(), buffer.data() + buffer.size(), arguments...).ptr);
}

void append_typed(const values::Value& value, const values::Storage& storage, std::string& out);

void append_typed_entry(const values::Value& entry, const values::Storage& map, std::string& out) {
  const values::Storage& storage = map.children.at(0);
  values::Value key;
  static_cast<void>(values::decode_scalar(entry.name, storage, key));
  if (storage.adjust != nullptr) storage.adjust(key);
  append_typed(key, storage, out += '[');
  append_typed(entry, map.children.at(1), out += ',');
  out += ']';
}

void append_typed_items(const values::Value& value, const values::Storage& storage, std::string& out) {
  out += value.kind == TypeKind::kStruct ? '{' : '[';
  for (std::size_t i = 0; i < value.items().size(); ++i) {
    const values::Value& item = value.items()[i];
    if (i > 0) out += ',';
    if (value.kind == TypeKind::kList) {
      append_typed(item, storage.children.at(0), out);
    } else if (value.kind == TypeKind::kMap) {
      append_typed_entry(item, storage, out);
    } else {
      append_json_string(item.name, out);
      append_typed(item, storage.children.at(i), out += ':');
    }
  }
  out += value.kind == TypeKind::kStruct ? '}' : ']';
}

void append_typed(const values::Value& value, const values::Storage& storage, std::string& out) {
  if (value.kind >= TypeKind::kList) return append_typed_items(value, storage, out);
  if (value.kind >= TypeKind::kDate) return append_typed_number(out, value.integer);
  // A float gets a double's digits, so that it equals the stored value. The exponent keeps -0 from being read as an integer.
  if ((value.kind == TypeKind::kFloat || value.kind == TypeKind::kDouble) && std::isfinite(value.real))
    return append_typed_number(out, value.real, std::chars_format::scientific);
  if (value.kind != TypeKind::kBinary) return values::append_json(value, values::JsonStyle::kEvent, out);
  values::append_hex(value.text, out += '"');
  out += '"';
}

}  // namespace

Type decode_remote_type(JsonValue type) {
  Type decoded{.kind = decode_remote_kind(type["kind"].text()),
               .precision = static_cast<int>(unsigned_value(type["precision"])),
               .scale = static_cast<int>(unsigned_value(type["scale"]))};
  for (const JsonValue child : type["children"]) decoded.children.push_back(decode_remote_type(child));
  for (const JsonValue name : type["names"]) decoded.names.emplace_back(name.text());
  return decoded;
}

ColumnDecoder::ColumnDecoder(JsonValue columns) {
  for (const JsonValue each : columns) {
    Column& column = columns_[text_member(each, "name")];
    column.name = each["name"].text();
    column.storage = values::Storage::of(decode_remote_type(each["storage"]));
    read_storage_limits(each["storage"], column.storage);
    column.has_originals = each["has_originals"].as_bool().value_or(false);
    column.must_fit = each["must_fit"].as_bool().value_or(false);
    column.is_strict = each["is_strict"].as_bool().value_or(false);
    column.is_inferred = each["is_inferred"].as_bool().value_or(false);
  }
}

void ColumnDecoder::read_notations(const TableSchema& source) {
  for (const TableColumn& column : source.columns) {
    if (const auto found = columns_.find(column.name); found != columns_.end())
      found->second.storage = values::with_notation(found->second.storage, column.type);
  }
}

void ColumnDecoder::leave_notations_to_engine(const Table& table) {
  for (const TableColumn& source : table.columns) {
    const auto found = columns_.find(source.name);
    if (found == columns_.end() || !found->second.is_strict) continue;
    Column& column = found->second;
    const values::Storage storage = values::with_notation(column.storage, source.type);
    const values::Storage& item = storage.kind == TypeKind::kList ? storage.children.at(0) : storage;
    if (!item.notation) continue;
    column.is_strict = false;
    column.must_fit = source.key || !storage.has_null || !item.has_null;
  }
}

const ColumnDecoder::Column* ColumnDecoder::find(std::string_view name) const {
  const auto found = columns_.find(name);
  return found == columns_.end() ? nullptr : &found->second;
}

std::vector<StoredColumn> ColumnDecoder::engine_columns() const {
  std::vector<StoredColumn> listed;
  for (const auto& [name, column] : columns_) {
    if (!column.is_strict) listed.push_back(column);
  }
  return listed;
}

values::Fit ColumnDecoder::append(const Column& column, const Field& field, std::string& out) {
  using values::Fit;
  Fit fit = field.typed != nullptr ? Fit::kExact : decoder_.decode(field.value, column.storage, /*has_database_text=*/true, value_);
  if (column.is_strict) fit = fits_strictly(field.value, column.storage, fit) ? Fit::kExact : Fit::kReplaced;
  if (column.is_inferred && fit <= Fit::kRounded) {
    const bool is_midnight = column.storage.kind > TypeKind::kTime && values::kind_of_time(field.value.text()) == TypeKind::kDate;
    fit = is_midnight || fits_strictly(field.value, column.storage, fit) ? Fit::kExact : Fit::kRounded;
  }
  append_typed(field.typed != nullptr ? *field.typed : value_, column.storage, out);
  return fit;
}

}  // namespace sluice::mirror
