// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>

#include "codec/binary/avro/avro.hpp"
#include "codec/binary/unscaled.hpp"
#include "codec/binary/wire.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/avro/mapping.hpp"

namespace sluice::smt {
namespace {

using format::append_zigzag, format::member;

// The kind that a Connect type maps to, and another one that can hold it.
std::pair<AvroKind, AvroKind> avro_kinds_of(Type type) {
  switch (type) {
    case Type::kInt64:
      return {AvroKind::kLong, AvroKind::kLong};
    case Type::kFloat:
      return {AvroKind::kFloat, AvroKind::kDouble};
    case Type::kDouble:
      return {AvroKind::kDouble, AvroKind::kDouble};
    case Type::kBoolean:
      return {AvroKind::kBoolean, AvroKind::kBoolean};
    case Type::kString:
      return {AvroKind::kString, AvroKind::kEnum};
    case Type::kBytes:
      return {AvroKind::kBytes, AvroKind::kFixed};
    case Type::kArray:
      return {AvroKind::kArray, AvroKind::kArray};
    case Type::kMap:
      return {AvroKind::kMap, AvroKind::kArray};
    case Type::kStruct:
      return {AvroKind::kRecord, AvroKind::kRecord};
    default:
      return {AvroKind::kInt, AvroKind::kLong};
  }
}

struct AvroDatumWriter {
  const AvroMapping& mapping;
  Arena& arena;
  std::string& out;

  void write(const AvroType& type, const Schema* schema, const Value& value) {
    if (schema == nullptr) return anything(value);
    if (is_null(value) && !schema->optional) throw DataError(fmt::format("a required {} is null", type_name(schema->type)));
    if (is_null(value)) return null(type);
    const Value stored = stored_value(*schema, value, arena);
    if (schema->type != Type::kStruct || schema->name != kAvroUnionName) return write_as(branch(type, *schema), *schema, stored);
    for (std::size_t i = 0; i < schema->members.size(); ++i) {
      if (const Value& chosen = value.fields()[i].value; !is_null(chosen)) return write(type, schema->members[i].schema, chosen);
    }
    null(type);
  }

  void null(const AvroType& type) {
    const auto found = std::ranges::find(type.children, AvroKind::kNull, &AvroType::kind);
    if (type.kind != AvroKind::kUnion || found == type.children.end()) throw DataError("the Avro schema does not allow null");
    append_zigzag(found - type.children.begin(), out);
  }

  // Writes the index if `type` is a union.
  const AvroType& branch(const AvroType& type, const Schema& schema) {
    const auto kinds = avro_kinds_of(schema.type);
    const AvroType* const only = &type;
    const auto all = type.kind == AvroKind::kUnion ? std::span<const AvroType* const>(type.children) : std::span(&only, 1);
    const auto score = [&](const AvroType* candidate) {
      if (candidate->kind != kinds.first && candidate->kind != kinds.second) return 0;
      if (all.size() > 1 && !candidate->full_name.empty() && candidate->full_name == schema.name) return 3;
      return candidate->kind == kinds.first ? 2 : 1;
    };
    const auto best = std::ranges::max_element(all, {}, score);
    if (best == all.end() || score(*best) == 0)
      throw DataError(fmt::format("the Avro schema expects {}, found {}", clean_text(type.name, 80), type_name(schema.type)));
    if (type.kind == AvroKind::kUnion) append_zigzag(best - all.begin(), out);
    return **best;
  }

  void sized(std::string_view bytes) {
    append_zigzag(std::ssize(bytes), out);
    out += bytes;
  }

  template <typename Real>
  void real(const Value& value) {
    const auto bytes = std::bit_cast<std::array<char, sizeof(Real)>>(static_cast<Real>(read_real(class_of(value), value.text())));
    out.append(bytes.data(), bytes.size());
  }

  void scalar(AvroKind kind, const Value& value) {
    if (kind == AvroKind::kBoolean) out += static_cast<char>(value.is_true());
    if (kind == AvroKind::kInt || kind == AvroKind::kLong) append_zigzag(value.to_int64().value_or(0), out);
    if (kind == AvroKind::kFloat) real<float>(value);
    if (kind == AvroKind::kDouble) real<double>(value);
    if (kind == AvroKind::kString || kind == AvroKind::kBytes) sized(value.text());
  }

  // A schema from the registry may read the same number in another unit.
  static void check_unit(const AvroType& type, const Schema& schema) {
    const bool is_millis = schema.name == kTimeName || schema.name == kTimestampName;
    if ((is_millis && type.is_temporal() && type.scale != 3) ||
        (schema.name == kDecimalName && type.logical == format::AvroLogical::kDecimal &&
         parse_number<std::int64_t>(member(schema.parameters, "scale").text()) != type.scale))
      throw DataError("the Avro schema has another scale or time unit");
  }

  void write_as(const AvroType& type, const Schema& schema, const Value& value) {
    if (type.logical != format::AvroLogical::kNone) check_unit(type, schema);
    if (type.kind == AvroKind::kRecord) return record(type, schema, value);
    if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return collection(type, schema, value);
    if (type.kind == AvroKind::kEnum) {
      const auto symbol = type.index.find(value.text());
      if (symbol == type.index.end()) throw DataError(fmt::format("the value is not a symbol of the enum {}", clean_text(type.name, 80)));
      append_zigzag(static_cast<std::int64_t>(symbol->second), out);
    } else if (type.kind == AvroKind::kFixed) {
      const std::int64_t spare = type.size - std::ssize(value.text());
      if (spare < 0 || (spare > 0 && schema.name != kDecimalName))
        throw DataError(fmt::format("expected {} bytes, found {}", type.size, value.text().size()));
      if (spare > 0) out.append(static_cast<std::size_t>(spare), static_cast<unsigned char>(value.text().front()) >= 0x80 ? '\xFF' : '\0');
      out += value.text();
    } else {
      scalar(type.kind, value);
    }
  }

