// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <sluice/testing/conformance.hpp>

#include "../support.hpp"
#include "mongodb_sink.hpp"

namespace sluice::mongodb_sink {
namespace {

Document from_json(const std::string& json) {
  return Document(bson_new_from_json(reinterpret_cast<const std::uint8_t*>(json.c_str()), -1, nullptr));
}

// Injects faults with the server's fail points.
class TextCollection final : public testing::SinkSubjectOf<MongodbSink> {
 public:
  TextCollection() { data_.command(from_json(R"({"drop": "t"})")); }
  ~TextCollection() override { fail_point("failCommand", R"("off")"); }

  [[nodiscard]] std::string config() const override { return testing::adapter_variable("SLUICE_TEST_CONFIG"); }
  std::vector<std::string> stored() override {
    std::vector<std::string> out;
    const Document reply = data_.command(from_json(R"({"find": "t", "batchSize": 5000})"));
    bson_iter_t root, batch, row, body;
    if (!bson_iter_init(&root, reply.get()) || !bson_iter_find_descendant(&root, "cursor.firstBatch", &batch)) return out;
    for (bson_iter_recurse(&batch, &row); bson_iter_next(&row);) {
      out.emplace_back(bson_iter_recurse(&row, &body) && bson_iter_find(&body, "body") ? bson_iter_utf8(&body, nullptr) : "");
    }
    return out;
  }
  // A fail point cannot skip n commands and then fire once, so n selects the kind of failure.
  void fail_store(std::size_t n) override {
    constexpr std::array kFaults{R"("closeConnection": true)", R"("errorCode": 10107)",
                                 R"("writeConcernError": {"code": 64, "errmsg": "x"})"};
    fail_point("failCommand", fmt::format(R"({{"times": 1}}, "data": {{"failCommands": ["insert"], {}}})", kFaults.at(n % kFaults.size())));
  }
  void refuse(const std::string& payload) override {
    data_.command(from_json(R"({"create": "t", "validator": {"body": {"$ne": ")" + payload + "\"}}}"));
  }
  void hang() override { fail_point("hangDuringBatchInsert", R"("alwaysOn")"); }
  bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) override {
    return admin_.command(from_json(R"({"currentOp": 1, "command.insert": "t"})")).child("inprog.0").has_value();
  }
  void let_go() override { fail_point("hangDuringBatchInsert", R"("off")"); }

 private:
  void fail_point(std::string_view name, std::string_view mode) {
    admin_.command(from_json(fmt::format(R"({{"configureFailPoint": "{}", "mode": {}}})", name, mode)));
  }
  [[nodiscard]] Settings admin_settings() const {
    auto settings = parse_config<Settings>(config());
    settings.database = "admin";
    return settings;
  }

  testing::TestHost host_;
  Context context_{host_.table()};
  Client data_{parse_config<Settings>(config()), context_};
  Client admin_{admin_settings(), context_};
};
SLUICE_SINK_CONFORMANCE(MongodbSinkConformance, TextCollection);

TEST(MongodbSink, GivesEachPartOfARecordItsOwnPositionId) {
  TextCollection collection;
  std::string config = collection.config();
  constexpr std::string_view kPlainMode = R"("payload_field": "body")";
  config.replace(config.find(kPlainMode), kPlainMode.size(), R"("mode": "bson", "bson": {"id": "position"})");
  const std::vector<testing::TestRecord> parts{{.payload = R"({"body": "a"})", .offset = 0, .part_index = 0},
                                               {.payload = R"({"body": "b"})", .offset = 0, .part_index = 1}};
  const testing::TestPartition partition;
  for (int delivery = 0; delivery < 2; ++delivery) {
    testing::SinkOf<MongodbSink> sink;
    ASSERT_FALSE(sink->open(config));
    ASSERT_FALSE(sink->assign({partition}).failure);
    ASSERT_FALSE(sink->write(partition, parts).failure);
    ASSERT_FALSE(sink->flush());
    EXPECT_EQ(collection.stored(), (std::vector<std::string>{"a", "b"}));
  }
}

// Only parses: nothing is opened.
TEST(MongodbSink, RefusesUnsafeUris) {
  for (const char* rest : {"127.0.0.1/?w=0", "127.0.0.1/?tlsCAFile=a", "127.0.0.1/?sslClientCertificateKeyFile=a",
                           "127.0.0.1/?authMechanism=MONGODB-AWS", "%2Fnowhere%2Fa.sock", ""}) {
    EXPECT_THROW((void)parse_config<Settings>(fmt::format(R"({{"database": "d", "uri": "mongodb://{}"}})", rest)), ConfigError) << rest;
  }
}

}  // namespace
}  // namespace sluice::mongodb_sink
