// SPDX-License-Identifier: Apache-2.0
// http_source with page numbers, offsets and POST, against a table that changes while it is read.
#include <algorithm>
#include <iterator>
#include <utility>

#include "connectors/sources/http_source/src/http_source.hpp"
#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

class NumberedPaging : public ::testing::Test {
 protected:
  struct Row {
    int id;
    int updated;
    [[nodiscard]] std::string json() const { return R"({"id":)" + std::to_string(id) + R"(,"at":)" + std::to_string(updated) + "}"; }
  };
  static constexpr std::size_t kPageSize = 4;

  void fill(int count, int rows_per_time = 1) {
    for (int id = 0; id < count; ++id) rows_.push_back({id, 100 + (id / rows_per_time)});
  }
  void open(const std::string& members) {
    const auto state = source_ ? (*source_)->stored_state() : std::nullopt;
    source_.emplace().host().use_manual_clock();
    const auto failure =
        (*source_)->open(R"({"url": )" + json_string(server_.url("/feed")) + R"(, "records_field": "items", )" + members + "}", state);
    ASSERT_FALSE(failure) << failure->text;
  }
  Texts read(int polls = 60) {
    source_->host().advance(std::chrono::minutes(1));
    Texts payloads;
    for (int i = 0; i < polls; ++i) {
      const testing::PollReport report = (*source_)->poll();
      EXPECT_FALSE(report.failure) << report.failure->text;
      for (const auto& record : report.records) payloads.push_back(record.payload.value());
      EXPECT_FALSE(report.result_requested && (*source_)->ack());
    }
    return payloads;
  }
  [[nodiscard]] Texts all_rows() const {
    Texts texts;
    for (const Row& row : rows_) texts.push_back(row.json());
    return texts;
  }

  // Reads "name=N" in the target or "name":N in the body.
  static std::optional<std::size_t> number(const HttpSeen& request, const std::string& name) {
    const std::string text = request.target + request.body;
    const std::size_t at = std::min(text.find(name + '='), text.find(name + "\":"));
    if (at == std::string::npos) return std::nullopt;
    return std::stoul(text.substr(text.find_first_of("0123456789", at)));
  }
  HttpReply respond(const HttpSeen& request) {
    std::vector<Row> rows;
    std::ranges::copy_if(rows_, std::back_inserter(rows), [&](const Row& row) {
      return std::cmp_greater_equal(row.updated, number(request, "since").value_or(0) + (exclusive_ ? 1 : 0));
    });
    const std::size_t first = number(request, "offset").value_or((number(request, "page").value_or(first_page_) - first_page_) * kPageSize);
    if (first > 0 && first >= rows.size() && status_past_end_ != 200) return {.status = status_past_end_};
    std::string items;
    for (std::size_t i = first; i < std::min(first + kPageSize, rows.size()); ++i) items += (i == first ? "" : ",") + rows[i].json();
    if (request.method == "POST" && request.header("if-none-match")) return {.status = 412};
    return {.body = R"({"next":"same","total":)" + std::to_string(rows.size()) + R"(,"more":)" +
                    (first + kPageSize < rows.size() ? "true" : "false") + R"(,"items":[)" + items + "]}",
            .headers = {{"ETag", "\"1\""}}};
  }

  // The server reads these only during a request, while the test waits for the response.
  std::vector<Row> rows_;
  bool exclusive_ = false;
  std::size_t first_page_ = 1;
  int status_past_end_ = 200;
  testing::LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
  std::optional<testing::SourceOf<http_source::HttpSource>> source_;
};

constexpr const char* kByPage = R"("paging": {"type": "page", "parameter": "page", "first": 1})";

TEST_F(NumberedPaging, ReadsUntilAnEmptyPageOrA404) {
  fill(10);
  open(kByPage);
  EXPECT_EQ(read(), all_rows());
  status_past_end_ = 404;
  EXPECT_EQ(read(), all_rows());
}

TEST_F(NumberedPaging, TheFirstNumberMustBeGiven) {
  EXPECT_THROW((void)parse_config<http_source::Settings>(R"({"url": "http://a/", "paging": {"type": "page", "parameter": "p"}})"),
               ConfigError);
  fill(5);
  first_page_ = 0;
  open(R"("paging": {"type": "page", "parameter": "page", "first": 0})");
  EXPECT_EQ(read(), all_rows());
}

TEST_F(NumberedPaging, ATotalOrAFlagAvoidsTheRequestPastTheEnd) {
  fill(8);
  status_past_end_ = 500;
  for (const std::string field : {"total", "more"}) {
    open(R"("paging": {"type": "offset", "parameter": "offset", "field": ")" + field + "\"}");
    EXPECT_EQ(read(), all_rows());
  }
}

