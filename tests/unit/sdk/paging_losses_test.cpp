// SPDX-License-Identifier: Apache-2.0
// Items that a page shift, a scroll, a page cap or a late commit could hide. tests/integration/python/paging_test.py has the same cases.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "paging_reading.hpp"

namespace sluice::paging_model {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr Duration kLongLookback = std::chrono::hours(1);

Page one_parent(const PageRequest& /*request*/) {
  return {.items = {{.payload = "p", .children = {{"a", "1"}}}}};
}

TEST(NumberedPages, APageThatAlwaysBeginsWithAnotherItemIsAnError) {
  int responses = 0;
  const auto read = [&](std::int64_t number) { return std::vector<Item>{{.payload = number == 1 ? "a" : std::to_string(++responses)}}; };
  Reading reading({.fetch = [&](const PageRequest& request) { return fetch_numbered(request.page_token, read); }});
  EXPECT_THAT(reading.drain(), ElementsAre("a"));
  EXPECT_EQ(reading.errors, Texts(20, "paging.stuck"));
}

TEST(PagingScrolls, LoseNoPageInACrash) {
  for (unsigned variant = 0; variant < 16; ++variant) {
    const bool as_children = (variant & 1U) != 0;
    // The last page with items has the token and an empty page follows, or it has no token.
    const bool ends_empty = (variant & 2U) != 0;
    const std::int64_t count = (variant & 4U) != 0 ? 4 : 6;
    std::int64_t lost = (variant & 8U) != 0 ? 2 : 4;
    std::int64_t next = 0;
    const auto scroll = [&](const std::string& token) {
      next = token.empty() ? count : next - 2;
      if (!token.empty() && next == lost) {
        lost = 1;
        throw http_error(503);
      }
      return next > 0 ? numbers({next, next - 1}, ends_empty || next > 2 ? "A" : "") : Page{};
    };
    Reading reading({.fetch = [&](const PageRequest& request) { return as_children ? one_parent(request) : scroll(request.page_token); },
                     .fetch_children = [&](const ChildRequest& request) { return scroll(request.page_token); },
                     .newest_first = !as_children,
                     .lookback = Duration(0)});
    for (int i = 0; i < 10 && reading.errors.empty(); ++i) reading.poll();
    reading.restart();
    reading.drain();
    for (std::int64_t n = 1; n <= count; ++n) EXPECT_THAT(reading.log, ::testing::Contains(std::to_string(n))) << variant;
  }
}

TEST(PagingTokens, ARestartBeforeAnEmptyLastPageRepeatsNothing) {
  const auto children = [](const ChildRequest& request) {
    if (request.page_token.empty()) return numbers({1, 2}, "A");
    return request.page_token == "A" ? numbers({3, 4}, "B") : Page{};
  };
  Reading reading({.fetch = one_parent, .fetch_children = children});
  for (int i = 0; i < 8; ++i) {
    reading.poll(1);
    EXPECT_THAT(reading.conditions(), IsEmpty());
    reading.restart();
  }
  EXPECT_THAT(reading.log, ElementsAre("p", "1", "2", "3", "4"));
}

// Lists `earlier` items with one time and then `tied` items with another, and returns at most `cap` of them.
struct CappedListing {
  std::int64_t earlier = 0;
  std::int64_t tied = 0;
  std::int64_t cap = 0;

