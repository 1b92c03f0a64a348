// SPDX-License-Identifier: Apache-2.0
// Runs src/source_template.cpp against a stand-in for its API, behind a proxy that breaks connections.
#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <sluice/json_writer.hpp>
#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>
#include <sluice/testing/story.hpp>

namespace {

using namespace sluice::testing;

std::int64_t parameter(const HttpSeen& request, const std::string& name) {
  const std::size_t at = request.target.find(name + '=');
  return at == std::string::npos ? 0 : std::stoll(request.target.substr(at + name.size() + 1));
}

// TODO(connector-author): respond as your API does, or forward the proxy to a real server and write to that in `put`.
class StandIn : public WithProxy<PluginSourceSubject<kNoFailures | kNoOlderStates | kNoSplits>>, public SourceStory {
 public:
  explicit StandIn(int count = 23) {
    for (int id = 1; id <= count; ++id) items[{id, id}] = StoryItem{.id = id, .updated = id}.json();
    proxy_.forward_to("127.0.0.1", server_.port());
  }

  std::string config() const override { return R"({"page_size": 5, "url": "http://)" + proxy_.address() + R"("})"; }
  std::vector<std::string> rows() override {
    std::vector<std::string> all;
    for (const auto& [order, item] : items) all.push_back(item);
    return all;
  }
  void spoil(std::size_t row) override { items[{row + 1, row + 1}].insert(1, R"("invalid":true,)"); }
  void put(const StoryItem& item) override {
    std::erase_if(items, [&](const auto& entry) { return entry.first.second == item.id; });
    items[{item.updated, item.id}] = item.json();
  }

  std::map<std::pair<std::int64_t, std::int64_t>, std::string> items;  // by `updated` and `id`
  int outages = 0;                                                     // so many of the next requests fail

 private:
  HttpReply respond(const HttpSeen& request) {
    if (outages > 0) {
      --outages;
      return {.status = 503};
    }
    if (!request.target.starts_with("/items?")) return {.status = 404};
    HttpReply reply;
    sluice::JsonWriter json(reply.body);
    json.begin_object().key("items").begin_array();
    auto item = items.lower_bound({parameter(request, "since"), 0});
    for (std::int64_t left = parameter(request, "limit"); left > 0 && item != items.end(); --left) json.raw((item++)->second);
    json.end_array().end_object();
    return reply;
  }

  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

// An update, a removed field, a late item, two items with one time, and values that change easily.
TEST(SourceTemplateTest, PlaysTheStory) {
  StandIn api(0);
  EXPECT_EQ(play_story(api, api, {{StoryPart::kDelete, "the API does not list deleted items"}}), Findings{});
}

TEST(SourceTemplateTest, PassesADraftAndAnInvalidItem) {
  StandIn api(0);
  api.items = {{{1, 1}, R"({"id":1,"updated":1,"draft":true})"},
               {{2, 2}, R"({"id":2,"updated":2,"invalid":true})"},
               {{3, 3}, R"({"id":3,"updated":3,"price":19.90})"}};
  SourceDriver& source = api.make();
  ASSERT_FALSE(source.open(api.config()));
  const PollReport report = source.poll();
  ASSERT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.records[0].payload, api.rows()[2]);
  EXPECT_EQ(report.rejected.at(0).reason, "it is marked as invalid");
}

TEST(SourceTemplateTest, RetriesTheConnectivityCheckAndThenGivesUp) {
  StandIn api;
  api.outages = 2;
  EXPECT_FALSE(api.make().open(api.config()));
  api.outages = 3;
  EXPECT_EQ(api.make().open(api.config()).value_or(sluice::Outcome{}).http_status, 503);
}

// The SDK's cases: restarts, rejected batches, corrupt state and dropped connections.
SLUICE_SOURCE_CONFORMANCE(SourceTemplateConformance, StandIn);

}  // namespace
