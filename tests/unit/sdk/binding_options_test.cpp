// SPDX-License-Identifier: Apache-2.0
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <sluice/binding.hpp>
#include <sluice/http_settings.hpp>
#include <sluice/tls_settings.hpp>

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

template <typename Settings = RenamedSettings>
std::string rejected_setting(std::string_view json) {
  try {
    (void)parse_config<Settings>(json);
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

TEST(BindingOptions, TheSchemaMarksPathsAndAliases) {
  using ::testing::HasSubstr;
  EXPECT_THAT(config_schema<RenamedSettings>(), ::testing::AllOf(HasSubstr(R"("old_file":)"), HasSubstr(R"("format":"sluice-path")"),
                                                                 HasSubstr(R"("items":{"type":"string","format":"sluice-path-pattern"})"),
                                                                 HasSubstr("[409]"), HasSubstr(R"("x-sluice-alias-of":"file")")));
}

enum class Packing : std::uint8_t { kNone, kGzip };
constexpr auto enum_names(Packing) {
  return std::to_array<EnumName<Packing>>({{"none", Packing::kNone}, {"gzip", Packing::kGzip}});
}

struct MovedSettings : HttpSettings {
  std::string user;
  Packing packing = Packing::kNone;

  static void bind(Binding<MovedSettings>& b) {
    b.required("username", &MovedSettings::user, "A user.");
    b.alias("sasl.username", "username");
    b.optional("compression", &MovedSettings::packing, Packing::kNone, "A codec.");
    b.alias("gzip", "compression", {{"true", "gzip"}, {"false", "none"}});
    b.value_alias("compression", "gz", "gzip");
    bind_http(b);
  }
  void validate() const { validate_http(); }
};

TEST(BindingOptions, AKeyMovesIntoOrOutOfATable) {
  for (const char* json : {R"({"username": "u", "tls": {"ca_file": "ca"}})", R"({"sasl": {"username": "u"}, "ca_file": "ca"})",
                           R"({"username": "u", "ca_file": "ca", "tls": {"ca_file": ""}})",
                           R"({"username": "u", "sasl": {}, "ca_file": "", "tls": {"ca_file": "ca"}})"}) {
    const auto settings = parse_config<MovedSettings>(json);
    EXPECT_EQ(settings.user + ' ' + settings.ca_file, "u ca") << json;
  }
  EXPECT_EQ(rejected_setting<MovedSettings>("{}"), "/username");
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "sasl": {"other": 1}})"), "/sasl");
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "ca_file": "a", "tls": {"ca_file": "b"}})"), "/ca_file");
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "ca_file": "a", "tls": 1})"), "/tls");
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "key_file": "a"})"), "/key_file");
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "tls": {"key_file": "a"}})"), "/tls/key_file");
}

TEST(BindingOptions, OldValuesAreTranslated) {
  EXPECT_EQ(parse_config<MovedSettings>(R"({"username": "u", "gzip": true, "compression": "none"})").packing, Packing::kGzip);
  EXPECT_EQ(parse_config<MovedSettings>(R"({"username": "u", "gzip": false})").packing, Packing::kNone);
  EXPECT_EQ(parse_config<MovedSettings>(R"({"username": "u", "compression": "gz"})").packing, Packing::kGzip);
  EXPECT_EQ(rejected_setting<MovedSettings>(R"({"username": "u", "gzip": 1})"), "/gzip");
}

TEST(BindingOptions, TheTableShowsOnlyCurrentNamesAndTheSchemaRequiresNeither) {
  using ::testing::HasSubstr;
  using ::testing::Not;
  EXPECT_THAT(config_table<MovedSettings>(), ::testing::AllOf(HasSubstr("| `tls.ca_file` |"), Not(HasSubstr("| `ca_file`")),
                                                              Not(HasSubstr("sasl")), Not(HasSubstr("`gz`"))));
  EXPECT_THAT(config_schema<MovedSettings>(), ::testing::AllOf(Not(HasSubstr(R"("required":)")), HasSubstr("x-sluice-required")));
}

struct SettingsWithOwnTlsKey : HttpSettings {
  bool tls = false;
  std::string dotted;

  static void bind(Binding<SettingsWithOwnTlsKey>& b) {
    bind_http(b);
    b.optional("tls", &SettingsWithOwnTlsKey::tls, false, "The connector's own key.");
    b.optional("batch.size", &SettingsWithOwnTlsKey::dotted, "", "A name with a dot.");
  }
};

TEST(BindingOptions, AConnectorKeepsItsOwnTlsKeyAndDottedNames) {
  const auto settings = parse_config<SettingsWithOwnTlsKey>(R"({"tls": true, "ca_file": "ca", "batch.size": "s"})");
  EXPECT_TRUE(settings.tls);
  EXPECT_EQ(settings.ca_file + settings.dotted, "cas");
}

TEST(BindingOptions, ACertificateFileTurnsTlsOn) {
  EXPECT_FALSE(parse_config<TlsSettings>("{}").enabled);
  EXPECT_TRUE(parse_config<TlsSettings>(R"({"ca_file": "ca"})").enabled);
}

TEST(BindingOptions, ReadsAListOfIntegers) {
  EXPECT_THAT(parse_config<RenamedSettings>(R"({"statuses": [1, -2]})").statuses, ::testing::ElementsAre(1, -2));
  EXPECT_EQ(rejected_setting(R"({"statuses": [1, "2"]})"), "/statuses/1");
}

}  // namespace
}  // namespace sluice