  [[nodiscard]] bool is_named(const Member& member, std::string_view avro_name) const {
    return member.name == avro_name || (mapping.scrubs_names && mapping.avro_name(member.name) == avro_name);
  }

  void record(const AvroType& type, const Schema& schema, const Value& value) {
    auto unwritten = std::ranges::count_if(value.fields(), [](const Field& field) { return !is_null(field.value); });
    for (std::size_t i = 0; i < type.fields.size(); ++i) {
      const format::AvroField& field = type.fields[i];
      auto found = schema.members.begin() + static_cast<std::ptrdiff_t>(std::min(i, schema.members.size()));
      if (found == schema.members.end() || !is_named(*found, field.name))
        found = std::ranges::find_if(schema.members, [&](const Member& each) { return is_named(each, field.name); });
      try {
        if (found == schema.members.end()) {
          if (field.fallback == nullptr) throw DataError("the record lacks this field, which has no default");
          out += format::encode_avro_default(field);
          continue;
        }
        const Value& own = value.fields()[static_cast<std::size_t>(found - schema.members.begin())].value;
        unwritten -= is_null(own) ? 0 : 1;
        write(*field.type, found->schema, is_null(own) && mapping.use_default ? found->schema->fallback : own);
      } catch (const DataError& e) {
        throw DataError(fmt::format("{}: {}", clean_text(field.name, 80), e.what()));
      }
    }
    for (std::size_t i = 0; unwritten > 0 && i < schema.members.size(); ++i) {
      if (!is_null(value.fields()[i].value) && !type.index.contains(mapping.avro_name(schema.members[i].name)))
        throw DataError(fmt::format("the Avro schema has no field \"{}\"", clean_text(schema.members[i].name, 80)));
    }
  }

  void start_block(const Value& container) {
    const std::size_t count = container.fields().size() + container.items().size();
    if (count > 0) append_zigzag(static_cast<std::int64_t>(count), out);
  }

  void collection(const AvroType& type, const Schema& schema, Value value) {
    const AvroType& element = *type.children.front();
    const bool is_pairs = schema.type == Type::kMap && type.kind == AvroKind::kArray;
    if (is_pairs ? element.fields.size() != 2 : type.kind == AvroKind::kMap && !value.is(Kind::kObject))
      throw DataError("the Avro schema cannot hold a map with these keys");
    const auto write_pair = [&](const Value& key, const Value& item) {
      write(*element.fields[0].type, schema.keys, key);
      write(*element.fields[1].type, schema.items, item);
    };
    if (type.kind == AvroKind::kMap) {
      value = shallow_copy(value, arena);
      order_as_hash_map(value);
    }
    start_block(value);
    for (const auto& [key, item] : value.fields()) {
      if (is_pairs) {
        write_pair(string_value(key), item);
      } else {
        sized(key);
        write(element, schema.items, item);
      }
    }
    for (const Value& item : value.items()) {
      if (is_pairs) write_pair(item.items()[0], item.items()[1]);
      if (!is_pairs) write(element, schema.items, item);
    }
    out += '\0';
  }

  // The record Anything has one optional field for each of these kinds.
  void anything(const Value& value) {
    if (!is_null(value) && class_of(value) >= Type::kStruct)
      throw DataError(fmt::format("AvroConverter cannot write a {} without its schema", type_name(class_of(value))));
    for (const AvroKind kind : {AvroKind::kBoolean, AvroKind::kBytes, AvroKind::kDouble, AvroKind::kFloat, AvroKind::kInt, AvroKind::kLong,
                                AvroKind::kString, AvroKind::kArray, AvroKind::kMap}) {
      const bool is_set = !is_null(value) && avro_kinds_of(class_of(value)).first == kind;
      append_zigzag(is_set ? 1 : 0, out);
      if (is_set && !value.is_container()) scalar(kind, value);
      if (!is_set || !value.is_container()) continue;
      start_block(value);
      for (const Value& item : value.items()) anything(item);
      for (const auto& [key, item] : value.fields()) {
        anything(string_value(key));
        anything(item);
      }
      out += '\0';
    }
  }
};

}  // namespace

Value stored_value(const Schema& schema, const Value& value, Arena& arena) {
  const bool is_time = schema.name == kDateName || schema.name == kTimeName || schema.name == kTimestampName;
  Type expected = is_time ? Type::kInstant : schema.type;
  if (schema.name == kDecimalName) expected = Type::kDecimal;
  if (class_of(value) != expected) throw DataError(fmt::format("expected a {}, found {}", type_name(expected), type_name(class_of(value))));
  if (schema.name == kDateName) return Value::integer(arena, value.to_int64().value_or(0) / kDayMs);
  if (schema.name != kDecimalName) return value;
  const std::int64_t scale = parse_number<std::int32_t>(member(schema.parameters, "scale").text()).value_or(0);
  const format::Unscaled unscaled = format::encode_unscaled(value.text(), scale);
  if (unscaled.precision > format::kDecimalDigitsMax)
    throw DataError(fmt::format("a decimal does not fit its schema's scale of {}", scale));
  return Value::bytes(arena.copy(unscaled.bytes));
}

void write_avro(const AvroType& type, const Datum& datum, const AvroMapping& mapping, Arena& arena, std::string& out) {
  if (datum.schema == nullptr && type.full_name != kAvroAnythingName)
    throw DataError("the value has no schema, so it cannot be written with the subject's schema");
  AvroDatumWriter{mapping, arena, out}.write(type, datum.schema, datum.value);
}

}  // namespace sluice::smt
