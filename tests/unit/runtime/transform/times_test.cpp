// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>
#include <sluice/time/rfc3339.hpp>

#include "runtime/transform/instant.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

std::string time_step(const std::string& keys) {
  return "{`type`:`timestamp`,`field`:`.`," + keys + "}";
}

// Converts a time in a record whose own time is `now`.
std::string time_near(const std::string& now, const std::string& keys, const std::string& text) {
  const auto chain = chain_of("{`type`:`timestamp`,`field`:`now`,`target`:`$timestamp`},{`type`:`timestamp`,`field`:`t`," + keys + "}");
  const std::string shown = run_batch(*chain, {"{`t`:`" + text + "`,`now`:`" + now + "`}"}).front();
  return shown.starts_with("FAILED") ? "FAILED" : shown.substr(6, shown.find('`', 6) - 6);
}

}  // namespace

TEST(Times, EveryPartMustFitItsPattern) {
  check(time_step("`from`:`%d/%m/%Y`"), {{"1/3/2024", "2024-03-01T00:00:00Z"}, {"01/03/24", "!not a time"}, {"30/02/2024", "!not a time"}});
  check(time_step("`from`:`%d/%m/%y`"), {{"01/03/68", "2068-03-01T00:00:00Z"}, {"01/03/69", "1969-03-01T00:00:00Z"}});
  check(time_step("`from`:`%F %H:%M %p`"),
        {{"2024-03-01 01:30 PM", "!not a time"}, {"2024-03-01 12:30 AM", "!not a time"}, {"2024-03-01 13:30 PM", "2024-03-01T13:30:00Z"}});
  check(time_step("`from`:`%F %I:%M %p`"),
        {{"2024-03-01 12:05 am", "2024-03-01T00:05:00Z"}, {"2024-03-01 12:05PM", "2024-03-01T12:05:00Z"}, {"2024-03-01 1:5 PM", "!not a"}});
  check(time_step("`from`:`%Y%m%d`"), {{"20240131", "2024-01-31T00:00:00Z"}, {"2024131", "!not a time"}, {"2024111", "!not a time"}});
  check(time_step("`from`:`%Y-%j`"), {{"2024-366", "2024-12-31T00:00:00Z"}, {"2023-366", "!not a time"}});
  check(time_step("`from`:`%a, %d %b %Y %T %Z`"),
        {{"Fri, 01 MARCH 2024 10:00:00 GMT", "2024-03-01T10:00:00Z"}, {"Sat, 01 Mar 2024 10:00:00 GMT", "!not a time"}});
}

