// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/seek_target.hpp"

#include <limits>

#include <fmt/format.h>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::http {

namespace json = boost::json;

Result<pipeline::SeekTarget> seek_target(const json::object& body) {
  SLUICE_TRY(const auto to, string_field(body, "to"));
  SLUICE_TRY(const auto offset, number_field(body, "offset", 0, std::numeric_limits<std::int64_t>::max()));
  SLUICE_TRY(const auto time, string_field(body, "time"));
  SLUICE_TRY(const auto topic, string_field(body, "topic"));
  SLUICE_TRY(const auto partition, number_field(body, "partition", 0, std::numeric_limits<std::uint32_t>::max()));
  if ((to ? 1 : 0) + (offset ? 1 : 0) + (time ? 1 : 0) != 1 || (to && *to != "earliest" && *to != "latest"))
    return fail(Errc::kBadRequest, "exactly one of 'to' (earliest or latest), 'offset' and 'time' is required");
  pipeline::SeekTarget target{.to = config::StartEarliest{}};
  if (to && *to == "latest") target.to = config::StartLatest{};
  if (offset) target.to = Offset(*offset);
  if (time) {
    const auto at = parse_rfc3339(*time);
    if (!at) return fail(Errc::kBadRequest, fmt::format("'time' must be an RFC 3339 time: {}", at.error().message()));
    target.to = *at;
  }
  if (topic) {
    SLUICE_TRY(target.topic, client::parse_topic_name(*topic));
  }
  if (partition) target.partition = PartitionIndex(static_cast<std::uint32_t>(*partition));
  return target;
}

}  // namespace sluice::http
