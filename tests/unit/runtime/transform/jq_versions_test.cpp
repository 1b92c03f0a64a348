// SPDX-License-Identifier: Apache-2.0
// Programs on which libjq 1.6 and 1.7 disagree by themselves. tests/distributions runs these with both versions.
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Jq, LiteralsAreDoubles) {
  check(jq("[.a + 1, .a > 5, .a == 1, .a * 2.5, [10, 20][.a]]"), {{"{`a`:1}", "[2,false,true,2.5,20]"}});
  check(jq("[1.10, 1e2, 3.14159265358979323846, 1 + 2] | ., tojson"),
        {{"{}", "[1.1,100,3.141592653589793,3] | [1.1,100,3.141592653589793,3]"}});
  check(jq("[.[0], 10, 2.0, -1] | sort, unique, max"), {{"[2]", "[-1,2,2,10] | [-1,2,10] | 10"}});
  for (const char* const program :
       {"100000000000000000001", ".[0] == 9007199254740993", "`\\(9007199254740993)`", "[9007199254740993, 1] | min"})
    check(jq(program), {{"[1]", "!would round"}});
}

TEST(Jq, TextBecomesTheSameNumber) {
  check(jq(".[0] | tonumber"), {{"[`1.10`]", "1.10"},
                                {"[`+1`]", "1"},
                                {"[`.50`]", "0.5"},
                                {"[`09007199254740993`]", "!would round"},
                                {"[`0x10`]", "!Invalid numeric literal"},
                                {"[`1e`]", "!Invalid numeric literal"},
                                {"[`nan`]", "!NaN"}});
  check(jq(".[0] | fromjson | ., tostring"), {{"[`[1.10,1e2]`]", "[1.10,1e2] | [1.1,100]"}, {"[`[9007199254740993]`]", "!would round"}});
}

TEST(Jq, BuiltinsOfEitherVersionExist) {
  check(jq("[leaf_paths], ([recurse_down] | length), [.[] | scalars_or_empty]"), {{"{`a`:[1],`b`:[]}", "[[`a`,0]] | 4 | [[]]"}});
  check(jq("pick(.a.b, .c) | .c |= abs"), {{"{`a`:{`b`:1.10,`x`:2},`c`:-3}", "{`a`:{`b`:1.10},`c`:3}"}});
  check(jq("[scan(`a(.)`; `i`)]"), {{"A1a2", "[[`1`],[`2`]]"}});
  check(jq("debug | debug(`seen`) | stderr"), {{"[9007199254740993]", "[9007199254740993]"}});
  for (const char* const program : {"inputs", "input_line_number", "get_search_list", "get_prog_origin", "get_jq_origin", "halt"})
    check(jq(program), {{"{}", "!not available"}});
}

TEST(Jq, AnEmptyUpdateDeletesExactlyItsPaths) {
  check(jq("(.[] | select(. >= 2)) |= empty"), {{"[1,5,3,0,7]", "[1,0]"}});
  check(jq("map_values(select(. > 2))"), {{"[1,2,3,4]", "[3,4]"}, {"{`a`:1,`b`:3}", "{`b`:3}"}});
  check(jq("walk(select(. != null))"), {{"{`a`:1,`b`:null,`c`:[null,2]}", "{`a`:1,`c`:[2]}"}});
  check(jq(".[] |= (try tonumber catch `bad`)"), {{"[`1`,`x`]", "[1,`bad`]"}});
  check(jq(".a |= (1, 2) | .b.c += 1"), {{"{}", "{`a`:1,`b`:{`c`:1}}"}});
}

TEST(Jq, LimitAndNthStopAtTheirCount) {
  check(jq("[limit(0; .[])], [limit(1; .[])], [nth(1; .[])], [nth(2; .[])]"), {{"[7,8]", "[] | [7] | [8] | []"}});
}

TEST(Jq, SubstitutionsMatchTheOriginalText) {
  check(jq("gsub(`^a`; `b`), gsub(`\\\\ba`; `b`), gsub(`(?<x>a) `; `<\\(.x)>`), sub(`A`; `é`; `i`), sub([`A`, `gi`]; ``), sub(`z`; `y`)"),
        {{"aaa aa", "baa aa | baa ba | aa<a>aa | éaa aa |   | aaa aa"}});
}

TEST(Jq, EmptyMatchesCountOnce) {
  check(jq("gsub(`(?=u)`; `-`), gsub(`$`; `!`), gsub(`x*$`; `!`), [splits(``)], [scan(`(z)?`)]"),
        {{"qux", "q-ux | qux! | qu! | [``,`q`,`u`,`x`] | [[null],[null],[null]]"}});
}

TEST(Jq, AnEmptyMatchHasItsGroups) {
  check(jq(".s | capture(`^(?<a>x)?(?<b>[0-9]*)`)"),
        {{"{`s`:``}", "{`a`:null,`b`:``}"}, {"{`s`:`é`}", "{`a`:null,`b`:``}"}, {"{`s`:`x1`}", "{`a`:`x`,`b`:`1`}"}});
  check(jq("capture(`(?=(?<next>U.)) # comment`; `xi`), gsub(`(?=(?<c>[ux]))`; `<\\(.c)>`), capture(`(?<end>z*)$`)"),
        {{"qux", "{`next`:`ux`} | q<u>u<x>x | {`end`:``}"}});
}

// libjq 1.6, where "a" * 0 is null, cannot run these patterns on non-ASCII text.
TEST(Jq, AMatchAfterAMultiByteCharacterIsKept) {
  check(jq("gsub(if `a` * 0 == null then `[0-9]+` else `[0-9]*` end; ``)"), {{"é12", "é"}, {"€1x€23", "€x€"}});
}

TEST(Jq, WalkHandlesAWideObject) {
  check(jq("[range(20000) | {(tostring): .}] | add | walk(.) | length"), {{"{}", "20000"}});
}

TEST(Jq, AnyAndAllWorkWithTry) {
  check(jq("any(.[] | tonumber?; . > 1), all(.[] | tonumber?; . > 2), any(. == `x`), all(. == `x`)"),
        {{"[`2`,`x`,`3`]", "true | false | true | false"}, {"[]", "false | true | false | true"}});
}

TEST(Jq, UriEscapingIsTheSame) {
  check(jq("@uri `q=\\(.)`"), {{"(a*!') %21", "q=(a*!')%20%2521"}});
}

}  // namespace sluice::transform::test
