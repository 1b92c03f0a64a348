// SPDX-License-Identifier: Apache-2.0
#include "connectors/sources/http_source/src/http_source.hpp"

#include <map>

#include <sluice/base64.hpp>
#include <sluice/gzip.hpp>
#include <sluice/paging/link.hpp>

#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

using namespace std::chrono_literals;

// Answers each request target with the reply that was set for it.
class ScriptedApi {
 public:
  void set(const std::string& target, HttpReply reply) {
    const std::scoped_lock lock(mutex_);
    replies_[target] = std::move(reply);
  }
  void page(const std::string& target, const std::string& body) { set(target, {.body = body}); }
  void once(HttpReply reply, std::size_t skip = 0) { set(std::to_string(requests() + skip), std::move(reply)); }
  [[nodiscard]] std::size_t requests() const { return server_.seen().size(); }
  [[nodiscard]] const testing::LoopbackServer& server() const { return server_; }
  [[nodiscard]] std::string config(const std::string& members) const {
    return R"({"url": )" + json_string(server_.url("/feed")) + (members.empty() ? "" : ", ") + members + "}";
  }

 private:
  std::mutex mutex_;
  std::map<std::string, HttpReply> replies_;  // by target or request number
  testing::LoopbackServer server_{[this](const HttpSeen& request) {
    const std::scoped_lock lock(mutex_);
    for (const std::string& key : {std::to_string(request.number), request.target}) {
      if (replies_.contains(key)) return replies_[key];
    }
    return HttpReply{.status = 404};
  }};
};

class FeedSubject : public testing::SourceSubjectOf<http_source::HttpSource> {
 public:
  FeedSubject() {
    for (int i = 0; i < 21; ++i) rows_.push_back("{\"n\":" + std::to_string(i) + "}");
    publish();
  }
  [[nodiscard]] std::string config() const override {
    return api_.config(R"("format": "lines", "paging": {"type": "link", "tail": true})");
  }
  Texts rows() override { return rows_; }
  void fail_request(std::size_t n) override { api_.once({.status = 503}, n); }
  void spoil(std::size_t row) override {
    rows_[row] = "{\xff";
    publish();
  }
  void hang() override {
    hanging_ = api_.requests() + 1;
    api_.once({.action = HttpReply::Action::kHang});
  }
  bool wait_until_hanging(std::chrono::milliseconds timeout) override { return api_.server().wait_for_requests(hanging_, timeout); }
  void let_go() override {}

 private:
  void publish() {
    for (std::size_t first = 0; first <= rows_.size(); first += 7) {
      HttpReply reply;
      for (std::size_t i = first; i < std::min(first + 7, rows_.size()); ++i) reply.body += rows_[i] + "\n";
      if (first < rows_.size()) reply.headers = {{"Link", "<?from=" + std::to_string(first + 7) + ">; rel=next"}};
      api_.set(first == 0 ? "/feed" : "/feed?from=" + std::to_string(first), reply);
    }
  }

  ScriptedApi api_;
  Texts rows_;
  std::size_t hanging_ = 0;
};
SLUICE_SOURCE_CONFORMANCE(HttpSourceConformance, FeedSubject);

class HttpSourceTest : public ::testing::Test {
 protected:
  static constexpr const char* kTokenPaging =
      R"("records_field": "a.items", "paging": {"type": "token", "field": "@x.next", "parameter": "p"})";