TEST_F(NumberedPaging, ResumesAtItsPageAfterARestart) {
  fill(10);
  open(kByPage);
  Texts seen = read(1);
  open(kByPage);
  std::ranges::move(read(), std::back_inserter(seen));
  EXPECT_EQ(seen, all_rows());
}

TEST_F(NumberedPaging, ASinglePageIsNotEmittedAgain) {
  fill(3);
  open(kByPage);
  EXPECT_EQ(read(), all_rows());
  EXPECT_EQ(read(), Texts{});
}

TEST_F(NumberedPaging, AnIgnoredParameterEndsThePassWithAWarning) {
  fill(10);
  open(R"("paging": {"type": "page", "parameter": "p", "first": 1})");
  EXPECT_EQ(read().size(), kPageSize);
  EXPECT_EQ(source_->host().conditions().size(), 1U);
}

TEST_F(NumberedPaging, AnIgnoredTokenEndsThePassWithAWarning) {
  fill(10);
  open(R"("method": "POST", "parameters_in": "body", "paging": {"type": "token", "field": "next", "parameter": "after"})");
  EXPECT_EQ(read().size(), 2 * kPageSize);
  EXPECT_EQ(source_->host().conditions().size(), 1U);
}

TEST_F(NumberedPaging, TheWarningEndsWhenPagesDifferAgain) {
  fill(8);
  open(kByPage);
  EXPECT_EQ(read(1).size(), kPageSize);
  rows_.insert(rows_.begin(), {{8, 1}, {9, 1}, {10, 1}, {11, 1}});
  EXPECT_EQ(read(1), Texts{});
  EXPECT_EQ(source_->host().conditions().size(), 1U);
  EXPECT_EQ(read(), all_rows());
  EXPECT_TRUE(source_->host().conditions().empty());
}

TEST_F(NumberedPaging, APostIsNotConditional) {
  fill(3);
  open(R"("method": "POST")");
  EXPECT_EQ(read(), all_rows());
  EXPECT_EQ(read(), Texts{});
}

TEST_F(NumberedPaging, AnOffsetFollowsTheTail) {
  fill(6);
  open(R"("paging": {"type": "offset", "parameter": "offset", "tail": true})");
  EXPECT_EQ(read(), all_rows());
  rows_.push_back({6, 200});
  EXPECT_EQ(read(), Texts{rows_.back().json()});
}

TEST_F(NumberedPaging, ACursorMissesNoRecordWhenAnUpdateShiftsThePages) {
  for (const bool exclusive : {false, true}) {
    exclusive_ = exclusive;
    source_.reset();
    rows_.clear();
    fill(11);
    Texts expected = all_rows();
    open(std::string(kByPage) + R"(, "cursor": {"field": "at", "parameter": "since"})");
    Texts seen = read(1);
    rows_.erase(rows_.begin());
    rows_.push_back({0, 300});
    expected.push_back(rows_.back().json());
    std::ranges::move(read(), std::back_inserter(seen));
    EXPECT_EQ(seen, expected) << exclusive;
    EXPECT_EQ(read(), Texts{}) << exclusive;
  }
}

TEST_F(NumberedPaging, ACursorGetsPastMoreEqualValuesThanAPageHolds) {
  fill(27, 9);
  open(std::string(kByPage) + R"(, "cursor": {"field": "at", "parameter": "since"})");
  EXPECT_THAT(read(), ::testing::IsSupersetOf(all_rows()));
}

TEST_F(NumberedPaging, APostCarriesItsParametersInTheBody) {
  fill(6);
  open(R"("method": "POST", "parameters_in": "body", "body": "{\"price\": 1.10, \"filter\": {\"since\": 0}}",
          "paging": {"type": "offset", "parameter": "range.offset"},
          "cursor": {"field": "at", "parameter": "filter.since", "initial": "7"})");
  EXPECT_EQ(read(), all_rows());
  const HttpSeen first = server_.seen().front();
  EXPECT_EQ(first.method + ' ' + first.target + ' ' + first.body, R"(POST /feed {"price":1.10,"filter":{"since":7},"range":{"offset":0}})");
  EXPECT_EQ(first.header("content-type"), "application/json");
}

TEST(PageRequest, ATokenInTheBodyStaysText) {
  const auto settings = parse_config<http_source::Settings>(
      R"({"url": "http://a/", "method": "POST", "parameters_in": "body", "paging": {"type": "token", "field": "n", "parameter": "after"}})");
  EXPECT_EQ(http_source::request_at(settings, {}).body, "{}");
  EXPECT_EQ(http_source::request_at(settings, {.page = R"(1","x":"2)"}).body, R"({"after":"1\",\"x\":\"2"})");
  EXPECT_EQ(http_source::request_at(settings, {.page = "12"}).body, R"({"after":"12"})");
}

}  // namespace
}  // namespace sluice::http_test
