// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/registry/schemas/schemas.hpp"

#include <algorithm>

#include "runtime/modules/registry/schemas/kinds.hpp"
#include "runtime/modules/registry/schemas/proof.hpp"

namespace sluice::registry::schemas {

void sort_json_keys(const Value& value) {
  std::ranges::sort(value.fields(), {}, &transform::Field::name);
  for (const transform::Field& field : value.fields()) sort_json_keys(field.value);
  for (const Value& item : value.items()) sort_json_keys(item);
}

std::string abridged(std::string message) {
  constexpr std::size_t kBytesMax = 1000;
  if (message.size() <= kBytesMax) return message;
  // The start says where, and the end says what. Both cuts are between characters.
  const auto boundary = [&](std::size_t at) {
    while (at > 0 && (static_cast<unsigned char>(message[at]) & 0xC0) == 0x80) --at;
    return at;
  };
  return message.substr(0, boundary(kBytesMax / 2)) + " ... " + message.substr(boundary(message.size() - kBytesMax / 2));
}

Result<std::shared_ptr<const Schema>> parse(Type type, const std::string& text, const std::vector<Dependency>& dependencies, bool normalize,
                                            Origin origin) {
  std::size_t bytes = text.size();
  for (const Dependency& dependency : dependencies) bytes += dependency.text.size();
  if (bytes > format::kSchemaBytesMax) return fail(Errc::kLimit, "the schema and its references are larger than the limit of 16 MiB");
  const Source source{.text = text, .dependencies = dependencies, .normalize = normalize, .origin = origin};
  try {
    if (type == Type::avro) return parse_avro(source);
    return type == Type::protobuf ? parse_protobuf(source) : parse_json_schema(source);
  } catch (const FormatError& e) {
    return fail(Errc::kInvalidArgument, abridged(e.what()));
  }
}

}  // namespace sluice::registry::schemas
