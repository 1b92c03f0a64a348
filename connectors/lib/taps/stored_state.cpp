// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/stored_state.hpp"

#include <fmt/format.h>
#include <sluice/base64.hpp>
#include <sluice/gzip.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/taps/protocol.hpp"

namespace sluice::taps {
namespace {

constexpr std::size_t kPlainStateBytesMax = 900'000;  // also fits a Kafka message of the default size
constexpr std::size_t kPackedStateBytesMax = 1U << 20U;
constexpr std::size_t kUnpackedStateBytesMax = 1U << 30U;

}  // namespace

// A smaller state stays plain, because the log stores only its changes.
std::string pack_state(std::string json) {
  if (json.size() <= kPlainStateBytesMax) return json;
  for (const int level : {1, 9}) {
    std::string packed;
    JsonWriter(packed).begin_object().key("gzip").string(base64_encode(gzip_compress(json, level))).end_object();
    if (packed.size() <= kPackedStateBytesMax) return packed;
  }
  if (json.size() <= kPackedStateBytesMax) return json;
  throw FatalError("source.state_too_large",
                   fmt::format("the program's state of {} bytes is above 1 MiB even when compressed", json.size()),
                   {.hint = "divide the streams among several connectors with `select`"});
}

JsonValue unpack_state(std::string_view stored, JsonDocument& document) {
  try {
    const JsonValue root = document.parse(stored);
    if (!root["gzip"].exists()) return root;
    return document.parse(gzip_decompress(base64_decode(root["gzip"].text()).value_or(""), kUnpackedStateBytesMax));
  } catch (const RecordError&) {
    throw_foreign_state();
  } catch (const GzipError&) {
    throw_foreign_state();
  }
}

}  // namespace sluice::taps
