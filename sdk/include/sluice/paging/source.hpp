// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/paging/bookmark.hpp>
#include <sluice/paging/page.hpp>
#include <sluice/source.hpp>

namespace sluice {

struct PagingOptions {
  std::uint32_t page_size = 500;
  Duration poll_interval{5'000};  // the wait after a request that found nothing new
  // The back end lists the newest item first, and every item has a cursor. Each pass reads from the top down to the stored watermark.
  bool newest_first = false;
  // How long after the cursor has passed it an item may still appear. Unset: one minute with newest_first, and otherwise no look-back.
  std::optional<Duration> cursor_lookback = {};
  // The page tokens are the source's own positions, which may recur. Cursors and the two options above are not used.
  // fetch is called again only once its page is stored. After a restart inside a page, the emitted items are dropped if the page still
  // starts with them. The same holds for a page without a next token, which is requested again.
  bool bookmarks = false;
  // Only with bookmarks. Unset means that empty pages make progress too, so any number may follow each other.
  std::optional<EmptyPageRule> empty_pages = {};
  // Only with bookmarks: they hold no page number, so pages may shrink after a PageTooLarge.
  bool bookmarks_fit_any_size = false;
};

// Base of a source that reads a table or an API page by page. It stores the position together with the records, emits a page again if the
// log did not acknowledge it, drops items that it has already emitted, and waits between requests once it has caught up. [worker]
//
// Items that share a timestamp, and items without a cursor, are recognised by their id, key and payload. Such an item is emitted again if
// its payload changes, so leave out fields that differ in every response.
class PagedSource : public Source {
 public:
  ~PagedSource() override;

  // Reads the stored position, then calls connect.
  void open(std::optional<std::string_view> state) final;
  void poll(const PollRequest& request, SourceWriter& writer) final;
  void on_result(std::uint64_t batch_id, BatchResult result) final;

 protected:
  PagedSource(Context& context, PagingOptions options);
  [[nodiscard]] Context& context() const { return context_; }

  // Makes one attempt of the connectivity check, which the SDK retries. By default it fetches a small page and discards it. An override
  // must also make a request that needs the credentials, for example by calling this function.
  virtual void connect();
  // The page size of the current request, which is below PagingOptions::page_size after a PageTooLarge.
  [[nodiscard]] std::uint32_t current_page_size() const;
  // Makes one request and changes nothing in the back end. The daemon retries after any error of outcome.hpp except FatalError and
  // ConfigError. A RecordError stops the source too, unless it has an HTTP status or is about invalid JSON; use Item::problem instead.
  [[nodiscard]] virtual Page fetch(const PageRequest& request) = 0;
  // Returns one page of an item's Item::children. An error with the HTTP status 404 or 410 means that the parent was deleted, and the
  // source continues without these children. A child needs no cursor, and cannot have children.
  [[nodiscard]] virtual Page fetch_children(const ChildRequest& request);
  // The earliest time of the next request, on Context::monotonic_ns. If that is after `deadline_ns`, it may instead throw the error that
  // causes the wait.
  [[nodiscard]] virtual std::uint64_t next_request_ns(std::uint64_t /*deadline_ns*/) { return 0; }
  // In connect and fetch: the next page is requested after `wait` at the earliest.
  void delay_next_request(Duration wait);

  // Only with PagingOptions::bookmarks, in connect and fetch: the position of the next request.
  [[nodiscard]] Bookmark bookmark() const;
  void set_bookmark(const Bookmark& position);
  // The back end has refused the bookmark. Polls report `failure` for one poll interval, and then continue at `token`.
  void restart_at(std::string token, const Outcome& failure);
  // Override it if different tokens can lead to the same request.
  [[nodiscard]] virtual std::uint64_t request_digest(std::string_view token) const { return extend_digest(0, token); }
  // Whether that request was made since the source last caught up or restarted, so that it would close a cycle.
  [[nodiscard]] bool was_requested(std::uint64_t digest) const;
  // Whether the last page that had items had these payloads.
  [[nodiscard]] bool repeats_previous_page(const ItemRun& page) const;
  // Override both to keep the state format of an existing source, which must have no children. Nothing means the SDK's format.
  [[nodiscard]] virtual std::optional<Bookmark> bookmark_of(std::string_view /*state*/) const { return std::nullopt; }
  [[nodiscard]] virtual std::optional<std::string> state_of(const Bookmark& /*position*/) const { return std::nullopt; }

 private:
  class Reader;

  Context& context_;
  std::unique_ptr<Reader> reader_;
};

}  // namespace sluice
