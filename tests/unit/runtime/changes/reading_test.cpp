// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "runtime/changes/event_reader.hpp"
#include "runtime/changes/settings.hpp"

namespace sluice::changes {
namespace {

TEST(EventReader, ReadsTheEnvelopeAndNotTheRow) {
  const auto event = read_event(R"({"op":"c","after":{"op":"d","commit_lsn":1},"source":{"db":"shop","table":"t"}})");
  ASSERT_TRUE(event);
  EXPECT_EQ(event->table, "shop.t");
  EXPECT_TRUE(event->has_rows);
  EXPECT_FALSE(event->removes_rows);
  EXPECT_FALSE(event->has_commit_position);
}

TEST(EventReader, LooksInsideASchemaWrapper) {
  const auto event = read_event(R"({"schema":{},"payload":{"op": "d","source":{"schema":"s","db":"shop","table":"t","commit_lsn":1}}})");
  ASSERT_TRUE(event);
  EXPECT_EQ(event->table, "s.t");
  EXPECT_TRUE(event->removes_rows);
  EXPECT_TRUE(event->has_commit_position);
}

TEST(EventReader, TellsOtherDocumentsFromInvalidOnes) {
  EXPECT_EQ(read_event("[1]").value_or(Event{.table = "invalid"}).table, "");
  EXPECT_FALSE(read_event("{"));
}

TEST(ChangeSettings, OnlyValueEditsKeepEveryTable) {
  EXPECT_TRUE(keeps_tables(""));
  EXPECT_TRUE(keeps_tables(R"({"transforms":[{"type":"mask","fields":["after.x"],"when":{"field":"source.table","equals":"t"}}]})"));
  for (const char* chain : {R"({"transforms":[{"type":"filter"}]})", R"({"transforms":[{"type":"route"}]})", R"({"output_format":"avro"})",
                            R"({"transforms":[{"type":"add_fields","fields":{"$topic":"x"}}]})",
                            R"({"transforms":[{"type":"add_fields","fields":{"source.table":"x"}}]})"}) {
    EXPECT_FALSE(keeps_tables(chain)) << chain;
  }
}

TEST(ChangeSettings, SomeSourcesMarkNoSnapshots) {
  EXPECT_TRUE(marks_snapshots(R"({"snapshot":true,"envelope":"sluice"})"));
  for (const char* settings : {R"({"snapshot":false})", R"({"truncate_events":false})", R"({"envelope":"debezium"})"})
    EXPECT_FALSE(marks_snapshots(settings)) << settings;
}

TEST(ChangeSettings, OnlySomeSinksReplaceRows) {
  for (const char* settings : {R"({"mode":"cdc"})", R"({"mode":"snapshot"})", R"({"export":"csv"})", R"({"export_key":"a.csv"})"})
    EXPECT_TRUE(replaces_rows(settings, false)) << settings;
  for (const char* settings : {"{}", R"({"mode":"upsert"})", R"({"mode":"append","export_key":""})"})
    EXPECT_FALSE(replaces_rows(settings, false)) << settings;
  EXPECT_TRUE(replaces_rows("{}", true));
  EXPECT_FALSE(replaces_rows(R"({"mode":"cdc","apply_truncates":false})", true));
}

TEST(ChangeSettings, ASinkWithModesMirrorsOnlyInOne) {
  const char* const schema = R"({"properties":{"mode":{"default":"insert"}}})";
  EXPECT_TRUE(is_in_mirror_mode(R"({"mode":"cdc"})", schema));
  EXPECT_FALSE(is_in_mirror_mode("{}", schema));
  EXPECT_TRUE(is_in_mirror_mode("{}", R"({"properties":{}})"));
}

}  // namespace
}  // namespace sluice::changes