  // Opens a new instance with the state of the previous one. Returns the error's text.
  std::string open(const std::string& members = "") {
    const auto state = source_ ? (*source_)->stored_state() : std::nullopt;
    source_.emplace().host().use_manual_clock();
    return (*source_)
        ->open(api_.config(R"("connect": {"max_attempts": 1})" + (members.empty() ? "" : ", " + members)), state)
        .value_or(Outcome{})
        .text;
  }
  // Everything that the source emits once `time` has passed.
  Texts after(Duration time) {
    source_->host().advance(time);
    Texts payloads;
    error_.clear();
    for (int i = 0; i < 30 && error_.empty(); ++i) {
      const testing::PollReport report = (*source_)->poll();
      if (report.failure) error_ = report.failure->text;
      for (const auto& record : report.records) payloads.push_back((record.key ? *record.key + " " : "") + record.payload.value());
      EXPECT_FALSE(report.result_requested && (*source_)->ack());
    }
    return payloads;
  }
  [[nodiscard]] std::optional<std::string> last_header(std::string_view name) const { return api_.server().seen().back().header(name); }
  [[nodiscard]] std::string oauth(const std::string& members) const {
    return R"("headers": {"X-Tenant": "t"}, "oauth2": {"client_id": "a:b", "client_secret": "s&t", "token_url": )" +
           json_string(api_.server().url("/token")) + ", " + members + "}";
  }

  ScriptedApi api_;
  std::optional<testing::SourceOf<http_source::HttpSource>> source_;
  std::string error_;
};

TEST_F(HttpSourceTest, FollowsTokensAcrossEmptyPagesAndStopsAtACycle) {
  api_.page("/feed", R"({"a":{"items":[12345678901234567890.10]},"@x.next":"a&b=+"})");
  api_.page("/feed?p=a%26b%3D%2B", R"({"a":{"items":[]},"@x.next":2})");
  api_.page("/feed?p=2", R"({"a":{"items":[2]},"@x.next":"a&b=+"})");
  ASSERT_EQ(open(kTokenPaging), "");
  EXPECT_THAT(after(0s), ElementsAre("12345678901234567890.10", "2"));
  EXPECT_THAT(after(59s), IsEmpty());
  EXPECT_EQ(api_.requests(), 4U);
  EXPECT_EQ(after(1s).size(), 2U);
}

TEST_F(HttpSourceTest, ScrollsWithOneTokenUntilTheRecordsEndOrRepeat) {
  for (const std::string last : {"", "4"}) {
    std::size_t skip = 0;
    for (const std::string& items : Texts{"1", "1", "2", "3", "4", last}) {
      api_.once({.body = R"({"a":{"items":[)" + items + R"(]},"@x.next":"scroll"})"}, skip++);
    }
    source_.reset();
    ASSERT_EQ(open(kTokenPaging), "");
    EXPECT_THAT(after(0s), ElementsAre("1", "2", "3", "4"));
    EXPECT_EQ(error_, "");
    EXPECT_THAT(source_->host().conditions(), IsEmpty());
  }
}

TEST_F(HttpSourceTest, SlowsDownOnEndlessEmptyPages) {
  for (std::size_t i = 0; i < 50; ++i) api_.once({.body = R"({"@x.next":)" + std::to_string(i) + "}"}, i);
  ASSERT_EQ(open(std::string(kTokenPaging) + R"(, "records_optional": true)"), "");
  after(0s);
  EXPECT_EQ(api_.requests(), 12U);
  after(1min);
  EXPECT_EQ(api_.requests(), 13U);
}

TEST_F(HttpSourceTest, ReturnsToTheFirstPageWhenATokenExpires) {
  api_.page("/feed", R"({"a":{"items":[1]},"@x.next":"expired"})");
  ASSERT_EQ(open(kTokenPaging), "");
  EXPECT_THAT(after(0s), ElementsAre("1"));
  EXPECT_THAT(error_, HasSubstr("404"));
  api_.page("/feed", R"({"a":{"items":[1,2]}})");
  ASSERT_EQ(open(kTokenPaging), "");
  EXPECT_THAT(after(1min), ElementsAre("1", "2"));
}

