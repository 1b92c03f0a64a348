// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/binding.hpp>

namespace sluice {
namespace {

struct RenamedSettings {
  std::string file;
  std::vector<std::string> patterns;
  std::vector<std::int64_t> statuses;

  static void bind(Binding<RenamedSettings>& b) {
    b.optional("file", &RenamedSettings::file, std::string("fallback"), "A file.");
    b.path("file");
    b.alias("old_file", "file");
    b.optional("patterns", &RenamedSettings::patterns, std::vector<std::string>{}, "Patterns.");
    b.path_pattern("patterns");
    b.optional("statuses", &RenamedSettings::statuses, std::vector<std::int64_t>{409}, "Statuses.");
  }
};

std::string rejected_setting(std::string_view json) {
  try {
    (void)parse_config<RenamedSettings>(json);
  } catch (const ConfigError& error) {
    return error.outcome().pointer;
  }
  return "accepted";
}

TEST(BindingOptions, AnAliasSetsTheSameField) {
  EXPECT_EQ(parse_config<RenamedSettings>("{}").file, "fallback");
  EXPECT_EQ(parse_config<RenamedSettings>(R"({"old_file": "a"})").file, "a");
  EXPECT_EQ(rejected_setting(R"({"old_file": 1})"), "/old_file");
  EXPECT_EQ(rejected_setting(R"({"old_file": "a", "file": "b"})"), "/old_file");
}

TEST(BindingOptions, TheSchemaMarksPathsAndGivesNoDefaultForAnAliasedKey) {
  using ::testing::HasSubstr;
  EXPECT_THAT(config_schema<RenamedSettings>(), ::testing::AllOf(HasSubstr(R"("old_file":)"), HasSubstr(R"("format":"sluice-path")"),
                                                                 HasSubstr(R"("items":{"type":"string","format":"sluice-path-pattern"})"),
                                                                 HasSubstr("[409]"), ::testing::Not(HasSubstr("fallback"))));
}

TEST(BindingOptions, ReadsAListOfIntegers) {
  EXPECT_THAT(parse_config<RenamedSettings>(R"({"statuses": [1, -2]})").statuses, ::testing::ElementsAre(1, -2));
  EXPECT_EQ(rejected_setting(R"({"statuses": [1, "2"]})"), "/statuses/1");
}

}  // namespace
}  // namespace sluice
