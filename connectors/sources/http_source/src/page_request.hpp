// SPDX-License-Identifier: Apache-2.0
// Builds the request for a position, and finds the position of the next page. No I/O.
#pragma once

#include <cstdint>
#include <string>

#include "page.hpp"
#include "position.hpp"
#include "settings.hpp"

namespace sluice::http_source {

struct PageRequest {
  std::string url;
  std::string body;

  [[nodiscard]] std::uint64_t digest() const { return extend_digest(extend_digest(0, url), body); }
};

// The value for Position::query.
[[nodiscard]] std::uint64_t query_digest(const Settings& settings);
// Throws ConnectorError if the position's URL leads to another server.
[[nodiscard]] PageRequest request_at(const Settings& settings, const Position& position);
// The value for Position::page after `page`, which was read at `position`. Empty after the last page.
[[nodiscard]] std::string page_after(const Settings& settings, const Position& position, const Page& page);

}  // namespace sluice::http_source
