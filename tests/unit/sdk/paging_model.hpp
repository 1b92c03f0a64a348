// SPDX-License-Identifier: Apache-2.0
// An API that changes while a PagedSource reads it. tests/integration/python/paging_model.py is the same in Python.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <sluice/duration.hpp>
#include <sluice/paging/numbered.hpp>

namespace sluice::paging_model {

enum class CursorKind : std::uint8_t { kNumber, kTime, kOpaque, kNone };
enum class Paging : std::uint8_t { kToken, kCursor, kNumbered };
enum class TieOrder : std::uint8_t { kAscending, kDescending, kScattered };

inline ConnectorError http_error(int status) {
  return {"http.status", "status " + std::to_string(status), {.http_status = status}};
}

struct Row {
  std::int64_t id = 0;
  std::int64_t time = 0;
  std::int64_t children = 0;  // of each kind
  int version = 0;
  bool is_rejected = false;
  bool is_unwanted = false;

  [[nodiscard]] std::string payload() const { return std::to_string(id) + "v" + std::to_string(version); }
};

struct Api {
  using Place = std::pair<std::int64_t, std::int64_t>;

  CursorKind cursor = CursorKind::kNumber;
  Paging paging = Paging::kToken;
  bool newest_first = true;
  std::int64_t size = 3;
  std::optional<Duration> lookback = {};
  TieOrder ties = TieOrder::kAscending;  // of the ids that share a time
  bool is_inclusive = false;             // the query compares only the time
  bool has_page_numbers = false;         // as its tokens
  std::int64_t largest = 0;              // unless it is 0, pages have the requested limit, and one above this is too large
  std::map<std::int64_t, Row> rows = {};
  std::map<std::int64_t, Row> uncommitted = {};
  std::int64_t clock = 1;
  std::int64_t last_id = 0;
  int generation = 0;  // older tokens have expired
  int requests = 0;
  std::function<void()> on_request = [] {};
  std::function<void()> on_fetch = [] {};

  void insert(int count, std::int64_t children = 0, int tick = 1) {
    for (int i = 0; i < count; ++i) {
      clock += tick;
      ++last_id;
      rows[last_id] = {.id = last_id, .time = clock, .children = children};
    }
  }

  // Inserts a row that is not listed before commit.
  void begin(std::int64_t children = 0, int tick = 1) {
    insert(1, children, tick);
    uncommitted.insert(rows.extract(last_id));
  }

  void commit() { rows.merge(uncommitted); }

  // The payloads that `log` lacks.
  [[nodiscard]] std::set<std::string> missing(const std::vector<std::string>& log) const {
    std::set<std::string> expected;
    for (const auto& [id, row] : rows) {
      if (!row.is_rejected && !row.is_unwanted) expected.insert(row.payload());
      for (std::int64_t n = 0; n < row.children; ++n) {
        for (const char* kind : {"a", "b"}) expected.insert(std::to_string(id) + kind + std::to_string(n));
      }
    }
    for (const std::string& payload : log) expected.erase(payload);
    return expected;
  }

  Page fetch(const PageRequest& request) {
    on_fetch();
    take_limit(request.limit);
    if (has_page_numbers) {
      const std::int64_t number = request.page_token.empty() ? 1 : std::stoll(request.page_token);
      const std::vector<Row> all = listing(request);
      return {.items = items(all, (number - 1) * size), .next_token = number * size < std::ssize(all) ? std::to_string(number + 1) : ""};
    }
    if (paging == Paging::kNumbered) {
      return fetch_numbered(request.page_token, [&](std::int64_t number) { return items(listing(request), (number - 1) * size); });
    }
    std::vector<Row> listed = listing(request);
    if (!request.page_token.empty()) keep_beyond(listed, open_token(request.page_token));
    const bool has_more = paging == Paging::kToken && std::ssize(listed) > size;
    return {.items = items(listed, 0), .next_token = has_more ? token(place(listed[static_cast<std::size_t>(size - 1)])) : ""};
  }

  Page fetch_children(const ChildRequest& request) {
    take_limit(request.limit);
    count_request();
    const auto parent = rows.find(std::stoll(request.parent));
    if (parent == rows.end()) throw http_error(404);
    std::int64_t n = request.page_token.empty() ? 0 : open_token(request.page_token).second;
    Page page;
    for (; n < parent->second.children && std::ssize(page.items) < size; ++n) {
      page.items.push_back({.payload = request.parent + request.kind + std::to_string(n), .topic = request.kind});
    }
    if (n < parent->second.children) page.next_token = token({0, n});
    return page;
  }

 private:
  void take_limit(std::int64_t limit) {
    if (largest == 0) return;
    size = limit;
    if (size > largest) throw PageTooLarge("http.invalid_response", "the response is too long");
  }

  void count_request() {
    ++requests;
    on_request();
  }

  [[nodiscard]] std::string token(Place at) const {
    return std::to_string(generation) + " " + std::to_string(at.first) + " " + std::to_string(at.second);
  }

  [[nodiscard]] Place open_token(const std::string& text) const {
    int issued = 0;
    Place at;
    std::istringstream(text) >> issued >> at.first >> at.second;
    if (issued != generation) throw PageTokenExpired();
    return at;
  }

  [[nodiscard]] std::int64_t rank(std::int64_t id) const {
    if (ties == TieOrder::kScattered) return id * 7919 % 100'003;
    return ties == TieOrder::kAscending ? id : -id;
  }

  [[nodiscard]] Place place(const Row& row) const { return {cursor == CursorKind::kTime ? row.time : 0, rank(row.id)}; }

  void keep_beyond(std::vector<Row>& listed, Place at) const {
    std::erase_if(listed, [&](const Row& row) { return newest_first ? place(row) >= at : place(row) <= at; });
  }

  std::vector<Row> listing(const PageRequest& request) {
    count_request();
    std::vector<Row> listed;
    listed.reserve(rows.size());
    for (const auto& [id, row] : rows) listed.push_back(row);
    std::ranges::sort(listed, [&](const Row& a, const Row& b) { return newest_first ? place(b) < place(a) : place(a) < place(b); });
    const std::optional<Cursor>& bound = newest_first ? request.before : request.after;
    if (!bound || (newest_first && paging != Paging::kCursor)) return listed;
    Place at = cursor == CursorKind::kNumber ? Place{0, bound->value()} : Place{bound->value(), rank(std::stoll(bound->id()))};
    if (is_inclusive) at.second = newest_first ? INT64_MAX : INT64_MIN;
    if (newest_first && cursor == CursorKind::kOpaque && !rows.contains(at.second)) throw http_error(400);
    keep_beyond(listed, at);
    return listed;
  }

  [[nodiscard]] std::vector<Item> items(const std::vector<Row>& listed, std::int64_t first) const {
    std::vector<Item> page;
    for (std::int64_t i = first; i < std::min<std::int64_t>(first + size, std::ssize(listed)); ++i) {
      const Row& row = listed[static_cast<std::size_t>(i)];
      const std::string id = std::to_string(row.id);
      Item item{.key = id, .payload = row.payload(), .problem = row.is_rejected ? "bad" : "", .skip = row.is_unwanted};
      if (cursor == CursorKind::kNumber) item.cursor = Cursor::number(row.id);
      if (cursor == CursorKind::kTime) item.cursor = Cursor::timestamp(row.time, row.id);
      if (cursor == CursorKind::kOpaque) item.cursor = Cursor::opaque(id);
      if (row.children > 0) item.children = {{"a", id}, {"b", id}};
      page.push_back(std::move(item));
    }
    return page;
  }
};

}  // namespace sluice::paging_model
