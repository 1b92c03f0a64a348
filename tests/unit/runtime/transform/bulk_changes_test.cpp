// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string run_bulk_change(const std::string& step) {
  const auto chain = Chain::create(json("{`transforms`:[" + step + "]}"), {.jq_worker = SLUICE_JQ_WORKER});
  if (!chain) throw std::invalid_argument(chain.error().message);
  const std::string change = json("{`kind`:`delete`,`set`:{},`path`:[],`where`:[{`column`:`owner`,`test`:`=`,`value`:7}]}");
  Headers headers;
  EXPECT_TRUE(headers.add("sluice.marker", as_bytes(std::string_view("bulk 1 2"))));
  EXPECT_TRUE(headers.add("sluice.bulk", as_bytes(change)));
  RecordView record{};
  record.headers = headers.view();
  std::string shown;
  (*chain)->run({&record, 1}, {.topic = "in"}, [&](std::size_t, const Transformed& result) { shown = show(result); });
  return shown;
}

bool keeps_bulk_change(const std::string& step) {
  const std::string shown = run_bulk_change(step);
  EXPECT_THAT(shown, ::testing::HasSubstr("sluice.marker:bulk 1 2"));
  return shown.contains("owner");
}

std::string unwrap_truncate(std::string_view marker, const std::string& phase) {
  const auto chain = Chain::create(json("{`transforms`:[{`type`:`unwrap_envelope`}]}"), {});
  if (!chain) throw std::invalid_argument(chain.error().message);
  const std::string table = json("{`name`:`t`,`phase`:`" + phase + "`}");
  const std::string payload = json("{`before`:null,`after`:null,`op`:`t`}");
  Headers headers;
  EXPECT_TRUE(headers.add("sluice.table", as_bytes(table)));
  EXPECT_TRUE(marker.empty() || headers.add("sluice.marker", as_bytes(marker)));
  RecordView record{};
  record.payload = as_bytes(payload);
  record.headers = headers.view();
  std::string outcome;
  (*chain)->run({&record, 1}, {.topic = "in"}, [&](std::size_t, const Transformed& result) {
    outcome = result.failure ? "failed" : result.outputs.empty() ? "dropped" : "passed";
  });
  return outcome;
}

}  // namespace

TEST(UnwrappedTruncates, OnlyTheBeginOfAFirstSnapshotIsDropped) {
  EXPECT_EQ(unwrap_truncate("begin 0 0", "snapshot"), "dropped");
  EXPECT_EQ(unwrap_truncate("begin 0 0", "streaming"), "dropped");
  EXPECT_EQ(unwrap_truncate("begin 0 0", "reload"), "failed");
  EXPECT_EQ(unwrap_truncate("", "snapshot"), "failed");
  EXPECT_EQ(unwrap_truncate("", "streaming"), "failed");
}

TEST(BulkChanges, PassAStepThatHidesOtherColumns) {
  EXPECT_TRUE(keeps_bulk_change("{`type`:`mask`,`fields`:[`after.email`,`before.email`]}"));
  EXPECT_TRUE(keeps_bulk_change("{`type`:`route`,`topic`:`other`}"));
}

TEST(BulkChanges, AreWithheldByAStepThatMayChangeTheirRows) {
  EXPECT_FALSE(keeps_bulk_change("{`type`:`mask`,`fields`:[`after.email`,`after.owner`]}"));
  EXPECT_FALSE(keeps_bulk_change("{`type`:`mask`,`fields`:[`after`]}"));
  EXPECT_FALSE(keeps_bulk_change("{`type`:`mask`,`fields`:[`after.email`],`when`:{`field`:`after.owner`,`equals`:7}}"));
  EXPECT_FALSE(keeps_bulk_change("{`type`:`keep_fields`,`fields`:[`after.email`]}"));
}

TEST(BulkChanges, FailInAStepThatWouldSeparateThemFromTheirRows) {
  for (const char* step : {"{`type`:`unwrap_envelope`}", "{`type`:`route`,`topic`:`{source.table}`}",
                           "{`type`:`route`,`topic`:`big`,`when`:{`field`:`after.n`,`at_least`:9}}"}) {
    EXPECT_THAT(run_bulk_change(step), ::testing::HasSubstr("mirror_protocol = 2")) << step;
  }
}

}  // namespace sluice::transform::test
