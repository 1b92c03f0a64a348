// SPDX-License-Identifier: Apache-2.0
#include "line_protocol.hpp"

#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

namespace sluice::influxdb_sink {
namespace {

[[noreturn]] void reject(std::string_view name, const char* reason, const char* hint = "") {
  throw RecordError("influxdb.rejected", '"' + std::string(name.substr(0, 100)) + "\" " + reason, {.hint = hint});
}

void append_string(std::string_view text, std::string& out) {
  out += '"';
  std::size_t copied = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '"' && text[i] != '\\') continue;
    out.append(text.substr(copied, i - copied)) += '\\';
    copied = i;
  }
  out.append(text.substr(copied)) += '"';
}

bool is_wide_integer(JsonValue number) {
  constexpr std::int64_t kExactMax = std::int64_t{1} << 53;
  const auto integer = number.as_int64();
  return integer ? *integer > kExactMax || *integer < -kExactMax : number.text().find_first_of(".eE") == std::string_view::npos;
}

}  // namespace

bool is_reserved_key(std::string_view name) {
  return name == "time" || name == "_field" || name == "_measurement";
}

void append_name(NameKind kind, std::string_view name, std::string& out) {
  if (name.empty() || !is_utf8(name)) reject(name, "is empty or not UTF-8");
  // The server would drop these without an error.
  if (kind == NameKind::kMeasurement && name[0] == '#') reject(name, "would start a comment line");
  if (kind == NameKind::kKey && is_reserved_key(name)) reject(name, "is a reserved name", "rename the field with a transform");
  for (std::size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    if (static_cast<unsigned char>(c) < ' ') reject(name, "contains a control character, which only a string field can hold");
    if (c == '\\' && (i + 1 == name.size() || std::string_view(", =\"").find(name[i + 1]) != std::string_view::npos)) {
      reject(name, "has a backslash at its end or before a special character, which only a string field can hold");
    }
    if (c == ',' || c == ' ' || (c == '=' && kind != NameKind::kMeasurement)) out += '\\';
    out += c;
  }
}

void append_tag(std::string_view key, std::string_view value, std::string& out) {
  append_name(NameKind::kKey, key, out += ',');
  append_name(NameKind::kTagValue, value, out += '=');
}

void append_field(std::string_view key, JsonValue member, NumberKind numbers, std::string& out) {
  append_name(NameKind::kKey, key, out);
  out += '=';
  const JsonKind kind = member.kind();
  if (numbers == NumberKind::kInteger) {
    if (!member.as_int64()) reject(key, "is in integer_fields, but its value is not a 64-bit integer");
    out.append(member.text()) += 'i';
  } else if (numbers == NumberKind::kUnsigned) {
    out.append(member.text()) += 'u';
  } else if (kind == JsonKind::kNumber && is_wide_integer(member)) {
    reject(key, "is an integer beyond 2^53, which a float would round", "add the field to integer_fields");
  } else if (kind == JsonKind::kNumber || kind == JsonKind::kBool) {
    out += member.text();
  } else if (kind == JsonKind::kString) {
    append_string(member.text(), out);
  } else {
    std::string json;
    member.append_json(json);
    append_string(json, out);
  }
}

}  // namespace sluice::influxdb_sink
