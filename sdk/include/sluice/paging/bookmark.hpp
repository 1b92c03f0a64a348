// SPDX-License-Identifier: Apache-2.0
// For a PagedSource with PagingOptions::bookmarks, whose page tokens are its own positions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/paging/page.hpp>

namespace sluice {

struct Bookmark {
  std::string token = {};             // of the next request
  std::vector<ItemRun> repeats = {};  // as in Page
};

// Limits a run of empty pages that are not caught up. The texts must be literals.
struct EmptyPageRule {
  std::uint32_t without_wait = 100;  // further pages are requested at the poll interval
  bool is_feed = false;              // there may be no last page, so a one-off job ends after 100 pages instead of failing after 1,000
  // The condition that reports the failure.
  const char* code = "paging.stuck";
  const char* noun = "items";
  const char* hint = "if the back end is a feed without a last page, make fetch set Page::caught_up";
};

// Named numbers as a token, such as an offset for each shard.
using Offsets = std::map<std::string, std::int64_t>;
// A JSON object. The names must be UTF-8.
[[nodiscard]] std::string offsets_to_token(const Offsets& offsets);
// An empty token has no offsets. Throws FatalError if the token is corrupt.
[[nodiscard]] Offsets offsets_from_token(std::string_view token);

// Extends a hash by one text. The result may be stored, because the function never changes.
[[nodiscard]] std::uint64_t extend_digest(std::uint64_t digest, std::string_view text);

}  // namespace sluice
