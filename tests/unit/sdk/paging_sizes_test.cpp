// SPDX-License-Identifier: Apache-2.0
// Pages shrink while their responses are too large, and lose no item.
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <string>
#include <vector>

#include <sluice/paging/settings.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice {
namespace {

struct SizedSource final : PagedSource {
  struct Config : PagingSettings {
    static void bind(Binding<Config>& b) { bind_paging(b); }
  };
  static constexpr Descriptor kDescriptor{.id = "sized", .summary = "Lists what the test says"};
  static inline std::function<Page(const PageRequest&)> list;

  SizedSource(const Config& config, Context& context) : PagedSource(context, config.paging()) {}
  Page fetch(const PageRequest& request) override { return list(request); }
};

class PagingSizes : public ::testing::Test {
 protected:
  // The items from `first` on. A page that has several of the large items 20 to 39 is too large.
  Page page_from(std::int64_t first, std::uint32_t limit, bool has_cursors) {
    last_limit_ = limit;
    Page page;
    int large = 0;
    for (std::int64_t id = first; id < first + limit && id < count_; ++id) {
      page.items.push_back({.cursor = has_cursors ? std::optional(Cursor::number(id)) : std::nullopt, .payload = std::to_string(id)});
      large += id >= 20 && id < 40 ? 1 : 0;
    }
    if (large > large_max_) throw PageTooLarge("http.invalid_response", "too large");
    return page;
  }

  void list_by_cursor() {
    SizedSource::list = [this](const PageRequest& request) {
      return page_from(request.after ? request.after->value() + 1 : 0, request.limit, /*has_cursors=*/true);
    };
  }

  // Returns the last failure. The items must arrive once and in order.
  std::optional<Outcome> read(int polls) {
    std::optional<Outcome> failure;
    while (polls-- > 0) {
      const testing::PollReport report = source_->poll({.wait = Duration(20)});
      for (const testing::TakenRecord& record : report.records) EXPECT_EQ(record.payload, std::to_string(read_++));
      if (source_->batches_in_flight() > 0) {
        EXPECT_FALSE(source_->ack());
      }
      failure = report.failure;
    }
    return failure;
  }

  static constexpr const char* kConfig = R"({"page_size": 16, "poll_interval": "10ms"})";
  testing::SourceOf<SizedSource> source_;
  std::int64_t count_ = 100;
  int large_max_ = 4;
  std::int64_t read_ = 0;
  std::uint32_t last_limit_ = 0;
};

TEST_F(PagingSizes, ShrinkAndGrowBack) {
  list_by_cursor();
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_FALSE(read(60));
  EXPECT_EQ(read_, count_);
  EXPECT_EQ(last_limit_, 16U);
}

TEST_F(PagingSizes, GrowBackDuringABacklog) {
  list_by_cursor();
  count_ = 100'000;
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_FALSE(read(40));
  EXPECT_EQ(last_limit_, 16U);
}

TEST_F(PagingSizes, EndTheWarningOfASmallPage) {
  int failures = 4;  // the first one meets the connectivity check
  SizedSource::list = [&](const PageRequest& request) {
    if (failures-- > 0) throw PageTooLarge("http.invalid_response", "too large");
    Page page;
    for (std::uint32_t id = 0; id < std::min(request.limit, 3U); ++id)
      page.items.push_back({.cursor = Cursor::timestamp(5, id), .payload = std::to_string(id)});
    return page;
  };
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_FALSE(read(6));
  EXPECT_EQ(source_.host().conditions().size(), 1U);
  EXPECT_FALSE(read(20));
  EXPECT_EQ(read_, 3);
  EXPECT_TRUE(source_.host().conditions().empty());
}

TEST_F(PagingSizes, ShrinkInsideAListingOfTokens) {
  SizedSource::list = [this](const PageRequest& request) {
    const std::int64_t first = request.page_token.empty() ? 0 : std::stoll(request.page_token.substr(1));
    Page page = page_from(first, request.limit, /*has_cursors=*/true);
    if (first + request.limit < count_) page.next_token = 't' + std::to_string(first + request.limit);
    return page;
  };
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_FALSE(read(60));
  EXPECT_EQ(read_, count_);
}

TEST_F(PagingSizes, ReportAPageThatCannotShrink) {
  list_by_cursor();
  large_max_ = 1;
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_EQ(read(20).value_or(Outcome{}).text, "too large");
  EXPECT_EQ(last_limit_, 2U);
}

TEST_F(PagingSizes, StayIfTheStoredTokenMayBeAPageNumber) {
  SizedSource::list = [this](const PageRequest& request) {
    const std::int64_t number = request.page_token.empty() ? 0 : std::stoll(request.page_token.substr(6));
    Page page = page_from(number * request.limit, request.limit, /*has_cursors=*/false);
    page.next_token = "?page=" + std::to_string(number + 1);
    return page;
  };
  ASSERT_FALSE(source_->open(kConfig));
  EXPECT_EQ(read(10).value_or(Outcome{}).text, "too large");
  EXPECT_EQ(read_, 16);
  // A restart at that token has not yet seen a page.
  const std::optional<std::string> state = source_->stored_state();
  ASSERT_FALSE(source_->close());
  ASSERT_FALSE(source_->open(kConfig, state));
  EXPECT_EQ(read(10).value_or(Outcome{}).text, "too large");
  EXPECT_EQ(read_, 16);
}

}  // namespace
}  // namespace sluice
