// SPDX-License-Identifier: Apache-2.0
// The stored URL is masked in user:password@, in query values of at least eight characters, and in path segments of at least 16 characters,
// or eight including a digit.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::http_source {

// The source's state: which request comes next, and which of its records are already in the log. A page token has the same form,
// without `emitted` and `digest`.
struct Position {
  std::uint64_t query = 0;    // digest of the settings that give the other members their meaning
  std::string page{};         // the page's URL, number, or token if that goes into the body; empty for the first page
  std::string cursor{};       // the value sent with the first page
  std::string last_cursor{};  // the value in the last record of the preceding pages
  std::string etag{};         // not used, but earlier releases need the member
  std::uint64_t emitted = 0;  // records at the start of the page
  std::uint64_t digest = 0;   // of those records, to detect that the page has changed
  // Set only in a stored position that outlives an edit of the URL.
  std::uint64_t query_without_url = 0;

  // `url` is the configured URL. The state holds placeholders for those of its parts that may be credentials.
  [[nodiscard]] std::string encode(std::string_view url = {}) const;
  // Throws FatalError.
  [[nodiscard]] static Position decode(std::string_view state, std::string_view url = {});
  friend bool operator==(const Position&, const Position&) = default;
};

}  // namespace sluice::http_source
