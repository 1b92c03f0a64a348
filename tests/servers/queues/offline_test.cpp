// SPDX-License-Identifier: Apache-2.0
#include "connectors/sinks/mqtt_sink/src/mqtt_sink.hpp"
#include "connectors/sinks/nats_sink/src/nats_sink.hpp"
#include "connectors/sinks/redis_sink/src/redis_sink.hpp"
#include "connectors/sources/mqtt_source/src/mqtt_source.hpp"
#include "connectors/sources/nats_source/src/nats_source.hpp"
#include "connectors/sources/redis_source/src/redis_source.hpp"
#include "test_broker.hpp"

namespace sluice {
namespace {

template <typename Settings>
std::string rejected_key(const std::string& members) {
  try {
    (void)parse_config<Settings>(R"({"address":"localhost",)" + members + "}");
  } catch (const ConfigError& error) {
    return error.outcome().pointer;
  }
  return "";
}

TEST(Offline, MistakesNameTheirKey) {
  EXPECT_EQ(rejected_key<redis::SinkSettings>(R"("ttl":"1s")"), "/ttl");
  EXPECT_EQ(rejected_key<redis::SinkSettings>(R"("tls":{"key_file":"key.pem"})"), "/tls/cert_file");
  EXPECT_EQ(rejected_key<mqtt::SinkSettings>(R"("topic":"a/+")"), "/topic");
  EXPECT_EQ(rejected_key<mqtt::SourceSettings>(R"("topics":["a/#/b"])"), "/topics");
  EXPECT_EQ(rejected_key<nats::SinkSettings>(R"("subject":"a..{key}")"), "/subject");
  EXPECT_EQ(rejected_key<nats::SinkSettings>(R"("credentials":"user.creds")"), "/credentials");
  EXPECT_EQ(rejected_key<nats::SourceSettings>(R"("stream":"a b")"), "/stream");
  EXPECT_EQ(rejected_key<nats::SourceSettings>(R"("subject":"")"), "/stream");
}

TEST(Offline, Addresses) {
  EXPECT_EQ(BrokerAddress::parse("localhost", 7).to_string(), "localhost:7");
  EXPECT_EQ(BrokerAddress::parse("[::1]:80", 7).to_string(), "[::1]:80");
  for (const char* text : {"", ":1", "a:", "a:0", "a:65536", "a:1 ", "::1", "[::1", "[::1]80", "redis://a", "/a.sock"}) {
    EXPECT_THROW((void)BrokerAddress::parse(text, 7), ConfigError) << text;
  }
}

TEST(Offline, NameTemplates) {
  sluice_batch batch{};
  batch.stream = abi_text("s");
  batch.topic = abi_text("t");
  const sluice_header header{abi_text("h"), abi_bytes("a/b")};
  sluice_record record{};
  record.flags = SLUICE_RECORD_HAS_KEY | SLUICE_RECORD_HAS_PAYLOAD;
  record.key = abi_bytes("{topic}");
  record.payload = abi_bytes(R"({"a":{"b":9007199254740993}})");
  record.headers = &header;
  record.header_count = 1;
  record.origin_timestamp_us = -1;
  const auto render = [&](std::string_view pattern, std::string_view forbidden = {}) {
    std::string name = "old";
    NameTemplate("/name", pattern).render(Batch(batch), Record(record), name, forbidden);
    return name;
  };
  EXPECT_EQ(render("{{{stream}}}/{topic}/{partition}/{key}", "/"), "{s}/t/0/{topic}");
  EXPECT_EQ(render("{header.h} {field.a.b} {date} {year}{month}{day}"), "a/b 9007199254740993 1969-12-31 19691231");
  for (const char* pattern : {"{header.h}", "{header.x}", "{field.a}", "{field.x.y}"}) EXPECT_THROW(render(pattern, "/"), RecordError);
  for (const char* pattern : {"{", "a}", "{}", "{table}", "{field.}", "{a{key}}"}) EXPECT_THROW(render(pattern), ConfigError);
  sluice_origin origin{};
  origin.topic = abi_text("original");
  record.origin = &origin;
  EXPECT_EQ(render("{topic}"), "original");
}

TEST(Offline, NatsFrames) {
  const std::string_view input = "HMSG a.b 1  16 18\r\nNATS/1.0 503\r\n\r\n\r\n\r\n";
  for (std::size_t size = 0; size < input.size(); ++size) EXPECT_FALSE(nats::parse_frame(input.substr(0, size)));
  const nats::Frame frame = nats::parse_frame(input).value();
  EXPECT_EQ(fmt::format("{}|{}|{}|{}", frame.subject, frame.reply, frame.status(), frame.body), "a.b||503|\r\n");
  for (const char* text : {"HTTP/1.1 400\r\n", "MSG\r\n", "MSG a 1 99999999999\r\n", "HMSG a 1 2 1\r\n", "MSG a 1 1\r\nabc"}) {
    EXPECT_THROW((void)nats::parse_frame(text), ConnectorError) << text;
  }
  for (const char* subject : {"orders*", "a.>b.*c"}) EXPECT_TRUE(nats::is_subject(subject)) << subject;
  for (const char* subject : {"a.*", "a.>", "a..b", "a* 0\r\n\r\nPING", "a\tb"}) EXPECT_FALSE(nats::is_subject(subject)) << subject;
  for (const char* reply : {"$JS.ACK.s.c.1.42.7.5000.0", "$JS.ACK.domain.hash.s.c.1.42.7.5000.0.token"}) {
    EXPECT_EQ(nats::parse_delivery(reply).value().sequence, 42U);
    EXPECT_EQ(nats::parse_delivery(reply).value().timestamp_us, 5);
  }
}

}  // namespace
}  // namespace sluice
