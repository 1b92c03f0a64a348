// SPDX-License-Identifier: Apache-2.0
#include "runtime/placement/api_forwarder.hpp"

#include <gtest/gtest.h>

#include <array>
#include <deque>

#include "runtime/api/http/api_json.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::placement {
namespace {

namespace json = boost::json;
using Sinks = ApiForwarder::Sinks;

constexpr const char* kList = "/api/v1/connectors";
constexpr const char* kShow = "/api/v1/connectors/{key}";
constexpr const char* kPause = "/api/v1/connectors/{key}/pause";
constexpr const char* kFlush = "/api/v1/connectors/{key}/flush";
constexpr const char* kAcknowledge = "/api/v1/connectors/{key}/acknowledge";

// Three nodes that pass encoded requests in memory. All have the file of the sink `out`, which node b owns.
class Forwarding : public testing::Test {
 protected:
  class Node final : public ApiForwarder {
   public:
    Node(Forwarding& test, const std::string& name, Sinks sinks, http::Router& router) : ApiForwarder(name, sinks, router), test_(test) {}
    using ApiForwarder::serve_peer;

   private:
    [[nodiscard]] Overview overview() const override { return test_.view; }
    [[nodiscard]] Unavailable unavailable(const Overview& /*overview*/, const std::string& /*key*/) const override {
      return {Error(http::Errc::kNotReady, "no node runs it"), "its owner is down", {"main/orders"}};
    }
    Result<http::Response> call_peer(const std::string& node, const ForwardedRequest& forwarded,
                                     std::chrono::seconds /*timeout*/) override {
      return decode_response(test_.nodes.at(node).serve_peer(encode(forwarded), {})).value();
    }
    [[nodiscard]] std::string backend_metrics(bool store_up) const override { return store_up ? "up 1\n" : "up 0\n"; }
    [[nodiscard]] Result<void> check_peers_support(std::string_view /*feature*/) const override { return {}; }
    [[nodiscard]] bool is_connected() const override { return true; }
    [[nodiscard]] Result<void> move_from_here(const std::string& key, const std::string& node) override {
      test_.view.assignments.at(key).owner = test_.view.find_node(node);
      return {};
    }

    Forwarding& test_;
  };

  void start(Sinks sinks) {
    for (const std::string& name : view.names) {
      const auto row = [this, name] {
        json::object fields{{"key", "out"}, {"state", states.at(name)}};
        if (!more_fields.contains(name)) return fields;
        for (const auto& field : more_fields.at(name).as_object()) fields[field.key()] = field.value();
        return fields;
      };
      const auto show = [this, name, row](const http::Request&) {
        return states.contains(name) ? http::json_response(row()) : http::problem(Error(pipeline::Errc::kConnectorNotFound, "not here"));
      };
      const auto list = [this, name, row](const http::Request&) {
        json::array rows;
        if (states.contains(name)) rows.emplace_back(row());
        return http::json_response(json::object{{"connectors", rows}});
      };
      http::Router& router = routers.emplace_back();
      router.add({.method = "GET", .pattern = kList, .handler = list});
      router.add({.method = "GET", .pattern = kShow, .handler = show});
      router.add({.method = "POST", .pattern = kPause, .handler = show});
      router.add({.method = "POST", .pattern = kFlush, .handler = show});
      router.add(
          {.method = "POST", .pattern = kAcknowledge, .handler = [this, name](const http::Request&) { return acknowledgements.at(name); }});
      router.add({.method = "GET", .pattern = "/metrics", .handler = [](const http::Request&) { return http::Response{.status = 503}; }});
      nodes.try_emplace(name, *this, name, sinks, router);
    }
  }

  // Sends the request to node a.
  http::Response ask(const std::string& pattern) {
    http::Request request;
    request.parameters["key"] = "out";
    http::Response response;
    routers.front().for_each_route([&](const http::Route& route) {
      if (route.pattern == pattern) response = route.handler(request);
    });
    return response;
  }

  std::string serve(std::string_view call) { return std::string(as_text(nodes.at("b").serve_peer(as_bytes(call), {}))); }

