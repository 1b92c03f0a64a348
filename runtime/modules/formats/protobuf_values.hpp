// SPDX-License-Identifier: Apache-2.0
// Converts between messages and values by Protobuf's JSON mapping. Everything here throws FormatError.
// The library's own converter is not used: it drops extensions and groups, and changes values that the mapping forbids.
//
// A proto2 extension is a field with its full name in brackets, such as [shop.note]. A proto2 group is an object under its name in lower
// case. Writing also accepts "true" for a boolean, "2024-03-01" for a google.type.Date, "09:30:00" for a TimeOfDay, 19.90 for a
// confluent.type.Decimal, and PostgreSQL's text for bytes and lists. With `ignore_unknown_fields`, an unknown enum name is dropped.
#pragma once

#include <google/protobuf/message.h>

#include "codec/value/schema.hpp"

namespace sluice::format {

namespace pb = google::protobuf;

// The value points into `arena` and the message's descriptors.
[[nodiscard]] Value read_protobuf(const pb::Message& message, bool connect_types, Arena& arena);
// `message` must be empty.
void fill_protobuf(const Value& value, bool ignore_unknown_fields, pb::Message& message);
// Serializes a message that has all its required fields.
void append_protobuf(const pb::Message& message, std::string& out);

// Messages whose value is not an object of their fields.
enum class ProtoForm : std::uint8_t {
  kObject,
  kAny,
  kTimestamp,
  kDuration,
  kFieldMask,
  kValue,
  kSingleField,  // the wrappers, Struct and ListValue
  // Kafka Connect's logical types, which are objects on input unless connect_types is set.
  kDecimal,
  kDate,
  kTimeOfDay,
};
// kObject also for a message that has a well-known name but other fields.
[[nodiscard]] ProtoForm proto_form(const pb::Descriptor& type);
// An empty message of the type that an Any's URL names; null if the schema of `any` lacks it.
[[nodiscard]] std::unique_ptr<pb::Message> new_any_content(const pb::Message& any, std::string_view url);
[[nodiscard]] inline bool is_null_value_enum(const pb::FieldDescriptor& field) {
  return field.enum_type() != nullptr && field.enum_type()->full_name() == "google.protobuf.NullValue";
}

}  // namespace sluice::format
