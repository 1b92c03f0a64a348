// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include <array>
#include <ctime>

#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Parsers, RegexAndJson) {
  check("{`type`:`parse_regex`,`pattern`:`^(?P<l>[A-Z]+)(?: (?P<m>.+))?$`}", {{"\xEF\xBB\xBFWARN hi\r\n", "{`l`:`WARN`,`m`:`hi`}"},
                                                                              {"X", "{`l`:`X`,`m`:null}"},
                                                                              {"x", "!does not match"},
                                                                              {"X \xFF", "{`l`:`X`,`m`:`\uFFFD`}"}});
  check("{`type`:`parse_json`,`field`:`m`,`target`:`.`}",
        {{"{`m`:`{\\`m\\`:1.0,\\`b\\`:2}`,`a`:0}", "{`m`:1.0,`a`:0,`b`:2}"}, {"{`m`:`1`}", "!cannot merge"}});
}

TEST(Parsers, Logfmt) {
  check("{`type`:`parse_logfmt`}", {{"a=007  m=`x \\`y\\`\\n` on e= a=b=c", "{`a`:[`007`,`b=c`],`m`:`x \\`y\\`\\n`,`on`:true,`e`:``}"},
                                    {"a=`x", "!closing quote"},
                                    {"plain words", "!key=value"}});
}

TEST(Parsers, Syslog) {
  check("{`type`:`parse_syslog`}",
        {{"<131>1 2026-03-01T12:00:00Z web api 7 - [x@1 k=`a\\]`] hi",
          "{`facility`:`local0`,`severity`:`err`,`time`:`2026-03-01T12:00:00Z`,`hostname`:`web`,`app_name`:`api`,`proc_id`:`7`,"
          "`msg_id`:null,`structured_data`:{`x@1`:{`k`:`a]`}},`message`:`hi`}"},
         {"<192>1 - - - - - -", "!priority"},
         {"hello", "!timestamp"}});
  check("{`type`:`parse_syslog`},{`type`:`keep_fields`,`fields`:[`hostname`,`proc_id`,`message`]}",
        {{"<13>Mar  1 12:00:00 web sshd[9]: a: b", "{`hostname`:`web`,`proc_id`:`9`,`message`:`a: b`}"},
         {"<14>disk: full", "{`hostname`:null,`proc_id`:null,`message`:`disk: full`}"},
         {"<13>Mar 11 12:00:00 me: x", "{`hostname`:null,`proc_id`:null,`message`:`x`}"},
         {"2026-03-01T12:00:00.1+01:00 web no tag", "{`hostname`:`web`,`proc_id`:null,`message`:`no tag`}"}});
}

TEST(Parsers, AccessLog) {
  check("{`type`:`parse_access_log`}",
        {{"::1 - a [b [01/Mar/2026:12:30:45 +0100] `GET /a b HTTP/1.1` 200 5 `-` `c \\`d\\`` 0.1\r",
          "{`remote_addr`:`::1`,`remote_user`:`a [b`,`time`:`2026-03-01T11:30:45Z`,`method`:`GET`,`path`:`/a b`,`protocol`:`HTTP/1.1`,"
          "`status`:200,`bytes`:5,`referer`:null,`user_agent`:`c \\`d\\``,`extra`:`0.1`}"},
         {"::1 - - [01/Mar/2026:12:30:45 +0000] `\\x16` 400 -",
          "{`remote_addr`:`::1`,`remote_user`:null,`time`:`2026-03-01T12:30:45Z`,`method`:null,`path`:`\\\\x16`,`protocol`:null,"
          "`status`:400,`bytes`:null,`referer`:null,`user_agent`:null}"},
         {"site:80 ::1 - - [01/Mar/2026:12:30:45 +0000] `-` 400 0", "!custom log format"},
         {"-", "!invalid access log"}});
}

