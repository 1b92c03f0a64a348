// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/cdc/large_event.hpp"

#include <fmt/format.h>
#include <sluice/utf8.hpp>

#include <sluice/change/table_info.hpp>

namespace sluice::cdc {
namespace {

constexpr std::uint64_t kDefaultRecordBytesMax = 8U << 20U;
constexpr std::size_t kPartBytesMax = 1U << 20U;
constexpr std::size_t kSplitEventBytesMax = 512U << 20U;
constexpr std::size_t kHeaderOverheadBytes = 48;  // generous enough to cover the part header too

std::size_t header_bytes(const Headers& headers) {
  std::size_t bytes = 0;
  for (const auto& [name, value] : headers) bytes += name.size() + value.size() + kHeaderOverheadBytes;
  return bytes;
}

std::size_t overhead_bytes(const Event& event) {
  return (event.key ? event.key->size() : 0) + header_bytes(event.destination->headers) + header_bytes(event.headers);
}

std::uint64_t record_limit(std::uint64_t configured) {
  return configured == 0 ? kDefaultRecordBytesMax : configured;
}

}  // namespace

std::int64_t spare_bytes(const Event& event, std::uint64_t record_bytes_max) {
  return static_cast<std::int64_t>(record_limit(record_bytes_max)) -
         static_cast<std::int64_t>(overhead_bytes(event) + event.payload_bytes());
}

std::string row_name(const Event& event) {
  return event.key && is_utf8(*event.key) ? "the row " + *event.key : "a row";
}

std::optional<Refusal> fit_event(Event&& event, std::uint64_t record_bytes_max, const CaptureSettings& settings,
                                 const std::function<void(Event&&)>& push) {
  const std::uint64_t limit = record_limit(record_bytes_max);
  const std::size_t overhead = overhead_bytes(event);
  if (overhead + event.payload_bytes() <= limit) {
    push(std::move(event));
    return std::nullopt;
  }
  std::string& payload = *event.payload;
  if (event.prefix) payload.insert(0, *event.prefix);
  const bool splittable = overhead < limit && payload.size() <= kSplitEventBytesMax;
  if (settings.large_events != LargeEvents::kSplit || !splittable) {
    const std::string_view remedy = settings.is_debezium() ? "Raise `max_record_bytes`" : R"(Set `large_events = "split"`)";
    return Refusal{fmt::format("{} makes an event of {} bytes, above the limit of {}", row_name(event), overhead + payload.size(),
                               payload.size() > kSplitEventBytesMax ? kSplitEventBytesMax : limit),
                   splittable ? fmt::format("{}, or add the large column to `exclude_columns`.", remedy)
                              : "Add the large column to `exclude_columns`."};
  }
  const std::size_t size = std::min<std::size_t>(limit - overhead, kPartBytesMax);
  for (Part part{.count = static_cast<std::int64_t>((payload.size() + size - 1) / size)}; part.index < part.count; ++part.index) {
    Event slice{.destination = event.destination,
                .key = event.key,
                .payload = payload.substr(static_cast<std::size_t>(part.index) * size, size),
                .timestamp_us = event.timestamp_us,
                .headers = event.headers,
                .format = Format::kRaw};
    slice.headers.emplace_back(kPartHeader, part.encode());
    push(std::move(slice));
  }
  return std::nullopt;
}

}  // namespace sluice::cdc
