// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "codec/binary/avro/avro.hpp"
#include "codec/binary/avro/logical.hpp"
#include "codec/binary/wire.hpp"
#include "codec/value/type_tag.hpp"

namespace sluice::format {
namespace {

static_assert(std::endian::native == std::endian::little, "floats are copied as they are");

bool is_same_avro_type(const AvroType& writer, const AvroType& reader) {
  return writer.kind == reader.kind && (writer.name == reader.name || std::ranges::count(reader.aliases, writer.name) > 0) &&
         writer.size == reader.size;
}

bool is_promotable(AvroKind from, AvroKind to) {
  if (from >= AvroKind::kInt && from < to && to <= AvroKind::kDouble) return true;
  return (from == AvroKind::kBytes && to == AvroKind::kString) || (from == AvroKind::kString && to == AvroKind::kBytes);
}

bool has_rival_branches(const AvroType& type) {
  if (type.kind != AvroKind::kUnion) return false;
  return type.children.size() > 2 ||
         (type.children.size() == 2 && std::ranges::count(type.children, AvroKind::kNull, &AvroType::kind) == 0);
}

// The reader's type, or the branch of it, that takes values of `writer`.
const AvroType& resolve_avro(const AvroType& writer, const AvroType* reader) {
  if (&writer == reader) return *reader;
  using Candidates = std::span<const AvroType* const>;
  const Candidates all = reader->kind == AvroKind::kUnion ? Candidates(reader->children) : Candidates(&reader, 1);
  auto found = std::ranges::find_if(
      all, [&](const AvroType* type) { return is_same_avro_type(writer, *type) && writer.full_name == type->full_name; });
  if (found == all.end()) found = std::ranges::find_if(all, [&](const AvroType* type) { return is_same_avro_type(writer, *type); });
  if (found == all.end()) found = std::ranges::find_if(all, [&](const AvroType* type) { return is_promotable(writer.kind, type->kind); });
  if (found == all.end()) throw FormatError(fmt::format("it was written as {}, but reader_schema expects {}", writer.name, reader->name));
  return **found;
}

class AvroDecoder {
 public:
  AvroDecoder(std::string_view payload, const AvroOptions& options, Arena& arena)
      : input_(payload), options_(options), arena_(arena), values_left_(payload.size() * 64 + 1'000'000) {}

  [[nodiscard]] std::string_view rest() const { return input_; }

  Value read_datum(const AvroType& writer, const AvroType& reader, std::size_t depth) {
    try {
      return read(writer, reader, depth);
    } catch (const FormatError& e) {
      if (path_.empty()) throw;
      throw FormatError(fmt::format("field \"{}\": {}", fmt::join(path_, "."), e.what()));
    }
  }

 private:
  Value read(const AvroType& writer, const AvroType& wanted, std::size_t depth) {
    // Nulls and empty records take no bytes, so the payload's size does not bound their number.
    if (values_left_-- == 0) throw FormatError("the payload has more values than the limit of 1,000,000 plus 64 per byte");
    const AvroType& written = writer.kind == AvroKind::kUnion ? *writer.children[read_index(writer.children.size())] : writer;
    const AvroType& reader = &writer == &wanted ? written : resolve_avro(written, &wanted);
    const bool is_named = options_.unions == AvroUnions::kNamed && wanted.kind == AvroKind::kUnion && reader.kind != AvroKind::kNull;
    const bool converts = options_.connect_types && (written.connect || reader.connect);
    Value value =
        converts ? read_connect(written, reader, depth + (is_named ? 1 : 0)) : read_as(written, reader, depth + (is_named ? 1 : 0));
    value.set_type_tag(has_rival_branches(wanted) ? static_cast<std::uint16_t>(reader.tag | transform::kUnionChoiceTag) : reader.tag);
    if (!is_named) return value;
    Value wrapper = Value::object();
    wrapper.append(arena_, reader.branch_name(), value);
    return wrapper;
  }

  // The writer's parameters say what the stored value means.
  Value read_connect(const AvroType& writer, const AvroType& reader, std::size_t depth) {
    const ConnectType& type = writer.connect ? writer.connect : reader.connect;
    const bool is_plain_bytes = type.meaning == ConnectType::Meaning::kBytes;
    if (is_plain_bytes && (!reader.connect || writer.logical != AvroLogical::kNone)) return read_as(writer, reader, depth);
    if (writer.kind == AvroKind::kInt || writer.kind == AvroKind::kLong)
      return decode_connect_type(type, Value::integer(arena_, read_integer(writer)), arena_);
    options_.connect_types = false;
    const Value stored = writer.kind == AvroKind::kString ? Value::bytes(read_bytes(writer)) : read_as(writer, writer, depth);
    options_.connect_types = true;
    return decode_connect_type(type, stored, arena_);
  }

  std::int64_t read_integer(const AvroType& writer) {
    const std::int64_t number = take_zigzag(input_);
    if (writer.kind == AvroKind::kInt && !std::in_range<std::int32_t>(number)) throw FormatError("an int has more than 32 bits");
    return number;
  }

  std::string_view read_bytes(const AvroType& writer) {
    return take_bytes(input_, writer.kind == AvroKind::kFixed ? writer.size : take_zigzag(input_));
  }