TEST(Times, TheSdkAndTheStepReadRfc3339Alike) {
  for (const char* const text : {"2017-01-01T00:00:00Z", "2016-12-31T23:59:60Z", "2017-01-01 01:00:00+01", "2016-12-31t18:59:60-05:00",
                                 "2017-01-01 05:30:00.0 +0530"}) {
    check(time_step("`from`:`rfc3339`"), {{text, "2017-01-01T00:00:00Z"}});
    EXPECT_EQ(rfc3339_to_us(text), 1'483'228'800'000'000) << text;
  }
  for (const char* const text : {"2016-12-31T23:59:61Z", "2016-12-31T12:30:60Z", "2017-01-01T00:00:00+99:00",
                                 "2017-01-01T00:00:00+01:", "2017-1-1T00:00:00.000Z", "2017-01-01T24:00:00Z", "2017-01-01T00:00:00.Z"}) {
    check(time_step("`from`:`rfc3339`"), {{text, "!not a time"}});
    EXPECT_EQ(rfc3339_to_us(text), std::nullopt) << text;
  }
}

TEST(Times, APatternThatWouldMisreadIsRefused) {
  check_rejected(time_step("`from`:`%Y-%M-%d`"), "/from", "no month");
  check_rejected(time_step("`from`:`%F %H:%m`"), "/from", "twice");
  check_rejected(time_step("`from`:`%F %I:%M`"), "/from", "needs %p");
  check_rejected(time_step("`from`:[`unix`,`%b`]"), "/from", "needs a date");
  check_rejected(time_step("`from`:[]"), "/from", "at least one");
  check_rejected(time_step("`to`:`%F %`"), "/to", "can use only");
  check_rejected(time_step("`to`:`syslog`"), "/to", "only be read");
}

TEST(Times, SeveralFormatsOptionalFractionsAndEmptyCells) {
  check("{`type`:`timestamp`,`field`:`t`,`from`:[`rfc3339`,`%F %T.%f`,`unix`]}",
        {{"{`t`:`2024-03-01 10:00:00`}", "{`t`:`2024-03-01T10:00:00Z`}"},
         {"{`t`:` 2024-03-01 10:00:00.25 `}", "{`t`:`2024-03-01T10:00:00.250Z`}"},
         {"{`t`:1}", "{`t`:`1970-01-01T00:00:01Z`}"},
         {"{`t`:``}", "{`t`:null}"},
         {"{`t`:{}}", "!not a time"},
         {"{`t`:`2024-03-01 10:00:00.`}", "!`rfc3339` or `%F %T.%f` or `unix`"}});
  check("{`type`:`timestamp`,`field`:`t`,`target`:`$timestamp`}", {{"{`t`:``}", "{`t`:``}"}});
  EXPECT_EQ(TimeFormat("%T.%f").read("01:00:02.5").value().seconds, 3602);
}

TEST(Times, ReachesIntoArrays) {
  check("{`type`:`timestamp`,`field`:`a[*].t`,`from`:`unix`}",
        {{"{`a`:[{`t`:0},{`t`:``}]}", "{`a`:[{`t`:`1970-01-01T00:00:00Z`},{`t`:null}]}"}});
  check("{`type`:`timestamp`,`field`:`a.t`,`target`:`a.u`,`from`:`unix`,`to`:`unix_ms`}",
        {{"{`a`:[{`t`:1},{},{`t`:2}]}", "{`a`:[{`t`:1,`u`:1000},{},{`t`:2,`u`:2000}]}"}, {"{`a`:[{`t`:`x`}]}", "!field 'a.t'"}});
}

TEST(Times, RepeatedAndSkippedHoursFollowTheirRule) {
  const std::string berlin = "`from`:[`%F %T`,`%F %T %Z`],`timezone`:`Europe/Berlin`";
  check(time_step(berlin), {{"2024-01-15 12:00:00", "2024-01-15T11:00:00Z"},
                            {"2090-07-15 12:00:00", "2090-07-15T10:00:00Z"},
                            {"2024-10-27 02:30:00", "!occurs twice"},
                            {"2024-03-31 02:30:00", "!does not exist"},
                            {"2024-10-27 02:30:00 CEST", "2024-10-27T00:30:00Z"},
                            {"2024-10-27 02:30:00 CET", "2024-10-27T01:30:00Z"},
                            {"2024-03-31 02:30:00 CET", "2024-03-31T01:30:00Z"},
                            {"2024-10-27 02:30:00 UTC", "2024-10-27T02:30:00Z"},
                            {"2024-10-27 02:30:00 -03", "2024-10-27T05:30:00Z"},
                            {"2024-01-15 12:00:00 CST", "!abbreviation"}});
  check(time_step(berlin + ",`repeated_hour`:`earlier`,`skipped_hour`:`shift`"),
        {{"2024-10-27 02:30:00", "2024-10-27T00:30:00Z"}, {"2024-03-31 02:30:00", "2024-03-31T01:30:00Z"}});
  check(time_step(berlin + ",`repeated_hour`:`later`"), {{"2024-10-27 02:30:00", "2024-10-27T01:30:00Z"}});
  EXPECT_EQ(time_near("2024-10-27T00:30:05Z", berlin + ",`repeated_hour`:`nearest`", "2024-10-27 02:30:00"), "2024-10-27T00:30:00Z");
  EXPECT_EQ(time_near("2024-10-27T01:29:55Z", berlin + ",`repeated_hour`:`nearest`", "2024-10-27 02:30:00"), "2024-10-27T01:30:00Z");
}

TEST(Times, WritesInAZone) {
  check(time_step("`to_timezone`:`America/St_Johns`"),
        {{"2024-01-01T00:00:00.5Z", "2023-12-31T20:30:00.500-03:30"}, {"1800-01-01T00:00:00Z", "1800-01-01T00:00:00Z"}});
  check(time_step("`to_timezone`:`Europe/Berlin`,`to`:`%a %e %b %Y %I:%M %p %Z %z %j %%f`"),
        {{"2024-07-01T12:00:00Z", "Mon  1 Jul 2024 02:00 PM CEST +0200 183 %f"}});
  check(time_step("`to`:`%F`"), {{"0024-07-01T12:00:00Z", "0024-07-01"}});
  check(time_step("`from`:`%F`,`timezone`:`+05:45`"), {{"2024-01-01", "2023-12-31T18:15:00Z"}});
}

TEST(Times, ATimeWithoutAYearIsNearTheRecord) {
  const std::string syslog = "`from`:`syslog`";
  EXPECT_EQ(time_near("2016-01-01T00:01:00Z", syslog, "Dec 31 23:58:00"), "2015-12-31T23:58:00Z");
  EXPECT_EQ(time_near("2015-12-31T23:59:00Z", syslog, "Jan  1 00:00:10"), "2016-01-01T00:00:10Z");
  EXPECT_EQ(time_near("2025-01-01T01:00:00Z", syslog + ",`timezone`:`America/New_York`", "Dec 31 20:00:00"), "2025-01-01T01:00:00Z");
  EXPECT_EQ(time_near("2016-03-30T00:00:00Z", syslog, "Feb 29 06:46:02"), "2016-02-29T06:46:02Z");
  EXPECT_EQ(time_near("2018-03-01T00:00:00Z", syslog, "Feb 29 06:46:02"), "FAILED");
  for (const char* const text : {"Mar  1 2024 10:00:00", "2024 Mar  1 10:00:00.000 UTC", "Mar 1 10:00:00 2024", "Mar 1 10:00:00 UTC 2024",
                                 "2024-03-01T11:00:00+01:00", "2024-03-01T10:00:00Z", "2024-03-01 10:00:00"}) {
    EXPECT_EQ(time_near("2030-01-01T00:00:00Z", syslog, text), "2024-03-01T10:00:00Z") << text;
  }
}

TEST(Times, AZoneThatCannotBeUsedIsRefused) {
  for (const std::string name : {"Europe/Berlim", "Europe", "/etc/localtime", "Etc/../UTC", "localtime", ""})
    check_rejected(time_step("`from`:`%F`,`timezone`:`" + name + "`"), "/timezone", "unknown time zone");
  check_rejected(time_step("`timezone`:`Asia/Tokyo`"), "/timezone", "for local times");
  check_rejected(time_step("`to`:`unix`,`to_timezone`:`Asia/Tokyo`"), "/to_timezone", "no zone");
  ASSERT_EQ(::setenv("TZDIR", "/nonexistent", 1), 0);
  check_rejected(time_step("`to_timezone`:`Asia/Seoul`"), "/to_timezone", "install tzdata");
  EXPECT_TRUE(try_chain(time_step("`to_timezone`:`+09:00`")));
  ASSERT_EQ(::unsetenv("TZDIR"), 0);
  EXPECT_TRUE(try_chain(time_step("`to_timezone`:`Asia/Seoul`")));
}

}  // namespace sluice::transform::test
