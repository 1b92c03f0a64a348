// SPDX-License-Identifier: Apache-2.0
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {

TEST(Steps, AddAndUpdateFields) {
  check("{`type`:`add_fields`,`fields`:{`a`:{`b`:[1]}},`copy`:{`$headers.h`:`n`},`templates`:{`t`:`{{{n}}}-{$topic}`}}",
        {{"{`a`:{`x`:1},`n`:7}", "{`a`:{`x`:1,`b`:[1]},`n`:7,`t`:`{7}-in`} h:7"},
         {"{`a`:1}", "!not an object"},
         {"{}", "!no field 'n'"},
         {"TOMBSTONE", "TOMBSTONE"}});
  check("{`type`:`update_fields`,`fields`:{`a`:2,`b`:2}}", {{"{`a`:1}", "{`a`:2}"}});
  check("{`type`:`add_fields`,`mode`:`if_missing`,`fields`:{`a`:2,`b`:2}}", {{"{`a`:1}", "{`a`:1,`b`:2}"}});
}

TEST(Steps, ComputedValues) {
  check(
      "{`type`:`add_fields`,`computed`:{`a`:`uuid_v4`,`b`:`uuid_v7`,`c`:`now_unix_ms`}},"
      "{`type`:`mask`,`fields`:`a`,`pattern`:`^.{8}-.{4}-4...-[89ab]...-.{12}$`},"
      "{`type`:`mask`,`fields`:`b`,`pattern`:`^0.{7}-.{4}-7...-[89ab]...-.{12}$`},{`type`:`mask`,`fields`:`c`,`pattern`:`^[0-9]{13}$`}",
      {{"{}", "{`a`:`***`,`b`:`***`,`c`:`***`}"}});
}

TEST(Steps, DeleteRenameAndKeepFields) {
  check("{`type`:`delete_fields`,`fields`:[`a.b`,`l[0]`,`\\`x.y\\``]}",
        {{"{`a`:[{`b`:1,`c`:2}],`l`:[1,2],`x.y`:1}", "{`a`:[{`c`:2}],`l`:[2]}"}});
  check("{`type`:`rename_fields`,`fields`:{`a`:`z`,`b`:`b.c`}}",
        {{"{`a`:1,`b`:2,`k`:3}", "{`z`:1,`k`:3,`b`:{`c`:2}}"}, {"{`a`:1,`z`:2}", "!already exists"}});
  check("{`type`:`rename_fields`,`fields`:{`.`:`line`}}", {{"hello", "{`line`:`hello`}"}});
  check("{`type`:`keep_fields`,`fields`:[`l[*].x`,`a`]}",
        {{"{`a`:{`q`:1},`b`:2,`l`:[{`x`:1,`y`:2},3]}", "{`a`:{`q`:1},`l`:[{`x`:1}]}"}, {"text", "!no field"}});
}

TEST(Steps, KeepFieldsMatchesObjectMembersWithAWildcard) {
  check("{`type`:`keep_fields`,`fields`:[`u[*].n`,`u.b.x`]}",
        {{"{`u`:{`a`:{`n`:1,`x`:2},`b`:{`n`:3,`x`:4}}}", "{`u`:{`a`:{`n`:1},`b`:{`n`:3,`x`:4}}}"}});
}

TEST(Steps, MalformedJsonDoesNotPassAConditionalMask) {
  check("{`type`:`mask`,`fields`:[`s`],`when`:{`field`:`c`,`equals`:1}}", {{"{`c`:1,`s`:`secr", "!no field"}});
}

TEST(Steps, UnwrapLeavesOutUnchangedToastValues) {
  check("{`type`:`unwrap_envelope`}", {{"{`op`:`u`,`after`:{`t`:`__debezium_unavailable_value`,`id`:1}}", "{`id`:1}"}});
}

TEST(Steps, Flatten) {
  check("{`type`:`flatten`}",
        {{"{`a`:{`b`:{`c`:1},`e`:{}},`l`:[1]}", "{`a_b_c`:1,`a_e`:{},`l`:[1]}"}, {"{`a`:{`b`:1},`a_b`:2}", "!two fields"}});
  check("{`type`:`flatten`,`arrays`:true,`separator`:`.`}", {{"{`l`:[1,{`a`:2}]}", "{`l.0`:1,`l.1.a`:2}"}});
}

TEST(Steps, CastNeverRounds) {
  check("{`type`:`cast`,`fields`:{`i`:`integer`,`n`:`number`,`b`:`boolean`,`s`:`string`}}",
        {{"{`i`:` +007 `,`n`:`-.50`,`b`:`YES`,`s`:9007199254740993}", "{`i`:7,`n`:-0.50,`b`:true,`s`:`9007199254740993`}"},
         {"{`i`:1.5e3,`n`:``,`s`:null}", "{`i`:1500,`n`:null,`s`:null}"},
         {"{`i`:1.5}", "!fraction"},
         {"{`i`:1e999999999}", "!1000 digits"},
         {"{`n`:`1,5`}", "!field 'n'"},
         {"{`n`:`+-1`}", "!not a number"},
         {"{`b`:2}", "!true, false"}});
}

TEST(Steps, Timestamps) {
  check("{`type`:`timestamp`,`field`:`.`,`to`:`unix_ns`}", {{"2001-09-09T03:46:40.123456789+02:00", "1000000000123456789"},
                                                            {"1969-12-31 23:59:59.5Z", "-500000000"},
                                                            {"2025-02-29T00:00:00Z", "!not a time"},
                                                            {"2025-02-01T00:00:00.123", "!not a time"}});
  check("{`type`:`timestamp`,`field`:`.`,`from`:`unix`}",
        {{"-0.25", "1969-12-31T23:59:59.750Z"}, {"1e9", "2001-09-09T01:46:40Z"}, {"1700000000000", "!9999"}});
  check("{`type`:`timestamp`,`field`:`.`,`from`:`%d.%m.%Y %I:%M:%S,%f %p`,`to`:`%F %T.%f`}",
        {{"02.01.2020 01:00:00,5 PM", "2020-01-02 13:00:00.500000"}});
  check("{`type`:`timestamp`,`field`:`t`,`from`:`unix_ms`,`target`:`$timestamp`}", {{"{`t`:5}", "{`t`:5} time=5000"}});
}

TEST(Steps, MaskAndHash) {
  check("{`type`:`mask`,`fields`:[`a`],`keep_last`:2}", {{"{`a`:`grüße`}", "{`a`:`***ße`}"},
                                                         {"{`a`:12}", "{`a`:`***`}"},
                                                         {"{`a`:`one`,`\\u0061`:`two`}", "{`a`:`***wo`}"},
                                                         {"[{`a`:[1]}]", "[{`a`:`***`}]"},
                                                         {"{`a`:`cut off", "!invalid JSON"}});
  check("{`type`:`mask`,`fields`:[`.`],`pattern`:`[0-9]*`}", {{"é 12 b 3", "é *** b ***"}, {"{`a`:[`x1`,true]}", "{`a`:[`x***`,true]}"}});
  // From: printf alice | openssl dgst -sha256 -hmac pepper
  const Example hashed{"alice", "f2f95d059a71b4aa6d3eefe385a6b0db42c8c5a0f097e8686e569762891c878b"};
  check("{`type`:`hash`,`fields`:[`.`],`secret`:`pepper`}", {hashed, hashed});
}

TEST(Steps, FilterAndConditions) {
  check("{`type`:`filter`,`keep`:{`field`:`n`,`greater_than`:9007199254740992}}",
        {{"{ `n`: 9007199254740993 }", "{ `n`: 9007199254740993 }"},
         {"{`n`:9007199254740992.0}", ""},
         {"{`n`:`1e30`}", "{`n`:`1e30`}"},
         {"{`n`:-1e30}", ""},
         {"{}", ""},
         {"TOMBSTONE", "TOMBSTONE"},
         {"{`n`:", "!invalid JSON"}});
  check(
      "{`type`:`filter`,`drop`:{`any`:[{`tombstone`:true},{`field`:`a`,`in`:[1,`x`]},{`field`:`a`,`contains`:`q`},"
      "{`not`:{`field`:`a`,`exists`:true}}]}}",
      {{"TOMBSTONE", ""}, {"{`a`:1.0}", ""}, {"{`a`:[`q`]}", ""}, {"{`a`:null}", ""}, {"{`a`:2}", "{`a`:2}"}});
}

TEST(Steps, SplitKeyAndRoute) {
  check(
      "{`type`:`split`,`field`:`l`,`keep_parent`:true},{`type`:`set_key`,`template`:`{id}-{l}`},"
      "{`type`:`route`,`topic`:`t_{l}`,`when`:{`field`:`l`,`matches`:`^a`}}",
      {{"{`l`:[`a`,`b`],`id`:1}", "{`l`:`a`,`id`:1} key=1-a topic=t_a | {`l`:`b`,`id`:1} key=1-b"},
       {"{`l`:[]}", ""},
       {"{`l`:1}", "!not an array"},
       {"{`l`:[`b`,`a b`],`id`:1}", "!not a topic name"},
       {"{`l`:[`a/b`],`id`:1}", "!not a topic name"},
       {"TOMBSTONE", "TOMBSTONE"}});
}

TEST(Steps, UnwrapEnvelope) {
  const char* const removal = "{`op`:`d`,`before`:{`id`:1},`after`:null}";
  check("{`type`:`unwrap_envelope`,`copy`:{`_op`:`op`}}", {{"{`schema`:{},`payload`:{`op`:`c`,`after`:{`id`:1}}}", "{`id`:1,`_op`:`c`}"},
                                                           {removal, "!without a record key"},
                                                           {"{`op`:`t`}", "!no row"},
                                                           {"{}", "!not a change event"}});
  check("{`type`:`set_key`,`field`:`before.id`},{`type`:`unwrap_envelope`}", {{removal, "TOMBSTONE key=1"}});
  check("{`type`:`unwrap_envelope`,`deletes`:`rewrite`}", {{removal, "{`id`:1,`__deleted`:true}"}});
  check("{`type`:`unwrap_envelope`,`deletes`:`drop`}", {{removal, ""}, {"TOMBSTONE", ""}});
}

}  // namespace sluice::transform::test