TEST_F(HttpSourceTest, AnInclusiveCursorNeitherRepeatsNorLosesEqualValues) {
  const std::string config = R"("key_field": "k", "cursor": {"field": "t", "parameter": "since", "initial": "0"})";
  api_.page("/feed?since=0", R"([{"t":1},{"t":2,"k":"a"}])");
  api_.page("/feed?since=2", R"([{"t":2,"k":"a"},{"t":2,"k":"b"}])");
  ASSERT_EQ(open(config), "");
  EXPECT_THAT(after(0s), ElementsAre(R"({"t":1})", R"(a {"t":2,"k":"a"})", R"(b {"t":2,"k":"b"})"));
  api_.page("/feed?since=2", R"([{"t":2,"k":"a"},{"t":2,"k":"b"},{"t":3}])");
  api_.set("/feed?since=3", {.status = 204});
  ASSERT_EQ(open(config), "");
  EXPECT_THAT(after(0s), ElementsAre(R"({"t":3})"));
  EXPECT_THAT(after(1min), IsEmpty());
  EXPECT_EQ(api_.server().seen().back().target, "/feed?since=3");
}

TEST_F(HttpSourceTest, ACursorMovesOnlyAfterTheLastPage) {
  api_.page("/feed", R"({"a":{"items":[{"t":1}]},"@x.next":"x"})");
  api_.page("/feed?p=x", R"({"a":{"items":null}})");
  api_.page("/feed?since=1", R"({"a":{"items":[{"t":2}]}})");
  ASSERT_EQ(open(std::string(kTokenPaging) + R"(, "cursor": {"field": "t", "parameter": "since"})"), "");
  EXPECT_THAT(after(0s), ElementsAre(R"({"t":1})"));
  EXPECT_THAT(after(1min), ElementsAre(R"({"t":2})"));
}

TEST_F(HttpSourceTest, ACursorGetsPastALimitOnPagingDepthWithoutSkippingEqualValues) {
  api_.page("/feed", R"({"a":{"items":[{"t":8},{"t":9}]},"@x.next":"x"})");
  api_.page("/feed?p=x", R"({"a":{"items":[{"t":10}]},"@x.next":"deep"})");
  api_.set("/feed?p=deep", {.status = 400});
  api_.page("/feed?since=9", R"({"a":{"items":[{"t":10},{"t":10,"unread":1}]}})");
  ASSERT_EQ(open(std::string(kTokenPaging) + R"(, "cursor": {"field": "t", "parameter": "since"})"), "");
  EXPECT_EQ(after(0s).size(), 3U);
  EXPECT_THAT(after(1min), ElementsAre(R"({"t":10})", R"({"t":10,"unread":1})"));
}

TEST_F(HttpSourceTest, AnExpiredLinkKeepsTheCursorAfterARestart) {
  const std::string config = std::string(kTokenPaging) + R"(, "cursor": {"field": "t", "parameter": "since"})";
  api_.page("/feed", R"({"a":{"items":[{"t":1},{"t":2}]},"@x.next":"x"})");
  api_.page("/feed?p=x", R"({"a":{"items":[{"t":3},{"t":4}]},"@x.next":"y"})");
  ASSERT_EQ(open(config), "");
  ASSERT_EQ((*source_)->poll().records.size(), 2U);
  ASSERT_FALSE((*source_)->ack());
  ASSERT_EQ((*source_)->poll().records.size(), 2U);
  ASSERT_FALSE((*source_)->nack());
  api_.set("/feed?p=x", {.status = 410});
  ASSERT_EQ(open(config), "");
  after(0s);
  EXPECT_THAT(after(1min), ElementsAre(R"({"t":1})", R"({"t":2})"));
}

TEST(CursorRange, ResumesOnlyFromVisiblyAscendingValues) {
  const auto resume = [](const Texts& values) {
    http_source::CursorRange range;
    for (const std::string& value : values) range.add(value);
    return range.resume_value();
  };
  EXPECT_EQ(resume({"8", "9", "", "10", "10"}), "9");
  EXPECT_EQ(resume({"2024-01-01T09:00:00Z", "2024-01-01T10:00:00.5Z"}), "2024-01-01T09:00:00Z");
  for (const Texts& values : std::vector<Texts>{
           {}, {"1", "1"}, {"10", "9"}, {"3", "2"}, {"-1", "-2"}, {"10.5", "9.5"}, {"a", "b"}, {"2024-02-01", "2024-01-01"}}) {
    EXPECT_EQ(resume(values), "") << ::testing::PrintToString(values);
  }
}

