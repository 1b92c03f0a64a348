// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/fault_proxy.hpp>

#include <gtest/gtest.h>

#include <sluice/http/api.hpp>
#include <sluice/paging/json_response.hpp>
#include <sluice/paging/source.hpp>
#include <sluice/testing/conformance.hpp>
#include <sluice/testing/loopback_server.hpp>

namespace sluice::testing::fault_proxy_test {
namespace {

struct FaultProxyTest : ::testing::Test {
  FaultProxyTest() { proxy.forward_to("localhost", server.port()); }
  const HttpResult& post(std::string_view body) {
    return client.perform({.method = "POST", .url = "http://" + proxy.address(), .body = body});
  }

  LoopbackServer server{[](const HttpSeen& request) { return HttpReply{.body = request.body}; }};
  FaultProxy proxy;
  HttpClient client{{}, {}};
};

TEST_F(FaultProxyTest, LosesARequestBeforeTheServerAndAResponseAfterIt) {
  proxy.lose_next_request();
  EXPECT_NE(post("a").end, HttpEnd::kAnswered);
  proxy.lose_next_response();
  EXPECT_NE(post("b").end, HttpEnd::kAnswered);
  EXPECT_EQ(post("c").body, "c");
  EXPECT_EQ(server.seen().at(0).body, "b");
  EXPECT_EQ(proxy.lost_messages(), 2U);
}

TEST_F(FaultProxyTest, KeepsAConnectionUntilItIsDropped) {
  post("a");
  post("b");
  EXPECT_EQ(proxy.connections(), 1U);
  proxy.drop_connections();
  EXPECT_EQ(post("c").body, "c");
  EXPECT_EQ(proxy.connections(), 2U);
}

TEST_F(FaultProxyTest, RefusesConnectionsWhileTheServerIsDown) {
  proxy.set_server_down(true);
  EXPECT_EQ(post("a").os_error, ECONNREFUSED);
  proxy.set_server_down(false);
  EXPECT_EQ(post("b").body, "b");
}

TEST_F(FaultProxyTest, RejectsAnAddressInPlaceOfASocketPath) {
  EXPECT_THROW(proxy.forward_to("127.0.0.1:1"), std::invalid_argument);
  EXPECT_THROW(proxy.forward_to(std::string(200, '/')), std::invalid_argument);
}

struct NumberApiSource : PagedSource {
  using Config = HttpApiSettings;
  static constexpr Descriptor kDescriptor{.id = "numbers", .summary = "Reads numbers from an API"};

  NumberApiSource(Config config, Context& context) : PagedSource(context, {}), api(std::move(config), context) {}
  void connect() override { api.get_json("/"); }
  Page fetch(const PageRequest& /*request*/) override {
    const sluice::JsonResponse response = api.get_json("/");
    Page page;
    for (const JsonValue row : response.json()) {
      page.items.push_back({.cursor = Cursor::number(require_int64(row, "")), .payload = std::string(row.text())});
    }
    return page;
  }

  HttpApi api;
};

struct NumberApi : WithProxy<SourceSubjectOf<NumberApiSource, kNoFailures | kNoUnreadable>> {
  NumberApi() { proxy_.forward_to("127.0.0.1", server.port()); }
  std::string config() const override { return R"({"url": "http://)" + proxy_.address() + R"("})"; }
  std::vector<std::string> rows() override { return {"1", "2", "3", "4", "5", "6", "7", "8", "9", "10", "11", "12"}; }

  LoopbackServer server{[](const HttpSeen&) { return HttpReply{.body = "[1,2,3,4,5,6,7,8,9,10,11,12]"}; }};
};

SLUICE_SOURCE_CONFORMANCE(ProxiedSourceConformance, NumberApi);

}  // namespace
}  // namespace sluice::testing::fault_proxy_test
