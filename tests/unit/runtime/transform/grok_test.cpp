// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/parsers/grok.hpp"

#include <fmt/format.h>

#include <fstream>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string grok_step(const std::string& pattern, const std::string& definitions = "") {
  return "{`type`:`parse_grok`,`pattern`:`" + pattern + "`,`definitions`:{" + definitions + "}}";
}

// What the built-in pattern finds in the text.
std::string grok_finds(const std::string& name, std::string_view text) {
  Arena arena;
  const Grok grok = Grok::compile("%{" + name + ":found}", {}).value();
  const auto value = grok.match(text, arena).value();
  return value ? std::string(value->find("found")->text()) : "nothing";
}

}  // namespace

TEST(Grok, CapturesAreTypedAndNested) {
  check(grok_step("^%{IP:[client][ip]} %{WORD:client.verb} %{NUMBER:n:int}(?: %{NUMBER:t:float})?( (?<ok:bool>yes|no))?$"),
        {{"::1 GET 9007199254740993 0.10 yes", "{`client`:{`ip`:`::1`,`verb`:`GET`},`n`:9007199254740993,`t`:0.10,`ok`:true}"},
         {"192.0.2.1 GET 007", "{`client`:{`ip`:`192.0.2.1`,`verb`:`GET`},`n`:7,`t`:null,`ok`:null}"},
         {"::1 GET 1.5", "!capture 'n': the value has a fraction"},
         {"x", "!does not match"}});
}

TEST(Grok, AlternativesDefinitionsAndSeveralLines) {
  check("{`type`:`parse_grok`,`pattern`:[`^%{INT:a}$`,`^%{WORD:b}$`]}", {{"1", "{`a`:`1`}"}, {"x", "{`b`:`x`}"}, {"?", "!none of the"}});
  check(grok_step("^(?:a=%{INT:v}|b=%{WORD:v})(?: %{INT:v})?"), {{"b=x", "{`v`:`x`}"}, {"a=1 2", "{`v`:[`1`,`2`]}"}});
  check(grok_step("%{ORDER:order} [(%{]", "`ORDER`:`ORD-%{INT:id:int}`,`INT`:`[0-7]+`"), {{"ORD-12 (", "{`order`:`ORD-12`,`id`:12}"}});
  check(grok_step("%{LOGLEVEL:level} %{GREEDYDATA:m}"), {{"ERROR boom\n\tat a.B", "{`level`:`ERROR`,`m`:`boom\\n\\tat a.B`}"}});
}

TEST(Grok, BadPatternsAreRefused) {
  check_rejected(grok_step("%{WORT:a}"), "/pattern", "did you mean `WORD`");
  check_rejected(grok_step("%{WORD:a:date}"), "/pattern", "unknown type");
  check_rejected(grok_step("%{WORD:a"), "/pattern", "without a '}'");
  check_rejected(grok_step("%{WORD}"), "/pattern", "needs a field");
  check_rejected(grok_step("%{WORD:a..b}"), "/pattern", "not a field name");
  check_rejected(grok_step("%{WORD:a} %{WORD:a.b}"), "/pattern", "overlap");
  check_rejected(grok_step("(?<!x)%{WORD:a}"), "/pattern", "lookbehind");
  check_rejected(grok_step("%{WORD:a}("), "/pattern", "invalid regular expression");
  check_rejected(grok_step("%{A:a}", "`A`:1"), "/definitions", "must map");
  check_rejected(grok_step("%{A:a}", "`A`:`%{B}`,`B`:`x%{A}`"), "/pattern", "A -> B -> A");
  std::string doubling = "`P0`:``";
  for (int i = 1; i <= 40; ++i) doubling += fmt::format(",`P{}`:`%{{P{}}}%{{P{}}}`", i, i - 1, i - 1);
  check_rejected(grok_step("%{P30:a}", doubling), "/pattern", "256 KiB");
  check_rejected(grok_step("%{P40:a}", doubling), "/pattern", "32 levels");
}

TEST(Grok, BuiltInPatternsTakeTheWholeValue) {
  const std::map<std::string, std::vector<std::string>> examples{
      {"IP", {"192.0.2.255", "::", "::1", "2001:db8::", "2001:db8::8a2e:370:7334", "1:2:3:4:5:6:7:8", "::ffff:192.0.2.1", "fe80::1%eth0"}},
      {"IPORHOST", {"192.0.2.1.example.org", "web-1", "2001:db8::1"}},
      {"NUMBER", {"-1", "0.50", ".5", "1e-3"}},
      {"MONTH", {"Sep", "September", "DEC"}},
      {"LOGLEVEL", {"warning", "ERR", "Information"}},
      {"TIMESTAMP_ISO8601", {"2017-09-20T13:42:38.349+08:00", "2024-12-31 23:59:60,5", "2024-12-31T23:59Z"}},
      {"HTTPDATE", {"01/Mar/2026:12:30:45 +0100"}},
      {"SYSLOGTIMESTAMP", {"Jan  1 09:19:12"}},
      {"DATESTAMP", {"12/31/2024 23:59:59", "31.12.24 23:59:59"}},
      {"MAC", {"00:1A:2b:3c:4d:5e", "001a.2b3c.4d5e"}},
      {"URI", {"https://me:pw@[::1]:8443/a%20b?x[]=1#top", "file:///etc"}},
      {"QS", {R"("a \" b")"}},
      {"EMAILADDRESS", {"first.last+tag@example.org"}}};
  for (const auto& [name, values] : examples) {
    for (const std::string& value : values) EXPECT_EQ(grok_finds(name, "= " + value + " ="), value) << name;
  }
  for (const char* const text : {"192.0.2.256", "1192.0.2.1", "12:30:45", "std::vector"})
    EXPECT_EQ(grok_finds("IP", text), "nothing") << text;
}

TEST(Grok, TheReferenceListsEveryBuiltInPattern) {
  std::string page;
  std::getline(std::ifstream(SLUICE_REFERENCE_PAGES "/transform-parsers.md"), page, '\0');
  for (const auto& [name, definition] : builtin_grok_patterns()) {
    EXPECT_TRUE(Grok::compile(fmt::format("%{{{}:a}}", name), {})) << name;
    EXPECT_TRUE(page.contains(fmt::format("`{}`", name)) || name.starts_with("IPV4_") || name.starts_with("IPV6_")) << name;
  }
}

}  // namespace sluice::transform::test
