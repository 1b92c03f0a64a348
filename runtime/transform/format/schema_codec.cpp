// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/format/schema_codec.hpp"

#include <fmt/format.h>

#include "runtime/transform/format/wire.hpp"

namespace sluice::format {
namespace {

constexpr std::int64_t kFrameBytes = 5;

std::unexpected<Error> retry_later(const RegistryError& error) {
  return fail(Errc::kTimeout, fmt::format("schema registry: {}", error.what()));
}

}  // namespace

Schema& SchemaCodec::take_frame(std::string_view& payload) {
  if (std::ssize(payload) < kFrameBytes || payload.front() != 0)
    throw FormatError(
        "the payload does not start with a zero byte and a schema id; for unframed payloads, use `schema` instead of `registry`");
  std::uint32_t id = 0;
  for (const char byte : take_bytes(payload, kFrameBytes)) id = id << 8 | static_cast<unsigned char>(byte);
  if (const auto found = by_id_.find(id); found != by_id_.end()) return *found->second;
  try {
    // Never evicted: values decoded earlier in the batch point into their schema.
    return *by_id_.emplace(id, settings_.parse(settings_.registry->schema(id))).first->second;
  } catch (const FormatError& e) {
    throw FormatError(fmt::format("schema {}: {}", id, e.what()));
  }
}

Result<std::optional<Value>> SchemaCodec::decode(const RecordView& record, Arena& arena) {
  try {
    std::string_view payload = as_text(*record.payload);
    Schema& schema = settings_.registry ? take_frame(payload) : *settings_.schema;
    return schema.decode(payload, arena);
  } catch (const FormatError& e) {
    return fail(Errc::kDecode, fmt::format("cannot decode {}: {}", settings_.name, e.what()));
  } catch (const RegistryError& e) {
    return retry_later(e);
  }
}

void SchemaCodec::find_output_schema() {
  const Registry& registry = *settings_.registry;
  try {
    if (settings_.schema) {
      output_id_ = registry.id_of_schema(settings_.subject, settings_.schema->registry_text(), settings_.auto_register);
      return;
    }
    const std::uint32_t id = registry.id_of_version(settings_.subject, settings_.version);
    settings_.schema = settings_.parse(registry.schema(id));
    output_id_ = id;
  } catch (const FormatError& e) {
    // The configuration chose this schema, so the record is not at fault.
    throw RegistryError(fmt::format("cannot use the schema of subject \"{}\": {}", settings_.subject, e.what()));
  }
}

Result<transform::FormatLabel> SchemaCodec::encode(const Value& value, std::string& out) {
  try {
    if (settings_.registry) {
      if (!output_id_) find_output_schema();
      out += '\0';
      for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(*output_id_ >> shift);
    }
    settings_.schema->encode(value, out);
    return transform::FormatLabel{settings_.format, output_id_.value_or(0)};
  } catch (const FormatError& e) {
    return fail(Errc::kDecode, fmt::format("cannot encode {}: {}", settings_.name, e.what()));
  } catch (const RegistryError& e) {
    return retry_later(e);
  }
}

}  // namespace sluice::format
