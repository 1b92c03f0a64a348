// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "translated.hpp"

namespace sluice::connect {
namespace {

Translated s3_job(const Properties& changes = {}) {
  return Translated({{"connector.class", "io.confluent.connect.s3.S3SinkConnector"},
                     {"topics", "orders"},
                     {"s3.bucket.name", "lake"},
                     {"flush.size", "1000"},
                     {"key.converter", "org.apache.kafka.connect.storage.StringConverter"},
                     {"value.converter", "org.apache.kafka.connect.json.JsonConverter"},
                     {"format.class", "io.confluent.connect.s3.format.json.JsonFormat"}},
                    changes);
}

Translated s3_time_job(Properties changes) {
  changes.insert({{"partitioner.class", "io.confluent.connect.storage.partitioner.TimeBasedPartitioner"},
                  {"path.format", "HH"},
                  {"partition.duration.ms", "60000"},
                  {"timezone", "UTC"}});
  return s3_job(changes);
}

TEST(ConnectS3, AnEqualDecimalFormatIsStillConverted) {
  const Translated job = s3_job({{"value.converter.decimal.format", "NUMERIC"}, {"json.decimal.format", "NUMERIC"}});
  EXPECT_EQ(job.at("/output_format/decimal.format"), "NUMERIC");
}

TEST(ConnectS3, HasTheOriginalsDefaults) {
  const Translated job = s3_job();
  EXPECT_EQ(job.at("/plugin_config/object_template"), "topics/{kafka_topic}/partition={partition}/{kafka_topic}+{partition}+{offset}.json");
  EXPECT_EQ(job.at("/plugin_config/offset_digits"), "10");
  EXPECT_EQ(job.at("/plugin_config/aws/region"), "us-west-2");
  EXPECT_EQ(job.at("/batching/flush_interval"), "3600000ms");
}

TEST(ConnectS3, QuotedTextInAPathFormatIsLiteral) {
  EXPECT_EQ(s3_time_job({{"topics.dir", ""}, {"path.format", "'it''s MM{'=yyyy/"}}).at("/plugin_config/object_template"),
            "{kafka_topic}/it's MM{{={year}/{kafka_topic}+{partition}+{offset}.json");
}

TEST(ConnectS3, TheRotationIntervalFollowsTheExtractor) {
  EXPECT_EQ(s3_job({{"rotate.interval.ms", "500"}}).use("rotate.interval.ms"), "harmless");
  EXPECT_EQ(s3_time_job({{"rotate.interval.ms", "500"}}).at("/batching/flush_interval"), "500ms");
  const Translated job = s3_time_job({{"rotate.interval.ms", "500"}, {"timestamp.extractor", "Record"}});
  EXPECT_EQ(job.at("/plugin_config/rotate_interval"), "500ms");
  EXPECT_EQ(job.at("/batching/flush_interval"), "3600000ms");
}

TEST(ConnectS3, WarnsOfAFlushSizeThatItCannotReach) {
  EXPECT_EQ(s3_job({{"flush.size", "1048576"}}).warnings, s3_job().warnings);
  EXPECT_EQ(s3_job({{"flush.size", "1048577"}}).warnings.size(), s3_job().warnings.size() + 1);
}

TEST(ConnectS3, MapsARoleAndEncryption) {
  const Translated job = s3_job({{"s3.credentials.provider.class", "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider"},
                                 {"s3.credentials.provider.sts.role.arn", "arn:role"},
                                 {"s3.ssea.name", "aws:kms"},
                                 {"s3.sse.kms.key.id", "key"}});
  EXPECT_EQ(job.at("/plugin_config/aws/role_arn"), "arn:role");
  EXPECT_EQ(job.at("/plugin_config/encryption"), "sse_kms");
  EXPECT_EQ(job.at("/plugin_config/kms_key_id"), "key");
}

TEST(ConnectS3, RefusesWhatWouldChangeTheObjects) {
  const Properties refused{{"format.class", "com.example.Format"},
                           {"partitioner.class", "com.example.Partitioner"},
                           {"timestamp.extractor", "com.example.Extractor"},
                           {"path.format", "YYYY/MMMM"},
                           {"behavior.on.null.values", "write"},
                           {"store.kafka.keys", "true"},
                           {"s3.object.tagging", "true"},
                           {"s3.sse.customer.key", "hidden"},
                           {"topics.dir", "a/"},
                           {"flush.size", "0"}};
  for (const auto& [key, value] : refused) EXPECT_EQ(s3_time_job({{key, value}}).use(key), "refused") << key;
  EXPECT_EQ(
      s3_job({{"transforms", "a"}, {"transforms.a.type", "org.apache.kafka.connect.transforms.TimestampRouter"}}).use("transforms.a.type"),
      "refused");
}

}  // namespace
}  // namespace sluice::connect
