// SPDX-License-Identifier: Apache-2.0
// The conformance suite, and failures that a real server rarely shows. tests/servers/influxdb/source_test.py uses the real server.
#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <sluice/testing/fault_proxy.hpp>
#include <sluice/testing/loopback_server.hpp>
#include <sluice/testing/plugin_subject.hpp>

namespace {

using namespace sluice::testing;

std::int64_t number_after(const std::string& text, const std::string& marker) {
  return std::stoll(text.substr(text.find(marker) + marker.size()));
}

// Has 23 points, seven in each second from 1970 on. InfluxDB stores no point that JSON cannot hold.
class StandIn : public WithProxy<PluginSourceSubject<kNoUnreadable | kNoOlderStates | kNoSplits>> {
 public:
  StandIn() { proxy_.forward_to("127.0.0.1", server_.port()); }

  std::string config() const override {
    return R"({"database": "d", "measurement": "m", "page_size": 5, "url": "http://)" + proxy_.address() + R"("})";
  }
  std::vector<std::string> rows() override {
    std::vector<std::string> points(kPoints);
    for (int n = 0; std::string & point : points) {
      point = R"({"time":)" + time_of(n) + R"(,"id":)" + std::to_string(n) + '}';
      ++n;
    }
    return points;
  }
  void fail_request(std::size_t n) override { failing_ = server_.seen().size() + n; }

 private:
  static constexpr int kPoints = 23;
  static std::string time_of(int n) { return "\"1970-01-01T00:00:0" + std::to_string(n / 7) + "Z\""; }

  HttpReply respond(const HttpSeen& request) const {
    if (request.number == failing_)
      return {.body = failing_ % 2 == 0 ? R"({"results":[{"error":"timeout"}]})" : R"({"results":[{"partial":true}]})"};
    if (request.target.find("LIMIT") == std::string::npos) return {.body = R"({"results":[{}]})"};
    std::int64_t room = number_after(request.target, "LIMIT%20");
    std::string values;
    for (int n = 0; n < kPoints; ++n) {
      if (n / 7 < number_after(request.target, "%3E%3D%20") / 1'000'000'000 || room-- <= 0) continue;
      values.append(values.empty() ? "[" : ",[").append(time_of(n)).append(",").append(std::to_string(n)).append("]");
    }
    return {.body = R"({"results":[{"series":[{"columns":["time","id"],"values":[)" + values + "]}]}]}"};
  }

  std::size_t failing_ = SIZE_MAX;
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

SLUICE_SOURCE_CONFORMANCE(InfluxdbSourceConformance, StandIn);

}  // namespace
