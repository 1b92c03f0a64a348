// SPDX-License-Identifier: Apache-2.0
// Builds the request for a position, and finds the position of the next page. No I/O.
//
// With a cursor, the source advances the filter instead of the page number, unless a whole page has one value. Without paging, it does not
// wait while the cursor moves. With numbered pages or a token in the body, a change of paging.type or paging.parameter starts over. In the
// body, page numbers and offsets are JSON numbers by default, and tokens and cursors are strings.
//
// When the same page is requested twice in a row, the emitted records are skipped if the page still starts with them. The request has the
// page's ETag in If-None-Match, except with POST or link paging.
#pragma once

#include <cstdint>
#include <string>

#include <sluice/paging/bookmark.hpp>

#include "page.hpp"
#include "position.hpp"
#include "settings.hpp"

namespace sluice::http_source {

struct Request {
  std::string url;
  std::string body;

  [[nodiscard]] std::uint64_t digest() const { return extend_digest(extend_digest(0, url), body); }
};

[[nodiscard]] Position first_position(const Settings& settings);
[[nodiscard]] std::string token_at(const Settings& settings, Position position);
// Moves `position` from first_position() to `stored`. Returns false if changed settings allow at most the cursor to be kept.
[[nodiscard]] bool resume_position(const Settings& settings, Position stored, Position& position);
// Throws ConnectorError if the position's URL leads to another server.
[[nodiscard]] Request request_at(const Settings& settings, const Position& position);
// The value for Position::page after `page`, which was read at `position`. Empty after the last page.
[[nodiscard]] std::string page_after(const Settings& settings, const Position& position, const Response& page);

}  // namespace sluice::http_source
