// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/flatbuffers.hpp"

#include <flatbuffers/idl.h>
#include <fmt/format.h>

#include <cstring>
#include <type_traits>

#include "codec/binary/real.hpp"
#include "codec/value/json.hpp"

namespace sluice::format {
namespace {

namespace fb = ::flatbuffers;

// Reads a buffer along its parsed schema and checks every access. The library's text generator trusts the buffer and rounds floats.
class FlatReader {
 public:
  FlatReader(std::string_view buffer, Arena& arena) : buffer_(buffer), arena_(arena) {}

  Value read_root(const fb::StructDef& root) { return read_table(root, follow(0), 1); }

 private:
  [[nodiscard]] std::string_view slice(std::size_t at, std::size_t size) const {
    if (at > buffer_.size() || size > buffer_.size() - at)
      throw FormatError("an offset points outside the payload; it is truncated or has another schema");
    return buffer_.substr(at, size);
  }
  template <typename T>
  [[nodiscard]] T load(std::size_t at) const {
    T number = 0;
    std::memcpy(&number, slice(at, sizeof(T)).data(), sizeof(T));
    return fb::EndianScalar(number);
  }
  [[nodiscard]] std::size_t follow(std::size_t at) const {
    const auto offset = load<fb::uoffset_t>(at);
    if (offset == 0) throw FormatError("an offset is zero");
    return at + offset;
  }

  // Position 0 stands for an absent field, which has the value `fallback`.
  template <typename T>
  Value read_number(const fb::Type& type, std::size_t at, const char* fallback) {
    T number = at != 0 ? load<T>(at) : T{};
    if (at == 0) fb::StringToNumber(fallback, &number);
    if constexpr (std::is_same_v<T, float>) {
      return float_value(arena_, number);
    } else if constexpr (std::is_same_v<T, double>) {
      return Value::real(arena_, number);
    } else {
      if (type.base_type == fb::BASE_TYPE_BOOL) return Value::boolean(number != 0);
      const fb::EnumVal* const symbol =
          type.enum_def != nullptr ? type.enum_def->ReverseLookup(static_cast<std::int64_t>(number), false) : nullptr;
      return symbol != nullptr ? Value::string(arena_.copy(symbol->name)) : Value::number(arena_.copy(std::to_string(number)));
    }
  }

  Value read_scalar(const fb::Type& type, std::size_t at, const char* fallback) {
    switch (type.base_type) {
      case fb::BASE_TYPE_CHAR:
        return read_number<std::int8_t>(type, at, fallback);
      case fb::BASE_TYPE_SHORT:
        return read_number<std::int16_t>(type, at, fallback);
      case fb::BASE_TYPE_USHORT:
        return read_number<std::uint16_t>(type, at, fallback);
      case fb::BASE_TYPE_INT:
        return read_number<std::int32_t>(type, at, fallback);
      case fb::BASE_TYPE_UINT:
        return read_number<std::uint32_t>(type, at, fallback);
      case fb::BASE_TYPE_LONG:
        return read_number<std::int64_t>(type, at, fallback);
      case fb::BASE_TYPE_ULONG:
        return read_number<std::uint64_t>(type, at, fallback);
      case fb::BASE_TYPE_FLOAT:
        return read_number<float>(type, at, fallback);
      case fb::BASE_TYPE_DOUBLE:
        return read_number<double>(type, at, fallback);
      default:
        return read_number<std::uint8_t>(type, at, fallback);
    }
  }

