// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <cstdlib>
#include <sluice/json_document.hpp>

#include "core/base/random.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Paths, DottedNamesMatchInEveryStep) {
  check("{`type`:`mask`,`fields`:`u.a.b`}", {{"{`u.a.b`:1,`u`:{`a.b`:2,`a`:{`b`:3}},`u.a`:{`b`:4},`u.ab`:5}",
                                              "{`u.a.b`:`***`,`u`:{`a.b`:`***`,`a`:{`b`:`***`}},`u.a`:{`b`:`***`},`u.ab`:5}"}});
  const char* const flat = "{`u.n`:`1`,`x`:2}";
  check("{`type`:`delete_fields`,`fields`:`u.n`}", {{flat, "{`x`:2}"}});
  check("{`type`:`keep_fields`,`fields`:`u.n`}", {{flat, "{`u.n`:`1`}"}});
  check("{`type`:`cast`,`fields`:{`u.n`:`integer`}}", {{flat, "{`u.n`:1,`x`:2}"}});
  check("{`type`:`filter`,`keep`:{`field`:`u.n`,`equals`:1}}", {{flat, flat}});
  check("{`type`:`update_fields`,`fields`:{`u.n`:7}}", {{flat, "{`u.n`:7,`x`:2}"}});
  check("{`type`:`timestamp`,`field`:`u.n`,`from`:`unix`,`to`:`unix_ms`}", {{flat, "{`u.n`:1000,`x`:2}"}});
  check("{`type`:`set_key`,`template`:`k{u.n}`}",
        {{flat, "{`u.n`:`1`,`x`:2} key=k1"}, {"{`u.n`:1,`u`:{`n`:2}}", "{`u.n`:1,`u`:{`n`:2}} key=k2"}});
  check("{`type`:`rename_fields`,`fields`:{`u.n`:`u.m`}}", {{flat, "{`u.m`:`1`,`x`:2}"}});
  check("{`type`:`rename_fields`,`fields`:{`u.n`:`n`}}", {{flat, "{`x`:2,`n`:`1`}"}, {"{`u.n`:1,`u`:{`n`:2}}", "{`u.n`:1,`u`:{},`n`:2}"}});
}

TEST(Paths, AFieldIncludesItsFlattenedParts) {
  const char* const flat = "{`u.e`:`x1`,`u.a.b`:2,`us`:3,`v`:{`u.e`:4}}";
  for (const std::string path : {"u", "u[*]"}) {
    check("{`type`:`delete_fields`,`fields`:`" + path + "`}", {{flat, "{`us`:3,`v`:{`u.e`:4}}"}});
    check("{`type`:`keep_fields`,`fields`:`" + path + "`}", {{flat, "{`u.e`:`x1`,`u.a.b`:2}"}});
    check("{`type`:`mask`,`fields`:`" + path + "`}", {{flat, "{`u.e`:`***`,`u.a.b`:`***`,`us`:3,`v`:{`u.e`:4}}"}});
  }
  check("{`type`:`delete_fields`,`fields`:[`u.a`,`v.u`]}", {{flat, "{`u.e`:`x1`,`us`:3,`v`:{}}"}});
  check("{`type`:`mask`,`fields`:`u`,`pattern`:`1`}", {{"{`u.e`:`x1`}", "{`u.e`:`x***`}"}});
  check("{`type`:`hash`,`fields`:`u`,`secret`:`pepper`}",
        {{"{`u.n`:`alice`}", "{`u.n`:`f2f95d059a71b4aa6d3eefe385a6b0db42c8c5a0f097e8686e569762891c878b`}"}});
  check("{`type`:`rename_fields`,`fields`:{`u`:`w`}}", {{"{`u`:1,`u.e`:2}", "{`w`:1,`u.e`:2}"}});
}

