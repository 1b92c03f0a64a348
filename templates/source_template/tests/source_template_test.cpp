// SPDX-License-Identifier: Apache-2.0
// Runs src/source_template.cpp against a stand-in for its API, behind a proxy that breaks connections.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>

namespace {

using namespace sluice::testing;

std::size_t parameter(const HttpSeen& request, const std::string& name) {
  const std::size_t at = request.target.find(name + '=');
  return at == std::string::npos ? 0 : std::stoul(request.target.substr(at + name.size() + 1));
}

// TODO(connector-author): respond as your API does, or forward the proxy to a real server that has the `rows`.
class StandIn : public WithProxy<PluginSourceSubject<kNoFailures | kNoOlderStates | kNoSplits>> {
 public:
  StandIn() {
    for (int id = 1; id <= 23; ++id) items.push_back(R"({"id":)" + std::to_string(id) + R"(,"name":"tea"})");
    proxy_.forward_to("127.0.0.1", server_.port());
  }

  std::string config() const override { return R"({"page_size": 5, "url": "http://)" + proxy_.address() + R"("})"; }
  std::vector<std::string> rows() override { return items; }
  void spoil(std::size_t row) override { items[row] = R"({"id":)" + std::to_string(row + 1) + '}'; }

  std::vector<std::string> items;  // with the ids 1, 2, 3 and so on

 private:
  HttpReply respond(const HttpSeen& request) const {
    if (!request.target.starts_with("/items?")) return {.status = 404};
    const std::size_t after = parameter(request, "after");
    std::string page;
    for (std::size_t i = after; i < items.size() && i < after + parameter(request, "limit"); ++i) page += (i > after ? "," : "") + items[i];
    return {.body = R"({"items":[)" + page + "]}"};
  }

  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

TEST(SourceTemplateTest, PassesADraftAndAnInvalidItem) {
  StandIn api;
  api.items = {R"({"id":1,"name":"tea","draft":true})", R"({"id":2,"invalid":true})", R"({"id":3,"name":"pot","price":19.90})"};
  SourceDriver& source = api.make();
  ASSERT_FALSE(source.open(api.config()));
  const PollReport report = source.poll();
  ASSERT_EQ(report.records.size(), 1U);
  EXPECT_EQ(report.records[0].payload, api.items[2]);
  EXPECT_EQ(report.rejected.at(0).reason, "it is marked as invalid");
}

// The SDK's cases: restarts, rejected batches, corrupt state and dropped connections.
SLUICE_SOURCE_CONFORMANCE(SourceTemplateConformance, StandIn);

}  // namespace
