// SPDX-License-Identifier: Apache-2.0
// Converts between payload bytes and values.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "codec/value/value.hpp"
#include "core/entry/record.hpp"
#include "runtime/transform/options.hpp"

namespace sluice::transform {

struct FormatLabel {
  std::uint16_t format = 0;  // SLUICE_FORMAT_*
  std::uint32_t schema_id = 0;
};

// Where an encoded key or payload goes.
struct Destination {
  std::string_view topic{};
  HeadersView headers{};
};

// One thread uses a codec at a time. An error of kind kRetry (a registry is down) is not the record's fault; any other fails the record.
// A codec never sees a tombstone, and it may see the same record again.
class Codec {
 public:
  virtual ~Codec() = default;
  // The value may point into the payload, the arena or the codec, and nests at most kDepthMax deep. An empty result filters the record out.
  [[nodiscard]] virtual Result<std::optional<Value>> decode(const RecordView& record, Arena& arena) = 0;
  // Writes the payload into `out`, which is empty.
  [[nodiscard]] virtual Result<FormatLabel> encode(const Value& value, std::string& out) = 0;
  // The chain calls this one. A codec overrides it if the destination chooses the schema.
  [[nodiscard]] virtual Result<FormatLabel> encode_for(const Destination& /*to*/, const Value& value, std::string& out) {
    return encode(value, out);
  }
  // Called before the first record if the codec converts keys. decode() then finds the key in `record.payload`.
  virtual void use_for_keys() {}
  // Called before each batch. All of its records have been read by then.
  virtual void start_batch() {}
  // The header that may hold a schema id, or empty.
  [[nodiscard]] virtual std::string_view schema_header() const { return {}; }
  // The columns of the payload that was decoded last, or empty. The text lives as long as the codec.
  [[nodiscard]] virtual std::string_view column_types() { return {}; }
  // Like column_types(), for a codec that was not told whether to describe its payloads.
  [[nodiscard]] virtual std::string_view default_column_types() { return {}; }
  // True if a payload that decodes to null is a tombstone.
  [[nodiscard]] virtual bool null_is_tombstone() const { return false; }
  // Makes calls that wait for a server, now or later, fail with a kRetry error. [any thread]
  virtual void cancel() {}
};

enum class Direction : std::uint8_t { kDecode, kEncode };

// Makes the codec for a format other than json, text and raw, without network access. Declares its keys in `options`; the
// caller calls finish(). Null without an error means that the type is unknown.
using CodecFactory = std::function<std::unique_ptr<Codec>(std::string_view type, Options& options, Direction direction)>;
inline constexpr auto kFactoryFormats =
    std::to_array<std::string_view>({"csv", "avro", "protobuf", "flatbuffers", "json_schema", "connect_json"});

// json, text, raw or auto; null for any other type.
[[nodiscard]] std::unique_ptr<Codec> make_builtin_codec(std::string_view type);

}  // namespace sluice::transform