  // Neither type is a union.
  Value read_as(const AvroType& writer, const AvroType& reader, std::size_t depth) {
    check_limits(depth, arena_);
    // The writer's unit and scale say what the stored number means.
    const AvroType& meaning = reader.logical != AvroLogical::kNone && writer.logical != AvroLogical::kNone ? writer : reader;
    switch (writer.kind) {
      case AvroKind::kBoolean: {
        const char byte = take_bytes(input_, 1).front();
        if (byte != 0 && byte != 1) throw FormatError("a boolean is neither 0 nor 1");
        return Value::boolean(byte == 1);
      }
      case AvroKind::kInt:
      case AvroKind::kLong: {
        const std::int64_t number = read_integer(writer);
        return meaning.logical == AvroLogical::kNone ? Value::integer(arena_, number) : decode_temporal(meaning, number, arena_);
      }
      case AvroKind::kFloat:
        if (reader.kind == AvroKind::kFloat) return float_value(arena_, read_real<float>());
        return Value::real(arena_, static_cast<double>(read_real<float>()));
      case AvroKind::kDouble:
        return Value::real(arena_, read_real<double>());
      case AvroKind::kBytes:
      case AvroKind::kString:
      case AvroKind::kFixed:
        return reader.kind == AvroKind::kString ? checked_string(read_bytes(writer)) : decode_binary(meaning, read_bytes(writer), arena_);
      case AvroKind::kEnum:
        return read_enum(writer, reader);
      case AvroKind::kRecord:
        return read_record(writer, reader, depth + 1);
      case AvroKind::kArray:
      case AvroKind::kMap:
        return read_blocks(writer, reader, depth + 1);
      default:
        return {};
    }
  }

  template <typename T>
  T read_real() {
    T number = 0;
    std::memcpy(&number, take_bytes(input_, sizeof(T)).data(), sizeof(T));
    return number;
  }

  std::size_t read_index(std::size_t count) {
    const auto index = static_cast<std::size_t>(take_zigzag(input_));
    if (index >= count) throw FormatError("a union or enum index is out of range; the payload may have another schema");
    return index;
  }

  Value read_enum(const AvroType& writer, const AvroType& reader) {
    const std::string_view symbol = writer.symbols[read_index(writer.symbols.size())];
    if (reader.index.contains(symbol)) return Value::string(symbol);
    if (reader.default_symbol == nullptr)
      throw FormatError(fmt::format("reader_schema has neither the symbol \"{}\" nor a default", symbol));
    return Value::string(reader.default_symbol->text());
  }

  Value read_record(const AvroType& writer, const AvroType& reader, std::size_t depth) {
    std::vector<std::optional<Value>> values(reader.fields.size());
    for (const AvroField& field : writer.fields) {
      path_.push_back(field.name);
      // A field's own name wins over its alias.
      const auto found = reader.index.find(field.name);
      if (found != reader.index.end() && (!values[found->second] || reader.fields[found->second].name == field.name)) {
        values[found->second] = read(*field.type, *reader.fields[found->second].type, depth);
      } else {
        // A value that is dropped need not be convertible.
        const bool converts = std::exchange(options_.connect_types, false);
        read(*field.type, *field.type, depth);
        options_.connect_types = converts;
      }
      path_.pop_back();
    }
    Value record = Value::object();
    for (std::size_t i = 0; i < values.size(); ++i) {
      const AvroField& field = reader.fields[i];
      record.append(arena_, field.name, values[i] ? *values[i] : read_default(field, depth));
    }
    return record;
  }

  Value read_default(const AvroField& field, std::size_t depth) {
    if (field.fallback == nullptr) throw FormatError(fmt::format("\"{}\" was not written and has no default in reader_schema", field.name));
    return AvroDecoder(arena_.copy(encode_avro_default(field)), options_, arena_).read_datum(*field.type, *field.type, depth);
  }

  Value read_blocks(const AvroType& writer, const AvroType& reader, std::size_t depth) {
    const bool is_map = writer.kind == AvroKind::kMap;
    Value all = is_map ? Value::object() : Value::array();
    while (std::int64_t count = take_zigzag(input_)) {
      // A negative count is followed by the block's size in bytes.
      if (count < 0) (void)take_zigzag(input_);
      for (; count != 0; count += count < 0 ? 1 : -1) {
        const Value key = is_map ? checked_string(take_bytes(input_, take_zigzag(input_))) : Value();
        const Value item = read(*writer.children.front(), *reader.children.front(), depth);
        if (is_map) {
          all.append(arena_, key.text(), item);
        } else {
          all.push(arena_, item);
        }
      }
    }
    if (is_map) all.merge_duplicates();
    return all;
  }

  std::string_view input_;
  AvroOptions options_;
  Arena& arena_;
  std::size_t values_left_;
  std::vector<std::string_view> path_;
};

}  // namespace

Value take_avro(const AvroType& writer, const AvroType& reader, std::string_view& input, Arena& arena, const AvroOptions& options) {
  AvroDecoder decoder(input, options, arena);
  const Value value = decoder.read_datum(writer, reader, 0);
  input = decoder.rest();
  return value;
}

Value decode_avro(const AvroType& writer, const AvroType& reader, std::string_view payload, Arena& arena, const AvroOptions& options) {
  try {
    std::string_view rest = payload;
    const Value value = take_avro(writer, reader, rest, arena, options);
    if (rest.empty()) return value;
    throw FormatError(fmt::format("{} bytes follow the datum; check the schema, and set `registry` for framed payloads", rest.size()));
  } catch (const FormatError&) {
    if (payload.starts_with("Obj\x01")) throw FormatError("the payload is an Avro container file; each record must be one datum");
    throw;
  }
}

}  // namespace sluice::format