  Overview view{.names = {"a", "b", "c"},
                .nodes = std::vector<NodeState>(3, {.inventory = Inventory{{"out", {}}}, .reachable = true}),
                .assignments = {{"out", {.definition = {.is_sink = true}, .owner = 1}}}};
  std::map<std::string, std::string> states{{"a", "running"}, {"b", "paused"}, {"c", "retrying"}};
  std::map<std::string, json::value> more_fields;
  std::map<std::string, http::Response> acknowledgements;
  std::deque<http::Router> routers;
  std::map<std::string, Node> nodes;
};

TEST_F(Forwarding, OnlyTheOwnerSpeaksForAConnectorThatIsNotShared) {
  start(Sinks::kOnOwner);
  EXPECT_EQ(ask(kShow).body, http::json_response(json::parse(R"({"key":"out","state":"paused","node":"b"})")).body);
  EXPECT_EQ(ask(kPause).body, ask(kShow).body);
  EXPECT_EQ(body_of(ask(kList)).at("connectors"), json::parse(R"([{"key":"out","state":"paused","node":"b"}])"));
}

TEST_F(Forwarding, EveryInstanceOfASharedSinkIsAskedToFlush) {
  start(Sinks::kShared);
  EXPECT_EQ(ask(kFlush).body, ask(kShow).body);
  EXPECT_NE(ask(kFlush).body, ask(kPause).body);
}

TEST_F(Forwarding, TheMostUrgentInstanceSpeaksForASharedSink) {
  start(Sinks::kShared);
  EXPECT_EQ(body_of(ask(kShow)), json::parse(R"({"key":"out","state":"retrying","node":"c","nodes":["b","a","c"]})"));
  EXPECT_EQ(body_of(ask(kList)).at("connectors"), json::parse(R"([{"key":"out","state":"retrying","node":"c","nodes":["a","b","c"]}])"));
}

TEST_F(Forwarding, AnActionOnASharedSinkGoesToTheFirstNodeThatRunsIt) {
  start(Sinks::kShared);
  EXPECT_EQ(body_of(ask(kPause)), json::parse(R"({"key":"out","state":"paused"})"));
  states.erase("b");
  EXPECT_EQ(body_of(ask(kPause)).at("state"), "running");
  view.assignments.at("out").definition.pinned = true;
  EXPECT_EQ(ask(kPause).status, 503U);
}

TEST_F(Forwarding, AConnectorWhoseOwnerIsUnreachableIsListedAsUnavailable) {
  start(Sinks::kOnOwner);
  view.nodes[1].reachable = false;
  EXPECT_EQ(ask(kShow).status, 503U);
  const json::object row = body_of(ask(kList)).at("connectors").at(0).as_object();
  EXPECT_EQ(row.at("state"), "stopped");
  EXPECT_EQ(row.at("node"), "b");
  EXPECT_EQ(row.at("unavailable"), "its owner is down");
  EXPECT_EQ(row.at("topics"), json::parse(R"(["main/orders"])"));
  EXPECT_EQ(row.at("health"), "failing");
  EXPECT_EQ(row.at("health_cause").at("text"), "its owner is down");
}

TEST_F(Forwarding, AConnectorThatNoNodeReportsIsNotFailingWhileItStartsOrIsDisabled) {
  start(Sinks::kOnOwner);
  states.clear();
  EXPECT_EQ(body_of(ask(kList)).at("connectors").at(0).at("health"), "waiting");
  view.assignments.at("out").definition.enabled = false;
  EXPECT_EQ(body_of(ask(kList)).at("connectors").at(0).at("health"), "inactive");
}

TEST_F(Forwarding, ASharedSinkHasTheWorstHealthOfItsInstances) {
  start(Sinks::kShared);
  more_fields = {{"a", json::parse(R"({"health":"failing","health_cause":{"text":"a table is held"}})")},
                 {"b", json::parse(R"({"health":"inactive","health_cause":{"text":"paused"}})")},
                 {"c", json::parse(R"({"health":"waiting","health_cause":{"text":"a timeout"}})")}};
  for (const json::value& row : {json::value(body_of(ask(kShow))), json::value(body_of(ask(kList)).at("connectors").at(0))}) {
    EXPECT_EQ(row.at("state"), "retrying");
    EXPECT_EQ(row.at("health"), "failing");
    EXPECT_EQ(row.at("health_cause").at("text"), "a table is held");
  }
}

TEST_F(Forwarding, AConnectorOnAnOlderNodeGetsAHealth) {
  start(Sinks::kOnOwner);
  const std::vector<std::array<std::string, 3>> cases{
      {"running", R"("last_error":{"text":"over"},"held_tables":0,"conditions":[{"severity":"info"}])", "healthy"},
      {"running", R"("conditions":[{"severity":"warning"}])", "warning"},
      {"running", R"("config_rejected":"unknown key")", "warning"},
      {"running", R"("held_tables":2)", "failing"},
      {"paused", R"("last_error":null)", "inactive"},
      {"starting", R"("last_error":null)", "waiting"},
      {"retrying", R"("last_error":{"text":"refused"})", "failing"},
      {"error", R"("last_error":{"text":"refused"})", "failing"}};
  for (const auto& [state, fields, health] : cases) {
    states["b"] = state;
    more_fields["b"] = json::parse(R"({"since":"2026-01-01T00:00:00Z",)" + fields + "}");
    EXPECT_EQ(body_of(ask(kShow)).at("health"), health.c_str()) << state << fields;
    EXPECT_EQ(body_of(ask(kList)).at("connectors").at(0).at("health"), health.c_str()) << state << fields;
  }
}

TEST_F(Forwarding, EveryInstanceOfASharedSinkGetsAnAcknowledgement) {
  start(Sinks::kShared);
  const http::Response none = http::problem(Error(pipeline::Errc::kNoSuchCondition, "none"));
  const auto removed = [](const std::string& items) { return http::Response{.body = R"({"acknowledged":[)" + items + "]}"}; };
  acknowledgements = {{"a", none}, {"b", removed(R"({"code":"gap","subject":"1"})")}, {"c", removed(R"({"code":"gap","subject":"2"})")}};
  EXPECT_EQ(body_of(ask(kAcknowledge)).at("acknowledged").as_array().size(), 2U);
  acknowledgements = {{"a", none}, {"b", none}, {"c", none}};
  EXPECT_EQ(ask(kAcknowledge).status, 404U);
  acknowledgements = {{"a", removed("")}, {"b", http::problem(Error(pipeline::Errc::kConditionsNotStored, "down"))}, {"c", removed("")}};
  EXPECT_EQ(ask(kAcknowledge).status, 503U);
}

TEST_F(Forwarding, TheBackEndsMetricsAreServedWithoutTheStore) {
  start(Sinks::kOnOwner);
  EXPECT_EQ(ask("/metrics").status, 200U);
  EXPECT_TRUE(ask("/metrics").body.ends_with("\nup 0\n"));
}

TEST_F(Forwarding, APeerGetsAnErrorForAnUnknownRouteOrAMalformedRequest) {
  start(Sinks::kOnOwner);
  EXPECT_TRUE(serve(R"({"route":"GET /new","query":{},"parameters":{},"body":""})").contains("http.no_such_route"));
  EXPECT_TRUE(serve("{").contains("http.bad_request"));
}

TEST_F(Forwarding, MessagesKeepTheirReleasedBytes) {
  start(Sinks::kOnOwner);
  const std::string call = R"({"route":"GET /api/v1/connectors/{key}","query":{},"parameters":{"key":"out"},"body":""})";
  ForwardedRequest forwarded{.route = "GET /api/v1/connectors/{key}"};
  forwarded.request.parameters["key"] = "out";
  EXPECT_EQ(as_text(encode(forwarded)), call);
  EXPECT_EQ(body_of(decode_response(as_bytes(serve(call))).value()).at("state"), "paused");
  EXPECT_EQ(as_text(encode(http::Response{.body = "{}", .headers = {{"Retry-After", "1"}}})),
            R"({"status":200,"content_type":"application/json","body":"{}","headers":[["Retry-After","1"]]})");
  EXPECT_EQ(as_text(encode(NodeReport{{{"out", {.digest = "d", .is_sink = true, .plugin = "p", .topics = {"s/t"}}}}, 5})),
            R"({"inventory":{"out":{"digest":"d","pinned":false,"sink":true,"plugin":"p","topics":["s/t"]}},"reaches":5})");
}

}  // namespace
}  // namespace sluice::placement
