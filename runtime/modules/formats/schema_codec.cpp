// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/schema_codec.hpp"

#include <fmt/format.h>
#include <sluice/abi/record.h>

#include "runtime/modules/formats/framing.hpp"

namespace sluice::format {
namespace {

constexpr std::size_t kSubjectsMax = 10'000;

std::unexpected<Error> retry_later(const RegistryError& error) {
  return fail(Errc::kTimeout, fmt::format("schema registry: {}", error.what()));
}

// A serializer appends its header, so an earlier one describes the record's previous form.
std::string_view last_header_value(const HeadersView& headers, std::string_view name) {
  std::string_view value;
  for (const HeaderView header : headers) {
    if (header.name == name) value = as_text(header.value);
  }
  return value;
}

}  // namespace

std::string_view SchemaCodec::schema_header() const {
  if (!settings_.registry) return {};
  return for_keys_ ? "__key_schema_id" : "__value_schema_id";
}

const transform::RowSchema* SchemaCodec::row_schema() {
  auto* const reader = dynamic_cast<transform::RowSchemaReader*>(decoded_with_);
  return reader != nullptr ? reader->row_schema() : nullptr;
}

Schema& SchemaCodec::schema_of(const SchemaId& id) {
  auto found = by_id_.find(id);
  if (found == by_id_.end()) {
    Fetched fetched;
    try {
      fetched.schema = settings_.parse(settings_.registry->schema(id));
    } catch (const RegistryMiss& e) {
      throw FormatError(fmt::format("schema {}: {}", id.text(), e.what()));
    } catch (const FormatError& e) {
      fetched.problem = fmt::format("schema {}: {}", id.text(), e.what());
    }
    found = by_id_.emplace(id, std::move(fetched)).first;
  }
  if (!found->second.schema) throw FormatError(found->second.problem);
  return *found->second.schema;
}

Result<std::optional<Value>> SchemaCodec::decode(const RecordView& record, Arena& arena) {
  try {
    const std::string_view payload = as_text(*record.payload);
    decoded_with_ = settings_.schema.get();
    if (!settings_.registry) return decoded_with_->decode(payload, arena);
    const bool has_indexes = settings_.format == SLUICE_FORMAT_PROTOBUF;
    const Frame frame = read_frame(last_header_value(record.headers, schema_header()), payload, has_indexes, arena);
    decoded_with_ = &schema_of(frame.id);
    return decoded_with_->decode(frame.body, arena);
  } catch (const FormatError& e) {
    return fail(Errc::kDecode, fmt::format("cannot decode {}: {}", settings_.name, e.what()));
  } catch (const RegistryError& e) {
    return retry_later(e);
  }
}

SchemaCodec::Target SchemaCodec::find_target(const std::string& subject) {
  Registry& registry = *settings_.registry;
  try {
    if (settings_.schema)
      return {registry.id_of_schema(subject, settings_.schema->registry_text(), settings_.auto_register), settings_.schema.get()};
    const std::uint32_t id = registry.id_of_version(subject, settings_.version);
    return {id, &schema_of({.number = id})};
  } catch (const FormatError& e) {
    const std::string message = fmt::format("cannot use the schema of subject \"{}\": {}", subject, e.what());
    // The record is at fault only if it chose the subject.
    if (settings_.subject.reads_headers()) throw FormatError(message);
    throw RegistryError(message);
  }
}

SchemaCodec::Target SchemaCodec::target_for(const transform::Destination& to) {
  if (!settings_.registry) return {.schema = settings_.schema.get()};
  if (settings_.subject.empty()) settings_.subject = SubjectTemplate(for_keys_ ? "{topic}-key" : "{topic}-value", {});
  const std::string subject = settings_.subject.render(to);
  if (const auto found = by_subject_.find(subject); found != by_subject_.end()) return found->second;
  if (by_subject_.size() >= kSubjectsMax) throw FormatError("the connector has reached the limit of 10,000 subjects");
  return by_subject_.emplace(subject, find_target(subject)).first->second;
}

Result<transform::FormatLabel> SchemaCodec::encode_for(const transform::Destination& to, const Value& value, std::string& out) {
  try {
    const Target target = target_for(to);
    if (settings_.registry) append_frame(target.id, out);
    target.schema->encode(value, out);
    return transform::FormatLabel{settings_.format, target.id};
  } catch (const FormatError& e) {
    return fail(Errc::kDecode, fmt::format("cannot encode {}: {}", settings_.name, e.what()));
  } catch (const RegistryError& e) {
    return retry_later(e);
  }
}

}  // namespace sluice::format
