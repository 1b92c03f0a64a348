// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/formats/framing.hpp"

#include <fmt/format.h>

#include "codec/binary/wire.hpp"

namespace sluice::format {
namespace {

constexpr std::int64_t kFrameIdBytes = 4;
constexpr std::int64_t kFrameGuidBytes = 16;

std::optional<SchemaId> take_schema_id(std::string_view& input) {
  if (input.empty() || (input.front() != 0 && input.front() != 1)) return std::nullopt;
  const bool is_guid = input.front() == 1;
  const std::int64_t size = is_guid ? kFrameGuidBytes : kFrameIdBytes;
  if (std::ssize(input) <= size) return std::nullopt;
  const std::string_view bytes = take_bytes(input, size + 1).substr(1);
  SchemaId id;
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    const auto byte = static_cast<unsigned char>(bytes[i]);
    if (is_guid) {
      id.guid += fmt::format("{}{:02x}", i == 4 || i == 6 || i == 8 || i == 10 ? "-" : "", byte);
    } else {
      id.number = id.number << 8U | byte;
    }
  }
  return id;
}

// Incomplete indexes would take bytes from the payload.
bool is_index_list(std::string_view input) {
  if (input.empty()) return false;
  std::int64_t left = take_zigzag(input);
  for (; left > 0 && !input.empty(); --left) (void)take_zigzag(input);
  return left == 0 && input.empty();
}

class UnprefixedBytesSchema final : public Schema {
 public:
  explicit UnprefixedBytesSchema(std::unique_ptr<Schema> avro) : avro_(std::move(avro)) {}

  Value decode(std::string_view payload, Arena& arena) override {
    std::string datum;
    append_zigzag(std::ssize(payload), datum);
    return avro_->decode(arena.copy(datum.append(payload)), arena);
  }
  void encode(const Value& value, std::string& out) override {
    std::string datum;
    avro_->encode(value, datum);
    std::string_view bytes = datum;
    (void)take_zigzag(bytes);
    out += bytes;
  }
  [[nodiscard]] std::string registry_text() const override { return avro_->registry_text(); }

 private:
  std::unique_ptr<Schema> avro_;
};

}  // namespace

Frame read_frame(std::string_view header, std::string_view payload, bool has_indexes, Arena& arena) {
  if (header.empty()) {
    std::optional<SchemaId> id = take_schema_id(payload);
    if (id) return {std::move(*id), payload};
    throw FormatError(
        "the payload does not start with a zero byte and a schema id; for unframed payloads, use `schema` instead of `registry`");
  }
  std::optional<SchemaId> id = take_schema_id(header);
  if (!id || (has_indexes ? !is_index_list(header) : !header.empty())) throw FormatError("the schema id header is invalid for this format");
  return {std::move(*id), has_indexes ? arena.copy(std::string(header).append(payload)) : payload};
}

void append_frame(std::uint32_t id, std::string& out) {
  out += '\0';
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(id >> shift);
}

std::unique_ptr<Schema> with_confluent_bytes(std::unique_ptr<Schema> avro) {
  Arena arena;
  Value type = from_json(avro->registry_text(), arena);
  while (type.is(Kind::kObject)) type = member(type, "type");
  if (type.text() != "bytes") return avro;
  return std::make_unique<UnprefixedBytesSchema>(std::move(avro));
}

}  // namespace sluice::format
