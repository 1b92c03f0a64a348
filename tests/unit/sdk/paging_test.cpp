// SPDX-License-Identifier: Apache-2.0
// paged_reading_test.cpp and tests/integration/scaffold/field_reports_test.cpp cover the paging itself.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <limits>
#include <optional>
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

TEST_F(PagedSourceTest, RejectsAnUnreadableItemAndCountsItOnce) {
  ASSERT_FALSE(source_->open());
  poll({{.cursor = Cursor::number(1), .payload = "x", .problem = "a blob"}, {.cursor = Cursor::number(2)}});
  ASSERT_FALSE(source_->nack());
  const auto report = source_->poll();
  EXPECT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.rejected.at(0).reason, "a blob");
  EXPECT_EQ(report.rejected.at(0).record.payload, "x");
  EXPECT_EQ(source_.host().metric("unreadable_items_total"), 1);
  EXPECT_TRUE(source_.host().conditions().empty());
}

// Has one item, after `empty_pages` pages with only a token.
struct SparseSource final : PagedSource {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "sparse", .summary = "Returns many empty pages"};
  static inline int empty_pages = 0;

  SparseSource(Config /*config*/, Context& context) : PagedSource(context, {.poll_interval = std::chrono::hours(1)}) {}
  void connect() override {}
  Page fetch(const PageRequest& request) override {
    if (request.after) return {};
    const int page = request.page_token.empty() ? 0 : std::stoi(request.page_token);
    if (page < empty_pages) return {.items = {}, .next_token = std::to_string(page + 1)};
    return {.items = {{.cursor = Cursor::number(1), .payload = "last"}}};
  }
};

TEST(PagedSourceInOneOffJob, FinishesAfterTheLastPageOrFails) {
  for (const int empty_pages : {150, 5000}) {
    SparseSource::empty_pages = empty_pages;
    testing::SourceOf<SparseSource> source;
    source.host().run_once();
    ASSERT_FALSE(source->open());
    std::size_t records = 0;
    for (int polls = 0; polls < 2000 && source.host().finished() == false; ++polls) {
      if (source->poll().records.empty()) continue;
      ++records;
      ASSERT_FALSE(source->ack());
    }
    EXPECT_EQ(source.host().finished(), true);
    EXPECT_EQ(records, empty_pages == 150 ? 1U : 0U);
    EXPECT_EQ(source.host().conditions().size(), empty_pages == 150 ? 0U : 1U);
    for (const Condition& condition : source.host().conditions()) EXPECT_EQ(condition.severity, Severity::kError);
  }
}

// Pages through rows, whose numbers may repeat.
struct TableSource final : PagedSource {
  struct Config {
    static void bind(Binding<Config>& /*b*/) {}
  };
  static constexpr Descriptor kDescriptor{.id = "table", .summary = "Pages through a table"};
  static inline std::vector<Item> rows;
  static inline std::uint32_t page_size = 0;
  static inline bool has_tokens = false;

  TableSource(Config /*config*/, Context& context) : PagedSource(context, {.page_size = page_size}) {}
  void connect() override {}
  Page fetch(const PageRequest& request) override {
    std::size_t first = 0;
    for (std::size_t i = 0; i < rows.size(); ++i) first = rows[i].cursor == request.after ? i + 1 : first;
    if (!request.page_token.empty()) first = std::stoul(request.page_token);
    Page page;
    while (first < rows.size() && page.items.size() < request.limit) page.items.push_back(rows[first++]);
    if (has_tokens && first < rows.size()) page.next_token = std::to_string(first);
    return page;
  }
};

// Returns the payloads, and a "!" for the first failure.
std::string read_table(bool restarts) {
  std::string read;
  std::optional<std::string> state;
  std::optional<testing::SourceOf<TableSource>> source;
  for (int polls = 0; polls < 20; ++polls) {
    if (!source || restarts) {
      EXPECT_FALSE(source.emplace()->open("{}", state));
    }
    const auto report = (*source)->poll();
    if (report.failure) return read + (report.failure->code == "paging.order" ? "!" : report.failure->code);
    for (const auto& record : report.records) read += record.payload.value_or("");
    if (report.records.empty()) break;
    EXPECT_FALSE((*source)->ack());
    state = (*source)->stored_state();
  }
  return read;
}

TEST(PagedSourceTies, AreFoundAtEveryPageBoundary) {
  const std::string letters = "abcdefg";
  for (unsigned variant = 0; variant < 32; ++variant) {
    SCOPED_TRACE(variant);
    const bool restarts = (variant & 1U) != 0;
    const bool is_opaque = (variant & 2U) != 0;
    TableSource::has_tokens = (variant & 4U) != 0;
    TableSource::page_size = 2 + (variant >> 3U);
    // Row `tie` has the cursor of the row before it.
    for (std::size_t tie = 1; tie <= letters.size(); ++tie) {
      TableSource::rows.clear();
      for (std::size_t i = 0; i < letters.size(); ++i) {
        const auto number = static_cast<std::int64_t>(i == tie ? i - 1 : i);
        TableSource::rows.push_back(
            {.cursor = is_opaque ? Cursor::opaque(std::to_string(number)) : Cursor::number(number), .payload = letters.substr(i, 1)});
      }
      const std::string read = read_table(restarts);
      EXPECT_EQ(read, tie == letters.size() ? letters : letters.substr(0, std::min(read.size() - 1, tie - 1)) + "!") << tie;
    }
  }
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

TEST(JsonResponse, OneNanOrHalfAnEmojiDoesNotBlockItsPage) {
  const auto parsed = [](const char* body) {
    JsonDocument document;
    std::string json;
    parse_json_response({.end = HttpEnd::kAnswered, .status = 200, .body = body, .problem = {}, .hint = {}}, document).append_json(json);
    return json;
  };
  EXPECT_EQ(parsed(R"([{"v": NaN}, -Infinity, Infinity, "\" NaN \\", 1.10])"), R"([{"v":"NaN"},"-Infinity","Infinity","\" NaN \\",1.10])");
  EXPECT_EQ(parsed(R"(["\ud83d", "\uDE00\ud83d\ud83d\ude00", "\\ud83d"])"), "[\"\uFFFD\",\"\uFFFD\uFFFD\U0001F600\",\"\\\\ud83d\"]");
  EXPECT_EQ(parsed("\xEF\xBB\xBF[NaN]\r\n"), R"(["NaN"])");
  for (const char* body : {"", "NaN", "[NaN", "[NaNa]", "[1NaN]", R"(["\ud83d)", R"(["\ud8)", "[\"\\", "[\"\xE9\"]"}) {
    EXPECT_THROW(parsed(body), ConnectorError) << body;
  }
}

TEST_F(PagedSourceTest, PassesOnAnItemThatIsNeitherJsonNorUtf8) {
  const Item odd{.cursor = Cursor::timestamp(1, "\xff"), .key = "\xff", .payload = "[nan, \xff]", .format = Format::kJson};
  ASSERT_FALSE(source_->open());
  EXPECT_EQ(poll({odd}).records.at(0).payload, odd.payload);
  ASSERT_FALSE(source_->ack());
  ASSERT_FALSE(source_->close());
  ASSERT_FALSE(source_->open("{}", source_->stored_state()));
  EXPECT_EQ(poll({odd, {.cursor = Cursor::timestamp(2, "b"), .payload = "next"}}).records.at(0).payload, "next");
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
