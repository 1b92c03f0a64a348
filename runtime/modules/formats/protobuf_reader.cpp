// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <google/protobuf/reflection.h>
#include <google/protobuf/stubs/strutil.h>
#include <google/protobuf/unknown_field_set.h>
#include <google/protobuf/util/field_mask_util.h>
#include <google/protobuf/util/time_util.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <map>

#include <sluice/base64.hpp>

#include "codec/binary/connect_types.hpp"
#include "codec/binary/unscaled.hpp"
#include "runtime/modules/formats/protobuf_values.hpp"

namespace sluice::format {
namespace {

class ProtoReader {
 public:
  ProtoReader(bool connect_types, Arena& arena) : connect_types_(connect_types), arena_(arena) {}

  Value read_message(const pb::Message& message, std::size_t depth) {
    check_limits(depth, arena_);
    const pb::Descriptor& type = *message.GetDescriptor();
    switch (form_of(type)) {
      case ProtoForm::kAny:
        return read_any(message, depth + 1);
      case ProtoForm::kTimestamp:
        return read_timestamp(message);
      case ProtoForm::kDuration:
        return read_duration(message);
      case ProtoForm::kFieldMask:
        return read_field_mask(message);
      case ProtoForm::kValue:
        for (int i = 0; i < type.field_count(); ++i) {
          if (message.GetReflection()->HasField(message, type.field(i))) return read_field(message, *type.field(i), depth + 1);
        }
        return {};
      case ProtoForm::kSingleField:
        return read_field(message, *type.field(0), depth);
      case ProtoForm::kDecimal:
        return decode_unscaled(message.GetReflection()->GetString(message, type.FindFieldByName("value")),
                               int32_at(message, type.FindFieldByName("scale")->index()), arena_);
      case ProtoForm::kDate:
        return read_date(message);
      case ProtoForm::kTimeOfDay:
        return read_time_of_day(message);
      case ProtoForm::kObject:
        break;
    }
    Value object = Value::object();
    append_fields(message, object, depth + 1);
    return object;
  }

 private:
  using Field = pb::FieldDescriptor;
  using ProtoTime = pb::util::TimeUtil;
  static constexpr std::int32_t kNanosMax = 999'999'999;

  [[nodiscard]] ProtoForm form_of(const pb::Descriptor& type) const {
    const ProtoForm form = proto_form(type);
    return form >= ProtoForm::kDecimal && !connect_types_ ? ProtoForm::kObject : form;
  }
  Value text(const std::string& text) { return checked_string(arena_.copy(text)); }
  static std::int32_t int32_at(const pb::Message& message, int index) {
    return message.GetReflection()->GetInt32(message, message.GetDescriptor()->field(index));
  }

  // The parser keeps a number that a proto2 enum lacks among the unknown fields.
  static std::vector<std::int32_t> unlisted_numbers(const pb::Message& message, const Field& field) {
    std::vector<std::int32_t> numbers;
    if (field.enum_type() == nullptr) return numbers;
    const pb::UnknownFieldSet& unknown = message.GetReflection()->GetUnknownFields(message);
    for (int i = 0; i < unknown.field_count(); ++i) {
      const pb::UnknownField& each = unknown.field(i);
      if (each.number() == field.number() && each.type() == pb::UnknownField::TYPE_VARINT)
        numbers.push_back(static_cast<std::int32_t>(each.varint()));
    }
    return numbers;
  }

  void append_fields(const pb::Message& message, Value& object, std::size_t depth) {
    const pb::Descriptor& type = *message.GetDescriptor();
    const pb::Reflection& access = *message.GetReflection();
    std::vector<const Field*> fields;
    const bool is_proto3 = type.file()->syntax() == pb::FileDescriptor::SYNTAX_PROTO3;
    if (!is_proto3) access.ListFields(message, &fields);
    for (int i = 0; i < type.field_count(); ++i) {
      const Field* const field = type.field(i);
      if (is_proto3 ? !field->has_presence() || access.HasField(message, field)
                    : !unlisted_numbers(message, *field).empty() && std::ranges::count(fields, field) == 0)
        fields.push_back(field);
    }
    // The order of the library's converter: optional fields that are not objects come last, by number.
    std::map<int, transform::Field> last;
    for (const Field* field : fields) {
      const std::string_view name = field->is_extension() ? arena_.copy(fmt::format("[{}]", field->full_name())) : field->name();
      try {
        const Value value = read_field(message, *field, depth);
        if (is_proto3 && field->has_presence() && !value.is(Kind::kObject)) {
          last[field->number()] = {name, value};
        } else {
          object.append(arena_, name, value);
        }
      } catch (const FormatError& e) {
        throw FormatError(fmt::format("field \"{}\": {}", name, e.what()));
      }
    }
    for (const auto& [number, field] : last) object.append(arena_, field.name, field.value);
  }