TEST(Paths, TruncatedJsonTextFailsWhereverItsObjectBegins) {
  for (const std::string text : {R"([1,{\`pw\`:\`x\`)", R"([\`]\`,{ \`pw\`:1)", R"([[],{},{\`pw\`:1}] x)", R"([\`{\\\`pw\\\`:1)"})
    check("{`type`:`mask`,`fields`:`m.pw`}", {{"{`m`:`" + text + "`}", "!invalid JSON"}});
  for (const char* const record : {"{`m`:`[1,2`}", R"({`m`:`[INFO] got {\`a\`:1}`})"})
    check("{`type`:`mask`,`fields`:`m.pw`}", {{record, record}});
}

TEST(Paths, DottedNameCanBecomeNested) {
  check("{`type`:`rename_fields`,`fields`:{`\\`u.n\\``:`u.n`}}",
        {{"{`u.n`:1}", "{`u`:{`n`:1}}"}, {"{`u.n`:1,`u`:{`n`:2}}", "!already exists"}});
  check("{`type`:`add_fields`,`copy`:{`u.n`:`\\`u.n\\``}}", {{"{`u.n`:1}", "{`u.n`:1,`u`:{`n`:1}}"}});
}

TEST(Paths, ArraysAreSearchedOrFailTheRecord) {
  const char* const order = "{`l`:[{`c`:1},{},{`c`:2}]}";
  check("{`type`:`mask`,`fields`:`l.c`,`when`:{`field`:`l.c`,`exists`:true}}", {{order, "{`l`:[{`c`:`***`},{},{`c`:`***`}]}"}});
  check("{`type`:`filter`,`keep`:{`field`:`l[*].c`,`at_least`:2,`less_than`:3}}", {{order, order}, {"{`l`:[{`c`:1},{`c`:3}]}", ""}});
  check("{`type`:`rename_fields`,`fields`:{`l.c`:`l.d`}}",
        {{order, "{`l`:[{`d`:1},{},{`d`:2}]}"}, {"{`l`:[{`c`:1,`d`:2}]}", "!already exists"}});
  check("{`type`:`rename_fields`,`fields`:{`l.c`:`l.d`},`overwrite`:true}", {{"{`l`:[{`c`:1,`x`:0,`d`:2}]}", "{`l`:[{`x`:0,`d`:1}]}"}});
  check("{`type`:`timestamp`,`field`:`l.c`,`from`:`unix`,`to`:`unix_ms`}", {{order, "{`l`:[{`c`:1000},{},{`c`:2000}]}"}});
  check("{`type`:`delete_fields`,`fields`:[`l[0]`,`l[1]`,`l[2].c`]}", {{order, "{`l`:[{}]}"}});
  for (const char* const step : {"{`type`:`rename_fields`,`fields`:{`l.c`:`c`}}", "{`type`:`add_fields`,`copy`:{`c`:`l.c`}}",
                                 "{`type`:`update_fields`,`fields`:{`l.c`:0}}", "{`type`:`set_key`,`template`:`{l.c}`}",
                                 "{`type`:`timestamp`,`field`:`l.c`,`from`:`unix`,`target`:`t`}"})
    check(step, {{order, "!passes through an array"}});
}

TEST(Paths, ContinueIntoJsonText) {
  const char* const nested = R"({`m`:`{\`a\`: 1, \`b\`: 1.10}`})";
  check("{`type`:`delete_fields`,`fields`:`m.a`}",
        {{nested, R"({`m`:`{\`b\`:1.10}`})"}, {"{`m`:`{name} left`}", "{`m`:`{name} left`}"}, {R"({`m`:`{\`a\`:1`})", "!invalid JSON"}});
  check("{`type`:`delete_fields`,`fields`:`m.z`}", {{nested, nested}});
  check("{`type`:`keep_fields`,`fields`:`m.a`}", {{nested, R"({`m`:`{\`a\`:1}`})"}});
  check("{`type`:`filter`,`drop`:{`field`:`m.a`,`equals`:1}}", {{nested, ""}});
}

