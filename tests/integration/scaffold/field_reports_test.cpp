// SPDX-License-Identifier: Apache-2.0
// Paging bugs that users reported against other products, replayed on a PagedSource over HTTP. Each test names its report.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <sluice/http/url.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/source_driver.hpp>

namespace {

using sluice::Cursor;
using sluice::testing::HttpReply;
using sluice::testing::HttpSeen;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using Keys = std::vector<std::string>;

// Requests "/?after=…&token=…". A row with "n" has a numeric cursor, one with "time" a timestamp, one with "uuid" an opaque one.
class ApiSource final : public sluice::PagedSource {
 public:
  struct Config {
    std::string url;
    static void bind(sluice::Binding<Config>& b) { b.required("url", &Config::url, "URL of the API."); }
  };
  static constexpr sluice::Descriptor kDescriptor{.id = "api", .summary = "Reads a scripted API"};

  ApiSource(Config config, sluice::Context& context)
      : PagedSource(context, {.page_size = 3}), url_(std::move(config.url)), client_({}, context.stop()) {}

  void connect() override {}
  sluice::Page fetch(const sluice::PageRequest& request) override {
    std::string url = url_;
    if (const auto& after = request.after) {
      sluice::append_query_parameter(url, "after", after->kind() == Cursor::Kind::kOpaque ? after->id() : std::to_string(after->value()));
    }
    if (!request.page_token.empty()) sluice::append_query_parameter(url, "token", request.page_token);
    const sluice::HttpResult& result = client_.perform({.url = url});
    if (result.status == 410) throw sluice::PageTokenExpired();
    const sluice::JsonValue response = sluice::parse_json_response(result, document_);
    sluice::Page page{.next_token = std::string(response["next"].text())};
    for (const sluice::JsonValue row : sluice::require_array(response, "items")) {
      sluice::Item item{.key = sluice::require_text(row, "id")};
      if (const auto number = row["n"].as_int64()) item.cursor = Cursor::number(*number);
      if (const auto time = row["time"].as_int64()) item.cursor = Cursor::timestamp(*time, *item.key);
      if (row["uuid"].exists()) item.cursor = Cursor::opaque(*item.key);
      row.append_json(item.payload);
      page.items.push_back(std::move(item));
    }
    return page;
  }

 private:
  std::string url_;
  sluice::HttpClient client_;
  sluice::JsonDocument document_;
};

// "a" has no cursor, "a@5" the timestamp 5, "#5" the number 5, and "~a" is opaque.
HttpReply page(const Keys& rows, const std::string& next = "") {
  std::string items;
  for (const std::string& row : rows) {
    const std::size_t at = row.find('@');
    std::string cursor;
    if (at != std::string::npos) cursor = R"(, "time": )" + row.substr(at + 1);
    if (row[0] == '#') cursor = R"(, "n": )" + row.substr(1);
    if (row[0] == '~') cursor = R"(, "uuid": true)";
    items += (items.empty() ? "" : ", ") + (R"({"id": ")" + row.substr(0, at) + '"' + cursor + "}");
  }
  return {.body = R"({"items": [)" + items + R"(], "next": ")" + next + "\"}"};
}

class FieldReports : public ::testing::Test {
 protected:
  void SetUp() override { restart(); }

  void serve(const std::string& query, HttpReply reply) {
    const std::lock_guard lock(mutex_);
    replies_[query.empty() ? "/" : "/?" + query] = std::move(reply);
  }
  // As after kill -9: only the stored state survives.
  void restart() {
    const std::optional<std::string> state = source_ ? (*source_)->stored_state() : std::nullopt;
    source_.emplace().host().use_manual_clock();
    ASSERT_FALSE((*source_)->open(R"({"url": ")" + server_.url() + "\"}", state));
  }
  // The keys that arrive within one poll interval.
  Keys read(int polls = 12, std::uint32_t max_records = 100) {
    source_->host().advance(std::chrono::minutes(1));
    errors_.clear();
    Keys keys;
    for (int i = 0; i < polls; ++i) {
      const auto report = (*source_)->poll({.max_records = max_records});
      if (report.failure) errors_.push_back(report.failure->code + " " + std::string(to_string(report.failure->outcome_class)));
      for (const auto& record : report.records) keys.push_back(record.key.value_or(""));
      if (!report.records.empty()) acknowledge();
    }
    return keys;
  }
  void acknowledge() { EXPECT_FALSE((*source_)->ack()); }
  Keys conditions() {
    Keys codes;
    for (const sluice::Condition& condition : source_->host().conditions()) codes.push_back(condition.code);
    return codes;
  }

  std::mutex mutex_;
  std::map<std::string, HttpReply> replies_;
  sluice::testing::LoopbackServer server_{[this](const HttpSeen& request) {
    const std::lock_guard lock(mutex_);
    const auto found = replies_.find(request.target);
    return found == replies_.end() ? page({}) : found->second;
  }};
  std::optional<sluice::testing::SourceOf<ApiSource>> source_;
  Keys errors_;
};

