// SPDX-License-Identifier: Apache-2.0
#include <thread>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Jq, FiltersMapsAndSplits) {
  check(jq("def f: {id}; select(.level != `debug`) | debug | f # done"),
        {{"{`id`:1,`x`:2}", "{`id`:1}"}, {"TOMBSTONE", "TOMBSTONE"}, {"{`level`:`debug`}", ""}, {"[1]", "!Cannot index"}});
  check("{`type`:`split`}," + jq(". * 100000, $topic"), {{"[1,{},2]", "!multiplied"}, {"[3]", "300000 | in"}});
  check(jq("[(tonumber | ., todate), test(`^0+7`), .5, `\\u00e9\\n`]"), {{"007", "[7,`1970-01-01T00:00:07Z`,true,0.5,`é\\n`]"}});
}

TEST(Jq, PassedNumbersStayExact) {
  const char* const ids = "{`a`:9007199254740993,`b`:9007199254740992,`c`:1.10,`d`:1e999}";
  for (const char* const program :
       {".", "{a, b, c, d}", "with_entries(select(.value != null))", "walk(.)", "del(.x)", ". * {}", "select(.a)"}) {
    check(jq(program), {{ids, ids}});
  }
  check(jq(".[0] | fromjson, tonumber"), {{"[`9007199254740993`]", "9007199254740993 | 9007199254740993"}});
  check(jq("sort_by(.n) | map(.id)"), {{"[{`n`:2,`id`:9007199254740993},{`n`:1,`id`:1}]", "[1,9007199254740993]"}});
}

TEST(Jq, RoundingFailsTheRecord) {
  for (const char* const program : {".[0] + 0", ".[0] % 10", "tojson", "`\\(.[0])`", "select(.[0] == .[1])", "unique", "@csv",
                                    "try -.[0] catch 0", ".[2] * .[2]", ".[3] + 1", "9007199254740993"}) {
    check(jq(program), {{"[9007199254740993,9007199254740992,4294967297,0.12345678901234567890123]", "!would round"}});
  }
  check(jq(".[0] + 1"), {{"[1e30]", "!would round"}, {"[9007199254740990]", "9007199254740991"}, {"[0.10000000000000001]", "1.1"}});
  check(jq("nan"), {{"{}", "!NaN"}});
}

TEST(Jq, HasNoEnvironmentOrFiles) {
  check(jq("[env, $ENV]"), {{"{}", "[{},{}]"}});
  for (const char* const program : {"input", "`m` | modulemeta", "input_filename", "halt_error"})
    check(jq(program), {{"{}", "!not available"}});
  check_rejected(jq("import `data` as $d; $d"), "/program", "unexpected import");
  check_rejected(jq("include `m`; ."), "/program", "unexpected include");
}

TEST(Jq, ARunawayProgramFailsOnlyItsRecord) {
  const auto runaway = [](const std::string& body, const std::string& options, std::string_view failure) {
    check(jq("if .bad then (" + body + ") else . end", options), {{"{}", "{}"}, {"{`bad`:1}", failure}, {"{`n`:2}", "{`n`:2}"}});
  };
  runaway("until(false; .)", "`timeout`:`200ms`", "!CPU time");
  // A sanitizer's allocator ends the process before jq sees the failure.
  runaway("`x` | until(false; . + .)", "`memory_limit`:`64MiB`,`timeout`:`1m`", SLUICE_JQ_SANITIZED ? "!jq" : "!64MiB of memory");
  runaway("range(1e9)", "`timeout`:`1m`", "!more than 100000");
  runaway("reduce range(200) as $i (0; [.])", "`timeout`:`1m`", "!nested");
}

TEST(Jq, LargeRepliesArriveInParts) {
  const auto shown = run_batch(*chain_of(jq(". * 400000")), {"a", "b", "c", "d", "e"});
  for (int i = 0; i < 5; ++i) EXPECT_TRUE(shown.at(i) == std::string(400000, static_cast<char>('a' + i))) << i;
}

TEST(Jq, CancellationIsRetryable) {
  const auto chain = chain_of(jq("until(false; .)"));
  RecordView record;
  record.payload = as_bytes("{}");
  const std::jthread canceller([&] { chain->cancel(); });
  bool retryable = false;
  chain->run({&record, 1}, {}, [&](std::size_t, const Transformed& result) {
    retryable = result.failure && result.failure->error.kind() == ErrorKind::kRetry;
  });
  EXPECT_TRUE(retryable);
}

TEST(Jq, CompileErrorsGiveTheLine) {
  check_rejected(jq(".a\n| nope"), "/program", "nope/0 is not defined at line 2 of the program");
  check_rejected(jq("{a"), "/program", "syntax error");
}

}  // namespace sluice::transform::test
