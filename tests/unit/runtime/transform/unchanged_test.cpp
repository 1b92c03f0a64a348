// SPDX-License-Identifier: Apache-2.0
// Steps must not turn the placeholder of an unchanged TOAST column into a value.
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string toasted() {
  return "`__debezium_unavailable_value`";
}

std::vector<std::string> placeholder_forms() {
  std::string numbers;
  for (const char c : toasted().substr(1, toasted().size() - 2)) numbers += (numbers.empty() ? "[" : ",") + std::to_string(c);
  return {toasted(),
          "`X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==`",
          "`5f5f646562657a69756d5f756e617661696c61626c655f76616c7565`",
          "[" + toasted() + "]",
          "[`b68a35a7-17ad-35b3-af2a-ae46edb4545a`]",
          "{" + toasted() + ":" + toasted() + "}",
          R"(`{\`__debezium_unavailable_value\`:\`__debezium_unavailable_value\`}`)",
          numbers + "]"};
}

std::string update_of(const std::string& columns, const std::string& unchanged = "") {
  return "{`op`:`u`,`after`:{`id`:1," + columns + "}" + (unchanged.empty() ? "" : ",`unchanged`:[" + unchanged + "]") + "}";
}

}  // namespace

TEST(UnchangedColumns, EveryFormSurvivesEveryValueStep) {
  std::vector<std::string> events;
  for (const std::string& form : placeholder_forms()) events.push_back(update_of("`t`:" + form));
  for (const std::string& step : std::vector<std::string>{
           "{`type`:`mask`,`fields`:[`after.t`,`after.t[*]`,`after.t[0]`]}", "{`type`:`mask`,`fields`:[`.`,`after`],`pattern`:`[b-f5]+`}",
           "{`type`:`parse_json`,`field`:`after.t`}", "{`type`:`timestamp`,`field`:`after.t`}",
           "{`type`:`hash`,`fields`:`after.t`,`secret`:`k`}", "{`type`:`cast`,`fields`:{`after.t`:`integer`}}",
           "{`type`:`flatten`,`field`:`after`,`arrays`:true}", "{`type`:`flatten`,`field`:`after.t`}",
           "{`type`:`delete_fields`,`fields`:`after.t[*]`}", "{`type`:`keep_fields`,`fields`:[`op`,`after.id`,`after.t.x`]}",
           "{`type`:`mask`,`fields`:`after.t`,`when`:{`field`:`after.t`,`matches`:`.`}}", jq(".after.t |= (tojson | ascii_upcase)")}) {
    EXPECT_EQ(run_batch(*chain_of(step), events), events) << step;
    EXPECT_EQ(run_batch(*chain_of(step + ",{`type`:`unwrap_envelope`}"), events), std::vector<std::string>(events.size(), "{`id`:1}"))
        << step;
  }
}

TEST(UnchangedColumns, SimilarValuesAreOrdinary) {
  check("{`type`:`mask`,`fields`:`t`}",
        {{"{`t`:[95,95]}", "{`t`:`***`}"}, {"{`t`:[" + toasted() + ",`x`]}", "{`t`:`***`}"}, {"{`t`:[]}", "{`t`:`***`}"}});
}

TEST(UnchangedColumns, AHeaderGivesAMirrorTheInputsOfNewColumns) {
  const auto header_after = [](const std::string& steps, const std::string& event, const std::string& table_header = "sluice.table") {
    const std::string shown = run_one(steps, event, {.headers = {{table_header, "{}"}}});
    const std::size_t start = shown.find("sluice.derived:");
    return start == std::string::npos ? "" : shown.substr(shown.find(':', start) + 1);
  };
  const std::string event = update_of("`t`:" + toasted(), "`t`");
  const std::string copy = "{`type`:`add_fields`,`copy`:{`after.n`:`after.t.x`}}";
  const std::string flatten = "{`type`:`flatten`,`field`:`after`}";
  EXPECT_EQ(header_after(copy, event), "");
  EXPECT_EQ(header_after(copy, "{`source`:{}," + event.substr(1), "sluice.capture"), "{`columns`:{`n`:[]}}");
  EXPECT_EQ(header_after(flatten, event), "{`withheld`:[`t`]}");
  EXPECT_EQ(header_after(flatten, update_of("`t`:1")), "");
  EXPECT_EQ(header_after(flatten + ",{`type`:`rename_fields`,`fields`:{`after.t_x`:`after.x`,`after.u_x`:`after.y`}}",
                         update_of("`t`:{`x`:1},`u`:{`x`:1}")),
            "{`columns`:{`x`:[`after.t`],`y`:[`after.u`]}}");
}