  // `tag` is the position of the preceding field, which holds the type of a union.
  Value read(const fb::Type& type, std::size_t at, std::size_t tag, std::size_t depth) {
    check_limits(depth, arena_);
    switch (type.base_type) {
      case fb::BASE_TYPE_STRING:
        // Copied, so that a string that is shared many times counts against the size limit.
        return checked_string(arena_.copy(slice(follow(at) + kLengthBytes, load<fb::uoffset_t>(follow(at)))));
      case fb::BASE_TYPE_STRUCT:
        return type.struct_def->fixed ? read_struct(*type.struct_def, at, depth + 1) : read_table(*type.struct_def, follow(at), depth + 1);
      case fb::BASE_TYPE_ARRAY:
        return read_elements(type.VectorType(), at, type.fixed_length, 0, depth + 1);
      case fb::BASE_TYPE_VECTOR:
        tag = type.element == fb::BASE_TYPE_UNION && tag != 0 ? follow(tag) + kLengthBytes : 0;
        return read_elements(type.VectorType(), follow(at) + kLengthBytes, load<fb::uoffset_t>(follow(at)), tag, depth + 1);
      case fb::BASE_TYPE_UNION: {
        if (tag == 0 || load<std::uint8_t>(tag) == 0) return {};
        const fb::EnumVal* const branch = type.enum_def->ReverseLookup(load<std::uint8_t>(tag), true);
        if (branch == nullptr) throw FormatError(fmt::format("the union {} has a type that is not in the schema", type.enum_def->name));
        return read(branch->union_type, fb::IsStruct(branch->union_type) ? follow(at) : at, 0, depth);
      }
      default:
        return read_scalar(type, at, "0");
    }
  }

  Value read_elements(const fb::Type& element, std::size_t at, std::size_t count, std::size_t tags, std::size_t depth) {
    const std::size_t size = fb::InlineSize(element);
    (void)slice(at, count * size);
    Value array = Value::array();
    for (std::size_t i = 0; i < count; ++i) array.push(arena_, read(element, at + i * size, tags != 0 ? tags + i : 0, depth));
    return array;
  }

  Value read_struct(const fb::StructDef& type, std::size_t at, std::size_t depth) {
    Value object = Value::object();
    for (const fb::FieldDef* field : type.fields.vec)
      object.append(arena_, arena_.copy(field->name), read(field->value.type, at + field->value.offset, 0, depth));
    return object;
  }

  Value read_table(const fb::StructDef& type, std::size_t table, std::size_t depth) {
    const auto vtable = static_cast<std::size_t>(static_cast<std::int64_t>(table) - load<fb::soffset_t>(table));
    const std::size_t vtable_bytes = slice(vtable, load<fb::voffset_t>(vtable)).size();
    if (vtable_bytes < 2 * sizeof(fb::voffset_t)) throw FormatError("a table has an invalid vtable");
    Value object = Value::object();
    std::size_t previous = 0;
    for (const fb::FieldDef* field : type.fields.vec) {
      if (field->deprecated) continue;
      const fb::Value& slot = field->value;
      const std::size_t offset = slot.offset < vtable_bytes ? load<fb::voffset_t>(vtable + slot.offset) : 0U;
      if (offset != 0) {
        object.append(arena_, arena_.copy(field->name), read(slot.type, table + offset, previous, depth));
      } else if (field->IsRequired()) {
        throw FormatError(fmt::format("the required field \"{}\" is missing", field->name));
      } else if (fb::IsScalar(slot.type.base_type) && !field->IsScalarOptional() && slot.type.base_type != fb::BASE_TYPE_UTYPE) {
        object.append(arena_, arena_.copy(field->name), read_scalar(slot.type, 0, slot.constant.c_str()));
      }
      previous = offset != 0 ? table + offset : 0;
    }
    return object;
  }

  static constexpr std::size_t kLengthBytes = sizeof(fb::uoffset_t);