  Value read_field(const pb::Message& message, const Field& field, std::size_t depth) {
    const std::vector<std::int32_t> unlisted = unlisted_numbers(message, field);
    if (!field.is_repeated()) return unlisted.empty() ? read_item(message, field, -1, depth) : Value::integer(arena_, unlisted.back());
    const pb::Reflection& access = *message.GetReflection();
    Value all = field.is_map() ? Value::object() : Value::array();
    for (int i = 0, count = access.FieldSize(message, &field); i < count; ++i) {
      check_limits(depth, arena_);
      if (field.is_map()) {
        const pb::Message& entry = access.GetRepeatedMessage(message, &field, i);
        const Value key = read_field(entry, *field.message_type()->map_key(), depth);
        all.append(arena_, key.text(), read_field(entry, *field.message_type()->map_value(), depth + 1));
      } else {
        all.push(arena_, read_item(message, field, i, depth + 1));
      }
    }
    for (const std::int32_t number : unlisted) all.push(arena_, Value::integer(arena_, number));
    if (field.is_map()) all.merge_duplicates();
    return all;
  }

  // `index` is -1 for a field that is not repeated.
  Value read_item(const pb::Message& message, const Field& field, int index, std::size_t depth) {
    using Access = pb::Reflection;
    const Access& access = *message.GetReflection();
    const auto get = [&](auto single, auto repeated) {
      return index < 0 ? (access.*single)(message, &field) : (access.*repeated)(message, &field, index);
    };
    switch (field.cpp_type()) {
      case Field::CPPTYPE_INT32:
        return Value::integer(arena_, get(&Access::GetInt32, &Access::GetRepeatedInt32));
      case Field::CPPTYPE_INT64:
        return wide(Value::integer(arena_, get(&Access::GetInt64, &Access::GetRepeatedInt64)));
      case Field::CPPTYPE_UINT32:
        return Value::integer(arena_, get(&Access::GetUInt32, &Access::GetRepeatedUInt32));
      case Field::CPPTYPE_UINT64:
        return wide(Value::unsigned_integer(arena_, get(&Access::GetUInt64, &Access::GetRepeatedUInt64)));
      case Field::CPPTYPE_DOUBLE:
        return real(get(&Access::GetDouble, &Access::GetRepeatedDouble), pb::SimpleDtoa);
      case Field::CPPTYPE_FLOAT:
        return real(get(&Access::GetFloat, &Access::GetRepeatedFloat), pb::SimpleFtoa);
      case Field::CPPTYPE_BOOL:
        return Value::boolean(get(&Access::GetBool, &Access::GetRepeatedBool));
      case Field::CPPTYPE_ENUM:
        return symbol(field, get(&Access::GetEnumValue, &Access::GetRepeatedEnumValue));
      case Field::CPPTYPE_STRING: {
        const std::string bytes = get(&Access::GetString, &Access::GetRepeatedString);
        if (field.type() == Field::TYPE_STRING) return text(bytes);
        if (connect_types_) return decode_connect_type({.meaning = ConnectType::Meaning::kBytes}, Value::bytes(bytes), arena_);
        return text(base64_encode(bytes));
      }
      case Field::CPPTYPE_MESSAGE:
        break;
    }
    return read_message(index < 0 ? access.GetMessage(message, &field) : access.GetRepeatedMessage(message, &field, index), depth);
  }

  // Inside an Any, 64-bit integers keep the quotes of the JSON mapping.
  [[nodiscard]] Value wide(const Value& integer) const { return open_anys_ > 0 ? Value::string(integer.text()) : integer; }

  template <typename T>
  Value real(T number, std::string (*print)(T)) {
    return std::isfinite(number) ? Value::number(arena_.copy(print(number))) : Value::real(arena_, static_cast<double>(number));
  }

  Value symbol(const Field& field, int number) {
    if (is_null_value_enum(field)) return {};
    const pb::EnumValueDescriptor* const known = field.enum_type()->FindValueByNumber(number);
    return known != nullptr ? Value::string(known->name()) : Value::integer(arena_, number);
  }

