// SPDX-License-Identifier: Apache-2.0
#include "connectors/sinks/elasticsearch_sink/src/elasticsearch_sink.hpp"
#include "proxied_server.hpp"

namespace sluice::http_test {
namespace {

using elasticsearch_sink::ElasticsearchSink;

struct SearchServer : ProxiedServer {
  SearchServer() {
    call("DELETE", "/docs*");
    call("PUT", "/docs", R"({"mappings": {"dynamic": false, "properties": {"n": {"type": "long"}}}})");
  }
  // Each document as "ID SOURCE", or only its `field`, in the order of the last write.
  Texts documents(const std::string& index = "docs", std::string_view field = {}) const {
    call("POST", "/" + index + "/_refresh");
    Texts found;
    JsonDocument document;
    for (const JsonValue hit : document.parse(call("GET", "/" + index + "/_search?size=5000&sort=_seq_no"))["hits"]["hits"]) {
      found.emplace_back(field.empty() ? hit["_id"].text() : hit["_source"][field].text());
      if (field.empty()) hit["_source"].append_json(found.back() += ' ');
    }
    return found;
  }
};

struct SearchSubject : ProxiedSubject<ElasticsearchSink, SearchServer> {
  [[nodiscard]] std::string config() const override { return server_.config(R"("index": "docs", "text_field": "text")"); }
  Texts stored() override { return server_.documents("docs", "text"); }
  void refuse(const std::string& payload) override { server_.corrupt(json_string(payload), R"("", "n": "x")"); }
};
SLUICE_SINK_CONFORMANCE(ElasticsearchConformance, SearchSubject);

using Elasticsearch = SinkTest<ElasticsearchSink, SearchServer>;

TEST_F(Elasticsearch, ItemErrorsInsideA200RejectOnlyTheirRecords) {
  open(R"("index": "docs", "gzip": true)");
  EXPECT_THAT(rejected(send({R"({"n":9007199254740993})", "[1]", R"({"n":"x"})", "\xEF\xBB\xBF{\r\n\"n\": 2\r\n}\r\n",
                             R"({"_id":1,"_id_":1})", "{}\n{\"delete\":{\"_id\":\"1\"}}", R"({"n":1,"n":1})", R"({"n":3})"})),
              ElementsAre(1, 2, 4, 5, 6));
  EXPECT_THAT(server_.documents("docs", "n"), ElementsAre("9007199254740993", "2", "3"));
  EXPECT_EQ(server_.seen().size(), 3U);
}

TEST(SearchIndexTemplate, CannotNameTheCheckpointIndex) {
  const testing::LoopbackServer server(
      [](const HttpSeen&) { return HttpReply{.body = R"({"version":{"number":"8.0.0"},"items":[{"index":{"status":201}}]})"}; });
  testing::SinkOf<ElasticsearchSink> sink;
  ASSERT_FALSE(sink->open(R"({"index": "{field.to}", "url": )" + json_string(server.url()) + "}"));
  sink->assign({testing::TestPartition{}});
  const testing::WriteReport report = sink->write({}, Texts{R"({"to":"Sluice_Checkpoints"})", R"({"to":"docs"})"});
  ASSERT_EQ(report.failed.size(), 1U);
  EXPECT_THAT(report.failed[0].outcome.text, HasSubstr("is the checkpoint_index"));
  EXPECT_THAT(server.seen().back().body, ::testing::AllOf(HasSubstr("docs"), ::testing::Not(HasSubstr("sluice_checkpoints"))));
}

TEST_F(Elasticsearch, ARetryAfterALostResponseAddsNoDocument) {
  open(R"("index": "docs")");
  server_.lose_response();
  expect_blocked(send({"{}", "{}"}), "504");
  open(R"("index": "docs")");
  EXPECT_EQ(send({"{}", "{}", "{}"}).durable, 3U);
  EXPECT_EQ(server_.documents().size(), 3U);
}

TEST_F(Elasticsearch, A429ItemIsRetriedWithItsSuccessors) {
  open(R"("index": "{key}")");
  const std::vector<TestRecord> records{{"docs-free", "{}"}, {"docs", "{}"}, {"docs-free", "bad"}, {"docs-free", "{}"}};
  server_.call("PUT", "/docs/_settings", R"({"index.blocks.read_only_allow_delete": true})");
  expect_record_retried(send_records(records), "429", 1);
  server_.call("PUT", "/docs/_settings", R"({"index.blocks.read_only_allow_delete": null})");
  EXPECT_THAT(rejected(send_records({records.begin() + 1, records.end()}, 1)), ElementsAre(2));
  EXPECT_EQ(server_.documents("docs*").size(), 3U);
}

TEST_F(Elasticsearch, AFailedOrIncompleteResponseDeliversNothing) {
  open(R"("index": "docs")");
  server_.intercept([](const HttpSeen&) { return HttpReply{.status = 429, .headers = {{"Retry-After", "7"}}}; });
  EXPECT_EQ((*sink_)->write({}, Texts{"{}"}).failure.value().retry_after, std::chrono::seconds(7));
  for (const char* body : {"<html>", "{}", R"({"items":[{"index":{"status":201}}]})"}) {
    server_.intercept([body](const HttpSeen&) { return HttpReply{.body = body}; });
    expect_blocked(send({"{}", "{}"}), "unexpected response");
  }
}

TEST_F(Elasticsearch, IndexProblemsWithStatus400BlameNoRecord) {
  EXPECT_THROW(open(R"("index": "docs", "pipeline": "absent")"), OutcomeError);
  server_.call("PUT", "/_ingest/pipeline/removed", R"({"processors": []})");
  open(R"("index": "{topic}", "pipeline": "removed")");
  server_.call("DELETE", "/_ingest/pipeline/removed");
  expect_blocked(send({"{}"}), "removed");
  server_.call("PUT", "/docs/_alias/reading", R"({"is_write_index": false})");
  open(R"("index": "reading")");
  expect_blocked(send({"{}"}), "no write index");
  open(R"("index": "docs")");
  server_.call("POST", "/docs/_close");
  expect_blocked(send({"{}"}), "index_closed_exception");
}

TEST_F(Elasticsearch, UpsertsMergeAndTombstonesDelete) {
  open(R"("index": "docs", "id": "{key}", "mode": "upsert")");
  EXPECT_THAT(rejected(send_records({{"a\"}}\n", R"({"n":1})"},
                                     {"b", "{}"},
                                     {"b"},
                                     {"absent"},
                                     {std::nullopt, "{}"},
                                     {std::string(513, 'k'), "{}"},
                                     {"\xff", "{}"},
                                     {"c", R"({"n":1,"n":1})"},
                                     {"a\"}}\n", R"({"m":2})"}})),
              ElementsAre(4, 5, 6, 7));
  EXPECT_THAT(server_.documents(), ElementsAre("a\"}}\n {\"n\":1,\"m\":2}"));
}

TEST_F(Elasticsearch, RecordTextSelectsNoPatternOrSystemIndex) {
  open(R"("index": "{key}")");
  EXPECT_THAT(rejected(send_records({{".tasks", "{}"}, {"docs*", "{}"}, {"<docs-{now}>", "{}"}, {"DOCS", "{}"}})), ElementsAre(0, 1, 2));
  EXPECT_EQ(server_.documents().size(), 1U);
}

TEST_F(Elasticsearch, DataStreamsGetATimestampAndIgnoreRepeats) {
  server_.call("PUT", "/_index_template/logs", R"({"index_patterns": ["logs-*"], "data_stream": {}})");
  for (int attempt = 0; attempt < 2; ++attempt) {
    open(R"("index": "logs-{topic}", "mode": "data_stream")");
    EXPECT_THAT(rejected(send({"{ }", R"({"@timestamp":"2024-01-02T03:04:05Z"})", R"({"@timestamp":"soon"})"})), ElementsAre(2));
  }
  EXPECT_THAT(server_.documents("logs-topic", "@timestamp"), ElementsAre("2023-11-14T22:13:20.000Z", "2024-01-02T03:04:05Z"));
  EXPECT_THROW(open(R"("index": "logs-topic")"), OutcomeError);
  open(R"("index": "logs-{topic}")");
  expect_record_retried(send({"{}"}), "op_type");
}

TEST_F(Elasticsearch, AppliesChangeEvents) {
  const TestRecord truncate{.payload = R"({"op":"t","source":{"table":"t"}})"};
  const auto insert = [](const char* key) { return TestRecord{key, R"({"op":"c","after":{"n":1,"big":"kept"},"source":{"table":"t"}})"}; };
  const std::string mirror = R"("index": "docs-new", "mode": "cdc", "checkpoint_index": "docs-state")";
  open(mirror);
  EXPECT_THAT(
      rejected(send_records({truncate,
                             insert(R"({"id":1})"),
                             insert(R"({"id":2})"),
                             {R"({"id":2})", R"({"op":"d","source":{"table":"t"}})"},
                             {R"({"id":2})"},
                             {R"({"id":1})", R"({"op":"u","after":{"n":2,"big":"__debezium_unavailable_value"},"source":{"table":"t"}})"},
                             truncate})),
      IsEmpty());
  EXPECT_THAT(server_.documents("docs-new"), ElementsAre(R"(1 {"n":2,"big":"kept"})"));
  open(mirror + R"(, "apply_truncates": true)");
  EXPECT_THAT(rejected(send_records({insert(R"({"id":3})"), truncate, insert(R"({"a": 1, "b": "x"})")}, 7)), IsEmpty());
  EXPECT_THAT(server_.documents("docs-new"), ElementsAre(R"({"a":1,"b":"x"} {"n":1,"big":"kept"})"));
  expect_blocked(send({R"({"op":"t","source":{"table":"other"}})"}, 10), "which mirrors", 10);
  EXPECT_EQ(server_.documents("docs-new").size(), 1U);
}

TEST_F(Elasticsearch, RefusesTwoMirroredTopicsInOneIndexBeforeAnyEvent) {
  const auto conflict = [this](const std::string& members, const std::string& first, const std::string& second) {
    open(members);
    return (*sink_)->assign({{.topic = first}, {.topic = second}}).failure.value_or(Outcome{}).text;
  };
  EXPECT_THAT(conflict(R"("index": "docs", "mode": "cdc")", "a", "b"), HasSubstr("topic stream/a and topic stream/b would overwrite"));
  EXPECT_THAT(conflict(R"("index": "{topic}", "mode": "cdc")", "a", "A"), HasSubstr("overwrite each other in a"));
  EXPECT_EQ(conflict(R"("index": "{topic}", "mode": "cdc")", "a", "b"), "");
  EXPECT_EQ(conflict(R"("index": "docs")", "a", "b"), "");
}

}  // namespace
}  // namespace sluice::http_test