// github.com/estuary/connectors/issues/5205, github.com/airbytehq/airbyte/issues/14732
TEST_F(FieldReports, AnItemAppearsLaterWithTheCursorsTimestamp) {
  serve("", page({"a@1", "m@5"}));
  serve("after=5", page({"m@5"}));
  EXPECT_EQ(read(), (Keys{"a", "m"}));
  serve("after=5", page({"b@5", "m@5"}));
  restart();
  EXPECT_EQ(read(), Keys{"b"});
}

// github.com/confluentinc/kafka-connect-jdbc/pull/1239
TEST_F(FieldReports, ARequestFailsBetweenEqualTimestamps) {
  serve("", page({"1@1", "9@2", "10@2"}));
  serve("after=2", {.status = 503});
  EXPECT_EQ(read(), (Keys{"1", "9", "10"}));
  serve("after=2", page({"9@2", "10@2", "11@2", "12@3"}));
  EXPECT_EQ(read(), (Keys{"11", "12"}));
}

// github.com/castorm/kafka-connect-http/issues/263, github.com/confluentinc/kafka-connect-jdbc/issues/99
TEST_F(FieldReports, AnInclusiveFilterReturnsTheLastItemAtEveryPoll) {
  serve("", page({"a@1", "b@2"}));
  serve("after=2", page({"b@2"}));
  EXPECT_EQ(read(), (Keys{"a", "b"}));
  EXPECT_THAT(read(), IsEmpty());
  restart();
  EXPECT_THAT(read(), IsEmpty());
  EXPECT_THAT(conditions(), IsEmpty());
  EXPECT_EQ(server_.seen().size(), 4U);
}

// github.com/1f916-ai/1f916/issues/29
TEST_F(FieldReports, MoreItemsShareATimestampThanFitInAPage) {
  serve("", page({"a@5", "b@5", "c@5"}));
  serve("after=5", page({"a@5", "b@5", "c@5"}));
  EXPECT_EQ(read(), (Keys{"a", "b", "c"}));
  EXPECT_THAT(conditions(), ElementsAre("paging.stuck"));
  serve("after=5", page({"a@5", "b@5", "c@5"}, "A"));
  serve("after=5&token=A", page({"d@5", "e@6"}));
  EXPECT_EQ(read(), (Keys{"d", "e"}));
  EXPECT_THAT(conditions(), IsEmpty());
}

