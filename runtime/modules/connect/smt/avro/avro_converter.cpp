// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/smt/avro/avro_converter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "codec/binary/wire.hpp"
#include "runtime/modules/formats/framing.hpp"
#include "runtime/modules/formats/registry_settings.hpp"

namespace sluice::smt {
namespace {

constexpr std::size_t kDerivedAvroBytesMax = 8U << 20;
// The keys that AvroConverter shares with Sluice's formats.
constexpr auto kRegistryConnectionKeys =
    std::to_array<std::string_view>({"registry", "username", "password", "token", "tls", "ca_file", "proxy", "proxy_ca_file", "timeout"});

}  // namespace

AvroConverter::AvroConverter(const Value& table, const std::string& pointer, Role role, const std::filesystem::path& directory)
    : is_key_(role.is_key) {
  Arena arena;
  Value connection = Value::object();
  Value rest = Value::object();
  for (const auto& [name, value] : table.fields())
    (std::ranges::count(kRegistryConnectionKeys, name) > 0 ? connection : rest).append(arena, name, value);
  Settings settings(rest, pointer, arena);
  read_options(settings, role.is_input);
  if (const auto url = settings.find("schema.registry.url")) {
    if (connection.find("registry") != nullptr) settings.reject("schema.registry.url", R"(is another name for "registry"; set only one)");
    connection.append(arena, "registry", Value::string(*url));
  }
  settings.finish();
  if (connection.find("registry") == nullptr) settings.reject("registry", R"(is required; give a schema registry's URL, or "builtin")");

  static const transform::Keys kRegistryKey{transform::optional_key("registry")};
  transform::Options options(connection, pointer);
  options.declare(kRegistryKey);
  format::RegistrySettings registry = format::read_registry_settings(options, directory);
  if (const auto finished = options.finish(); !finished) throw SettingError(finished.error().pointer, finished.error().message);
  registry.schema_type = "AVRO";
  registry_.emplace(std::move(registry));
}

void AvroConverter::read_options(Settings& settings, bool is_input) {
  (void)settings.find("type");
  mapping_ = {.has_metadata = settings.flag("connect.meta.data", true),
              .is_enhanced = settings.flag("enhanced.avro.schema.support", false),
              .scrubs_names = settings.flag("scrub.invalid.names", false),
              .use_default = !settings.flag("ignore.default.for.nullables", false),
              .allows_optional_map_keys = settings.flag("allow.optional.map.keys", false)};
  registers_ = settings.flag("auto.register.schemas", true);
  const bool asks_for_latest = settings.flag("use.latest.version", false);
  if (asks_for_latest && is_input)
    settings.reject("use.latest.version", "is not supported for reading; each record is read with its own schema");
  uses_latest_ = asks_for_latest && !registers_;
  (void)settings.flag("latest.compatibility.strict", true);  // each record is checked instead
  if (settings.flag("normalize.schemas", false) && !is_input)
    settings.reject("normalize.schemas", "is not supported; set `normalize` in the registry's configuration");
  for (const bool is_for_key : {true, false}) {
    const std::string_view key = is_for_key ? "key.subject.name.strategy" : "value.subject.name.strategy";
    constexpr std::string_view kPackage = "io.confluent.kafka.serializers.subject.";
    constexpr std::array<std::string_view, 3> kStrategies{"TopicNameStrategy", "RecordNameStrategy", "TopicRecordNameStrategy"};
    std::string_view name = settings.text(key, kStrategies.front());
    if (name.starts_with(kPackage)) name.remove_prefix(kPackage.size());
    const auto* const found = std::ranges::find(kStrategies, name);
    if (found == kStrategies.end()) settings.reject(key, fmt::format("must be one of: {}", fmt::join(kStrategies, ", ")));
    if (is_for_key == is_key_) strategy_ = static_cast<Strategy>(found - kStrategies.begin());
  }
}

AvroConverter::Registered& AvroConverter::registered(const format::SchemaId& id) {
  auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    Registered fetched;
    try {
      fetched.types.emplace(registry_->schema(id), format::AvroParsing{.tagged = false});
    } catch (const format::RegistryMiss& e) {
      throw DataError(fmt::format("schema {}: {}", id.text(), e.what()));
    } catch (const DataError& e) {
      fetched.problem = e.what();
    }
    found = by_id_.emplace(id, std::move(fetched)).first;
  }
  if (!found->second.problem.empty()) throw DataError(fmt::format("schema {}: {}", id.text(), found->second.problem));
  return found->second;
}

