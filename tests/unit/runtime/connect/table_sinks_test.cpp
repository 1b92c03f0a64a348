// SPDX-License-Identifier: Apache-2.0
// The sinks for Iceberg and ClickHouse. tests/servers/connect runs the accepted configurations.
#include <gtest/gtest.h>

#include "tests/unit/runtime/connect/translated.hpp"

namespace sluice::connect {
namespace {

void expect_each_refused(const Properties& config, const Properties& changes) {
  ASSERT_EQ(Translated(config).refusals(), "");
  for (const auto& change : changes) EXPECT_EQ(Translated(config, Properties{change}).use(change.first), "refused") << change.first;
}

TEST(IcebergClass, RefusesWhatTheSinkWouldDoDifferently) {
  expect_each_refused({{"connector.class", "IcebergSink"},
                       {"topics", "t"},
                       {"iceberg.tables", "db.t"},
                       {"iceberg.catalog.type", "rest"},
                       {"iceberg.catalog.uri", "http://127.0.0.1:8181"},
                       {"iceberg.tables.auto-create-enabled", "true"}},
                      {{"iceberg.catalog.type", "hive"},
                       {"iceberg.tables", "db.a,db.b"},
                       {"iceberg.tables.cdc-field", "op"},
                       {"iceberg.tables.route-field", "kind"},
                       {"iceberg.tables.default-partition-by", "bucket(id"},
                       {"iceberg.catalog.s3.sse.type", "kms"},
                       {"iceberg.tables.auto-create-props.format-version", "3"}});
}

TEST(ClickHouseClass, RefusesWhatTheSinkWouldDoDifferently) {
  expect_each_refused({{"connector.class", "ClickHouseSink"}, {"topics", "t"}, {"hostname", "127.0.0.1"}},
                      {{"exactlyOnce", "true"},
                       {"insertFormat", "CSV"},
                       {"hostname", "user@127.0.0.1"},
                       {"topic2TableMap", "t=$1"},
                       {"clickhouseSettings", "async_insert"},
                       {"auto.evolve", "true"}});
}

TEST(IgnoredOption, IsUnknownUnlessTheOriginalHasIt) {
  const Properties config{{"connector.class", "ClickHouseSink"},
                          {"topics", "t"},
                          {"hostname", "127.0.0.1"},
                          {"transforms", "a"},
                          {"transforms.a.type", "io.debezium.transforms.ExtractNewRecordState"},
                          {"transforms.a.timezone", "UTC"}};
  EXPECT_EQ(Translated(config).use("transforms.a.timezone"), "unknown");
  EXPECT_EQ(Translated(config).at("/transforms/0/timezone"), "absent");
  expect_each_refused(config, {{"transforms.a.drop.fields.header.name", "h"}, {"transforms.a.drop.tombstones", "maybe"}});
}

}  // namespace
}  // namespace sluice::connect
