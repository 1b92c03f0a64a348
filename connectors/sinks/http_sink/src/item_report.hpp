// SPDX-License-Identifier: Apache-2.0
// What the answer of a bulk endpoint says about each record. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "http_sink_config.hpp"

namespace sluice::http_sink {

struct Item {
  bool failed = false;
  int status = 0;     // 0 = it has none
  std::string error;  // what the item says, cut; for people
};

// The answer does not have the configured form: nothing is known about any record.
struct UnreadableReport : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// One Item per record. Throws UnreadableReport.
[[nodiscard]] std::vector<Item> read_items(const ItemsConfig& config, std::string_view body, std::size_t records);
// The same for a response that lists only the failed records, by their `lines` in the request.
[[nodiscard]] std::vector<Item> read_failed_items(const ItemsConfig& config, std::string_view body, std::span<const std::string> lines);

// The failure that the body of a 2xx response reports, if any. A body without the field is a failure.
[[nodiscard]] std::optional<Outcome> reported_failure(const ResponseConfig& config, const HttpResult& response);

[[nodiscard]] bool is_json_pointer(std::string_view text);

}  // namespace sluice::http_sink
