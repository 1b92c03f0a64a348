// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Parsers, RegexAndJson) {
  check(
      "{`type`:`parse_regex`,`pattern`:`^(?P<l>[A-Z]+)(?: (?P<m>.+))?$`}",
      {{"\xEF\xBB\xBFWARN hi\r\n", "{`l`:`WARN`,`m`:`hi`}"}, {"X", "{`l`:`X`,`m`:null}"}, {"x", "!does not match"}, {"X \xFF", "!UTF-8"}});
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

TEST(Parsers, ContainerLog) {
  check("{`type`:`parse_container_log`}",
        {{"2026-03-01T12:00:00Z stderr P  a", "{`time`:`2026-03-01T12:00:00Z`,`stream`:`stderr`,`partial`:true,`message`:` a`}"},
         {"{`log`:`a\\r\\n`,`stream`:`stdout`,`time`:`t`}", "{`time`:`t`,`stream`:`stdout`,`partial`:false,`message`:`a`}"},
         {"{}", "!Docker"},
         {"x", "!CRI"}});
}

}  // namespace sluice::transform::test
