// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <google/protobuf/util/field_mask_util.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <set>

#include <sluice/base64.hpp>

#include "codec/binary/exact_time.hpp"
#include "codec/binary/postgres_text.hpp"
#include "codec/binary/real.hpp"
#include "codec/binary/unscaled.hpp"
#include "codec/value/json.hpp"
#include "core/base/parse_number.hpp"
#include "runtime/modules/formats/protobuf_values.hpp"

namespace sluice::format {
namespace {

FormatError proto_mismatch(std::string_view expected, const Value& value) {
  return FormatError(fmt::format("the schema expects {}, but the value is {}", expected, describe(value.kind())));
}

// The mapping allows a number in quotes.
std::string_view proto_number_text(const pb::FieldDescriptor& field, const Value& value) {
  if (!value.is(Kind::kNumber) && !value.is(Kind::kString)) throw proto_mismatch(field.type_name(), value);
  const std::string_view text = value.text();
  return text.starts_with('+') && !text.starts_with("+-") ? text.substr(1) : text;
}

template <typename T>
T proto_integer(const pb::FieldDescriptor& field, const Value& value) {
  const std::string_view text = proto_number_text(field, value);
  std::optional<T> number = parse_number<T>(text);
  if (!number && transform::is_json_number(text)) number = parse_number<T>(transform::Decimal::parse(text).whole().value_or(""));
  if (!number) throw FormatError(fmt::format("the value is not a whole number that fits the type {}", field.type_name()));
  return *number;
}

template <typename T>
T proto_real(const pb::FieldDescriptor& field, const Value& value) {
  const std::string_view text = proto_number_text(field, value);
  if (is_non_finite(text) || transform::is_json_number(text)) return nearest_real<T>(text);
  const std::optional<T> number = parse_number<T>(text);
  if (!number || !std::isfinite(*number)) throw FormatError("the string is not a number");
  return *number;
}

bool proto_boolean(const Value& value) {
  if (value.is(Kind::kBytes) || (value.text() != "true" && value.text() != "false")) throw proto_mismatch("true or false", value);
  return value.text() == "true";
}

std::string proto_bytes(const Value& value) {
  if (value.is(Kind::kBytes)) return std::string(value.text());
  if (!value.is(Kind::kString)) throw proto_mismatch("bytes", value);
  // The mapping also allows the URL-safe alphabet, and no padding.
  std::string text(value.text());
  std::ranges::replace(text, '-', '+');
  std::ranges::replace(text, '_', '/');
  if (!text.ends_with('=')) text.append((4 - text.size() % 4) % 4, '=');
  std::optional<std::string> bytes = text.starts_with('\\') ? parse_bytea(value.text()) : base64_decode(text);
  if (!bytes) throw FormatError("the schema expects bytes, but the string is not base64 or PostgreSQL's \\x and hex digits");
  return std::move(*bytes);
}

std::string proto_string(const Value& value) {
  if (!value.is(Kind::kString) && !value.is(Kind::kBytes)) throw proto_mismatch("string", value);
  return value.is(Kind::kBytes) ? base64_encode(value.text()) : std::string(value.text());
}

// A Struct holds every number as a double, which would change a large id.
void check_struct_number(std::string_view text) {
  if (text.size() < 16 || text.find_first_of(".eE") != std::string_view::npos) return;
  const auto nearest = nearest_real<double>(text);
  if (fmt::format("{:.0f}", nearest) != text && transform::Decimal::parse(fmt::format("{}", nearest)) != transform::Decimal::parse(text))
    throw FormatError("the integer is too large for the double of a google.protobuf.Value; cast it to a string");
}

class ProtoWriter {
 public:
  explicit ProtoWriter(bool ignore_unknown_fields) : ignore_unknown_fields_(ignore_unknown_fields) {}

  void write_message(const Value& value, pb::Message& message, std::size_t depth) {
    check_limits(depth, scratch_);
    const pb::Descriptor& type = *message.GetDescriptor();
    const ProtoForm form = proto_form(type);
    if (form == ProtoForm::kValue) return write_dynamic(value, message, depth + 1);
    const bool is_wrapper = form == ProtoForm::kSingleField && !type.field(0)->is_repeated();
    if (form == ProtoForm::kSingleField && !(is_wrapper && value.is(Kind::kObject))) {
      if (!is_wrapper && !value.is_container()) throw proto_mismatch(type.full_name(), value);
      return write_field(value, message, *type.field(0), depth);
    }
    if (value.is(Kind::kObject) && form == ProtoForm::kAny) return write_any(value, message, depth + 1);
    if (value.is(Kind::kObject)) return write_fields(value.fields(), message, depth + 1);
    if (form == ProtoForm::kDecimal && (value.is(Kind::kNumber) || value.is(Kind::kString))) return write_decimal(value.text(), message);
    if (!value.is(Kind::kString) || form == ProtoForm::kObject || form == ProtoForm::kAny) throw proto_mismatch(type.full_name(), value);
    if (form == ProtoForm::kDuration) return write_duration(value.text(), message);
    if (form == ProtoForm::kFieldMask) return write_field_mask(value.text(), message);
    write_time(form, value.text(), message);
  }

