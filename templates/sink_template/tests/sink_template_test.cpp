// SPDX-License-Identifier: Apache-2.0
// Runs src/sink_template.cpp against a stand-in for its API, behind a proxy that breaks connections.
#include <gtest/gtest.h>

#include <mutex>
#include <string>
#include <vector>

#include <sluice/json_document.hpp>
#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>
#include <sluice/testing/story.hpp>

namespace {

using namespace sluice::testing;

// TODO(connector-author): respond as your API does, or forward the proxy to a real server and read that in `stored`.
class StandIn : public WithProxy<PluginSinkSubject<kNoFailures>>, public SinkStory {
 public:
  StandIn() { proxy_.forward_to("127.0.0.1", server_.port()); }

  std::string config() const override { return R"({"url": "http://)" + proxy_.address() + R"("})"; }
  std::vector<std::string> stored() override {
    const std::lock_guard lock(mutex_);
    return stored_;
  }
  void refuse(const std::string& payload) override { refused_ = payload; }
  std::vector<StoryItem> stored_items() override {
    std::vector<StoryItem> items;
    sluice::JsonDocument document;
    for (const std::string& data : stored()) items.push_back(StoryItem::of(document.parse(data)));
    return items;
  }

  int outages = 0;  // so many of the next requests fail

 private:
  HttpReply respond(const HttpSeen& request) {
    if (outages > 0) {
      --outages;
      return {.status = 503};
    }
    if (request.method != "POST" || request.target != "/events") return {.status = 404};
    sluice::JsonDocument document;
    std::vector<std::string> events;
    try {
      for (const sluice::JsonValue event : document.parse(request.body)) {
        std::string& data = events.emplace_back(event["data"].text());
        if (event["data"].kind() == sluice::JsonKind::kObject) event["data"].append_json(data);
        if (data == refused_) return {.status = 422};
      }
    } catch (const sluice::RecordError& invalid_json) {
      return {.status = 400, .body = invalid_json.what()};
    }
    const std::lock_guard lock(mutex_);
    stored_.insert(stored_.end(), events.begin(), events.end());
    return {};
  }

  std::mutex mutex_;
  std::vector<std::string> stored_;
  std::string refused_;
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

// An update, a removed field, an old time, and values that change easily. Override replaces_rows if your sink accepts rows.
TEST(SinkTemplateTest, PlaysTheStory) {
  StandIn api;
  EXPECT_EQ(play_story(api, api), Findings{});
}

TEST(SinkTemplateTest, RetriesTheConnectivityCheckAndThenGivesUp) {
  StandIn api;
  api.outages = 2;
  EXPECT_FALSE(api.make().open(api.config()));
  api.outages = 3;
  EXPECT_EQ(api.make().open(api.config()).value_or(sluice::Outcome{}).http_status, 503);
}

TEST(SinkTemplateTest, StoresJsonAndRejectsATombstone) {
  StandIn api;
  SinkDriver& sink = api.make();
  const TestPartition partition;
  ASSERT_FALSE(sink.open(api.config()));
  ASSERT_FALSE(sink.assign({partition}).failure);
  const WriteReport report = sink.write(partition, std::vector<TestRecord>{{.payload = "19.90", .format = sluice::Format::kJson}, {}});
  EXPECT_EQ(api.stored(), std::vector<std::string>{"19.90"});
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_EQ(report.failed[0].outcome.code, "record.tombstone");
}

// The SDK's cases: restarts, rejected records, hung requests and dropped connections.
SLUICE_SINK_CONFORMANCE(SinkTemplateConformance, StandIn);

}  // namespace
