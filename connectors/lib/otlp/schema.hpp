// SPDX-License-Identifier: Apache-2.0
// OTLP's messages, and the names of their fields in OTLP/JSON and in events. Pure. [any thread]
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "wire.hpp"

namespace sluice::otlp {

enum class Kind : std::uint8_t {
  kString,
  kBytes,
  kId,  // bytes that JSON has in hex
  kBool,
  kInt32,  // also an enum
  kUint32,
  kSint32,
  kFixed32,
  kInt64,
  kUint64,
  kFixed64,
  kSfixed64,
  kDouble,
  kMessage,
};

[[nodiscard]] WireType wire_type_of(Kind kind);

// The flags of a field.
inline constexpr unsigned kRepeated = 1;
inline constexpr unsigned kOneOf = 2;      // a message has at most one field with this flag
inline constexpr unsigned kAlways = 4;     // an event has the field even if it is zero or empty, so that a table does not get null
inline constexpr unsigned kInline = 8;     // an event has the members of this message instead of an object
inline constexpr unsigned kChildren = 16;  // the field leads from a request to its log records, spans or points

struct Message;

struct Field {
  std::uint32_t number;
  std::string_view name;  // as in the specification's .proto files
  Kind kind;
  unsigned flags = 0;
  const Message* message = nullptr;
  std::string_view alias = {};  // the name in an event, if it differs

  [[nodiscard]] bool is(unsigned flag) const { return (flags & flag) != 0; }
  [[nodiscard]] std::string_view event_name() const { return alias.empty() ? name : alias; }
};

inline constexpr std::uint32_t kFieldNumberMax = 16;

struct Message {
  std::span<const Field> fields;
  std::string_view unknown_name = "unknown_fields";  // the member of an event that keeps the fields of a later OTLP, in Base64
};

// Events have these as plain JSON values. A double always has a point or an exponent.
extern const Message kAnyValue;
extern const Message kKeyValue;
inline constexpr std::string_view kBytesTag = "$bytes";        // {"$bytes": BASE64}
inline constexpr std::string_view kDoubleTag = "$double";      // {"$double": "NaN"}, and the infinities
inline constexpr std::string_view kMapTag = "$map";            // {"$map": {...}} if a key of the map starts with $
inline constexpr std::string_view kProtobufTag = "$protobuf";  // {"$protobuf": BASE64} for a value of an unknown type, or too deep

// The numbers of AnyValue's fields.
enum AnyValueField : std::uint8_t { kStringValue = 1, kBoolValue, kIntValue, kDoubleValue, kArrayValue, kMapValue, kBytesValue };

extern const Message kLogRecord;
extern const Message kExportResponse;  // field 1 is the partial success, with the rejected count and a message

// Members of an event that are no field of a message.
inline constexpr std::string_view kSignalMember = "otlp_signal";
inline constexpr std::string_view kTypeMember = "type";        // of a metric
inline constexpr std::string_view kMessageMember = "message";  // a body that is a string
inline constexpr std::string_view kTimeMember = "timestamp";
inline constexpr std::string_view kServiceMember = "service_name";
inline constexpr std::string_view kDurationMember = "duration_ns";

struct Signal {
  std::string_view name;  // the value of kSignalMember, and the topic
  std::string_view http_path;
  std::string_view grpc_path;
  const Message& request;
  std::string_view columns;  // the types of an event's usual members, as a table description
};

extern const std::array<Signal, 3> kSignals;  // logs come first

}  // namespace sluice::otlp