 private:
  using Field = pb::FieldDescriptor;

  static const Field* find_field(const pb::Descriptor& type, std::string_view name) {
    if (const Field* const field = type.FindFieldByName(std::string(name))) return field;
    for (int i = 0; i < type.field_count(); ++i) {
      if (type.field(i)->json_name() == name) return type.field(i);
    }
    if (!name.starts_with('[') || !name.ends_with(']')) return nullptr;
    const Field* const extension = type.file()->pool()->FindExtensionByName(std::string(name.substr(1, name.size() - 2)));
    return extension != nullptr && extension->containing_type() == &type ? extension : nullptr;
  }

  static bool holds_null(const Field& field) {
    return is_null_value_enum(field) || (field.message_type() != nullptr && proto_form(*field.message_type()) == ProtoForm::kValue);
  }

  void write_fields(std::span<const transform::Field> fields, pb::Message& message, std::size_t depth) {
    const pb::Descriptor& type = *message.GetDescriptor();
    std::set<const Field*> seen;
    for (const auto& [name, value] : fields) {
      const Field* const field = find_field(type, name);
      if (field == nullptr && ignore_unknown_fields_) continue;
      if (field == nullptr)
        throw FormatError(fmt::format("{} has no field \"{:.100}\"; delete it, or set ignore_unknown_fields", type.full_name(), name));
      if (value.is(Kind::kNull) && (field->is_repeated() || !holds_null(*field))) continue;
      try {
        if (!seen.insert(field).second) throw FormatError("it is given twice, by its name and its JSON name");
        if (const auto* const oneof = field->real_containing_oneof(); oneof != nullptr && message.GetReflection()->HasOneof(message, oneof))
          throw FormatError(fmt::format("another field of the oneof \"{}\" is also set", oneof->name()));
        write_field(value, message, *field, depth);
      } catch (const FormatError& e) {
        throw FormatError(fmt::format("field \"{}\": {}", name, e.what()));
      }
    }
  }

  void write_field(const Value& value, pb::Message& message, const Field& field, std::size_t depth) {
    if (field.is_map()) return write_map(value, message, field, depth + 1);
    if (!field.is_repeated()) return write_item(value, message, field, depth);
    const bool is_array_text = value.is(Kind::kString) && value.text().starts_with('{');
    const Value list = is_array_text ? parse_postgres_array(value.text(), scratch_) : value;
    if (!list.is(Kind::kArray)) throw proto_mismatch("an array", value);
    const bool reads_booleans = is_array_text && field.type() == Field::TYPE_BOOL;
    for (const Value& item : list.items())
      write_item(reads_booleans ? postgres_element_as(Kind::kBool, item) : item, message, field, depth + 1);
  }

  void write_map(const Value& value, pb::Message& message, const Field& field, std::size_t depth) {
    if (!value.is(Kind::kObject)) throw proto_mismatch("a map", value);
    const Field& key_field = *field.message_type()->map_key();
    const Field& value_field = *field.message_type()->map_value();
    std::set<std::string> keys;
    for (const auto& [key, item] : value.fields()) {
      if (is_ignored_symbol(item, value_field)) continue;
      pb::Message& entry = *message.GetReflection()->AddMessage(&message, &field);
      write_item(Value::string(key), entry, key_field, depth);
      if (key_field.type() != Field::TYPE_STRING && !keys.insert(entry.SerializePartialAsString()).second)
        throw FormatError("two keys of the map are the same number");
      write_item(item, entry, value_field, depth);
    }
  }

