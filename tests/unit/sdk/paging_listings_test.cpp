// SPDX-License-Identifier: Apache-2.0
// Links, numbered pages, newest-first listings and children. tests/integration/python/paging_test.py has the same cases.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <iostream>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include <sluice/paging/link.hpp>

#include "paging_reading.hpp"
#include "sdk/src/paging/source_position.hpp"

namespace sluice::paging_model {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

TEST(PagingLinks, StayAtTheirOrigin) {
  const std::string url = "http://localhost/v1/items";
  EXPECT_EQ(next_link(R"(</a>; rel="prev", <?page=2>; rel="next")", url), url + "?page=2");
  EXPECT_EQ(next_link("", url), "");
  EXPECT_EQ(page_url(url, ""), url);
  EXPECT_EQ(page_url(url, url + "?page=2"), url + "?page=2");
  EXPECT_THROW((void)next_link("<http://localhost:81/>; rel=next", url), ConnectorError);
  EXPECT_THROW((void)page_url(url, "http://127.0.0.1/"), ConnectorError);
}

TEST(NumberedPages, AnIgnoredNumberIsAnErrorAndAMissingPageIsTheEnd) {
  for (const bool is_ignored : {true, false}) {
    const auto read = [&](std::int64_t number) {
      if (number > 0 && !is_ignored) throw http_error(404);
      return std::vector<Item>{{.payload = "a"}};
    };
    Reading reading({.fetch = [&](const PageRequest& request) { return fetch_numbered(request.page_token, read, 0); }});
    EXPECT_THAT(reading.drain(), ElementsAre("a"));
    EXPECT_EQ(reading.errors, Texts(is_ignored ? 20 : 0, "paging.stuck"));
  }
}

TEST(NewestFirst, TiesThatFillManyPagesAreEmittedOnce) {
  for (const int count : {10, 12'000}) {
    Api api{.cursor = CursorKind::kTime, .size = count / 3, .lookback = Duration(0)};
    api.insert(count, 0, 0);
    Reading reading(api);
    EXPECT_EQ(std::ssize(reading.drain()), count);
    api.insert(1, 0, 0);
    EXPECT_THAT(reading.drain(), ElementsAre(std::to_string(count + 1) + "v0"));
    api.requests = 0;
    EXPECT_THAT(reading.drain(), IsEmpty());
    EXPECT_EQ(api.requests, 1);
    EXPECT_EQ(reading.conditions(), Texts(count == 10 ? 0 : 1, "paging.ties"));
  }
}

TEST(NewestFirst, AnotherOrderIsAnError) {
  for (const bool is_page_sorted : {false, true}) {
    const auto fetch = [&](const PageRequest& request) {
      if (!is_page_sorted) return numbers({1, 2});
      return request.page_token.empty() ? numbers({2, 1}, "A") : numbers({4, 3});
    };
    Reading reading({.fetch = fetch, .newest_first = true});
    reading.drain();
    EXPECT_EQ(reading.errors, Texts(20, "paging.order"));
  }
}

TEST(NewestFirst, OlderItemsThatCannotBeReachedAreReported) {
  Page page;
  const Script script{.fetch = [&](const PageRequest&) { return page; }, .newest_first = true, .page_size = 2};
  for (const std::string token : {"", "A"}) {
    page = numbers({2, 1}, token);
    Reading reading(script);
    EXPECT_THAT(reading.drain(), ElementsAre("2", "1"));
    EXPECT_THAT(reading.conditions(), ElementsAre(token.empty() ? "paging.stuck" : "paging.stuck!"));
  }
  page = {.items = {{.cursor = Cursor::timestamp(5, 2)}, {.cursor = Cursor::timestamp(5, 1)}}};
  Reading reading(script);
  reading.drain();
  EXPECT_EQ(reading.errors, Texts(20, "paging.stuck"));
}

TEST(ChildResources, AreReportedIfTheyAreNeverFoundOrUnreachable) {
  for (const bool exist : {false, true}) {
    Reading reading({.fetch = [](const PageRequest&) { return Page{.items = std::vector<Item>(20, {.children = {{"a", "1"}}})}; },
                     .fetch_children = [&](const ChildRequest&) { return exist ? numbers({1}, "A") : throw http_error(404); }});
    for (int i = 0; i < 30; ++i) reading.poll();
    EXPECT_EQ(reading.log.size(), exist ? 2U : 20U);
    EXPECT_EQ(reading.has_finished(), !exist);
    EXPECT_THAT(reading.conditions(), ElementsAre(exist ? "paging.stuck!" : "paging.children_missing"));
  }
}

TEST(PagingTokens, OneMayServeAllPages) {
  std::int64_t next = 0;
  const auto scroll = [&](const std::string& token) {
    next = token.empty() ? 6 : next - 2;
    return next > 0 ? numbers({next, next - 1}, "A") : numbers({}, "A");
  };
  const auto parent = [](const PageRequest&) { return Page{.items = {{.payload = "p", .children = {{"a", "1"}}}}}; };
  for (const bool as_children : {false, true}) {
    Reading reading({.fetch = [&](const PageRequest& request) { return as_children ? parent(request) : scroll(request.page_token); },
                     .fetch_children = [&](const ChildRequest& request) { return scroll(request.page_token); },
                     .newest_first = !as_children});
    EXPECT_EQ(reading.drain().size(), as_children ? 7U : 6U);
    EXPECT_THAT(reading.conditions(), IsEmpty());
  }
  Reading reading({.fetch = [&](const PageRequest& request) { return scroll(request.page_token); }, .newest_first = true});
  reading.poll();
  reading.poll(1);
  reading.restart();
  EXPECT_THAT(reading.drain(), ElementsAre("3", "2", "1"));
}

TEST(NewestFirst, AnIgnoredTokenKeepsThePassOpen) {
  Page top = numbers({4, 3}, "A");
  bool is_sent = false;
  const auto fetch = [&](const PageRequest& request) { return is_sent && !request.page_token.empty() ? numbers({2, 1}) : top; };
  Reading reading({.fetch = fetch, .newest_first = true});
  reading.drain();
  reading.restart();
  top = numbers({5, 4, 3}, "A");
  reading.drain();
  EXPECT_THAT(reading.conditions(), ElementsAre("paging.stuck!"));
  is_sent = true;
  reading.drain();
  EXPECT_THAT(reading.log, ElementsAre("4", "3", "2", "1", "5"));
}

TEST(PagingTies, AreReportedOnlyIfTheyFillACappedPage) {
  for (const bool newest_first : {false, true}) {
    for (const std::int64_t count : {2, 12, 30}) {
      // The first 25 items share a time, and a page holds 20.
      const auto fetch = [&](const PageRequest& request) {
        const std::optional<Cursor>& bound = newest_first ? request.before : request.after;
        Page page;
        for (std::int64_t n = 0; n < count && page.items.size() < 20; ++n) {
          const std::int64_t time = 100 + (newest_first ? -1 : 1) * std::max<std::int64_t>(n - 24, 0);
          if (bound && (newest_first ? time > bound->value() : time < bound->value())) continue;
          page.items.push_back({.cursor = Cursor::timestamp(time, n), .payload = std::to_string(n)});
        }
        return page;
      };
      Reading reading({.fetch = fetch, .newest_first = newest_first});
      reading.drain();
      reading.restart();
      EXPECT_THAT(reading.drain(), IsEmpty());
      EXPECT_EQ((newest_first ? reading.errors : reading.conditions()).empty(), count < 30) << newest_first << " " << count;
    }
  }
}

TEST(NumberedPages, EqualItemsAndUnsortedCursorsLoseNothing) {
  for (const bool has_cursors : {false, true}) {
    for (std::int64_t variant = 0; variant < 100; ++variant) {
      const auto read = [&](std::int64_t number) {
        std::vector<Item> items;
        for (std::int64_t n = number * 10 - 10; n < std::min<std::int64_t>(number * 10, 30); ++n) {
          items.push_back({.payload = std::to_string(n == 10 + variant / 10 ? variant % 10 : n)});
          if (has_cursors) items.back().cursor = Cursor::number((n * (1 + variant / 10) + 21 + variant) % 31);
        }
        return items;
      };
      std::size_t count = 0;
      Page page;
      for (int i = 0; i < 4; ++i) {
        page = fetch_numbered(page.next_token, read);
        count += page.items.size();
      }
      EXPECT_EQ(count, 30U) << variant;
      EXPECT_EQ(page.next_token, "");
    }
  }
}

TEST(NewestFirst, OpaqueCursorsSurviveTokensThatExpireAfterEveryPage) {
  for (const bool deletes : {false, true}) {
    Api api{.cursor = CursorKind::kOpaque, .size = 100};
    api.insert(400);
    Reading reading(api);
    for (int i = 0; i < 40; ++i) {
      if (reading.poll() == 0) continue;
      ++api.generation;
      if (deletes && reading.log.size() == 200) api.rows.erase(api.rows.find(201), api.rows.find(301));
      reading.restart();
    }
    EXPECT_THAT(api.missing(reading.log), IsEmpty());
    EXPECT_EQ(reading.log.size(), deletes ? 500U : 400U);
  }
}

TEST(SourcePosition, SurvivesEncoding) {
  using detail::SourcePosition;
  const std::string text = "a=1:; seen=";
  const SourcePosition position{
      .mark = {.cursor = Cursor::opaque(text), .seen = {1}},
      .pass =
          detail::FeedPass{.top = {.cursor = Cursor::number(2)}, .before = Cursor::timestamp(1, text), .page_token = text, .skips = true},
      .children = {{text, ""}, {"", text}},
      .child_page = {.page_token = text, .seen = {3}},
      .window = {.floor = -2, .entries = {{-1, 0}, {4, 255}}}};
  const std::string state = position.encode();
  EXPECT_EQ(SourcePosition::decode(state), position);
  EXPECT_FALSE(SourcePosition::decode(state.substr(0, state.size() - 1)));
  EXPECT_FALSE(SourcePosition::decode("parts:mark=18446744073709551615:;"));
  EXPECT_EQ(SourcePosition{.mark = {.cursor = Cursor::number(7)}}.encode(), "7");
}

// Changes the back end, fails requests, rejects batches and restarts the source.
void run_random_history(Api api, std::mt19937_64& random, bool expires) {
  const auto below = [&](std::size_t count) { return static_cast<int>(random() % count); };
  const auto pick = [&](std::size_t newest) { return std::prev(api.rows.end(), 1 + below(std::min(newest, api.rows.size()))); };
  api.size = 3 + below(5);
  api.insert(below(30));
  const auto write = [&] {
    const int tick = below(10) < 4 || !api.newest_first ? 1 : 0;
    if (api.lookback > Duration(0) && below(10) < 4) return api.uncommitted.empty() ? api.begin(below(2), tick) : api.commit();
    if (api.cursor != CursorKind::kTime || api.rows.empty() || below(10) >= 4) {
      const int count = below(3) == 0 ? 7 : 1;
      return api.insert(count, below(3) == 0 ? 1 + below(5) : 0, tick);
    }
    Row& row = pick(1000)->second;
    row.time = api.clock += tick;
    ++row.version;
  };
  bool has_written = false;  // before the previous request of this fetch
  api.on_fetch = [&] {
    has_written = false;
    if (below(20) == 0) write();
  };
  api.on_request = [&] {
    // If numbered pages shift forth, back and forth again with three successive requests, no response shows the item between them.
    const bool may_change = !has_written || api.paging != Paging::kNumbered;
    has_written = may_change && below(16) == 0;
    if (has_written) write();
    if (may_change && !api.rows.empty() && below(12) == 0) api.rows.erase(pick(below(2) == 0 ? 2 : 1000));
    if (below(20) == 0) throw http_error(below(2) == 0 ? 429 : 503);
  };
  Reading reading(api);
  for (int step = 0; step < 300; ++step) {
    const int choice = below(100);
    if (choice < 2 && expires) ++api.generation;
    reading.poll(below(2) == 0 ? 50U : static_cast<std::uint32_t>(1 + below(3)), /*stores=*/choice < 88);
    if (choice >= 82 && choice < 92) reading.restart();
  }
  api.on_fetch = api.on_request = [] {};
  api.commit();
  api.insert(1);
  for (int i = 0; i < 2; ++i) reading.drain();
  EXPECT_THAT(api.missing(reading.log), IsEmpty());
  if (!expires && (api.cursor == CursorKind::kNumber || api.cursor == CursorKind::kTime)) {
    Texts once = reading.log;
    // An update repeats the children.
    if (api.cursor == CursorKind::kTime)
      std::erase_if(once, [](const std::string& payload) { return payload.find('v') == std::string::npos; });
    EXPECT_EQ(std::set(once.begin(), once.end()).size(), once.size());
  }
  EXPECT_THAT(reading.drain(), IsEmpty());
  EXPECT_THAT(reading.errors, IsEmpty());
  EXPECT_THAT(reading.conditions(), ::testing::Each(std::string("paging.token_expired")));
}

// Each round runs the 24 combinations of cursor, paging and order. Rounds differ in token expiry, lookback and seed.
class PagingAtRandom : public ::testing::TestWithParam<int> {};
constexpr int kPagingRounds = 8;
INSTANTIATE_TEST_SUITE_P(Round, PagingAtRandom, ::testing::Range(0, kPagingRounds));

TEST_P(PagingAtRandom, LosesNothing) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : std::random_device()();
  std::cout << "SLUICE_TEST_SEED=" << seed << "\n";
  std::mt19937_64 random((seed * kPagingRounds) + GetParam());
  for (int variant = 24 * GetParam(); variant < 24 * (GetParam() + 1); ++variant) {
    const bool looks_back = variant / 48 % 2 == 1 && variant % 4 < 2;
    const Api api{.cursor = static_cast<CursorKind>(variant % 4),
                  .paging = static_cast<Paging>(variant / 4 % 3),
                  .newest_first = variant / 12 % 2 == 0,
                  .lookback = std::chrono::hours(looks_back ? 1 : 0)};
    if (api.cursor == CursorKind::kNone && (api.newest_first || api.paging == Paging::kCursor)) continue;
    SCOPED_TRACE("variant " + std::to_string(variant));
    run_random_history(api, random, /*expires=*/variant / 24 % 2 == 1);
  }
}

}  // namespace
}  // namespace sluice::paging_model
