// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/secret_masker.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sluice/base64.hpp>

#include "runtime/base/url_secrets.hpp"

namespace sluice {
namespace {

std::string masked_with(const std::vector<std::string>& secrets, std::string_view text) {
  return SecretMasker(secrets).mask_message(text, /*was_cut=*/false);
}

TEST(SecretMasker, FindsEscapedForms) {
  for (const char* form :
       {R"(a"b/c d+é&😀)", "a%22b%2Fc%20d%2B%C3%A9%26%F0%9F%98%80", "a%22b%2fc+d%2b%c3%a9%26😀", R"(a\"b\/c d+\u00e9\u0026\ud83d\ude00)",
        R"(a\\\"b/c d+\\u00e9&😀)", "a&quot;b&#x2F;c d&#43;é&amp;😀", "a%2522b%252Fc%2520d%252Bé%2526😀", R"(a"b/c d+\xc3\xa9&😀)"}) {
    EXPECT_EQ(masked_with({R"(a"b/c d+é&😀)"}, std::string("<") + form + ">"), "<***>") << form;
  }
  EXPECT_EQ(masked_with({R"(x%41\n"y)"}, R"(<x%41\\n\"y> <x%2541%5Cn%22y>)"), "<***> <***>");
}

TEST(SecretMasker, FindsBase64InEveryAlignment) {
  for (const std::string user : {"a:", "ab:", "abc:"}) {
    EXPECT_EQ(masked_with({"hunter2"}, "Basic " + base64_encode(user + "hunter2") + ", next"), "Basic ***, next");
  }
}

TEST(SecretMasker, MasksTheStartOfATruncatedSecret) {
  const std::string secret = "tok_0123456789abcdefghij";
  const std::string body(200, '.');
  for (std::size_t kept = 4; kept < secret.size(); ++kept) {
    EXPECT_EQ(masked_with({secret}, body + secret.substr(0, kept)), body + "***");
    EXPECT_EQ(masked_with({secret}, "got " + secret.substr(0, kept) + "... instead"), "got ***... instead");
  }
  EXPECT_EQ(masked_with({secret}, "got tok_0123456789 instead"), "got *** instead");
}

TEST(SecretMasker, MasksOverlappingSecretsLinesOfAKeyAndBearerTokens) {
  EXPECT_EQ(masked_with({"abcdef", "defghi"}, "<abcdefghi>"), "<***>");
  EXPECT_EQ(masked_with({"-----BEGIN KEY-----\nAAAABBBBCCCCDDDD\nEEEEFFFFGGGGHHHH\n"}, "bad line EEEEFFFFGGGGHHHH"), "bad line ***");
  EXPECT_EQ(masked_with({"client-secret"}, "Bearer eyJ0.eyJ1-x_y; Bearer realm=a"), "Bearer ***; Bearer realm=a");
}

TEST(SecretMasker, KeepsWhatAnOperatorNeeds) {
  const std::string_view text = "postgres_sink: role sluice_replicator at postgres://db.example.com:5432 host=db.example.com 100% + \\";
  EXPECT_EQ(masked_with({"postgres123", "sluice_replicator:pw", "postgres://db.example.com:5432/x", "host=db.example.com user=a"}, text),
            text);
}

TEST(SecretMasker, ShortWordOrNumberIsMaskedOnlyWhole) {
  EXPECT_EQ(masked_with({"postgres"}, "postgres_sink postgresql: bad postgres, x%3Dpostgres%26 a\\npostgres"),
            "postgres_sink postgresql: bad ***, x%3D***%26 a\\n***");
  EXPECT_EQ(masked_with({"1234"}, "offset 912345, got 1234."), "offset 912345, got ***.");
  EXPECT_EQ(masked_with({"ab12"}, "xab12x"), "x***x");
}

TEST(SecretMasker, TinySecretIsMaskedOnlyAsACredential) {
  const std::string_view counts = "100 read, 0 dead letters at 127.0.0.1: a value is \"0\", retry=true";
  EXPECT_EQ(masked_with({"0", "100", "a", "true"}, counts), counts);
  EXPECT_EQ(masked_with({"0"}, R"(password=0 {"api_key": "0"} X-Auth-Token: 0 Bearer 0 db://ann:0@h token=01)"),
            R"(password=*** {"api_key": "***"} X-Auth-Token: *** Bearer *** db://ann:***@h token=01)");
}

TEST(SecretMasker, DataLosesOnlyWholeLongSecrets) {
  const std::vector<std::string> secrets{"short", "a-long-secret-value"};
  EXPECT_EQ(SecretMasker(secrets).mask_data("short a-long-secret-value a-long-secret-val"), "short *** a-long-secret-val");
}

TEST(SecretMasker, MalformedEscapesStayAsTheyAre) {
  for (const char* text : {"%", "%4", "\\", "\\u12", "\\ud83d", "\\ud83d\\u", "\\x", "&", "&#;", "&#x;", "&#xffffff;", "&;", "Bearer "})
    EXPECT_EQ(masked_with({"secret"}, text), text);
}

TEST(UrlSecrets, IncludeSecretParametersAndWhatAReferenceInserted) {
  using ::testing::ElementsAre;
  EXPECT_THAT(url_secrets("https://h/in?page=12345678&token=abcd%2Fefgh&key=id#x"), ElementsAre("abcd%2Fefgh", "abcd/efgh", "key=id"));
  EXPECT_THAT(url_target_secrets("https://h/hooks/T0123456?a=b", "https://h/hooks/T0123456?a=b"),
              ElementsAre("/hooks/T0123456", "T0123456"));
  EXPECT_THAT(url_target_secrets("https://h/in?auth=abcdefgh", "abcdefgh"), ElementsAre("abcdefgh"));
  EXPECT_THAT(url_target_secrets("https://u:p@h/in", "https://u:p@h/in"), ElementsAre("h/in"));
  EXPECT_THAT(url_target_secrets("https://h:9200/", "https://h:9200/"), ElementsAre());
  EXPECT_THAT(url_target_secrets("https://host/a/literal/path", "host"), ElementsAre());
}

}  // namespace
}  // namespace sluice
