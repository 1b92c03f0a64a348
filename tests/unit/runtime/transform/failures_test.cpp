// SPDX-License-Identifier: Apache-2.0
// Failure rules, damaged text, and masks that must not miss.
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(FailureRule, PassKeepsTheValuesThatACastCouldConvert) {
  check("{`type`:`cast`,`fields`:{`a`:`integer`,`b`:`integer`,`c[*]`:`number`},`on_error`:`pass`,`partial`:true}",
        {{"{`a`:`x`,`b`:`02`,`c`:[`y`,`1.5`]}", "{`a`:`x`,`b`:2,`c`:[`y`,1.5]} sluice.failed_step:transforms[0] (cast)"},
         {"{`a`: `x`}", "{`a`: `x`} sluice.failed_step:transforms[0] (cast)"},
         {"{`a`:`01`,`b`:`2`}", "{`a`:1,`b`:2}"}});
}

TEST(FailureRule, ACastUsesTheFallbackOfAField) {
  check("{`type`:`cast`,`fields`:{`a`:`integer`,`b`:`boolean`,`c`:`number`},`fallback`:{`a`:-1,`b`:``}}",
        {{"{`a`:`x`,`b`:`maybe`,`c`:`2`}", "{`a`:-1,`b`:null,`c`:2}"}, {"{`a`:null}", "{`a`:null}"}, {"{`a`:`x`,`c`:`x`}", "!field 'c'"}});
  check_rejected("{`type`:`cast`,`fields`:{`a`:`integer`},`fallback`:{`a`:1.5}}", "/fallback", "the type of its field");
  check_rejected("{`type`:`cast`,`fields`:{`a`:`integer`},`fallback`:{`b`:1}}", "/fallback", "'b' is not in `fields`");
}

TEST(FailureRule, PassLeavesNoHalfAppliedEdit) {
  check("{`type`:`cast`,`fields`:{`a`:`integer`,`b`:`integer`},`on_error`:`pass`},{`type`:`set_key`,`field`:`a`}",
        {{"{`a`: `01`, `b`: `x`}", "{`a`: `01`, `b`: `x`} key=01 sluice.failed_step:transforms[0] (cast)"},
         {"{`a`:`01`,`b`:`2`}", "{`a`:1,`b`:2} key=1"}});
  check(
      "{`type`:`add_fields`,`fields`:{`$headers.h`:1}},{`type`:`add_fields`,`fields`:{`$headers.h`:2},`templates`:{`t`:`{x}`},`on_error`:`"
      "pass`}",
      {{"{}", "{} h:1 sluice.failed_step:transforms[1] (add_fields)"}});
  check(jq(".[] | . + 1", "`on_error`:`pass`"), {{"[1,`a`]", "[1,`a`] sluice.failed_step:transforms[0] (jq)"}, {"[1,2]", "2 | 3"}});
}

TEST(FailureRule, DropAffectsOnlyTheFailedPart) {
  check("{`type`:`split`},{`type`:`cast`,`fields`:{`.`:`integer`},`on_error`:`drop`}", {{"[1,`x`,3]", "1 | 3"}});
  check("{`type`:`mask`,`fields`:`a`,`when`:{`field`:`b`,`equals`:1},`on_error`:`drop`}", {{"{`a`:`cut", ""}});
}

TEST(FailureRule, DataThatShouldBeHiddenNeverPasses) {
  for (const std::string type : {"`mask`", "`hash`,`secret`:`k`", "`delete_fields`", "`keep_fields`"})
    check_rejected("{`type`:" + type + ",`fields`:`a`,`on_error`:`pass`}", "/on_error", "should hide");
  check("{`type`:`parse_json`,`on_error`:`pass`},{`type`:`mask`,`fields`:`a`}", {{"{`a`:`cut", "!no field 'a'"}});
}

TEST(FailureRule, RetryableErrorsAreNotAbsorbed) {
  for (const std::string rule : {"pass", "drop"}) {
    const auto chain = chain_of(jq(".", "`on_error`:`" + rule + "`"));
    chain->cancel();
    EXPECT_TRUE(run_batch(*chain, {"{}"}).front().starts_with("FAILED"));
  }
}

TEST(DamagedText, BlankLinesAreSkippedInsteadOfFailed) {
  check("{`type`:`delete_fields`,`fields`:`b`}", {{"", ""}, {" \r", ""}, {"x", "!no field"}});
  check("", {{"", ""}, {"\t", ""}}, "`input_format`:`json`,");
  check("{`type`:`set_key`,`template`:`k`}", {{" ", "  key=k"}});
  EXPECT_TRUE(run_one("{`type`:`delete_fields`,`fields`:`b`}", "", {.key = "k"}).starts_with("FAILED"));
}

TEST(DamagedText, JsonKeepsItsFields) {
  check("{`type`:`delete_fields`,`fields`:`p`}",
        {{R"({`p`:1,`t`:`\ud83d\ud83d\ude00 \ude00 \\ud83d`})", R"({`t`:`�😀 � \\ud83d`})"}, {"{`p`:1,`t`:`caf\xE9`}", "{`t`:`caf�`}"}});
  check(jq("del(.p?)"), {{R"({`p`:1,`t`:`\ud83d`})", "{`t`:`�`}"}});
}