TEST(Paths, NoSpellingOfAFieldEscapesAStepThatHidesIt) {
  const char* const given = std::getenv("SLUICE_TEST_SEED");
  const std::uint64_t seed = given != nullptr ? std::stoull(given) : system_random().next();
  SCOPED_TRACE("SLUICE_TEST_SEED=" + std::to_string(seed));
  SeededRandom random(seed);
  std::vector<std::string> payloads;
  for (int i = 0; i < 300; ++i) {
    std::string value = R"("SECRET")";
    std::string name = "d";
    for (const char* const parent : {"c", "b", "a"}) {
      const auto shape = random.below(4);
      if (shape == 0) {
        name = fmt::format("{}.{}", parent, name);
        continue;
      }
      value = fmt::format(R"({{"x":1,"{}":{}}})", std::exchange(name, parent), value);
      if (shape == 1) value = fmt::format("[null,{0},[{0}]]", value);
      if (shape == 2) append_json_string(std::exchange(value, ""), value);
    }
    payloads.push_back(fmt::format(R"({{"{}":{},"z":"kept"}})", name, value));
  }
  for (const std::string type : {"`mask`", "`hash`,`secret`:`k`", "`delete_fields`"}) {
    const auto chain = chain_of("{`type`:" + type + ",`fields`:`a.b.c.d`,`when`:{`field`:`a.b.c.d`,`starts_with`:`S`}}");
    for (const std::string& output : run_batch(*chain, payloads))
      ASSERT_TRUE(output.ends_with("`kept`}") && !output.contains("SECRET")) << output;
  }
}

TEST(Paths, ReachIntoAJsonKey) {
  const Metadata keyed{.key = "{`id`: 7, `t`: `a`}"};
  EXPECT_EQ(run_one("{`type`:`mask`,`fields`:`$key.id`}", "{}", keyed), "{} key={`id`:`***`,`t`:`a`}");
  EXPECT_EQ(run_one("{`type`:`delete_fields`,`fields`:`$key.t`}", "TOMBSTONE", keyed), "TOMBSTONE key={`id`:7}");
  EXPECT_EQ(run_one("{`type`:`rename_fields`,`fields`:{`$key.id`:`$key.n`}}", "{}", keyed), "{} key={`n`:7,`t`:`a`}");
  EXPECT_EQ(run_one("{`type`:`add_fields`,`fields`:{`$key.r`:1}}", "TOMBSTONE", keyed), "TOMBSTONE key={`id`:7,`t`:`a`,`r`:1}");
  EXPECT_EQ(run_one("{`type`:`add_fields`,`templates`:{`k`:`{$key.id}`},`when`:{`field`:`$key.t`,`equals`:`a`}}", "{}", keyed),
            "{`k`:`7`} key={`id`: 7, `t`: `a`}");
  EXPECT_EQ(run_one("{`type`:`mask`,`fields`:`$key.id`}", "{}", {}), "{}");
  for (const char* const key : {"plain", "{`id`:7", "\xFF"}) {
    EXPECT_TRUE(run_one("{`type`:`mask`,`fields`:`$key.id`}", "{}", {.key = key}).contains("no field '$key.id'")) << key;
    EXPECT_TRUE(run_one("{`type`:`filter`,`keep`:{`field`:`$key.id`,`equals`:7}}", "{}", {.key = key}).contains("no field")) << key;
  }
}

TEST(Paths, KeyEditsReachTheOtherKeyOfAKeyChange) {
  EXPECT_EQ(
      run_one("{`type`:`cast`,`fields`:{`$key.id`:`string`}}", "{}", {.key = "{`id`:2}", .headers = {{"__debezium.oldkey", "{`id`:1}"}}}),
      "{} key={`id`:`2`} __debezium.oldkey:{`id`:`1`}");
}

TEST(Paths, HeadersAreFlat) {
  const Metadata given{.headers = {{"file", "f"}, {"file.path", "p"}}};
  EXPECT_EQ(run_one("{`type`:`add_fields`,`copy`:{`p`:`$headers.file.path`},`fields`:{`$headers.file.n`:1}}", "{}", given),
            "{`p`:`p`} file:f file.path:p file.n:1");
  EXPECT_EQ(run_one("{`type`:`add_fields`,`fields`:{`$headers.file.path`:1}}", "{}", given), "{} file:f file.path:1");
  EXPECT_EQ(run_one("{`type`:`delete_fields`,`fields`:`$headers.file.path`}", "{}", given), "{} file:f");
  EXPECT_EQ(run_one("{`type`:`rename_fields`,`fields`:{`$headers.file.path`:`$headers.a.b`}}", "{}", given), "{} file:f a.b:p");
}