TEST(Parsers, AccessLogEscapes) {
  const auto agent = [](const std::string& text) {
    return run_one("{`type`:`parse_access_log`},{`type`:`keep_fields`,`fields`:[`user_agent`]}",
                   "::1 - - [01/Mar/2026:12:30:45 +0000] `GET / HTTP/1.1` 200 5 `-` `" + text + "`", {});
  };
  EXPECT_EQ(agent(R"(10\x22 caf\xC3\xa9 \x5Cx41 \\x41 \x41)"), R"({`user_agent`:`10\` café \\x41 \\x41 A`})");
  EXPECT_EQ(agent(R"(a\tb\x0A)"), R"({`user_agent`:`a\tb\n`})");
  EXPECT_EQ(agent(R"(\x00\xC3\x41\xE9\x4\q)"), R"({`user_agent`:`\\x00\\xC3A\\xE9\\x4\\q`})");
  EXPECT_EQ(agent("caf\xE9"), "{`user_agent`:`caf\uFFFD`}");
}

TEST(Parsers, BytesThatAreNotUtf8) {
  for (const std::string type : {"`parse_logfmt`", "`parse_key_value`", "`parse_grok`,`pattern`:`=%{NOTSPACE:m}`"}) {
    check("{`type`:" + type + "}", {{"m=caf\xE9!", "{`m`:`caf\uFFFD!`}"}});
    check("{`type`:" + type + ",`fallback_encoding`:`windows-1252`}", {{"m=caf\xE9", "{`m`:`café`}"}, {"m=café", "{`m`:`café`}"}});
    check("{`type`:" + type + ",`invalid_utf8`:`fail`}", {{"m=caf\xE9", "!not UTF-8"}});
  }
  check("{`type`:`parse_container_log`},{`type`:`keep_fields`,`fields`:[`message`]}",
        {{"2026-03-01T12:00:00Z stdout P 5 \xE2", "{`message`:`5 \uFFFD`}"}});
  check_rejected("{`type`:`parse_syslog`,`fallback_encoding`:`klingon`}", "/fallback_encoding", "klingon");
}

TEST(Parsers, FieldsInArraysAndChangeEvents) {
  check("{`type`:`parse_key_value`,`field`:`a.q`}", {{"{`a`:[{`q`:`x=1`},{`q`:null},{}]}", "{`a`:[{`q`:{`x`:`1`}},{`q`:null},{}]}"},
                                                     {"{`a`:null}", "{`a`:null}"},
                                                     {"{`a`:{}}", "!no field"},
                                                     {"TOMBSTONE", "TOMBSTONE"}});
  check("{`type`:`parse_grok`,`pattern`:`%{WORD:w}`,`field`:`a.q`,`target`:`a.r`}",
        {{"{`a`:[{`q`:`x`}]}", "{`a`:[{`q`:`x`,`r`:{`w`:`x`}}]}"},
         {"{`a`:{`q`:`__debezium_unavailable_value`}}", "{`a`:{`q`:`__debezium_unavailable_value`,`r`:`__debezium_unavailable_value`}}"}});
  check("{`type`:`parse_key_value`,`field`:`a.q`,`target`:`r`}", {{"{`a`:[{`q`:`x=1`}]}", "!through an array"}});
}