Datum AvroConverter::decode(std::string_view bytes, std::string_view header, Arena& arena) {
  if (header.empty() && (bytes.empty() || static_cast<unsigned char>(bytes.front()) > 1))
    throw DataError("AvroConverter expects a zero byte and a schema id; the topic has another encoding");
  const format::Frame frame = format::read_frame(header, bytes, false, arena);
  Registered& entry = registered(frame.id);
  const AvroType& type = entry.types->root();
  try {
    if (!entry.schema) entry.schema = connect_schema_of(type, mapping_, entry.owner);
  } catch (const DataError& e) {
    entry.problem = e.what();
    entry.owner = {};
    throw DataError(fmt::format("schema {}: {}", frame.id.text(), e.what()));
  }
  std::string length;  // Confluent omits the length of top-level bytes
  if (type.kind == AvroKind::kBytes) format::append_zigzag(std::ssize(frame.body), length);
  const Value value = read_avro(type, *entry.schema, length.empty() ? frame.body : arena.copy(length.append(frame.body)), arena);
  return {is_null(value) ? nullptr : *entry.schema, value};
}

std::string AvroConverter::subject_of(std::string_view topic, const AvroType& type) const {
  if (strategy_ == Strategy::kTopic) return fmt::format("{}-{}", topic, is_key_ ? "key" : "value");
  if (type.kind != AvroKind::kRecord) throw DataError("the subject name strategy needs a struct that is not optional");
  return strategy_ == Strategy::kRecord ? type.full_name : fmt::format("{}-{}", topic, type.full_name);
}

std::optional<std::string_view> AvroConverter::encode(const Datum& datum, std::string_view topic, Arena& arena, SchemaCache& schemas) {
  if (is_null(datum.value)) {
    if (datum.schema != nullptr && !datum.schema->optional)
      throw DataError(fmt::format("a required {} is null", type_name(datum.schema->type)));
    return std::nullopt;
  }
  std::string& text = schemas.written[{this, datum.schema}];
  if (text.empty()) {
    text = avro_schema_text(datum.schema, mapping_);
    schemas.charge(text.size());
  }
  if (derived_bytes_ > kDerivedAvroBytesMax) {
    by_text_.clear();
    derived_bytes_ = 0;
  }
  auto derived = by_text_.find(text);
  if (derived == by_text_.end()) {
    derived = by_text_.emplace(text, Derived{format::AvroTypes({{.text = text}}, {.tagged = false})}).first;
    derived_bytes_ += text.size();
  }
  auto& [types, ids] = derived->second;
  const std::string subject = subject_of(topic, types.root());
  auto id = ids.find(subject);
  if (id == ids.end()) {
    try {
      id = ids.emplace(subject, uses_latest_ ? registry_->id_of_version(subject, 0) : registry_->id_of_schema(subject, text, registers_))
               .first;
    } catch (const format::RegistryMiss& e) {
      throw format::RegistryError(e.what());
    }
    derived_bytes_ += subject.size() + sizeof(*id);
  }
  const AvroType& type = uses_latest_ ? registered({.number = id->second}).types->root() : types.root();
  std::string datum_bytes;
  write_avro(type, datum, mapping_, arena, datum_bytes);
  std::string_view body = datum_bytes;
  if (type.kind == AvroKind::kBytes) (void)format::take_zigzag(body);
  std::string out;
  format::append_frame(id->second, out);
  return arena.copy(out += body);
}

}  // namespace sluice::smt
