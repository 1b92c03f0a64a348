// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

bool keeps_bulk_change(const std::string& step) {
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
  EXPECT_THAT(shown, ::testing::HasSubstr("sluice.marker:bulk 1 2"));
  return shown.contains("owner");
}

}  // namespace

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

}  // namespace sluice::transform::test