  std::string_view buffer_;
  Arena& arena_;
};

// Refuses the values that the library's JSON parser would change. The parser reports every other mismatch.
void check_flat_value(const fb::Type& type, const Value& value, const Value& union_type, std::size_t depth);

void check_flat_fields(const fb::StructDef& type, const Value& object, std::size_t depth) {
  for (const auto& [name, value] : object.fields()) {
    const fb::FieldDef* const field = type.fields.Lookup(std::string(name));
    if (field == nullptr) continue;
    const bool is_union = field->value.type.base_type == fb::BASE_TYPE_UNION || field->value.type.element == fb::BASE_TYPE_UNION;
    try {
      check_flat_value(field->value.type, value, is_union ? member(object, field->name + "_type") : Value(), depth + 1);
    } catch (const FormatError& e) {
      throw FormatError(fmt::format("field \"{}\": {}", name, e.what()));
    }
  }
}

void check_flat_scalar(const fb::Type& type, const Value& value) {
  const std::string_view text = value.text();
  if (type.base_type == fb::BASE_TYPE_BOOL && text != "true" && text != "false" && text != "0" && text != "1")
    throw FormatError("the schema expects true or false");
  if (type.base_type == fb::BASE_TYPE_FLOAT && transform::is_json_number(text)) (void)nearest_real<float>(text);
  if (type.base_type == fb::BASE_TYPE_DOUBLE && transform::is_json_number(text)) (void)nearest_real<double>(text);
  if (type.enum_def != nullptr && type.enum_def->attributes.Lookup("bit_flags") == nullptr && text.contains(' '))
    throw FormatError(fmt::format("the enum {} takes one name, because it is not bit_flags", type.enum_def->name));
}

void check_flat_value(const fb::Type& type, const Value& value, const Value& union_type, std::size_t depth) {
  if (depth > transform::kDepthMax) throw FormatError("the record is nested deeper than the limit of 128 levels");
  if (value.is(Kind::kNull)) return;
  if (fb::IsScalar(type.base_type)) return check_flat_scalar(type, value);
  if (type.base_type == fb::BASE_TYPE_STRUCT) {
    if (!value.is(Kind::kObject))
      throw FormatError(fmt::format("the schema expects an object, but the value is {}", describe(value.kind())));
    return check_flat_fields(*type.struct_def, value, depth);
  }
  if (type.base_type == fb::BASE_TYPE_UNION) {
    const std::optional<std::int64_t> number = union_type.to_int64();
    const fb::EnumVal* const branch =
        number ? type.enum_def->ReverseLookup(*number, true) : type.enum_def->Lookup(std::string(union_type.text()));
    if (branch != nullptr) check_flat_value(branch->union_type, value, {}, depth);
    return;
  }
  for (std::size_t i = 0; fb::IsSeries(type) && i < value.items().size(); ++i)
    check_flat_value(type.VectorType(), value.items()[i], i < union_type.items().size() ? union_type.items()[i] : Value(), depth + 1);
}

class FlatBuffersSchema final : public Schema {
 public:
  FlatBuffersSchema(SchemaText text, std::string root_type, bool ignore_unknown_fields)
      : text_(std::move(text)), root_type_(std::move(root_type)) {
    options_.skip_unexpected_fields_in_json = ignore_unknown_fields;
    options_.no_warnings = true;
    // The parser allows only the schema features that the target language has.
    options_.lang_to_generate = fb::IDLOptions::kCpp;
    load();
  }

  Value decode(std::string_view payload, Arena& arena) override {
    const std::string& identifier = parser_->file_identifier_;
    if (payload.size() >= sizeof(fb::uoffset_t) && !payload.substr(sizeof(fb::uoffset_t)).starts_with(identifier))
      throw FormatError(fmt::format("the payload lacks the schema's file_identifier \"{}\"", identifier));
    return FlatReader(payload, arena).read_root(*parser_->root_struct_def_);
  }

  void encode(const Value& value, std::string& out) override {
    if (!value.is(Kind::kObject)) throw FormatError(fmt::format("a table needs an object, but the value is {}", describe(value.kind())));
    check_flat_fields(*parser_->root_struct_def_, value, 0);
    if (!parser_->ParseJson(to_json(value).c_str())) {
      const std::string error = fmt::format("{:.300}", parser_->error_);
      // A failed parse leaves its unfinished fields in the parser.
      load();
      throw FormatError(error);
    }
    out.append(reinterpret_cast<const char*>(parser_->builder_.GetBufferPointer()), parser_->builder_.GetSize());
  }

 private:
  void load() {
    auto parser = std::make_unique<fb::Parser>(options_);
    if (!parser->Parse(text_.text.c_str(), nullptr, text_.name.empty() ? nullptr : text_.name.c_str())) throw FormatError(parser->error_);
    if (!root_type_.empty()) parser->SetRootType(root_type_.c_str());
    if (parser->root_struct_def_ == nullptr || parser->root_struct_def_->fixed)
      throw FormatError("set `root_type` to a table of the schema");
    parser_ = std::move(parser);
  }

  SchemaText text_;
  std::string root_type_;
  fb::IDLOptions options_;
  std::unique_ptr<fb::Parser> parser_;
};

}  // namespace

std::unique_ptr<Schema> parse_flatbuffers_schema(SchemaText text, std::string root_type, bool ignore_unknown_fields) {
  return std::make_unique<FlatBuffersSchema>(std::move(text), std::move(root_type), ignore_unknown_fields);
}

}  // namespace sluice::format