TEST(Mask, PatternDoesNotStopAtAByteThatIsNotUtf8) {
  check(R"({`type`:`mask`,`fields`:`.`,`pattern`:`pw=\\S+`})", {{"\xFF pw=a\xE9z \xFE", "\xFF *** \xFE"}});
}

TEST(Mask, PatternSeesAJsonLineAsWritten) {
  const std::string password = R"({`type`:`mask`,`fields`:`.`,`pattern`:`\`password\`: ?\`[^\`]*\`|[0-9]{4})";
  check(password + R"(`,`replacement`:`\`password\`:null`})", {{"{`a`:1,`password`: `x1234`}", "{`a`:1,`password`:null}"}});
  check(password + "`}", {{"{`password`:`x`,`a`:1}", "{***,`a`:1}"}, {"{`1234`:`pin 1234`}", "{`***`:`pin ***`}"}});
  check(R"({`type`:`mask`,`fields`:`.`,`pattern`:`token=\\S+`})", {{"{`m`:`token=a`,`n`:`token=b`,`o`:1}", "{`m`:`***`,`n`:`***`,`o`:1}"}});
  check("{`type`:`mask`,`fields`:`.`,`pattern`:`.+`}", {{"{`a`:`x`,`b`:[1,``]}", "{`a`:`***`,`b`:[`***`,``]}"}});
  check("{`type`:`mask`,`fields`:`.`,`pattern`:`.*secret.*`}", {{"{`a`:1,`secret`:`x`}", "!matches across the fields"}});
}

TEST(Mask, PatternAppliesToFieldNamesAndLosesNoField) {
  const std::string email = R"({`type`:`mask`,`fields`:`.`,`pattern`:`\\w+@\\w+\\.org`)";
  const char* const record = "{`l`:[{`a@x.org`:1,`***_2`:2,`b@x.org`:3,`to c@x.org`:4}]}";
  check(email + "}", {{record, "{`l`:[{`***`:1,`***_2`:2,`***_3`:3,`to ***`:4}]}"}});
  check(email + ",`field_names`:`keep`}", {{record, record}});
  check("{`type`:`mask`,`fields`:`u`,`pattern`:`alice`}", {{"{`u`:{`alice`:1},`alice`:2}", "{`u`:{`***`:1},`alice`:2}"}});
  const std::string digits = "{`type`:`mask`,`fields`:`.`,`pattern`:`[0-9]+`";
  const char* const card = "{`line1`:null,`card_4111111111111111`:null}";
  check(digits + "}", {{card, "{`line1`:null,`card_***`:null}"}});
  check(digits + ",`field_names`:`mask`}", {{card, "{`line***`:null,`card_***`:null}"}});
}

TEST(Mask, PatternThatSpillsOverAValueMasksOnlyTheValue) {
  for (const std::string pattern : {R"(\\S+@\\S+)", R"(\\b\\S+@\\S+\\b)"}) {
    check("{`type`:`mask`,`fields`:`.`,`pattern`:`" + pattern + "`}",
          {{"{`a`:1,`e`:``,`m`:`x@y.org`}", "{`a`:1,`e`:``,`m`:`***`}"},
           {"{`m`:`x@y.org`,`a`:1}", "{`m`:`***`,`a`:1}"},
           {"{`a`:[1],`m`:`x@y.org wrote`,`b`:2,`n`:`z@y.org`}", "{`a`:[1],`m`:`*** wrote`,`b`:2,`n`:`***`}"}});
  }
}

TEST(Mask, AnEarlierStepDoesNotHideTheSpacingOfAJsonLine) {
  const auto mask = [](const std::string& start) {
    return R"({`type`:`mask`,`fields`:`.`,`pattern`:`)" + start + R"(\`[^\`]*\``,`replacement`:`)" + start + "null`}";
  };
  const std::string edit = "{`type`:`add_fields`,`fields`:{`n`:1}},";
  check(mask(R"(\`a\`: )") + "," + mask(R"(, \`b\`: )"),
        {{R"({`a`: `x`, `c`: `\`:,\\`, `b`: `y`})", R"({`a`:null,`c`:`\`:,\\`,`b`:null})"}});
  check(edit + mask(R"(\`a\` : )"), {{"{`a` : `x`}", "{`a`:null,`n`:1}"}});
  check(edit + mask(R"(\`a\`:)"), {{"{`a`: `x`}", "{`a`:null,`n`:1}"}});
  check(edit + R"({`type`:`filter`,`keep`:{`field`:`.`,`contains`:`\`a\`: 1`}})", {{"{`a`: 1}", "{`a`:1,`n`:1}"}, {"{`a`: 2}", ""}});
}

TEST(Mask, ManyMatchesAreMaskedButQuadraticWorkIsRefused) {
  std::string text;
  std::string masked;
  for (int i = 0; i < 100'000; ++i) {
    text += "token=1 ";
    masked += "*** ";
  }
  EXPECT_TRUE(run_batch(*chain_of(R"({`type`:`mask`,`fields`:`.`,`pattern`:`token=\\w+`})"), {text}).front() == masked);
  check(R"({`type`:`mask`,`fields`:`.`,`pattern`:`token=.*?;|token=\\w+`})", {{text, "!takes too long"}, {"token=1 token=2", "*** ***"}});
}

}  // namespace sluice::transform::test
