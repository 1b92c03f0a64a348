// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <sluice/binding.hpp>
#include <sluice/http/api.hpp>
#include <sluice/retry_call.hpp>
#include <sluice/settings/output_format.hpp>

namespace sluice::http_sink {

enum class Mode : std::uint8_t {
  kIndividual,  // one record, one request: its payload, with an Idempotency-Key
  kNdjson,      // records as lines of JSON objects
  kJsonArray,   // records as one JSON array
  kText,        // payloads as lines of plain text
};
enum class Method : std::uint8_t { kPost, kPut, kPatch };
// The request that open makes before the first record.
enum class Probe : std::uint8_t { kHead, kOptions, kGet, kNone };

constexpr auto enum_names(Mode) {
  return std::to_array<EnumName<Mode>>(
      {{"individual", Mode::kIndividual}, {"ndjson", Mode::kNdjson}, {"json_array", Mode::kJsonArray}, {"text", Mode::kText}});
}
constexpr auto enum_names(Method) {
  return std::to_array<EnumName<Method>>({{"POST", Method::kPost}, {"PUT", Method::kPut}, {"PATCH", Method::kPatch}});
}
constexpr auto enum_names(Probe) {
  return std::to_array<EnumName<Probe>>(
      {{"HEAD", Probe::kHead}, {"OPTIONS", Probe::kOptions}, {"GET", Probe::kGet}, {"none", Probe::kNone}});
}

// Where an answer of class 2xx says what became of each record: dotted paths or JSON pointers.
struct ItemsConfig {
  std::string list;    // from the root to a list with one item per record, in order; empty = the root is the list
  std::string status;  // from an item to its HTTP status; empty = not used
  std::string error;   // from an item to something that is there only if it failed; empty = not used
  std::string record;  // from an item to the line of its record; if set, the list has only the failed records

  static void bind(Binding<ItemsConfig>& b);
  [[nodiscard]] bool is_used() const { return !status.empty() || !error.empty(); }
};

// How the body of a 2xx response reports the result of the whole request.
struct ResponseConfig {
  std::string field;
  std::vector<std::string> success;
  std::vector<std::string> reject;

  static void bind(Binding<ResponseConfig>& b);
  [[nodiscard]] bool is_used() const { return !field.empty(); }
};

struct HttpSinkConfig : HttpApiSettings {
  Method method = Method::kPost;
  Mode mode = Mode::kIndividual;
  std::string body_prefix;
  std::string body_suffix;
  bool payload_only = false;
  bool nested_payload = false;
  bool record_envelope = false;
  Compression compression = Compression::kNone;
  bool idempotent = false;
  std::uint32_t max_in_flight = 1;
  std::uint32_t max_records = 0;
  Size max_bytes;
  std::vector<std::int64_t> retry_statuses;
  std::vector<std::int64_t> reject_statuses;
  std::uint32_t conflict_retries = 0;
  Probe probe = Probe::kHead;
  ItemsConfig items;
  ResponseConfig response;

  [[nodiscard]] bool reads_responses() const { return items.is_used() || response.is_used(); }
  static void bind(Binding<HttpSinkConfig>& b);
  void validate() const;
};

}  // namespace sluice::http_sink
