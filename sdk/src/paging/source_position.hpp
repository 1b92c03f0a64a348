// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lookback_window.hpp"
#include "position.hpp"

namespace sluice::detail {

// An unfinished pass over a newest-first listing.
struct FeedPass {
  PagePosition top = {};     // the watermark once the pass has reached the old one
  PagePosition oldest = {};  // the items from `top` down to here are emitted
  // The request for the current page.
  std::optional<Cursor> before = {};
  std::string page_token = {};
  bool skips = false;  // the pass is back above `oldest`, and emits nothing until it finds that again

  friend bool operator==(const FeedPass&, const FeedPass&) = default;
};

// The stored state of a PagedSource.
struct SourcePosition {
  PagePosition mark = {};  // the watermark, in a newest-first listing
  std::optional<FeedPass> pass = {};
  std::vector<Children> children = {};  // the unfinished listings of the last emitted item
  PagePosition child_page = {};         // within the first of them
  LookbackWindow window = {};

  // The text of `mark` if there is nothing else, which earlier releases read too. Otherwise "parts:" and "<name>=<length>:<text>;" for
  // each part.
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<SourcePosition> decode(std::string_view state);

  friend bool operator==(const SourcePosition&, const SourcePosition&) = default;
};

}  // namespace sluice::detail