TEST(Paths, RecordWithoutOriginTimeHasTheTimeWhenItWasStored) {
  RecordView record;
  record.payload = as_bytes("{}");
  const std::array stored{TimestampUs(42)};
  const auto chain = chain_of("{`type`:`add_fields`,`copy`:{`t`:`$timestamp`}}");
  chain->run({&record, 1}, {.topic = "in", .stored_at = stored},
             [](std::size_t, const Transformed& result) { EXPECT_EQ(show(result), "{`t`:42}"); });
  check("{`type`:`filter`,`keep`:{`field`:`$timestamp`,`at_least`:1700000000000000}}", {{"{}", "{}"}});
}

TEST(Paths, TemplatesAcceptTheSpellingsOfSinks) {
  const std::string step = "{`type`:`set_key`,`template`:`{field.a.b}-{header.x.y}`}";
  const Metadata given{.headers = {{"x.y", "1"}, {"x.y", "2"}}};
  EXPECT_EQ(run_one(step, "{`a`:{`b`:7}}", given), "{`a`:{`b`:7}} key=7-2 x.y:1 x.y:2");
  EXPECT_TRUE(run_one(step, "{`a`:{`b`:7},`field`:{`a`:{`b`:8}},`header`:{`x`:{`y`:9}}}", given).contains("key=8-9"));
  check(step, {{"{}", "!no field"}, {"{`a.b`:1}", "!no header 'x.y'"}});
}

TEST(Conditions, TextTestsSeeAJsonLine) {
  for (const char* const test :
       {"`contains`:`l\\`: \\`ERR`", "`matches`:`l.: .ERR`", "`starts_with`:`{\\`l\\`: \\`E`", "`ends_with`:`R\\`}`"})
    check(std::string("{`type`:`filter`,`keep`:{`field`:`.`,") + test + "}}", {{"{`l`: `ERR`}", "{`l`: `ERR`}"}, {"{`l`: `OK`}", ""}});
  check("{`type`:`filter`,`drop`:{`field`:`m`,`matches`:`ERR`}}", {{"{`m`:{`l`:`ERR`}}", ""}, {"{`m`:[`a`,`ERR`]}", ""}});
  check("{`type`:`filter`,`drop`:{`field`:`.`,`matches`:`^a.*z$`}}", {{"a\xE9z", ""}});
}

TEST(Conditions, CompareNumbersAndTimesByValue) {
  check("{`type`:`filter`,`drop`:{`field`:`.`,`at_least`:8}}", {{"09", ""}, {" +8 ", ""}, {"07", "07"}, {"-", "-"}});
  check("{`type`:`filter`,`drop`:{`field`:`n`,`at_least`:`8`}}", {{"{`n`:10}", ""}});
  check("{`type`:`filter`,`drop`:{`field`:`.`,`at_least`:`2024-03-01T12:00:00Z`}}",
        {{"2024-03-01T12:00:00.5Z", ""},
         {"2024-03-01T08:00:00-05:00", ""},
         {"2024-03-01 12:00:00", ""},
         {"2024-03-01 12:00:00+00", ""},
         {"2024-03-01T13:00:00+02:00", "2024-03-01T13:00:00+02:00"},
         {"2024-03-01", "2024-03-01"},
         {"1709294400", "!not an RFC 3339 time"}});
  check("{`type`:`filter`,`drop`:{`field`:`.`,`equals`:`2024-03-01T12:00:00Z`}}", {{"2024-03-01T13:00:00.0+01:00", ""}, {"x", "x"}});
}

namespace {

std::string reports_after(const std::string& steps, const std::vector<std::string>& payloads) {
  const auto chain = chain_of(steps);
  run_batch(*chain, payloads);
  std::string text;
  for (const FieldReport& report : chain->take_field_reports()) {
    if (!report.found) text += report.path + " " + std::to_string(report.misses) + " " + report.similar + ";";
  }
  EXPECT_TRUE(chain->take_field_reports().empty());
  return text;
}

}  // namespace