TEST_F(HttpSourceTest, APageWithoutCursorValuesIsEmittedAndReported) {
  for (const std::string& record : Texts{R"({"t":null})", R"({"t":NaN})"}) {
    api_.page("/feed", "[" + record + "]");
    source_.reset();
    ASSERT_EQ(open(R"("cursor": {"field": "t", "parameter": "since"})"), "");
    EXPECT_THAT(after(0s), ElementsAre(record));
    EXPECT_THAT(source_->host().conditions(), ElementsAre(::testing::Field(&Condition::subject, "cursor.field")));
    api_.page("/feed", "[" + record + R"(,{"t":1}])");
    api_.page("/feed?since=1", "[]");
    EXPECT_THAT(after(1min), ElementsAre(R"({"t":1})"));
    EXPECT_THAT(source_->host().conditions(), IsEmpty());
    api_.once({.body = R"({"error":"busy"})"});
    EXPECT_THAT(after(1min), IsEmpty());
    EXPECT_THAT(error_, HasSubstr("no record has the field t"));
  }
}

TEST_F(HttpSourceTest, AnUnfinishedLastLineWaitsForItsEnd) {
  api_.page("/feed", "{\"id\":1}\n{\"id\":2,\"te");
  ASSERT_EQ(open(R"("format": "lines")"), "");
  EXPECT_THAT(after(0s), ElementsAre(R"({"id":1})"));
  EXPECT_THAT(source_->host().conditions(), ElementsAre(::testing::Field(&Condition::code, "http.partial_line")));
  api_.page("/feed", "{\"id\":1}\n{\"id\":2,\"text\":0}");
  EXPECT_THAT(after(1min), ElementsAre(R"({"id":2,"text":0})"));
  EXPECT_THAT(source_->host().conditions(), IsEmpty());
}

TEST_F(HttpSourceTest, AnInvalidLastLineWithClosedBracketsDoesNotWait) {
  for (const std::string& line : Texts{R"({"v":NaN})", "{main} started {", R"({"a\\":"\"{",})"}) {
    api_.page("/feed", line);
    source_.reset();
    ASSERT_EQ(open(R"("format": "lines")"), "");
    EXPECT_THAT(after(0s), ElementsAre(line));
  }
}

