// SPDX-License-Identifier: Apache-2.0
// A column of originals does not carry a value past a step.
#include "runtime/modules/connect/smt/connect_chain.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

constexpr const char* kOddRow = "{`id`:1,`born`:null,`_sluice_original_born`:`31 May`}";

std::string odd_event(const std::string& row = kOddRow) {
  return "{`op`:`c`,`source`:{},`before`:null,`after`:" + row + "}";
}

std::string described_result(const std::string& steps, const std::string& payload) {
  const std::string shown = run_one(steps, payload, {.headers = {{"postgres.columns", "{}"}}});
  EXPECT_FALSE(shown.starts_with("FAILED")) << shown;
  return shown.substr(0, shown.find(" postgres.columns"));
}

TEST(Originals, AStepThatHidesAColumnHidesItsOriginal) {
  for (const std::string& steps : std::vector<std::string>{
           "{`type`:`mask`,`fields`:[`after.born`]}", "{`type`:`mask`,`fields`:[`after.born`],`pattern`:`May`}",
           "{`type`:`mask`,`fields`:[`.`],`pattern`:`May`}", "{`type`:`mask`,`fields`:[`after._sluice_original_born`]}",
           "{`type`:`hash`,`secret`:`0123456789abcdef`,`fields`:[`after.born`]}", "{`type`:`delete_fields`,`fields`:[`after.born`]}",
           "{`type`:`flatten`,`separator`:`_`},{`type`:`delete_fields`,`fields`:[`after_born`]}",
           "{`type`:`unwrap_envelope`},{`type`:`mask`,`fields`:[`born`]}", jq(".after.born = null"), jq("del(.after.born) | tojson")}) {
    EXPECT_FALSE(described_result(steps, odd_event()).contains("May")) << steps;
  }
  EXPECT_EQ(described_result("{`type`:`mask`,`fields`:[`a[*]`]}", "{`a`:[null],`_sluice_original_a`:`[\\`May\\`]`}"),
            "{`a`:[`***`],`_sluice_original_a`:null}");
}

TEST(Originals, OtherStepsKeepIt) {
  EXPECT_EQ(described_result(jq("."), odd_event()), odd_event());
  EXPECT_EQ(described_result("{`type`:`unwrap_envelope`}", odd_event()), kOddRow);
  EXPECT_EQ(described_result(jq(".m = .n * 2"), "{`n`:3,`_sluice_original_n`:`2.5`}"), "{`n`:3,`_sluice_original_n`:`2.5`,`m`:5}");
  const std::string renamed = described_result("{`type`:`rename_fields`,`fields`:{`born`:`day`}}", kOddRow);
  EXPECT_TRUE(renamed.contains("`day`:`31 May`") && renamed.contains("`_sluice_original_born`:null")) << renamed;
}

TEST(Originals, AnUndescribedRecordKeepsWhatTheStepsSaw) {
  check("{`type`:`mask`,`fields`:[`a`],`pattern`:`May`}",
        {{"{`a`:`May`,`_sluice_original_a`:`x`}", "{`a`:`x`,`_sluice_original_a`:null}"}});
}

TEST(Originals, ConnectsTransformsKeepItOnlyForAColumnThatTheyDoNotName) {
  const auto keeps = [](const std::string& step) {
    const auto chain = smt::create_chain(json("{`input_format`:{`type`:`JsonConverter`,`schemas.enable`:false},"
                                              "`transforms`:[{`type`:`ExtractField$Value`,`field`:`after`}," +
                                              step + "]}"),
                                         {}, {}, /*is_sink=*/true);
    const std::string shown = run_batch(*chain.value(), {odd_event()}).at(0);
    EXPECT_FALSE(shown.starts_with("FAILED")) << shown;
    return shown.contains("May");
  };
  EXPECT_FALSE(keeps("{`type`:`MaskField$Value`,`fields`:`id,born`}"));
  EXPECT_FALSE(keeps("{`type`:`ReplaceField$Value`,`exclude`:`born`}"));
  EXPECT_TRUE(keeps("{`type`:`MaskField$Value`,`fields`:`id,unborn`}"));
}

}  // namespace
}  // namespace sluice::transform::test