TEST(UnchangedColumns, TheListFollowsTheColumns) {
  const std::string event = update_of("`t`:" + toasted(), "`t`");
  const std::string renamed = update_of("`n`:" + toasted(), "`n`");
  const std::string copied = update_of("`t`:" + toasted() + ",`n`:" + toasted(), "`t`,`n`");
  check("{`type`:`rename_fields`,`fields`:{`after.t`:`after.n`}}", {{event, renamed}});
  check(jq("{op, after: {id: .after.id, n: .after.t}}"), {{event, renamed}});
  check("{`type`:`add_fields`,`copy`:{`after.n`:`after.t.x`}}", {{event, copied}});
  check("{`type`:`add_fields`,`templates`:{`after.n`:`<{after.t}>`}}", {{event, copied}});
  check("{`type`:`keep_fields`,`fields`:[`op`,`after`]}", {{event, event}});
  check("{`type`:`add_fields`,`fields`:{`after.t`:0}}", {{event, "{`op`:`u`,`after`:{`id`:1,`t`:0},`unchanged`:[]}"}});
  const std::string lookalike = update_of("`t`:" + toasted() + ",`real`:" + toasted(), "`t`");
  check("{`type`:`delete_fields`,`fields`:`x`}", {{lookalike, lookalike}});
}

TEST(UnchangedColumns, StepsThatNeedTheValueFail) {
  const std::string event = update_of("`t`:" + toasted());
  for (const std::string& step : std::vector<std::string>{
           "{`type`:`filter`,`keep`:{`field`:`after.t`,`contains`:`x`}}",
           "{`type`:`mask`,`fields`:`after.id`,`when`:{`field`:`after.t.x`,`equals`:1}}",
           "{`type`:`add_fields`,`templates`:{`n`:`{after.id} {after.t}`}}", "{`type`:`add_fields`,`fields`:{`after.t.x`:1}}",
           "{`type`:`add_fields`,`copy`:{`$key`:`after.t`}}", "{`type`:`add_fields`,`copy`:{`$headers.t`:`after.t`}}",
           "{`type`:`set_key`,`field`:`after.t`}", "{`type`:`route`,`topic`:`t{after.t}`}", "{`type`:`split`,`field`:`after.t`}",
           jq(".after.n = (.after.t | length)"), jq("select(.after.t | length < 20)")})
    check(step, {{event, "!REPLICA IDENTITY FULL"}});
  check("{`type`:`filter`,`drop`:{`any`:[{`field`:`after.t`,`equals`:1},{`field`:`after.id`,`equals`:1}]}}", {{event, ""}});
  check("{`type`:`filter`,`drop`:{`field`:`after.t`,`equals`:" + toasted() + "}}", {{event, ""}});
}

TEST(UnchangedColumns, AJqProgramCannotTestTheValue) {
  std::vector<std::string> events;
  for (const std::string& form : placeholder_forms()) events.push_back(update_of("`t`:" + form));
  const std::vector<std::string> tests{R"(.t | contains("x"))",
                                       R"(.t == "x")",
                                       R"(.t < "x")",
                                       R"(try (.t | test("x")) catch false)",
                                       R"(.t + "y" | endswith("xy"))",
                                       ".t | length > 900",
                                       ".t.x? // false",
                                       "[.t[]?] == [1]",
                                       R"(.t | type == "object")",
                                       R"(tojson | contains("x"))",
                                       R"(.t as $t | {x: 1} | has($t))",
                                       R"([.[]] | index("x"))",
                                       R"(contains({t: "x"}))",
                                       "[.t | objects] == []"};
  // One program holds all tests, because compiling is slow.
  std::string program = ".n as $n | .after | empty";
  for (std::size_t i = 0; i < tests.size(); ++i) program += ", (select($n == " + std::to_string(i) + ") | " + tests[i] + ")";
  std::string escaped;
  for (const char c : program) escaped += c == '"' ? std::string("\\`") : std::string(1, c);
  const auto chain = chain_of("{`type`:`jq`,`program`:`" + escaped + "`}");
  for (std::size_t i = 0; i < tests.size(); ++i) {
    for (const std::string& event : events) {
      const std::string result = run_batch(*chain, {"{`n`:" + std::to_string(i) + "," + event.substr(1)}).front();
      EXPECT_TRUE(result.contains("REPLICA IDENTITY FULL")) << tests[i] << " on " << event << " gave " << result;
    }
  }
  for (const char* combining : {".after.t += (.after.id | tostring)", ".after.id as $id | .after.t |= [., $id][0][$id:]"}) {
    for (const std::string& result : run_batch(*chain_of(jq(combining)), events))
      EXPECT_TRUE(result.contains("REPLICA IDENTITY FULL")) << combining << " gave " << result;
  }
  for (const char* harmless :
       {".after.id += 0 | select(.after.t != null)", ".after |= with_entries(.)", "walk(.)", ".after = {id: 1} + .after"})
    EXPECT_EQ(run_batch(*chain_of(jq(harmless)), events), events) << harmless;
}

}  // namespace sluice::transform::test