  Value read_any(const pb::Message& any, std::size_t depth) {
    const std::string url = any.GetReflection()->GetString(any, any.GetDescriptor()->field(0));
    const std::string bytes = any.GetReflection()->GetString(any, any.GetDescriptor()->field(1));
    Value object = Value::object();
    if (!url.empty()) object.append(arena_, "@type", text(url));
    const std::unique_ptr<pb::Message> content = new_any_content(any, url);
    if (!content && bytes.empty()) return object;
    if (!content) throw FormatError(fmt::format("the schema lacks the type \"{:.200}\" of an Any; import its file", url));
    if (!content->ParseFromString(bytes)) throw FormatError("an Any is not a valid " + content->GetDescriptor()->full_name());
    // Nested Any values are copied once per level, so the copies count against the record's size.
    any_bytes_ += bytes.size();
    if (any_bytes_ > transform::kWorkBytesMax) throw FormatError("the decoded record is larger than the limit of 256 MiB");
    ++open_anys_;
    if (form_of(*content->GetDescriptor()) == ProtoForm::kObject) {
      append_fields(*content, object, depth);
    } else {
      object.append(arena_, "value", read_message(*content, depth));
    }
    --open_anys_;
    return object;
  }

  template <typename T>
  static T seconds_and_nanos(const pb::Message& message) {
    T time;
    time.set_seconds(message.GetReflection()->GetInt64(message, message.GetDescriptor()->field(0)));
    time.set_nanos(int32_at(message, 1));
    return time;
  }

  Value read_timestamp(const pb::Message& message) {
    const auto time = seconds_and_nanos<pb::Timestamp>(message);
    if (time.seconds() < ProtoTime::kTimestampMinSeconds || time.seconds() > ProtoTime::kTimestampMaxSeconds || time.nanos() < 0 ||
        time.nanos() > kNanosMax)
      throw FormatError("a Timestamp is outside the years 1 to 9999, or has invalid nanoseconds");
    return text(ProtoTime::ToString(time));
  }

  Value read_duration(const pb::Message& message) {
    const auto span = seconds_and_nanos<pb::Duration>(message);
    if (span.seconds() < ProtoTime::kDurationMinSeconds || span.seconds() > ProtoTime::kDurationMaxSeconds ||
        span.nanos() < (span.seconds() > 0 ? 0 : -kNanosMax) || span.nanos() > (span.seconds() < 0 ? 0 : kNanosMax))
      throw FormatError("a Duration is longer than 10,000 years, or has invalid nanoseconds");
    return text(ProtoTime::ToString(span));
  }

  Value read_field_mask(const pb::Message& message) {
    pb::FieldMask mask;
    for (const std::string& path : message.GetReflection()->GetRepeatedFieldRef<std::string>(message, message.GetDescriptor()->field(0)))
      mask.add_paths(path);
    std::string paths;
    if (!pb::util::FieldMaskUtil::ToJsonString(mask, &paths)) throw FormatError("a FieldMask has a path that is not in snake_case");
    return text(paths);
  }

  Value read_date(const pb::Message& message) {
    const int year = int32_at(message, 0);
    const int month = int32_at(message, 1);
    const int day = int32_at(message, 2);
    if (year < 1 || year > 9999 || month < 1 || month > 12 || day < 1 || day > 31 || !(std::chrono::year(year) / month / day).ok())
      throw FormatError("a Date is incomplete or invalid");
    return text(fmt::format("{:04}-{:02}-{:02}", year, month, day));
  }

  Value read_time_of_day(const pb::Message& message) {
    const int hours = int32_at(message, 0);
    const int minutes = int32_at(message, 1);
    const int seconds = int32_at(message, 2);
    const int nanos = int32_at(message, 3);
    if (std::min({hours, minutes, seconds, nanos}) < 0 || hours > 24 || minutes > 59 || seconds > 60 || nanos > kNanosMax)
      throw FormatError("a TimeOfDay is invalid");
    std::string time = fmt::format("{:02}:{:02}:{:02}.{:09}", hours, minutes, seconds, nanos);
    while (time.ends_with("000") && !time.ends_with(".000")) time.resize(time.size() - 3);
    return text(time);
  }

  bool connect_types_;
  Arena& arena_;
  std::size_t any_bytes_ = 0;
  int open_anys_ = 0;
};

}  // namespace

Value read_protobuf(const pb::Message& message, bool connect_types, Arena& arena) {
  return ProtoReader(connect_types, arena).read_message(message, 0);
}

}  // namespace sluice::format
