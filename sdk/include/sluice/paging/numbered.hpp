// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include <sluice/paging/page.hpp>

namespace sluice {

// Returns the items of the page with this number, and none after the last page. An error with the HTTP status 404 also means that.
using NumberedPageReader = std::function<std::vector<Item>(std::int64_t number)>;

// Implements fetch or fetch_children for a back end with numbered pages, the first of which has the number `first`.
//
// A deletion moves later items to an earlier page. To find them, each call reads its page, the previous page, and its page again.
// Items are recognised by their cursor or, without one, by their key and payload.
[[nodiscard]] Page fetch_numbered(std::string_view page_token, const NumberedPageReader& read, std::int64_t first = 1);

}  // namespace sluice
