// SPDX-License-Identifier: Apache-2.0
// The templates' tests and tests/integration/scaffold/field_reports_test.cpp cover the paging itself.
#include <gtest/gtest.h>

#include <cstdlib>
#include <fstream>
#include <limits>
#include <string>
#include <vector>

#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/testing/settings.hpp>
#include <sluice/testing/source_driver.hpp>
#include <sluice/testing/temp_folder.hpp>

#include "sdk/src/paging/position.hpp"

namespace sluice {
namespace {

struct OnePageSource final : PagedSource {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "one_page", .summary = "Returns the same page to every request"};
  static inline Page page;

  OnePageSource(Config /*config*/, Context& context) : PagedSource(context, {}) {}
  void connect() override {}
  Page fetch(const PageRequest& /*request*/) override { return page; }
};

class PagedSourceTest : public ::testing::Test {
 protected:
  testing::PollReport poll(std::vector<Item> items) {
    OnePageSource::page = {.items = std::move(items)};
    return source_->poll();
  }

  testing::SourceOf<OnePageSource> source_;
};

TEST_F(PagedSourceTest, CarriesFormatTimeHeadersAndTombstones) {
  ASSERT_FALSE(source_->open());
  const auto report = poll(
      {{.payload = "{}", .format = Format::kJson, .event_time_us = 7, .headers = {{"etag", "x"}}}, {.key = "gone", .tombstone = true}});
  ASSERT_EQ(report.records.size(), 2U);
  EXPECT_EQ(report.records[0].format, Format::kJson);
  EXPECT_EQ(report.records[0].origin_timestamp_us, 7);
  EXPECT_EQ(report.records[0].headers.at(0).second, "x");
  EXPECT_EQ(report.records[1].key, "gone");
  EXPECT_EQ(report.records[1].payload, std::nullopt);
}

TEST_F(PagedSourceTest, ResumesAfterTheStateOfAnEarlierTemplate) {
  ASSERT_FALSE(source_->open("{}", "200:o2"));
  const auto report =
      poll({{.cursor = Cursor::timestamp(200, "o2"), .payload = "old"}, {.cursor = Cursor::timestamp(200, "o3"), .payload = "new"}});
  ASSERT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.records[0].payload, "new");
}

TEST_F(PagedSourceTest, EmitsAnItemThatChangedWithinItsTimestamp) {
  ASSERT_FALSE(source_->open());
  EXPECT_EQ(poll({{.cursor = Cursor::timestamp(5, 1), .payload = "open"}}).records.size(), 1U);
  ASSERT_FALSE(source_->ack());
  EXPECT_EQ(poll({{.cursor = Cursor::timestamp(5, 1), .payload = "paid"}}).records.size(), 1U);
}

TEST_F(PagedSourceTest, RejectsASharedNumberAndAnotherKindOfCursor) {
  ASSERT_FALSE(source_->open("{}", "4"));
  EXPECT_EQ(poll({{.cursor = Cursor::number(5), .payload = "a"}, {.cursor = Cursor::number(5), .payload = "b"}}).failure.value().code,
            "paging.order");
  EXPECT_EQ(poll({{.cursor = Cursor::timestamp(1, 1)}}).failure.value().code, "paging.cursor_kind");
}

TEST_F(PagedSourceTest, CountsAnUnreadableItemOnceAndShowsIt) {
  ASSERT_FALSE(source_->open());
  poll({{.cursor = Cursor::number(1), .problem = "a blob"}, {.cursor = Cursor::number(2)}});
  ASSERT_FALSE(source_->nack());
  EXPECT_EQ(source_->poll().records.size(), 1U);
  EXPECT_EQ(source_.host().metric("unreadable_items_total"), 1);
  EXPECT_EQ(source_.host().conditions().at(0).text, "skipped the item at 1: a blob");
}

TEST(PagePosition, SurvivesEncoding) {
  using detail::PagePosition;
  for (const std::string text : {"", "a:b", " seen=", "x seen=1f", "page:", "\n"}) {
    for (PagePosition position :
         {PagePosition{.cursor = Cursor::timestamp(-7, text)}, PagePosition{.cursor = Cursor::opaque(text)},
          PagePosition{.cursor = Cursor::number(std::numeric_limits<std::int64_t>::max())}, PagePosition{.page_token = text}}) {
      EXPECT_EQ(PagePosition::decode(position.encode()), position) << position.encode();
      position.seen = {0, std::numeric_limits<std::uint64_t>::max()};
      EXPECT_EQ(PagePosition::decode(position.encode()), position) << position.encode();
    }
  }
  for (const char* state : {"", ":", "x:a", "1 :a", "99999999999999999999", "1:a seen=x", "1:a seen=1,", "1:a seen=,1"}) {
    EXPECT_FALSE(PagePosition::decode(state)) << state;
  }
}

TEST(JsonResponse, ReadsMembersAndRejectsOtherShapes) {
  JsonDocument document;
  const HttpResult response{.end = HttpEnd::kAnswered,
                            .status = 200,
                            .body = R"({"id": 9007199254740993, "at": "1970-01-01T01:00:01+01:00", "none": null})",
                            .problem = {},
                            .hint = {}};
  const JsonValue row = parse_json_response(response, document);
  EXPECT_EQ(require_int64(row, "id"), 9'007'199'254'740'993);
  EXPECT_EQ(require_text(row, "id"), "9007199254740993");
  EXPECT_EQ(require_time_us(row, "at"), 1'000'000);
  EXPECT_THROW((void)require_array(row), ConnectorError);
  EXPECT_THROW((void)require_int64(row, "at"), ConnectorError);
  EXPECT_THROW((void)require_text(row, "none"), ConnectorError);
  EXPECT_THROW((void)require_time_us(row, "missing"), ConnectorError);
  HttpResult truncated = response;
  truncated.body_cut = true;
  EXPECT_THROW((void)parse_json_response(truncated, document), ConnectorError);
}

TEST(ReadmeTable, IsRewrittenOnRequest) {
  const testing::TempFolder folder;
  const std::string path = folder.file("README.md");
  std::ofstream(path) << "text\n| key |\n| new |\n| removed |\n\n| other |\n";
  const char* const table = "| key |\n| new |\n";
  EXPECT_NE(testing::check_readme_table(path, table).find("--target readme"), std::string::npos);
  ::setenv("SLUICE_UPDATE_README", "1", 1);
  EXPECT_EQ(testing::check_readme_table(path, table), "");
  ::unsetenv("SLUICE_UPDATE_README");
  EXPECT_EQ(testing::check_readme_table(path, table), "");
  EXPECT_EQ(testing::check_readme_table(path, "| other |\n"), "");
}

}  // namespace
}  // namespace sluice