  // Sets the field, or adds to it if it is repeated.
  void write_item(const Value& value, pb::Message& message, const Field& field, std::size_t depth) {
    using Access = pb::Reflection;
    const Access& access = *message.GetReflection();
    if (value.is(Kind::kNull) && !holds_null(field)) throw FormatError("Protobuf has no null in a list or a map");
    const auto put = [&](auto set, auto add, auto item) { (access.*(field.is_repeated() ? add : set))(&message, &field, std::move(item)); };
    switch (field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return put(&Access::SetInt32, &Access::AddInt32, proto_integer<std::int32_t>(field, value));
      case Field::CPPTYPE_INT64:
        return put(&Access::SetInt64, &Access::AddInt64, proto_integer<std::int64_t>(field, value));
      case Field::CPPTYPE_UINT32:
        return put(&Access::SetUInt32, &Access::AddUInt32, proto_integer<std::uint32_t>(field, value));
      case Field::CPPTYPE_UINT64:
        return put(&Access::SetUInt64, &Access::AddUInt64, proto_integer<std::uint64_t>(field, value));
      case Field::CPPTYPE_DOUBLE:
        return put(&Access::SetDouble, &Access::AddDouble, proto_real<double>(field, value));
      case Field::CPPTYPE_FLOAT:
        return put(&Access::SetFloat, &Access::AddFloat, proto_real<float>(field, value));
      case Field::CPPTYPE_BOOL:
        return put(&Access::SetBool, &Access::AddBool, proto_boolean(value));
      case Field::CPPTYPE_ENUM:
        if (!is_ignored_symbol(value, field)) put(&Access::SetEnumValue, &Access::AddEnumValue, enum_number(value, field));
        return;
      case Field::CPPTYPE_STRING:
        return put(&Access::SetString, &Access::AddString, field.type() == Field::TYPE_BYTES ? proto_bytes(value) : proto_string(value));
      case Field::CPPTYPE_MESSAGE:
        return write_message(value, field.is_repeated() ? *access.AddMessage(&message, &field) : *access.MutableMessage(&message, &field),
                             depth);
    }
  }

  static bool is_unknown_symbol(const Value& value, const Field& field) {
    return field.enum_type() != nullptr && value.is(Kind::kString) && !transform::is_json_number(value.text()) &&
           field.enum_type()->FindValueByName(std::string(value.text())) == nullptr;
  }
  [[nodiscard]] bool is_ignored_symbol(const Value& value, const Field& field) const {
    return ignore_unknown_fields_ && is_unknown_symbol(value, field);
  }

  static int enum_number(const Value& value, const Field& field) {
    const pb::EnumDescriptor& type = *field.enum_type();
    if (value.is(Kind::kNull)) return 0;
    if (is_unknown_symbol(value, field)) throw FormatError(fmt::format("the enum {} has no such name", type.full_name()));
    if (value.is(Kind::kString) && !transform::is_json_number(value.text()))
      return type.FindValueByName(std::string(value.text()))->number();
    const auto number = proto_integer<std::int32_t>(field, value);
    // A proto2 reader would see the field as absent.
    if (field.file()->syntax() != pb::FileDescriptor::SYNTAX_PROTO3 && type.FindValueByNumber(number) == nullptr)
      throw FormatError(fmt::format("the enum {} has no such number", type.full_name()));
    return number;
  }

  // google.protobuf.Value has one field for each kind of JSON value.
  void write_dynamic(const Value& value, pb::Message& message, std::size_t depth) {
    const char* name = "string_value";
    if (value.is(Kind::kNull)) name = "null_value";
    if (value.is(Kind::kBool)) name = "bool_value";
    if (value.is(Kind::kNumber)) name = "number_value";
    if (value.is_container()) name = value.is(Kind::kArray) ? "list_value" : "struct_value";
    if (value.is(Kind::kNumber)) check_struct_number(value.text());
    write_item(value, message, *message.GetDescriptor()->FindFieldByName(name), depth);
  }

  void write_any(const Value& value, pb::Message& any, std::size_t depth) {
    if (value.fields().empty()) return;
    const std::string url(member(value, "@type").text());
    const std::unique_ptr<pb::Message> content = new_any_content(any, url);
    if (!content) throw FormatError("an Any needs a field \"@type\" with the URL of a message in the schema or its imports");
    std::vector<transform::Field> fields(value.fields().begin(), value.fields().end());
    std::erase_if(fields, [](const transform::Field& field) { return field.name == "@type"; });
    const ProtoForm form = proto_form(*content->GetDescriptor());
    const bool has_only_value = fields.size() == 1 && fields.front().name == "value";
    if (form != ProtoForm::kObject && form < ProtoForm::kDecimal && !has_only_value)
      throw FormatError(
          fmt::format(R"(an Any with a {} needs exactly the fields "@type" and "value")", content->GetDescriptor()->full_name()));
    if (form != ProtoForm::kObject && has_only_value) {
      write_message(fields.front().value, *content, depth);
    } else {
      write_fields(fields, *content, depth);
    }
    std::string bytes;
    append_protobuf(*content, bytes);
    any.GetReflection()->SetString(&any, any.GetDescriptor()->field(0), url);
    any.GetReflection()->SetString(&any, any.GetDescriptor()->field(1), std::move(bytes));
  }