TEST(Parsers, KeyValue) {
  check("{`type`:`parse_key_value`}", {{"IN=eth0 OUT= SRC=192.0.2.1  DF", "{`IN`:`eth0`,`OUT`:``,`SRC`:`192.0.2.1`,`DF`:true}"},
                                       {"a=`x \\`y\\`` b='c d' `e f`=`` a=it's", "{`a`:[`x \\`y\\``,`it's`],`b`:`c d`,`e f`:``}"},
                                       {"a=`x`y b=`z`", "!closing quote"},
                                       {"a=`x", "!closing quote"},
                                       {"a = 1", "!expected a key"},
                                       {"plain words", "!key=value"}});
  const auto with = [](const std::string& keys) { return "{`type`:`parse_key_value`," + keys + "}"; };
  check(with("`field_separator`:`\\t`"), {{"a=11\tb=\tc=3 3\t\td=44", "{`a`:`11`,`b`:``,`c`:`3 3`,`d`:`44`}"}});
  check(with("`field_separator`:`&`,`quotes`:``"), {{"q='tis&rev=3=4&sid=", "{`q`:`'tis`,`rev`:`3=4`,`sid`:``}"}});
  check(with("`field_separator`:`,`"), {{"time=`09:54, Z` , level = [php7:emerg] ,", "{`time`:`09:54, Z`,`level`:`[php7:emerg]`}"}});
  check(with("`value_separator`:`: `"), {{"at: 10:00 b: 2", "{`at`:`10:00`,`b`:`2`}"}});
  check(with("`value_separator`:` = `"), {{"a = 1 b = 2", "{`a`:`1`,`b`:`2`}"}});
  check(with("`bare_words`:`append`"),
        {{"msg=port  scan seen src=::1", "{`msg`:`port  scan seen`,`src`:`::1`}"}, {"x a=1", "!after the key"}});
  check(with("`bare_words`:`fail`"), {{"a=1 b", "!after the key"}});
  check_rejected(with("`field_separator`:``"), "/field_separator", "1 to 16");
  check_rejected(with("`field_separator`:`=`"), "/field_separator", "differ");
}

TEST(Parsers, ContainerLog) {
  check("{`type`:`parse_container_log`}",
        {{"2026-03-01T12:00:00Z stderr P  a", "{`time`:`2026-03-01T12:00:00Z`,`stream`:`stderr`,`partial`:true,`message`:` a`}"},
         {"{`log`:`a\\r\\n`,`stream`:`stdout`,`time`:`t`}", "{`time`:`t`,`stream`:`stdout`,`partial`:false,`message`:`a`}"},
         {"{}", "!Docker"},
         {"x", "!CRI"}});
}

// Quadratic work would take a hundred times as long.
TEST(Parsers, TenTimesTheInputTakesLinearTime) {
  const auto cpu_time = [](Chain& chain, const std::string& prefix, const std::string& unit, std::size_t bytes) {
    std::string line = prefix;
    for (int i = 0; line.size() < bytes; ++i) line += fmt::format(fmt::runtime(unit), i);
    const std::clock_t start = std::clock();
    run_batch(chain, {line});
    return std::clock() - start;
  };
  for (const auto& [keys, prefix, unit] : std::initializer_list<std::array<std::string, 3>>{
           {"`parse_key_value`", "", "k{}=`v` "},
           {"`parse_key_value`", "", "k=v "},
           {"`parse_key_value`,`bare_words`:`append`", "k=", " w"},
           {"`parse_syslog`", "<13>Mar  1 10:00:00 ", "a:"},
           {"`parse_syslog`", "<13>1 - - - - - ", "[e{} a=`b`]"},
           {"`parse_access_log`", "::1 - - [01/Mar/2026:12:30:45 +0000] `", "\\xE2"},
           {"`parse_access_log`", "::1 - ", "\\xE2\xE2"},
           {"`parse_grok`,`pattern`:`%{DATA:a} %{DATA:b} %{DATA:c} %{IP:d}|%{DATA:a} %{GREEDYDATA:b}`", "", "1 "},
           {"`timestamp`,`field`:`.`,`from`:`syslog`", "Mar 1 10:00:00.", "1"}}) {
    const auto chain = chain_of("{`type`:" + keys + "}");
    const std::clock_t small = cpu_time(*chain, prefix, unit, 20'000);
    EXPECT_LT(cpu_time(*chain, prefix, unit, 200'000), 40 * small + CLOCKS_PER_SEC / 50) << keys << ' ' << unit;
  }
}

}  // namespace sluice::transform::test
