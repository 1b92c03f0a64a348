// SPDX-License-Identifier: Apache-2.0
// The request and the response of PagedSource::fetch.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <sluice/outcome.hpp>
#include <sluice/paging/cursor.hpp>
#include <sluice/record.hpp>

namespace sluice {

struct PageRequest {
  // Return the items after this cursor, oldest first; none means from the beginning. Earlier items may be included, and are dropped.
  // For a timestamp, ask for `time >= value()` or `(time, id) > (value(), id())`. `time > value()` loses items that share a time.
  // With PagingOptions::newest_first it is the watermark, and sending it is optional.
  std::optional<Cursor> after = {};
  // The previous page's next_token, or empty. `after` and `before` stay the same while tokens are followed.
  std::string page_token = {};
  // The page size to ask for. A shorter or longer page is fine.
  std::uint32_t limit = 0;
  // Only with PagingOptions::newest_first: return the items older than this cursor; none means from the newest. A back end with tokens may
  // ignore it. For a timestamp, ask for `time <= value()` or `(time, id) < (value(), id())`.
  std::optional<Cursor> before = {};
};

// One kind of child resource of an item, such as {"comments", issue_id}. Both texts are stored, and come back in a ChildRequest.
struct Children {
  std::string kind = {};
  std::string parent = {};  // an id or a path

  friend bool operator==(const Children&, const Children&) = default;
};

struct ChildRequest {
  std::string kind = {};
  std::string parent = {};
  std::string page_token = {};  // the previous page's next_token, or empty
  std::uint32_t limit = 0;
};

struct Item {
  // None if the back end offers only page tokens.
  std::optional<Cursor> cursor = {};
  std::optional<std::string> key = {};
  std::string payload = {};
  Format format = Format::kRaw;
  std::int64_t event_time_us = 0;  // since the Unix epoch; 0 = unknown
  std::vector<std::pair<std::string, std::string>> headers = {};
  bool tombstone = false;  // the key was deleted; the record has no payload
  // If not empty, the reason why the item cannot become a record. It becomes a dead letter with its key and payload.
  std::string problem = {};
  std::string topic = {};  // as SourceRecord::topic
  // PagedSource::fetch_children reads these after this item is emitted, and before the next one is.
  std::vector<Children> children = {};
  // The item is unwanted: the cursor moves past it without a record or a warning. Its children are still read. Do not leave such items
  // out of the page, because a page without items does not move the cursor.
  bool skip = false;
};

// Identifies a sequence of items, in constant space.
struct ItemRun {
  std::uint64_t count = 0;
  std::uint64_t payloads = 0;  // a digest
  std::uint64_t keys = 0;      // a digest; 0 matches any keys

  [[nodiscard]] static ItemRun of(std::span<const Item> items);
  void add(const Item& item);
};

struct Page {
  std::vector<Item> items = {};
  // The token, URL or number of the next page. Empty on the last page, and for a back end without tokens.
  std::string next_token = {};
  // Wait for the poll interval before the next request. Set it for a back end that returns a token even when it has no more items.
  // In a newest-first listing or a listing of children, it marks the last page.
  bool caught_up = false;
  // Only with PagingOptions::bookmarks: emitted items that the page at `next_token` may start with. The first run that matches is dropped.
  std::vector<ItemRun> repeats = {};
};

// Thrown by fetch or fetch_children when the back end no longer accepts the page token. The source resumes at its cursor. If the items have
// no cursors or are children, it starts again at the first page and shows a warning.
class PageTokenExpired : public ConnectorError {
 public:
  PageTokenExpired() : ConnectorError("paging.token_expired", "the back end no longer accepts the page token") {}
};

// Thrown by fetch, as HttpApi does, when a response exceeds a limit. The source asks for half as many items, and returns to its page size
// later. It reports the error instead if it must store page tokens: for items without cursors, and in a newest-first listing with tokens.
class PageTooLarge : public ConnectorError {
 public:
  using ConnectorError::ConnectorError;
};

}  // namespace sluice
