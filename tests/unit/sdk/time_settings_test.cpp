// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include <string>

#include <sluice/binding.hpp>
#include <sluice/settings/times.hpp>

namespace sluice {
namespace {

struct TimedConfig {
  DateTimeSetting since;
  DateSetting day;
  TimeOfDaySetting at;

  static void bind(Binding<TimedConfig>& b) {
    b.required("since", &TimedConfig::since, "A time.");
    b.optional("day", &TimedConfig::day, {}, "A date.");
    b.optional("at", &TimedConfig::at, TimeOfDaySetting::parse("06:30"), "A time of day.");
  }
};

TEST(TimeSettings, AreInUtcWithoutAnOffset) {
  for (const std::string text : {"1969-03-01", "1969-03-01 00:00", "1969-03-01T00:00:00", "1969-03-01T01:00:00+01:00"}) {
    const auto config = parse_config<TimedConfig>(R"({"since":")" + text + "\"}");
    EXPECT_EQ(config.since.to_string(), "1969-03-01T00:00:00.000000Z");
    EXPECT_EQ(config.at.to_string(), "06:30:00.000000");
    EXPECT_FALSE(config.day.value);
  }
  EXPECT_EQ(DateSetting::parse("2024-02-29").to_string(), "2024-02-29");
}

TEST(TimeSettings, RefuseOtherTexts) {
  for (const std::string rest : {R"("")", R"("yesterday")", R"("2026-02-29")", R"("2026-03-01","day":"2026-03-01T10:00:00Z")",
                                 R"("2026-03-01","at":"25:00")", R"("2026-03-01","at":"12:00:00+01:00")"}) {
    EXPECT_THROW((void)parse_config<TimedConfig>(R"({"since":)" + rest + "}"), ConfigError) << rest;
  }
}

}  // namespace
}  // namespace sluice