TEST(FieldReports, NameFieldsThatWereNeverFoundAndSimilarOnes) {
  const std::string mask = "{`type`:`mask`,`fields`:[`email`,`id`]}";
  EXPECT_EQ(reports_after(mask, {"{`id`:1}", "{`id`:1,`Email`:2}", "TOMBSTONE"}), "email 2 Email;");
  EXPECT_EQ(reports_after(mask, {"{`id`:1,`after`:{`email`:1}}"}), "email 1 after.email;");
  EXPECT_EQ(reports_after(mask, {"{`email`:1,`ip`:1}"}), "id 1 ;");
  EXPECT_EQ(reports_after(mask, {"{`id`:1}", "{`email`:null}"}), "");
  EXPECT_EQ(reports_after("{`type`:`mask`,`fields`:`email`,`warn_missing`:false}", {"{}"}), "");
  EXPECT_EQ(reports_after("{`type`:`add_fields`,`fields`:{`a`:1},`mode`:`if_missing`}", {"{}"}), "");
  for (const char* const step :
       {"{`type`:`hash`,`fields`:`levle`,`secret`:`k`}", "{`type`:`delete_fields`,`fields`:`levle`}",
        "{`type`:`keep_fields`,`fields`:`levle`}", "{`type`:`rename_fields`,`fields`:{`levle`:`l`}}",
        "{`type`:`cast`,`fields`:{`levle`:`string`}}", "{`type`:`flatten`,`field`:`levle`}",
        "{`type`:`update_fields`,`fields`:{`levle`:1}}", "{`type`:`add_fields`,`copy`:{`l`:`levle`}}",
        "{`type`:`timestamp`,`field`:`levle`}", "{`type`:`filter`,`keep`:{`not`:{`field`:`levle`,`exists`:true}}}"})
    EXPECT_EQ(reports_after(step, {"{`level`:1}"}), "levle 1 level;") << step;
}

TEST(FieldReports, AbsentRowsAndOptionalFieldsAreNotReported) {
  const std::vector<std::string> events{"{`op`:`c`,`before`:null,`after`:{`email`:1}}", "{`op`:`d`,`before`:{`id`:1},`after`:null}"};
  EXPECT_EQ(reports_after("{`type`:`mask`,`fields`:[`before.email`,`after.email`]}", events), "");
  EXPECT_EQ(reports_after("{`type`:`mask`,`fields`:`before.emial`}", {"{`op`:`d`,`before`:{`email`:1}}"}), "before.emial 1 before.email;");
  EXPECT_EQ(reports_after("{`type`:`filter`,`drop`:{`field`:`debug`,`exists`:true}}", {"{}"}), "");
}

TEST(FieldReports, AnOptionalFieldOfADocumentIsReportedOnlyIfItLooksMisspelledOrIsToBeHidden) {
  const std::string copy = "{`type`:`add_fields`,`copy`:{`after.coupon`:`after.doc.coupon`}}";
  const std::string cast = ",{`type`:`cast`,`fields`:{`after.coupon`:`string`}}";
  EXPECT_EQ(reports_after(copy + cast, {"{`op`:`c`,`after`:{`doc`:{`total`:1}}}"}), "");
  EXPECT_EQ(reports_after(copy, {R"({`op`:`u`,`before`:{`doc`:{`coupon`:1}},`after`:{`doc`:`{\`total\`:1}`}})"}), "");
  EXPECT_EQ(reports_after(copy, {"{`op`:`c`,`after`:{`doc`:{`Coupon`:1}}}"}), "after.doc.coupon 1 after.doc.Coupon;");
  EXPECT_EQ(reports_after(copy, {"{`op`:`c`,`after`:{`id`:1}}"}), "after.doc.coupon 1 ;");
  EXPECT_EQ(reports_after("{`type`:`mask`,`fields`:`after.doc.email`}", {"{`op`:`c`,`after`:{`doc`:{`total`:1}}}"}), "after.doc.email 1 ;");
}

}  // namespace sluice::transform::test