TEST(Page, KeepsNoEtagOfLinesThatMayBeTruncated) {
  const auto settings = parse_config<http_source::Settings>(R"({"url": "http://127.0.0.1/", "format": "lines"})");
  http_source::Response page(settings);
  for (const std::string& length : Texts{"", "Content-Length: 2\r\n"}) {
    page.parse({.status = 200, .body = "a\n", .problem = {}, .hint = {}, .header_lines = "ETag: v1\r\n" + length + "\r\n"});
    EXPECT_EQ(page.etag(), length.empty() ? "" : "v1");
  }
}

TEST(Page, WithALinkIsRejectedIfAClosedConnectionMayHaveCutItShort) {
  const auto records = [](const std::string& format, const std::string& header, const std::string& body, int status = 200) {
    const auto settings =
        parse_config<http_source::Settings>(R"({"url": "http://127.0.0.1/", "paging": {"type": "link"}, "format": ")" + format + "\"}");
    http_source::Response page(settings);
    page.parse({.status = status, .body = body, .problem = {}, .hint = {}, .header_lines = "Link: <b>; rel=next\r\n" + header + "\r\n"});
    return page.size();
  };
  for (const char* format : {"json", "lines"}) {
    EXPECT_THROW(records(format, "", ""), ConnectorError);
    EXPECT_THROW(records(format, "", R"({"id":)"), ConnectorError);
    EXPECT_EQ(records(format, "", R"({"id":1})"), 1U);
    EXPECT_EQ(records(format, "", "", 204), 0U);
    EXPECT_EQ(records(format, "Content-Length: 0\r\n", ""), 0U);
    EXPECT_EQ(records(format, "Transfer-Encoding: chunked\r\n", ""), 0U);
  }
  EXPECT_EQ(records("lines", "Content-Length: 6\r\n", R"({"id":)"), 1U);
}

TEST_F(HttpSourceTest, ReportsADescendingCursorAndAnUnseenPagingField) {
  api_.page("/feed", R"({"a":{"items":[{"t":2},{"t":1}]}})");
  ASSERT_EQ(open(std::string(kTokenPaging) + R"(, "cursor": {"field": "t", "parameter": "since"})"), "");
  EXPECT_EQ(source_->host().conditions().size(), 2U);
  api_.page("/feed", R"({"a":{"items":[]},"@x.next":null})");
  after(0s);
  EXPECT_THAT(source_->host().conditions(), ElementsAre(::testing::Field(&Condition::subject, "cursor")));
}

TEST_F(HttpSourceTest, ANackKeepsTheRetryAfterOfASuccess) {
  ASSERT_NE(open(), "");
  api_.page("/feed", "[1]");
  ASSERT_EQ(open(R"("poll_interval": "1s")"), "");
  api_.once({.body = "[0]", .headers = {{"Retry-After", "5"}}});
  (*source_)->poll();
  ASSERT_FALSE((*source_)->nack());
  EXPECT_THAT(after(4s), ElementsAre("0"));
  EXPECT_THAT(after(1s), ElementsAre("1"));
}

TEST_F(HttpSourceTest, SendsTheEtagOnlyForAPageThatIsStoredWhole) {
  api_.set("/feed", {.body = "[1,2]", .headers = {{"etag", "W/\"v1\""}}});
  ASSERT_EQ(open(), "");
  (*source_)->poll({.max_records = 1});
  ASSERT_FALSE((*source_)->ack());
  (*source_)->poll();
  ASSERT_FALSE((*source_)->nack());
  EXPECT_THAT(after(0s), ElementsAre("2"));
  EXPECT_EQ(last_header("if-none-match"), std::nullopt);
  api_.once({.status = 304});
  EXPECT_THAT(after(1min), IsEmpty());
  EXPECT_EQ(last_header("if-none-match"), "W/\"v1\"");
  EXPECT_EQ(error_, "");
  api_.page("/feed", "[0,1,2]");
  EXPECT_THAT(after(1min), ElementsAre("0", "1", "2"));
}

TEST_F(HttpSourceTest, WaitsForAResultThatIsBeingPrepared) {
  api_.page("/feed", "[1]");
  ASSERT_EQ(open(), "");
  api_.once({.status = 202, .body = "[]", .headers = {{"Retry-After", "3600"}}});
  after(0s);
  after(59min);
  EXPECT_EQ(api_.requests(), 2U);
}

TEST_F(HttpSourceTest, SendsNothingBeforeRetryAfter) {
  api_.page("/feed", "[1]");
  ASSERT_EQ(open(), "");
  api_.once({.status = 429, .headers = {{"Retry-After", "3600"}}});
  api_.once({.status = 503, .headers = {{"Retry-After", "Fri, 01 Jan 2100 00:00:00 GMT"}}}, 1);
  after(0s);
  after(59min);
  EXPECT_THAT(error_, HasSubstr("429"));
  after(1min);
  after(23h);
  EXPECT_THAT(error_, HasSubstr("503"));
  EXPECT_EQ(api_.requests(), 3U);
  EXPECT_THAT(after(1h), ElementsAre("1"));
}

TEST_F(HttpSourceTest, LeavesTheRetryAfterOfItsConnectivityCheckToTheDaemon) {
  api_.once({.status = 429, .headers = {{"Retry-After", "3600"}}});
  source_.emplace();
  EXPECT_EQ((*source_)->open(api_.config(""), std::nullopt).value_or(Outcome{}).retry_after, 1h);
  EXPECT_EQ(api_.requests(), 1U);
}

TEST_F(HttpSourceTest, WaitsForTheRequestLimitWithoutAnError) {
  api_.page("/feed", "[1]");
  ASSERT_EQ(open(R"("max_requests_per_second": 0.01)"), "");
  EXPECT_THAT(after(99s), IsEmpty());
  EXPECT_EQ(error_, "");
  EXPECT_THAT(after(1s), ElementsAre("1"));
}

TEST_F(HttpSourceTest, RenewsAnOauthTokenBeforeExpiryAndAfterA401) {
  api_.page("/feed", "[1]");
  api_.page("/token", R"({"access_token":"one","expires_in":130})");
  ASSERT_EQ(open(oauth(R"("parameters": {"scope": "read all"})")), "");
  const HttpSeen grant = api_.server().seen()[0];
  EXPECT_EQ(grant.body, "grant_type=client_credentials&scope=read%20all");
  EXPECT_EQ(grant.header("authorization"), "Basic " + base64_encode("a%3Ab:s%26t"));
  EXPECT_EQ(grant.header("x-tenant"), std::nullopt);
  api_.page("/token", R"({"access_token":"two"})");
  after(1min);
  EXPECT_EQ(last_header("authorization"), "Bearer one");
  after(1min);
  EXPECT_EQ(last_header("authorization"), "Bearer two");
  api_.page("/token", R"({"access_token":"three"})");
  api_.once({.status = 401});
  after(1min);
  EXPECT_EQ(last_header("authorization"), "Bearer three");
  EXPECT_EQ(error_, "");
}

TEST_F(HttpSourceTest, ReportsARejectedOauthClient) {
  api_.set("/token", {400, R"({"error":"invalid_client"})"});
  EXPECT_THAT(open(oauth(R"("credentials_in_body": true)")), HasSubstr("invalid_client"));
  EXPECT_EQ(api_.server().seen().back().body, "grant_type=client_credentials&client_id=a%3Ab&client_secret=s%26t");
}

TEST_F(HttpSourceTest, SendsNoCredentialsToAnotherOrigin) {
  const ScriptedApi other;
  api_.set("/feed", {.body = "[]", .headers = {{"Link", "<" + other.server().url() + ">; rel=next"}}});
  EXPECT_THAT(open(R"("bearer_token": "t", "paging": {"type": "link"})"), HasSubstr("leads to"));
  EXPECT_EQ(last_header("authorization"), "Bearer t");
  EXPECT_EQ(other.requests(), 0U);
}

TEST_F(HttpSourceTest, AnUnreadableResponseNamesItsCauseAndIsRetried) {
  api_.page("/feed", "\xEF\xBB\xBF{\r\n\"items\": [1]}\r\n");
  ASSERT_EQ(open(R"("records_field": "items", "max_response_size": "1KiB")"), "");
  const std::string large(2000, ' ');
  for (const auto& [body, cause] : std::map<std::string, std::string>{{"<html>", "invalid JSON"},
                                                                      {gzip_compress("<html><title>Back soon</title>"), ": Back soon"},
                                                                      {R"({"error":1})", "no field items"},
                                                                      {large, "larger than 1KiB"},
                                                                      {gzip_compress(large), "1024"}}) {
    api_.once({.body = body});
    EXPECT_THAT(after(0s), IsEmpty());
    EXPECT_THAT(error_, HasSubstr(cause));
  }
  EXPECT_THAT(after(0s), ElementsAre("1"));
}

TEST_F(HttpSourceTest, AnInvalidElementIsEmittedUnchangedAndBlocksNothing) {
  const std::string deep = std::string(200, '[') + std::string(200, ']');
  for (const std::string& bad : Texts{R"({"t": "\ud83d"})", R"({"t":"],\"\\","n":NaN})", "{\"t\":\"\xF0\x9F\"}", "\"a\nb\"", deep}) {
    api_.page("/feed", R"({"items": [0], "a": {"items": [{"id": 1},)" + bad + " ,\r\n{\"id\": 3}]}, \"@x.next\": 2}\n");
    api_.page("/feed?p=2", R"({"a":{"items":[4]}})");
    source_.reset();
    ASSERT_EQ(open(kTokenPaging + std::string(R"(, "key_field": "id")")), "");
    EXPECT_THAT(after(0s), ElementsAre(R"(1 {"id":1})", bad, R"(3 {"id":3})", "4"));
  }
}

