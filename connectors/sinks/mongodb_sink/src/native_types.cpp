// SPDX-License-Identifier: Apache-2.0
#include "native_types.hpp"

#include <algorithm>
#include <map>

#include <sluice/values/bytes.hpp>
#include <sluice/values/times.hpp>

namespace sluice::mongodb_sink {
namespace {

using values::Fit;
using values::Storage;
using values::Value;

constexpr int kDecimal128Digits = 34;
constexpr std::int64_t kDayMilliseconds = values::kDaySeconds * 1000;
// The years 1 to 9999. Some drivers cannot read a document with any other date.
constexpr std::int64_t kFirstDay = -719'162;
constexpr std::int64_t kLastDay = 2'932'896;
// MongoDB supports 100 levels, and the document and a command use some.
constexpr std::int64_t kStoredNestingMax = 90;

// A name in BSON ends at a NUL, and must be unique. The last of equal names stays, as in PostgreSQL.
Fit fit_member_names(Value& value) {
  Fit fit = Fit::kExact;
  for (Value& item : value.items()) fit = std::max(fit, fit_member_names(item));
  if (value.kind <= TypeKind::kList) return fit;
  std::map<std::string_view, const Value*> last;
  for (Value& member : value.items()) {
    for (std::size_t at = member.name.find('\0'); at != std::string::npos; at = member.name.find('\0', at)) {
      member.name.replace(at, 1, "\u2400");
      fit = Fit::kRounded;
    }
    last[member.name] = &member;
  }
  if (last.size() == value.items().size()) return fit;
  Value unique;
  unique.reset(value.kind);
  unique.name = value.name;
  for (const Value& member : value.items()) {
    if (last[member.name] == &member) unique.add_item() = member;
  }
  value = std::move(unique);
  return Fit::kRounded;
}

// MongoDB compares all numbers with each other, and has one type for dates and timestamps.
TypeKind comparison_class(const Type& type) {
  using enum TypeKind;
  if (type.kind >= kInt16 && type.kind <= kDecimal) return kDecimal;
  if (type.kind == kTimestamp || type.kind == kTimestampTz) return kDate;
  return type.kind == kOther || type.kind == kTime ? kString : type.kind;
}

// Keeps trailing zeros. The text may be thousands of digits long, which libbson does not parse.
bson_decimal128_t decimal128_of(const std::string& text) {
  constexpr std::int64_t kExponentBias = 6176;
  bson_decimal128_t decimal{};
  const auto number = values::split_number(text);
  if (!number) {
    bson_decimal128_from_string(text.c_str(), &decimal);
    return decimal;
  }
  const std::int64_t scale = std::min(number->written_scale, kDecimal128Digits - number->whole_digits());
  const values::Int128 count = values::parse_decimal(text, kDecimal128Digits, static_cast<int>(scale)).value();
  const values::Int128 magnitude = count < 0 ? -count : count;
  decimal.low = static_cast<std::uint64_t>(magnitude);
  decimal.high = static_cast<std::uint64_t>(magnitude >> 64) | (static_cast<std::uint64_t>(kExponentBias - scale) << 49) |
                 (static_cast<std::uint64_t>(count < 0) << 63);
  return decimal;
}

std::string uuid_bytes(std::string text) {
  std::erase(text, '-');
  std::string bytes;
  static_cast<void>(values::decode_hex(text, bytes));
  return bytes;
}

Document native_items(const Value& value) {
  Document items;
  std::size_t index = 0;
  for (const Value& item : value.items()) add_native(items, value.kind == TypeKind::kList ? std::to_string(index++) : item.name, item);
  return items;
}

bool append_native(bson_t* bson, const char* key, int length, const Value& value) {
  using enum TypeKind;
  const auto binary = [&](bson_subtype_t subtype, const std::string& bytes) {
    return bson_append_binary(bson, key, length, subtype, reinterpret_cast<const std::uint8_t*>(bytes.data()),
                              static_cast<std::uint32_t>(bytes.size()));
  };
  switch (value.kind) {
    case kUnknown:
      return bson_append_null(bson, key, length);
    case kBool:
      return bson_append_bool(bson, key, length, value.integer != 0);
    case kInt64:
      return std::in_range<std::int32_t>(value.integer) ? bson_append_int32(bson, key, length, static_cast<std::int32_t>(value.integer))
                                                        : bson_append_int64(bson, key, length, value.integer);
    case kDouble:
      return bson_append_double(bson, key, length, value.real);
    case kDecimal: {
      const bson_decimal128_t decimal = decimal128_of(value.text);
      return bson_append_decimal128(bson, key, length, &decimal);
    }
    case kBinary:
      return binary(BSON_SUBTYPE_BINARY, value.text);
    case kUuid:
      return binary(BSON_SUBTYPE_UUID, uuid_bytes(value.text));
    case kDate:
      return bson_append_date_time(bson, key, length, value.integer * kDayMilliseconds);
    case kTimestamp:
    case kTimestampTz:
      return bson_append_date_time(bson, key, length, value.integer);
    case kTime: {
      std::string quoted;
      values::append_json(value, values::JsonStyle::kNative, quoted);
      return bson_append_utf8(bson, key, length, &quoted[1], static_cast<int>(quoted.size() - 2));
    }
    case kList:
      return bson_append_array(bson, key, length, native_items(value).get());
    case kMap:
    case kStruct:
      return bson_append_document(bson, key, length, native_items(value).get());
    default:
      return bson_append_utf8(bson, key, length, value.text.data(), static_cast<int>(value.text.size()));
  }
}

}  // namespace

Storage bson_storage(const Type& type) {
  using enum TypeKind;
  switch (type.kind) {
    case kInt16:
    case kInt32:
    case kInt64:
      return type.is_guess ? bson_storage({}) : Storage{.kind = kInt64};
    case kFloat:
      return {.kind = kDouble};
    case kDecimal:
      return {.kind = kDecimal, .significant_digits = kDecimal128Digits};
    case kOther:
      return {.kind = kString};
    case kDate:
      return {.kind = kDate, .min = kFirstDay, .max = kLastDay};
    case kTime:
      return {.kind = kTime, .scale = 9};
    case kTimestamp:
    case kTimestampTz:
      return {.kind = type.kind,
              .scale = 3,
              .count_digits = Storage::of(type).count_digits,
              .min = kFirstDay * kDayMilliseconds,
              .max = ((kLastDay + 1) * kDayMilliseconds) - 1};
    case kUnknown:
    case kJson:
      return {.kind = kJson, .max = kStoredNestingMax, .children = {bson_storage({.kind = kDecimal})}, .adjust = fit_member_names};
    case kList:
      return {.kind = kList, .nests = true, .children = {bson_storage(type.children.at(0))}};
    case kMap:
    case kStruct: {
      if (type.kind == kMap && type.children.at(0).kind != kString) return bson_storage({});
      Storage storage{.kind = type.kind, .names = type.names, .adjust = fit_member_names};
      for (const Type& child : type.children) storage.children.push_back(bson_storage(child));
      return storage;
    }
    default:
      return {.kind = type.kind};
  }
}

std::optional<Storage> native_storage(const TableColumn& column, const DatePaths& dates, bool has_database_text) {
  const TypeKind kind = column.type.kind;
  if (column.name == "_id" || kind <= TypeKind::kOther || kind == TypeKind::kString) return std::nullopt;
  // A path never reaches into a database's JSON text.
  const DatePaths own = dates.below(column.name);
  const bool is_listed = own.is_date() || (own.has_paths() && !has_database_text);
  if (is_listed && comparison_class(column.type) != TypeKind::kDate) return std::nullopt;
  return bson_storage(column.type);
}

bool are_comparable(const Type& one, const Type& other) {
  return comparison_class(one) == comparison_class(other) && std::ranges::equal(one.children, other.children, are_comparable);
}

void add_native(Document& document, std::string_view name, const Value& value) {
  if (name.find('\0') != name.npos) reject_record("a field name contains a NUL character");
  const bool is_added = append_native(document.get(), name.empty() ? "" : name.data(), static_cast<int>(name.size()), value);
  if (!is_added || document.get()->len > kDocumentBytesMax) reject_record("the document exceeds MongoDB's limit of 16 MiB");
}

}  // namespace sluice::mongodb_sink
