// SPDX-License-Identifier: Apache-2.0
#include "codec/binary/avro/types.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <mutex>

#include "codec/value/type_tag.hpp"

namespace sluice::format {
namespace {

// In the order of AvroKind.
constexpr auto kAvroKindNames = std::to_array<std::string_view>(
    {"null", "boolean", "int", "long", "float", "double", "bytes", "string", "record", "enum", "fixed", "array", "map"});

struct TemporalType {
  std::string_view name;
  AvroKind kind;
  AvroLogical logical;
  int scale;
};
constexpr auto kTemporalTypes = std::to_array<TemporalType>({
    {"date", AvroKind::kInt, AvroLogical::kDate, 0},
    {"time-millis", AvroKind::kInt, AvroLogical::kTime, 3},
    {"time-micros", AvroKind::kLong, AvroLogical::kTime, 6},
    {"timestamp-millis", AvroKind::kLong, AvroLogical::kTimestamp, 3},
    {"timestamp-micros", AvroKind::kLong, AvroLogical::kTimestamp, 6},
    {"timestamp-nanos", AvroKind::kLong, AvroLogical::kTimestamp, 9},
    {"local-timestamp-millis", AvroKind::kLong, AvroLogical::kLocalTimestamp, 3},
    {"local-timestamp-micros", AvroKind::kLong, AvroLogical::kLocalTimestamp, 6},
    {"local-timestamp-nanos", AvroKind::kLong, AvroLogical::kLocalTimestamp, 9},
});

Value avro_attribute(const Value& json, std::string_view name, Kind kind) {
  const Value value = member(json, name);
  if (!value.is(kind)) throw FormatError(fmt::format("\"{}\" must be {}", name, describe(kind)));
  return value;
}

std::string qualified(std::string_view name, std::string_view space) {
  return space.empty() || name.contains('.') ? std::string(name) : fmt::format("{}.{}", space, name);
}

std::string_view unqualified(std::string_view name) {
  return name.contains('.') ? name.substr(name.rfind('.') + 1) : name;
}

// The decoder and the encoder of a connector have separate schemas, so the tags of named types are shared by the process.
// A type without a tag is still never written as the wrong branch: the encoder refuses its values where they are ambiguous.
std::uint16_t tag_of_avro_type(const AvroType& type) {
  constexpr std::size_t kFirstNamedTag = kAvroKindNames.size() + 1;
  constexpr std::size_t kNameBytesMax = 512;
  if (type.full_name.empty()) return static_cast<std::uint16_t>(static_cast<int>(type.kind) + 1);
  static std::mutex mutex;
  static std::map<std::string, std::uint16_t> tags;
  const std::scoped_lock lock(mutex);
  if (const auto found = tags.find(type.full_name); found != tags.end()) return found->second;
  if (kFirstNamedTag + tags.size() > transform::kTypeTagMax || type.full_name.size() > kNameBytesMax) return 0;
  return tags.emplace(type.full_name, static_cast<std::uint16_t>(kFirstNamedTag + tags.size())).first->second;
}

ConnectType parse_connect_type(const AvroType& type, const Value& json) {
  const Value name = member(json, "connect.name");
  const ConnectType named = ConnectType::named(name.is(Kind::kString) ? name.text() : type.full_name, member(json, "connect.parameters"));
  const bool is_binary = type.kind == AvroKind::kBytes || type.kind == AvroKind::kFixed;
  if (is_binary && type.logical != AvroLogical::kNone) return {};
  return is_binary && !named ? ConnectType{.meaning = ConnectType::Meaning::kBytes} : named;
}

// The specification requires an unknown or invalid logical type to be ignored.
void parse_logical(AvroType& type, const Value& json) {
  const std::string_view name = member(json, "logicalType").text();
  for (const TemporalType& temporal : kTemporalTypes) {
    if (temporal.name != name || temporal.kind != type.kind) continue;
    type.logical = temporal.logical;
    type.scale = temporal.scale;
  }
  if (name == "big-decimal" && type.kind == AvroKind::kBytes) type.logical = AvroLogical::kBigDecimal;
  if (name == "uuid" && type.kind == AvroKind::kFixed && type.size == 16) type.logical = AvroLogical::kUuid;
  if (name == "duration" && type.kind == AvroKind::kFixed && type.size == 12) type.logical = AvroLogical::kDuration;
  if (name != "decimal" || (type.kind != AvroKind::kBytes && type.kind != AvroKind::kFixed)) return;
  type.precision = member(json, "precision").to_int64().value_or(0);
  type.scale = member(json, "scale").to_int64().value_or(0);
  if (type.precision > 1000) throw FormatError("a decimal's precision is above the limit of 1000");
  if (type.precision > 0 && type.scale >= 0 && type.scale <= type.precision) type.logical = AvroLogical::kDecimal;
}

}  // namespace

bool is_avro_kind_name(std::string_view name) {
  return std::ranges::find(kAvroKindNames, name) != kAvroKindNames.end();
}

AvroTypes::AvroTypes(const SchemaTexts& texts, AvroParsing parsing) : parsing_(parsing) {
  for (const SchemaText& text : texts) {
    referenced_count_ = types_.size();
    root_ = parse(from_json(text.text, arena_), {});
  }
}

const AvroType* AvroTypes::parse(const Value& json, std::string_view space) {
  if (json.is(Kind::kArray)) return parse_union(json, space);
  const Value name = json.is(Kind::kObject) ? member(json, "type") : json;
  if (!name.is(Kind::kString)) throw FormatError(fmt::format("expected a type name, found {}", describe(name.kind())));
  const auto* const known = std::ranges::find(kAvroKindNames, name.text());
  if (known == kAvroKindNames.end()) {
    auto found = named_.find(qualified(name.text(), space));
    if (found == named_.end()) found = named_.find(std::string(name.text()));
    if (found == named_.end()) throw FormatError(fmt::format("unknown type \"{}\"", name.text()));
    return &types_[found->second];
  }
  if (const AvroType* const same = defined_by_reference(json, space)) return same;
  AvroType& type = types_.emplace_back();
  type.kind = static_cast<AvroKind>(known - kAvroKindNames.begin());
  type.name = *known;
  type.definition = json;
  if (type.kind == AvroKind::kArray || type.kind == AvroKind::kMap) {
    const std::size_t first_inner = types_.size();
    type.children.push_back(parse(member(json, type.kind == AvroKind::kArray ? "items" : "values"), space));
    for (std::size_t i = first_inner; type.kind == AvroKind::kArray && i < types_.size(); ++i) {
      if (types_[i].connect.meaning == ConnectType::Meaning::kJson) types_[i].connect = {};
    }
  } else if (type.kind >= AvroKind::kRecord) {
    parse_named(type, json, space);
  }
  parse_logical(type, json);
  type.connect = parse_connect_type(type, json);
  if (parsing_.tagged) type.tag = tag_of_avro_type(type);
  return &type;
}

const AvroType* AvroTypes::parse_union(const Value& json, std::string_view space) {
  AvroType& type = types_.emplace_back();
  type.kind = AvroKind::kUnion;
  std::vector<std::string_view> names;
  for (const Value& branch : json.items()) {
    if (branch.is(Kind::kArray)) throw FormatError("a union cannot directly contain a union");
    type.children.push_back(parse(branch, space));
    names.push_back(type.children.back()->name);
  }
  type.name = arena_.copy(fmt::format("[{}]", fmt::join(names, ", ")));
  return &type;
}

// Schemas that are generated from IDL each repeat the types that they share.
const AvroType* AvroTypes::defined_by_reference(const Value& json, std::string_view space) const {
  const Value name = member(json, "name");
  if (referenced_count_ == 0 || !name.is(Kind::kString)) return nullptr;
  if (const Value own = member(json, "namespace"); own.is(Kind::kString)) space = own.text();
  const auto found = named_.find(qualified(name.text(), space));
  if (found == named_.end() || found->second >= referenced_count_) return nullptr;
  const AvroType& known = types_[found->second];
  // The namespace is written only where it differs from the enclosing one.
  const auto is_same = [&](const transform::Field& field, const Value& other) {
    return field.name == "name" || field.name == "namespace" || to_json(field.value) == to_json(member(other, field.name));
  };
  constexpr std::size_t kAttributesMax = 64;  // member() is linear
  const auto is_within = [&](const Value& part, const Value& whole) {
    return part.fields().size() <= kAttributesMax &&
           std::ranges::all_of(part.fields(), [&](const auto& field) { return is_same(field, whole); });
  };
  if (member(json, "type").text() != member(known.definition, "type").text()) return nullptr;
  return is_within(json, known.definition) && is_within(known.definition, json) ? &known : nullptr;
}

void AvroTypes::parse_named(AvroType& type, const Value& json, std::string_view space) {
  const std::string_view name = avro_attribute(json, "name", Kind::kString).text();
  if (const Value own = member(json, "namespace"); own.is(Kind::kString)) space = own.text();
  if (name.contains('.')) space = name.substr(0, name.rfind('.'));
  type.name = unqualified(name);
  type.full_name = qualified(name, space);
  if (type.full_name.size() > parsing_.name_bytes_max)
    throw FormatError(fmt::format("the full name of \"{}\" is longer than the limit of {} bytes", type.name, parsing_.name_bytes_max));
  if (!named_.emplace(type.full_name, types_.size() - 1).second)
    throw FormatError(fmt::format("the type \"{}\" is defined twice", type.full_name));
  for (const Value& alias : member(json, "aliases").items()) type.aliases.push_back(unqualified(alias.text()));
  if (type.kind == AvroKind::kRecord) {
    parse_fields(type, avro_attribute(json, "fields", Kind::kArray), space);
  } else if (type.kind == AvroKind::kFixed) {
    type.size = member(json, "size").to_int64().value_or(-1);
    if (type.size < 0 || type.size > 1 << 24) throw FormatError("\"size\" must be an integer from 0 to 16777216");
  } else {
    for (const Value& symbol : avro_attribute(json, "symbols", Kind::kArray).items()) {
      if (!symbol.is(Kind::kString) || !type.index.emplace(symbol.text(), type.symbols.size()).second)
        throw FormatError("\"symbols\" must be distinct strings");
      type.symbols.push_back(symbol.text());
    }
    type.default_symbol = json.find("default");
  }
}

void AvroTypes::parse_fields(AvroType& type, const Value& fields, std::string_view space) {
  for (const Value& field : fields.items()) {
    const std::string_view name = avro_attribute(field, "name", Kind::kString).text();
    try {
      if (!type.index.emplace(name, type.fields.size()).second) throw FormatError("it is defined twice");
      type.fields.push_back({.name = name, .type = parse(member(field, "type"), space), .fallback = field.find("default")});
    } catch (const FormatError& e) {
      throw FormatError(fmt::format("field \"{}\": {}", name, e.what()));
    }
  }
  for (std::size_t i = 0; i < type.fields.size(); ++i) {
    for (const Value& alias : member(fields.items()[i], "aliases").items()) type.index.emplace(alias.text(), i);
  }
}

}  // namespace sluice::format