  // Sets the message's integer fields in their order.
  static void set_integers(pb::Message& message, std::initializer_list<std::int64_t> numbers) {
    int index = 0;
    for (const std::int64_t number : numbers) {
      const Field* const field = message.GetDescriptor()->field(index++);
      if (field->type() == Field::TYPE_INT64) {
        message.GetReflection()->SetInt64(&message, field, number);
      } else {
        message.GetReflection()->SetInt32(&message, field, static_cast<std::int32_t>(number));
      }
    }
  }

  static void write_time(ProtoForm form, std::string_view text, pb::Message& message) {
    using ProtoTime = pb::util::TimeUtil;
    const auto read = form == ProtoForm::kDate        ? read_exact_date
                      : form == ProtoForm::kTimeOfDay ? read_exact_time_of_day
                                                      : read_exact_timestamp;
    const std::optional<UnixTime> time = read(text);
    if (!time || time->seconds < ProtoTime::kTimestampMinSeconds || time->seconds > ProtoTime::kTimestampMaxSeconds)
      throw FormatError(fmt::format("the string is not a {} in the form of RFC 3339", message.GetDescriptor()->full_name()));
    const std::int64_t seconds = time->seconds;
    if (form == ProtoForm::kTimestamp) return set_integers(message, {seconds, time->nanoseconds});
    if (form == ProtoForm::kTimeOfDay) return set_integers(message, {seconds / 3600, seconds / 60 % 60, seconds % 60, time->nanoseconds});
    const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(seconds / 86'400))};
    set_integers(message, {static_cast<int>(date.year()), static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day())});
  }

  static void write_duration(std::string_view text, pb::Message& message) {
    const std::string_view number = text.substr(0, text.size() - 1);
    std::optional<std::string> digits;
    if (text.ends_with('s') && transform::is_json_number(number)) {
      transform::Decimal nanos = transform::Decimal::parse(number);
      nanos.negative = false;
      nanos.exponent += 9;
      digits = nanos.whole();
    }
    const std::string padded = fmt::format("{:0>10}", digits.value_or(""));
    const std::int64_t seconds = parse_number<std::int64_t>(padded.substr(0, padded.size() - 9)).value_or(INT64_MAX);
    if (!digits || seconds > pb::util::TimeUtil::kDurationMaxSeconds)
      throw FormatError("expected a duration such as \"1.5s\", in whole nanoseconds and up to 10,000 years");
    const std::int64_t sign = text.starts_with('-') ? -1 : 1;
    set_integers(message, {sign * seconds, sign * parse_number<std::int64_t>(padded.substr(padded.size() - 9)).value_or(0)});
  }

  static void write_field_mask(std::string_view text, pb::Message& message) {
    pb::FieldMask mask;
    if (!pb::util::FieldMaskUtil::FromJsonString(std::string(text), &mask)) throw FormatError("a FieldMask needs paths in lowerCamelCase");
    for (const std::string& path : mask.paths()) message.GetReflection()->AddString(&message, message.GetDescriptor()->field(0), path);
  }

  static void write_decimal(std::string_view literal, pb::Message& message) {
    const std::int64_t scale = scale_of_literal(literal);
    Unscaled number = encode_unscaled(literal, scale);
    if (number.precision > kDecimalDigitsMax) throw FormatError("the number is longer than the limit of 1000 digits");
    const pb::Descriptor& type = *message.GetDescriptor();
    const pb::Reflection& access = *message.GetReflection();
    access.SetString(&message, type.FindFieldByName("value"), std::move(number.bytes));
    access.SetInt32(&message, type.FindFieldByName("scale"), static_cast<std::int32_t>(scale));
    if (const Field* const precision = type.FindFieldByName("precision"))
      access.SetUInt32(&message, precision, static_cast<std::uint32_t>(number.precision));
  }

  bool ignore_unknown_fields_;
  Arena scratch_;
};

}  // namespace

void fill_protobuf(const Value& value, bool ignore_unknown_fields, pb::Message& message) {
  ProtoWriter(ignore_unknown_fields).write_message(value, message, 0);
}

}  // namespace sluice::format
