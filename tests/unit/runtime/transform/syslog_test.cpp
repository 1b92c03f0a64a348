// SPDX-License-Identifier: Apache-2.0
// Syslog as devices send it.
#include <fmt/format.h>

#include <random>

#include "codec/value/json.hpp"
#include "runtime/transform/instant.hpp"
#include "runtime/transform/parsers/parsers.hpp"
#include "tests/unit/runtime/transform/support.hpp"

namespace sluice::transform::test {
namespace {

// "time|hostname|app_name|proc_id|message"
std::string syslog_parts(const std::string& line, bool has_hostname = true) {
  Arena arena;
  const auto parsed = parse_syslog(line, arena, has_hostname);
  if (!parsed) return parsed.error().message();
  std::string shown;
  for (const char* const name : {"time", "hostname", "app_name", "proc_id"}) shown.append(parsed->find(name)->text()).append("|");
  return shown.append(parsed->find("message")->text());
}

// Each input follows a priority and a time.
void check_after_time(std::initializer_list<Example> examples) {
  for (const auto& [input, expected] : examples)
    EXPECT_EQ(syslog_parts("<13>Mar  1 10:00:00 " + std::string(input)), "Mar  1 10:00:00|" + std::string(expected));
}

void check_whole_lines(std::initializer_list<Example> examples) {
  for (const auto& [input, expected] : examples) EXPECT_EQ(syslog_parts(std::string(input)), expected);
}

std::string sorted_without_punctuation(std::string text) {
  std::erase_if(text, [](char c) { return std::string_view(" :[]*.-").contains(c); });
  std::ranges::sort(text);
  return text;
}

}  // namespace

TEST(Syslog, ATagEndsAtItsBracketOrColon) {
  check_after_time({{"app[12]:started now", "|app|12|started now"},
                    {"web app:started", "web|app||started"},
                    {"web app[12]worker: x", "web|app|12|worker: x"},
                    {"dnsmasq[11] query", "|dnsmasq|11|query"},
                    {"web  postfix/smtpd[7]:  x", "web|postfix/smtpd|7| x"},
                    {"web sshd(pam_unix)[3]: x", "web|sshd(pam_unix)|3|x"},
                    {"mx system:rpd[7]: x", "mx|system:rpd|7|x"},
                    {"web app[main]: x", "web|app|main|x"},
                    {"web list[a] is empty", "web|||list[a] is empty"},
                    {"web app[12: x", "web|||app[12: x"},
                    {"web kernel:", "web|kernel||"},
                    {"gw gw udapi[3]: x", "gw|udapi|3|x"}});
}

TEST(Syslog, TextIsNeitherAHostNameNorATag) {
  for (const std::string text :
       {R"({"level": "info", "text": "up"})", "CEF:0|Acme|Wall|1|100|port scan|5|src=192.0.2.9", "CEF: 0|Acme|", "LEEF:1.0|Acme|a b",
        "date=2024-07-19 time=11:05:36", "https://example.org/ is down", "aa:bb:cc:dd:ee:ff joined", "C:\\Windows is full", "[12.5] usb: x",
        "1,2024/03/01 10:00:00,0123,TRAFFIC", "last message repeated 2 times", "Connection closed by peer", "-- MARK --", "restarting"}) {
    EXPECT_EQ(syslog_parts("<13>Mar  1 10:00:00 " + text), "Mar  1 10:00:00||||" + text);
    EXPECT_EQ(syslog_parts("<13>Mar  1 10:00:00 _gw1 " + text), "Mar  1 10:00:00|_gw1|||" + text);
  }
  check_after_time({{"2001:db8:: app: x", "2001:db8::|app||x"}, {"büro app: x", "büro|app||x"}, {"Router kernel: x", "Router|kernel||x"}});
  EXPECT_EQ(syslog_parts("Mar  1 10:00:00 Router last message repeated"), "Mar  1 10:00:00|Router|||last message repeated");
  EXPECT_EQ(syslog_parts("<13>Mar  1 10:00:00 disk error: full", /*has_hostname=*/false), "Mar  1 10:00:00||||disk error: full");
}

TEST(Syslog, ALogLevelIsNoHostName) {
  check_whole_lines({{"2026-03-01 10:00:00,123 INFO [main] started", "2026-03-01 10:00:00,123||||INFO [main] started"},
                     {"<13>Mar  1 10:00:00 ERROR db: gone", "Mar  1 10:00:00||||ERROR db: gone"}});
}

TEST(Syslog, AYearOrZoneBelongsToTheTime) {
  check_whole_lines({{"<14>Mar  1 10:00:00 2025 wlc1 authmgr[34]: x", "Mar  1 10:00:00 2025|wlc1|authmgr|34|x"},
                     {"<14>Mar  1 10:00:00 CEST 2025 sw1 app: x", "Mar  1 10:00:00 CEST 2025|sw1|app||x"},
                     {"<14>Mar  1 10:00:00 WEST sw1 app: x", "Mar  1 10:00:00 WEST|sw1|app||x"},
                     {"<14>Mar  1 10:00:00 WEST app: x", "Mar  1 10:00:00|WEST|app||x"},
                     {"<14>Mar  1 10:00:00 CRON: x", "Mar  1 10:00:00||CRON||x"},
                     {"<14> 2025-03-01 10:00:00 +0100 sw1 app: x", "2025-03-01 10:00:00 +0100|sw1|app||x"},
                     {"<14>backup: 2025-03-01 10:00:00 done", "||||backup: 2025-03-01 10:00:00 done"}});
}

TEST(Syslog, CiscoHeaders) {
  check_whole_lines(
      {{"<189>4711: *Mar  1 18:46:11.123: %SYS-5-CONFIG_I: x", "Mar  1 18:46:11.123||%SYS-5-CONFIG_I||x"},
       {"<189>4: sw1: 000012: .Mar  1 2025 18:46:11 Berlin: %LINK-3-UPDOWN: x", "Mar  1 2025 18:46:11 Berlin|sw1|%LINK-3-UPDOWN||x"},
       {"<189>: 2025 Mar  1 10:00:00 UTC: %ETHPORT-5-IF_UP: x", "2025 Mar  1 10:00:00 UTC||%ETHPORT-5-IF_UP||x"},
       {"<189>nx1: 2025 Mar  1 10:00:00.5 CET: %VSHD-5-CONFIG: x", "2025 Mar  1 10:00:00.5 CET|nx1|%VSHD-5-CONFIG||x"},
       {"<164>Sep 14 2016 09:33:47 ASA : %ASA-4-106023: x", "Sep 14 2016 09:33:47|ASA|%ASA-4-106023||x"},
       {"<164>Sep 14 2016 10:07:20: %ASA-4-106023: x", "Sep 14 2016 10:07:20||%ASA-4-106023||x"},
       {"<164>2025-03-01T10:00:00Z: %FTD-6-302013: x", "2025-03-01T10:00:00Z||%FTD-6-302013||x"},
       {"<189>4711: 1d02h: %SYS-5-CONFIG_I: x", "||||4711: 1d02h: %SYS-5-CONFIG_I: x"}});
  check("{`type`:`parse_syslog`},{`type`:`keep_fields`,`fields`:[`structured_data`]}",
        {{"<189>47: *Mar  1 18:46:11: %SYS-5-X: x", "{`structured_data`:{`meta`:{`sequenceId`:`47`},`timeQuality`:{`isSynced`:`0`}}}"},
         {"<187>208: [syslog@9 s_sn=`127` s_id =`sw1:6`]: 000204: Jan  1 2006 23:25:10: %LINK-3-UPDOWN: x",
          "{`structured_data`:{`syslog@9`:{`s_sn`:`127`,`s_id`:`sw1:6`},`meta`:{`sequenceId`:[`208`,`000204`]}}}"}});
}

TEST(Syslog, VersionOneWithAnotherHeader) {
  check_whole_lines({{"<134>1 1740823200.123 mx1 flows src=192.0.2.1", "||||1 1740823200.123 mx1 flows src=192.0.2.1"},
                     {"<40>1 2025-03-01T10:00:00Z host app web.3 - -----> Built", "2025-03-01T10:00:00Z|host|app|web.3|-----> Built"},
                     {"<134>1 2025-03-01T10:00:00Z gw CheckPoint 7 - [a:\"b\"; c]", "2025-03-01T10:00:00Z|gw|CheckPoint|7|[a:\"b\"; c]"},
                     {"<13>1 2025-03-01T10:00:00Z host some free text here", "||||1 2025-03-01T10:00:00Z host some free text here"},
                     {"<13>1 user logged in", "||||1 user logged in"},
                     {"1 user logged in", "invalid syslog line: expected an RFC 3339 timestamp"}});
}

TEST(Syslog, UnusualButValidRfc5424) {
  check("{`type`:`parse_syslog`},{`type`:`keep_fields`,`fields`:[`app_name`,`msg_id`,`structured_data`,`message`]}",
        {{"<131>1 - h system:rpd 1 0123:1: [F5@1 path=`a\\/b` no=`[1]`] caf\xE9",
          "{`app_name`:`system:rpd`,`msg_id`:`0123:1:`,`structured_data`:{`F5@1`:{`path`:`a\\\\/b`,`no`:`[1]`}},`message`:`caf\uFFFD`}"}});
}

TEST(Syslog, RandomHeadersKeepTheirParts) {
  std::mt19937_64 random(test_seed());
  const auto pick = [&](std::initializer_list<const char*> choices) { return std::string(choices.begin()[random() % choices.size()]); };
  for (int i = 0; i < 2000; ++i) {
    const std::string time = pick({"Mar  1 10:00:00", "Dec 31 23:59:59.123456", "Mar 1 2025 10:00:00", "2025 Mar  1 10:00:00 UTC",
                                   "Mar  1 10:00:00 2025", "2025-03-01T10:00:00.5+01:00"});
    const std::string host = pick({"", "web1", "Router", "a.example.org", "192.0.2.1", "fe80::1%eth0"});
    const std::string app = pick({"app", "systemd-logind", "/usr/sbin/cron", "%ASA-4-1"});
    const std::string process = pick({"", "7"});
    const std::string message = pick({"", "x", "a: b", "b[1]: c", R"({"a": 1})", "2025 UTC", " padded "});
    const std::string line = fmt::format("{}{} {}{}{}: {}", pick({"", "<0>", "<191>"}), time, host.empty() ? "" : host + " ", app,
                                         process.empty() ? "" : "[7]", message);
    ASSERT_EQ(syslog_parts(line), fmt::format("{}|{}|{}|{}|{}", time, host, app, process, message)) << line;
    ASSERT_TRUE(TimeFormat("syslog").read(time)) << time;
  }
}

// The fields hold every character of the line but the header's punctuation, and the message is the end of the line.
TEST(Syslog, RandomLinesLoseNoText) {
  std::mt19937_64 random(test_seed());
  const auto pick = [&](std::initializer_list<const char*> choices) { return std::string(choices.begin()[random() % choices.size()]); };
  for (int i = 0; i < 20'000; ++i) {
    std::string line =
        pick({"", "", "1 ", "47: ", "sw: *", ": "}) + pick({"Mar  1 10:00:00", "2025-03-01T10:00:00Z", "2025 Mar 1 1:00:00", ""});
    for (auto count = random() % 12; count > 0; --count) {
      const std::string word = "w" + std::to_string(count);
      line +=
          pick({" ", " ", " ", ":", ": ", "[", "]", "[12]", "-", word.c_str(), word.c_str(), " 2025", " CET", "{\"", "é", "%", "CEF", "|"});
    }
    SCOPED_TRACE(line);
    Arena arena;
    const Value parsed = parse_syslog(arena.copy("<13>" + line), arena).value();
    const std::string_view host = parsed.find("hostname")->text();
    ASSERT_TRUE(line.ends_with(parsed.find("message")->text()));
    const bool is_rfc5424 = line.starts_with("1 ") && parsed.find("message")->text() != line;
    if (is_rfc5424 && !parsed.find("structured_data")->is(Kind::kNull)) continue;
    std::string kept = is_rfc5424 ? "1" : "";
    for (const char* const name : {"time", "hostname", "app_name", "proc_id", "msg_id", "message"}) kept += parsed.find(name)->text();
    if (const Value* const meta = parsed.find("structured_data")->find("meta")) {
      kept += meta->fields()[0].value.text();
      for (const Value& number : meta->fields()[0].value.items()) kept += number.text();
    }
    if (line.contains(fmt::format("{0} {0} ", host)) && !host.empty()) continue;
    ASSERT_EQ(sorted_without_punctuation(kept), sorted_without_punctuation(line));
    ASSERT_TRUE(is_rfc5424 || host.find_first_of("{\"|[]") == std::string_view::npos);
  }
}

}  // namespace sluice::transform::test