// github.com/dlt-hub/dlt/pull/4131
TEST_F(FieldReports, ABackfillGivesEveryItemOneTimestamp) {
  Keys rows;
  for (int i = 0; i < 15'000; ++i) rows.push_back(std::to_string(i) + "@5");
  serve("", page(rows));
  EXPECT_EQ(read(4, 5'000).size(), rows.size());
  EXPECT_LT((*source_)->stored_state().value_or("").size(), 200'000U);
  EXPECT_THAT(conditions(), ElementsAre("paging.ties"));
}

// github.com/meltano/sdk/issues/2980
TEST_F(FieldReports, AnEmptyPageHasANextToken) {
  serve("", page({}, "A"));
  serve("token=A", page({}, "B"));
  serve("token=B", page({"a"}));
  EXPECT_EQ(read(), Keys{"a"});
}

// github.com/airbytehq/airbyte/issues/34883
TEST_F(FieldReports, AShortPageIsNotTheLast) {
  serve("", page({"#8", "#9"}));
  serve("after=9", page({"#10"}));
  serve("after=10", page({"#11"}));
  EXPECT_EQ(read(), (Keys{"#8", "#9", "#10", "#11"}));
}

// github.com/airbytehq/airbyte/pull/60235, github.com/aws/aws-sdk-go-v2/issues/2958
TEST_F(FieldReports, TheLastPageRepeatsItsToken) {
  serve("", page({"a"}, "A"));
  serve("token=A", page({"b"}, "A"));
  EXPECT_EQ(read(), (Keys{"a", "b"}));
  EXPECT_EQ(server_.seen().size(), 3U);
  serve("token=A", page({"c"}, "A"));
  EXPECT_EQ(read(), Keys{"c"});
  EXPECT_THAT(conditions(), IsEmpty());
}

// github.com/apache/iceberg-go/pull/1484
TEST_F(FieldReports, TokensFormACycle) {
  serve("", page({"a"}, "A"));
  serve("token=A", page({"b"}, "B"));
  serve("token=B", page({"c"}, "A"));
  EXPECT_EQ(read(), (Keys{"a", "b", "c"}));
  EXPECT_THAT(read(), IsEmpty());
  EXPECT_THAT(conditions(), ElementsAre("paging.stuck"));
}

// github.com/dlt-hub/verified-sources/issues/337
TEST_F(FieldReports, TheCursorDoesNotReachTheServer) {
  serve("", page({"~z", "~B", "~a"}));
  for (const char* const query : {"after=~B", "after=~a"}) serve(query, page({"~z", "~B", "~a"}));
  EXPECT_EQ(read(), (Keys{"~z", "~B", "~a"}));
  EXPECT_THAT(conditions(), ElementsAre("paging.stuck"));
}

// github.com/airbytehq/airbyte/pull/63706
TEST_F(FieldReports, ATokenExpiresAndTheItemsHaveCursors) {
  serve("", page({"#1", "#2"}, "A"));
  serve("token=A", {.status = 400, .body = "page token has expired"});
  serve("after=1", page({"#2", "#3"}));
  EXPECT_EQ(read(), (Keys{"#1", "#2", "#3"}));
}

// github.com/PostHog/posthog/pull/64704, github.com/airbytehq/airbyte/issues/33842
TEST_F(FieldReports, AStoredTokenExpires) {
  serve("", page({"a"}, "A"));
  EXPECT_EQ(read(), Keys{"a"});
  serve("token=A", {.status = 410});
  serve("", page({"a", "b"}));
  restart();
  EXPECT_EQ(read(), (Keys{"a", "b"}));
  EXPECT_THAT(conditions(), ElementsAre("paging.token_expired"));
}

// github.com/dlt-hub/dlt/issues/4284
TEST_F(FieldReports, AWholePageHasNoCursorValues) {
  serve("", page({"a", "b"}, "A"));
  serve("token=A", page({"c@5", "d"}));
  serve("after=5", page({"c@5", "d"}));
  EXPECT_EQ(read(), (Keys{"a", "b", "c", "d"}));
}

// github.com/meltano/sdk/issues/2246
TEST_F(FieldReports, TheApiListsTheNewestItemsFirst) {
  serve("", page({"c@3", "b@2"}, "A"));
  EXPECT_THAT(read(1), IsEmpty());
  EXPECT_THAT(errors_, ElementsAre("paging.order transient"));
  serve("", page({"b@2", "c@3"}, "A"));
  serve("token=A", page({"a@1"}));
  read(2);
  EXPECT_THAT(errors_, ElementsAre("paging.order fatal"));
}

// github.com/airbytehq/airbyte/issues/2165, github.com/AndreaBozzo/Ceres/issues/247
TEST_F(FieldReports, AnErrorLooksLikeAnEmptyPage) {
  for (const HttpReply& reply : {HttpReply{.status = 400, .body = R"({"items": []})"}, HttpReply{.body = "<ows:ExceptionText/>"},
                                 HttpReply{.body = R"({"error": "busy"})"}, HttpReply{.body = R"({"items": [{"id": "a"},)"}}) {
    serve("", reply);
    EXPECT_THAT(read(1), IsEmpty());
    EXPECT_THAT(errors_, ElementsAre(::testing::EndsWith(" transient"))) << reply.body;
  }
  serve("", page({"#1"}));
  EXPECT_EQ(read(), Keys{"#1"});
}

// github.com/TestSprite/testsprite-cli/pull/48
TEST_F(FieldReports, EmptyPagesHaveEndlessTokens) {
  serve("", page({}, "0"));
  for (int i = 0; i < 200; ++i) serve("token=" + std::to_string(i), page({}, std::to_string(i + 1)));
  read(200);
  EXPECT_EQ(server_.seen().size(), 101U);
  read(200);
  EXPECT_EQ(server_.seen().size(), 102U);
}

TEST_F(FieldReports, TheLastPageGrowsAcrossRestarts) {
  serve("", page({"a"}, "A"));
  serve("token=A", page({"b", "b", "c"}));
  Keys keys;
  for (int i = 0; i < 6; ++i) {
    for (const std::string& key : read(1, 1)) keys.push_back(key);
    restart();
  }
  EXPECT_EQ(keys, (Keys{"a", "b", "b", "c"}));
  serve("token=A", page({"new", "b", "b", "c"}, "B"));
  serve("token=B", page({"d"}));
  EXPECT_EQ(read(), (Keys{"new", "d"}));
}

}  // namespace
