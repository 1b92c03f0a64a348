// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <cstring>

#include "codec/binary/unscaled.hpp"
#include "codec/binary/wire.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/smt/avro/mapping.hpp"

namespace sluice::smt {
namespace {

using format::take_bytes, format::take_zigzag;

class AvroDatumReader {
 public:
  AvroDatumReader(std::string_view payload, Arena& arena) : input_(payload), arena_(arena), values_left_(payload.size() * 64 + 1'000'000) {}

  Value read_all(const AvroType& type, const Schema* schema) {
    const Value value = schema != nullptr ? read(type, *schema) : anything(0);
    if (!input_.empty()) throw DataError(fmt::format("{} bytes follow the Avro datum", input_.size()));
    return value;
  }

 private:
  Value read(const AvroType& type, const Schema& schema) {
    // Empty records take no bytes, so the payload's size does not bound their number.
    if (values_left_-- == 0) throw DataError("the payload has more values than the limit of 1,000,000 plus 64 per byte");
    format::check_limits(0, arena_);
    if (type.kind == AvroKind::kUnion) return branch(type, schema);
    if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) return collection(type, schema);
    if (type.kind == AvroKind::kEnum) return string_value(type.symbols[index(type.symbols.size())]);
    if (type.kind == AvroKind::kFixed) return logical(schema, tagged(Type::kBytes, Value::bytes(take_bytes(input_, type.size))));
    if (type.kind != AvroKind::kRecord) return logical(schema, scalar(schema.type));
    Value out = tagged(Type::kStruct, Value::object());
    for (const auto& [name, inner] : schema.members) {
      try {
        out.append(arena_, name, read(*type.fields[out.fields().size()].type, *inner));
      } catch (const DataError& e) {
        throw DataError(fmt::format("{}: {}", clean_text(name, 80), e.what()));
      }
    }
    return out;
  }

  std::size_t index(std::size_t count) {
    const auto found = static_cast<std::size_t>(take_zigzag(input_));
    if (found >= count) throw DataError("a union or enum index is out of range; the payload may have another schema");
    return found;
  }

  Value branch(const AvroType& type, const Schema& schema) {
    const std::size_t chosen = index(type.children.size());
    if (type.children[chosen]->kind == AvroKind::kNull) return {};
    if (sole_branch(type) != nullptr) return read(*type.children[chosen], schema);
    Value out = tagged(Type::kStruct, Value::object());
    for (std::size_t i = 0; i < type.children.size(); ++i) {
      if (type.children[i]->kind == AvroKind::kNull) continue;
      const Member& field = schema.members[out.fields().size()];
      out.append(arena_, field.name, i == chosen ? read(*type.children[i], *field.schema) : Value());
    }
    return out;
  }

  template <typename Real>
  double real() {
    Real number = 0;
    std::memcpy(&number, take_bytes(input_, sizeof(Real)).data(), sizeof(Real));
    return static_cast<double>(number);
  }

  Value scalar(Type type) {
    if (type <= Type::kInt64) {
      const std::int64_t number = take_zigzag(input_);
      const Value value = integer_value(type, number, arena_);
      if (type != Type::kInt64 && value.to_int64() != number)
        throw DataError(fmt::format("the number is too large for {}", type_name(type)));
      return value;
    }
    if (type <= Type::kDouble) return real_value(type, type == Type::kFloat ? real<float>() : real<double>(), arena_);
    if (type == Type::kBoolean) {
      const char byte = take_bytes(input_, 1).front();
      if (byte != 0 && byte != 1) throw DataError("a boolean is neither 0 nor 1");
      return tagged(type, Value::boolean(byte == 1));
    }
    const std::string_view bytes = take_bytes(input_, take_zigzag(input_));
    return tagged(type, type == Type::kString ? format::checked_string(bytes) : Value::bytes(bytes));
  }

  Value logical(const Schema& schema, const Value& stored) {
    if (schema.name == kDecimalName) {
      const auto scale = parse_number<std::int32_t>(format::member(schema.parameters, "scale").text());
      if (!scale || stored.text().empty()) throw DataError("a Decimal has no scale or no digits");
      return tagged(Type::kDecimal, format::decode_unscaled(stored.text(), *scale, arena_));
    }
    if (schema.name != kDateName && schema.name != kTimeName && schema.name != kTimestampName) return stored;
    const std::int64_t number = stored.to_int64().value_or(0);
    if (schema.name == kTimeName && (number < 0 || number > kDayMs)) throw DataError("a Time must be within one day");
    return integer_value(Type::kInstant, schema.name == kDateName ? number * kDayMs : number, arena_);
  }

  void for_each_item(const std::function<void()>& read_item) {
    while (std::int64_t count = take_zigzag(input_)) {
      if (count < 0) (void)take_zigzag(input_);  // the block's size in bytes
      for (; count != 0; count += count < 0 ? 1 : -1) read_item();
    }
  }

  void add_entry(Value& map, const Value& key, const Value& item) {
    if (map.is(Kind::kObject)) {
      if (!key.is(Kind::kString)) throw DataError("the key of a map is not a string");
      return map.append(arena_, key.text(), item);
    }
    map.push(arena_, Value::array());
    map.items().back().push(arena_, key);
    map.items().back().push(arena_, item);
  }

  static Value in_java_order(Value container) {
    if (!container.is(Kind::kObject)) return container;
    container.merge_duplicates();
    order_as_hash_map(container, container.fields().size());
    return container;
  }

  Value collection(const AvroType& type, const Schema& schema) {
    const AvroType& element = *type.children.front();
    Value out = tagged(schema.type, schema.keys != nullptr && schema.keys->type == Type::kString ? Value::object() : Value::array());
    for_each_item([&] {
      if (schema.type == Type::kArray) return out.push(arena_, read(element, *schema.items));
      const bool is_pair = type.kind == AvroKind::kArray;
      const Value key = is_pair ? read(*element.fields[0].type, *schema.keys) : scalar(Type::kString);
      add_entry(out, key, read(is_pair ? *element.fields[1].type : element, *schema.items));
    });
    return in_java_order(out);
  }

  // The record Anything has one optional field for each of these types.
  Value anything(std::size_t depth) {
    format::check_limits(depth, arena_);
    Value first;
    for (const Type type :
         {Type::kBoolean, Type::kBytes, Type::kDouble, Type::kFloat, Type::kInt32, Type::kInt64, Type::kString, Type::kArray, Type::kMap}) {
      if (index(2) == 0) continue;
      Value value = type < Type::kArray ? scalar(type) : tagged(type, type == Type::kMap ? Value::object() : Value::array());
      if (value.is_container()) {
        for_each_item([&] {
          const Value item = anything(depth + 1);
          if (type == Type::kArray) return value.push(arena_, item);
          add_entry(value, item, anything(depth + 1));
        });
      }
      if (is_null(first)) first = in_java_order(value);
    }
    return first;
  }

  std::string_view input_;
  Arena& arena_;
  std::size_t values_left_;
};

}  // namespace

Value read_avro(const AvroType& type, const Schema* schema, std::string_view payload, Arena& arena) {
  return AvroDatumReader(payload, arena).read_all(type, schema);
}

}  // namespace sluice::smt