  [[nodiscard]] Page fetch(const std::optional<Cursor>& bound, int sign) const {
    Page page;
    for (std::int64_t n = 0; n < earlier + tied && std::ssize(page.items) < cap; ++n) {
      const std::int64_t time = n < earlier ? 4 : 5;
      if (!bound || time >= sign * bound->value()) page.items.push_back({.cursor = Cursor::timestamp(sign * time, n)});
    }
    return page;
  }
};

TEST(PagingTies, AreReportedEvenIfNothingLiesBeyondACappedPage) {
  for (const CappedListing& listing : {CappedListing{0, 25, 20}, {1, 25, 13}, {0, 12, 20}, {3, 10, 20}}) {
    // Oldest first, newest first, and newest first with an ignored `before`.
    for (int variant = 0; variant < (listing.cap == 13 ? 2 : 3); ++variant) {
      const auto fetch = [&](const PageRequest& request) {
        return variant == 0 ? listing.fetch(request.after, 1) : listing.fetch(variant == 1 ? request.before : std::nullopt, -1);
      };
      Reading reading({.fetch = fetch, .newest_first = variant > 0});
      for (int run = 0; run < 2; ++run) {
        reading.drain();
        const Texts codes = reading.errors.empty() ? reading.conditions() : Texts{reading.errors.front()};
        EXPECT_EQ(codes, Texts(listing.tied > listing.cap ? 1 : 0, "paging.stuck")) << listing.tied << " " << variant;
        reading.restart();
      }
    }
  }
}

TEST(NewestFirst, AnIgnoredBeforeIsReportedUntilAPageIsLarger) {
  for (const std::int64_t cap : {20, 100}) {
    std::int64_t newest = 20;
    const auto fetch = [&](const PageRequest& /*request*/) {
      Page page;
      for (std::int64_t n = newest; n > 0 && n > newest - cap; --n) page.items.push_back({.cursor = Cursor::number(n)});
      return page;
    };
    Reading reading({.fetch = fetch, .newest_first = true});
    reading.drain();
    EXPECT_THAT(reading.conditions(), ElementsAre("paging.stuck"));
    ++newest;
    EXPECT_EQ(reading.drain().size(), 1U);
    EXPECT_EQ(reading.conditions().size(), cap == 20 ? 1U : 0U);
  }
}

TEST(PagingTokens, ASinglePageIsNotReported) {
  for (int variant = 0; variant < 3; ++variant) {
    const auto fetch = [&](const PageRequest& request) {
      Page page{.next_token = request.limit < 20 ? "A" : ""};
      for (std::int64_t n = 0; n < std::min<std::int64_t>(request.limit, 20); ++n) {
        page.items.push_back({.cursor = Cursor::timestamp(variant == 2 ? -n : 0, n)});
      }
      return page;
    };
    Reading reading({.fetch = fetch, .newest_first = variant > 0});
    EXPECT_EQ(reading.drain().size(), 20U);
    EXPECT_THAT(reading.conditions(), IsEmpty());
  }
}

TEST(PagingUnderARequestLimit, OfOneRequestPerPollLosesNothing) {
  for (const std::int64_t size : {3, 12}) {
    Api api{.cursor = CursorKind::kTime, .size = size};
    api.begin();
    api.insert(12, 4);
    api.on_request = [&] {
      if (api.requests > 1) throw ConnectorError("http.rate_limited", "wait");
    };
    Reading reading(api);
    for (int i = 1; i < 400; ++i) {
      api.requests = 0;
      reading.poll();
      if (i % 7 == 0) reading.restart();
      if (i == 300) api.commit();
    }
    EXPECT_THAT(api.missing(reading.log), IsEmpty());
    EXPECT_EQ(reading.log.size(), 109U);
  }
}

TEST(PagingLookback, ALateItemOnNumberedPagesIsNoWrongOrder) {
  Api api{.cursor = CursorKind::kTime, .paging = Paging::kNumbered, .newest_first = false, .lookback = kLongLookback};
  api.begin();
  api.insert(1);
  api.on_request = [&] {
    if (api.requests != 2) return;
    api.commit();
    api.rows.erase(2);
  };
  Reading reading(api);
  reading.drain();
  EXPECT_THAT(reading.errors, IsEmpty());
  reading.drain();
  EXPECT_THAT(reading.log, ElementsAre("2v0", "1v0"));
}

TEST(PagingLookback, IsOffOldestFirstAndRepeatsNothingOnceItIsOn) {
  Api api{.cursor = CursorKind::kTime, .paging = Paging::kCursor, .newest_first = false};
  api.insert(5);
  Reading reading(api);
  reading.drain();
  EXPECT_THAT(reading.state(), ::testing::StartsWith("6:5 seen="));
  reading.look_back(kLongLookback);
  api.begin();
  api.insert(1);
  EXPECT_THAT(reading.drain(), ElementsAre("7v0"));
  api.commit();
  EXPECT_THAT(reading.drain(), ElementsAre("6v0"));
}

TEST(PagingLookback, IsBoundedAndAnIdlePollMakesOneRequestAfterIt) {
  for (const bool newest_first : {true, false}) {
    Api api{.cursor = CursorKind::kTime, .newest_first = newest_first, .size = 500, .lookback = kLongLookback};
    api.insert(3000);
    Reading reading(api);
    for (int i = 0; i < 2; ++i) reading.drain();
    EXPECT_LT(reading.state().size(), 23'000U);
    reading.advance(kLongLookback);
    reading.drain();
    api.requests = 0;
    EXPECT_THAT(reading.drain(), IsEmpty());
    EXPECT_EQ(api.requests, 1);
    api.insert(1);
    EXPECT_THAT(reading.drain(), ElementsAre("3001v0"));
    EXPECT_EQ(reading.log.size(), 3001U);
    EXPECT_LT(reading.state().size(), 200U);
  }
}

// Lists the values from `first` to `last`, which may grow, as timestamps.
Script dense_times(std::int64_t first, const std::int64_t& last, int& requests) {
  const auto fetch = [first, &last, &requests](const PageRequest& request) {
    ++requests;
    Page page;
    for (std::int64_t time = request.after ? request.after->value() + 1 : first; time <= last && page.items.size() < request.limit; ++time)
      page.items.push_back({.cursor = Cursor::timestamp(time, time), .payload = std::to_string(time)});
    return page;
  };
  return {.fetch = fetch, .page_size = 5000, .lookback = kLongLookback};
}

TEST(PagingLookback, WarnsOnlyIfItOverflowsAfterTheBacklog) {
  constexpr std::int64_t kFirst = 1'100'000'000;
  std::int64_t last = kFirst + 101'000;
  int requests = 0;
  Reading reading(dense_times(kFirst, last, requests));
  for (int i = 0; i < 2; ++i) reading.drain();
  EXPECT_LT(requests, 30);  // only the last hour of the backlog is listed again
  EXPECT_THAT(reading.conditions(), IsEmpty());
  last += 101'000;
  reading.drain();
  EXPECT_THAT(reading.conditions(), ElementsAre("paging.lookback"));
  reading.advance(kLongLookback);
  reading.drain();
  EXPECT_THAT(reading.conditions(), IsEmpty());
  EXPECT_EQ(std::ssize(reading.log), last - kFirst + 1);
}

TEST(PagingLookback, WarnsIfARestartCutsOffRecentItems) {
  for (const std::int64_t age_seconds : {30, 7200}) {
    int requests = 0;
    std::int64_t last = 0;
    const std::int64_t now_ms = Reading(dense_times(1, last, requests)).wall_us() / 1000;
    last = now_ms - age_seconds * 1000;
    Reading reading(dense_times(last - 2000, last, requests));
    reading.drain();
    EXPECT_THAT(reading.conditions(), IsEmpty());
    reading.restart();
    reading.drain();
    EXPECT_EQ(reading.conditions(), Texts(age_seconds == 30 ? 1 : 0, "paging.lookback"));
  }
}

TEST(PagingLookback, MakesOneSlowRequestPerPoll) {
  Api api{.cursor = CursorKind::kTime};
  api.begin();
  api.insert(12);
  Reading reading(api);
  reading.drain();
  api.commit();
  api.requests = 0;
  api.on_request = [&] { reading.advance(std::chrono::seconds(20)); };
  for (int i = 0; i < 6; ++i) reading.poll();
  EXPECT_EQ(api.requests, 6);
  EXPECT_THAT(api.missing(reading.log), IsEmpty());
}

TEST(PagingLookback, WorksInASourceThatIsNeverIdle) {
  Api api{.cursor = CursorKind::kTime, .paging = Paging::kCursor, .newest_first = false, .size = 500, .lookback = kLongLookback};
  api.insert(5);
  Reading reading(api);
  reading.drain();
  api.on_request = [&] {
    if (api.last_id >= 2000) return;
    api.commit();
    api.begin();
    api.insert(7);
  };
  for (int i = 0; i < 2; ++i) reading.drain();
  EXPECT_THAT(api.missing(reading.log), IsEmpty());
}

}  // namespace
}  // namespace sluice::paging_model