TEST_F(HttpSourceTest, ATruncatedArrayOrAnErrorPageEmitsNothing) {
  api_.page("/feed", "[]");
  ASSERT_EQ(open(), "");
  for (const char* body : {R"([{"a":1},{"b":[2])", R"([{"a":"])", R"([{"a":1}] [{"b":2}])", "[overloaded]"}) {
    api_.once({.body = body});
    EXPECT_THAT(after(0s), IsEmpty()) << body;
    EXPECT_THAT(error_, HasSubstr("invalid JSON")) << body;
  }
}

TEST(LinkHeader, FindsTheNextRelation) {
  EXPECT_EQ(find_next_link(R"(</a>; rel="prev", </b?x=1,2;3> ; REL = "last Next")"), "/b?x=1,2;3");
  EXPECT_EQ(find_next_link(R"(</a>; title="\", </b>; rel=next", </c>;rel=next)"), "/c");
  EXPECT_EQ(find_next_link(R"(</a>; rel="next-archive"; title=next, <b)"), "");
  const HttpResult response{
      .body = {}, .problem = {}, .hint = {}, .header_lines = "link: <a>\r\nLinks: x\r\nLINK:<b>;\r\n rel=next \r\n\r\n"};
  EXPECT_EQ(response.header("Link"), "<a>, <b>; rel=next");
}

TEST_F(HttpSourceTest, StoresAStateThatEarlierReleasesRead) {
  api_.page("/feed", "[1,2]");
  ASSERT_EQ(open(), "");
  const auto stored = http_source::Position::decode((*source_)->poll({.max_records = 1}).state.value_or(""));
  EXPECT_EQ(stored.emitted, 1U);
  EXPECT_EQ(stored.digest, extend_digest(0, "1"));
}

TEST(StoredPosition, HoldsNoCredentialOfTheUrl) {
  const std::string url = "https://me:pw@host/v1/T0123456/items?auth=abcdefgh&limit=5";
  const http_source::Position position{1, url + "&page=2", "c", "l", "e", 2, 3};
  const std::string state = position.encode(url);
  for (const char* secret : {"pw", "T0123456", "abcdefgh"}) EXPECT_EQ(state.find(secret), std::string::npos) << state;
  EXPECT_EQ(http_source::Position::decode(state, url), position);
  EXPECT_TRUE(state.starts_with(R"({"page":"","cursor":"c","last_cursor":"","etag":"","query":1,"emitted":0,"digest":0,)")) << state;
}

TEST(StoredPosition, KeepsItsFormat) {
  const http_source::Position position{1, "p", "c", "l", "\"e\"", 2, UINT64_MAX};
  EXPECT_EQ(http_source::Position::decode(
                R"({"page":"p","cursor":"c","last_cursor":"l","etag":"\"e\"","query":1,"emitted":2,"digest":18446744073709551615})"),
            position);
  EXPECT_EQ(extend_digest(0, "more than a word."), 3628035269485548127U);
}

}  // namespace
}  // namespace sluice::http_test
