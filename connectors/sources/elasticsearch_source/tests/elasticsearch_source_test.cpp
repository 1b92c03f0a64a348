// SPDX-License-Identifier: Apache-2.0
// The conformance suite, and failures that a real server rarely shows. tests/servers/opensearch/source_test.py uses the real server.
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

class StandIn : public WithProxy<PluginSourceSubject<kNoOlderStates | kNoSplits>> {
 public:
  StandIn() {
    for (int id = 0; id < 23; ++id) documents_.push_back(R"({"id":)" + std::to_string(id) + '}');
    proxy_.forward_to("127.0.0.1", server_.port());
  }

  std::string config() const override { return R"({"index": "i", "page_size": 9, "url": "http://)" + proxy_.address() + R"("})"; }
  std::vector<std::string> rows() override { return documents_; }
  void spoil(std::size_t row) override { documents_[row] = "{/* a comment */}"; }
  void fail_request(std::size_t n) override { failing_ = server_.seen().size() + n; }

  std::string search_status = R"("_shards":{"failed":0})";

 private:
  HttpReply respond(const HttpSeen& request) const {
    if (request.number == failing_) return {.body = "<html>Back soon</html>"};
    if (request.target.starts_with("/i/_settings")) return {.body = R"({"i":{"settings":{"index":{"uuid":"u","number_of_shards":"1"}}}})"};
    if (request.target.starts_with("/i/_refresh")) return {.body = R"({"_shards":{"failed":0}})"};
    if (request.target.starts_with("/i/_stats")) {
      return {.body = R"({"indices":{"i":{"uuid":"u","shards":{"0":[{"routing":{"primary":true},
                          "commit":{"user_data":{"history_uuid":"h"}},"seq_no":{"global_checkpoint":22}}]}}}})"};
    }
    const std::int64_t from = number_after(request.body, R"("gte":)");
    std::string hits;
    for (std::int64_t n = from; n < from + 9 && n < number_after(request.body, R"("lt":)"); ++n) {
      hits.append(n > from ? "," : "").append(R"({"_id":"a","_seq_no":)").append(std::to_string(n));
      if (request.body.find("_source") == std::string::npos) hits.append(R"(,"_source":)").append(documents_[static_cast<std::size_t>(n)]);
      hits += '}';
    }
    return {.body = '{' + search_status + R"(,"hits":{"hits":[)" + hits + "]}}"};
  }

  std::vector<std::string> documents_;
  std::size_t failing_ = SIZE_MAX;
  LoopbackServer server_{[this](const HttpSeen& request) { return respond(request); }};
};

TEST(ElasticsearchSourceTest, APartialResultWithStatus200IsAnError) {
  StandIn api;
  SourceDriver& source = api.make();
  ASSERT_FALSE(source.open(api.config()));
  for (const char* status : {R"("_shards":{"failed":1})", R"("timed_out":true,"_shards":{"failed":0})"}) {
    api.search_status = status;
    EXPECT_EQ(source.poll().failure.value_or(sluice::Outcome{}).code, "elasticsearch.incomplete_result");
  }
}

SLUICE_SOURCE_CONFORMANCE(ElasticsearchSourceConformance, StandIn);

}  // namespace
