// SPDX-License-Identifier: Apache-2.0
#include <gtest/gtest.h>

#include "runtime/modules/kafka_api/import/command/java_properties.hpp"
#include "runtime/modules/kafka_api/import/command/key_store.hpp"

namespace sluice::app {
namespace {

TEST(JavaProperties, FollowsJavasSyntax) {
  const auto parsed = parse_java_properties(
      "# comment \\\r\na=1 \r\n  b : two words\n! other\nc 3\rd=x\\\n   #y\\\\\ne\\=f=\\u00fc\\ud83d\\ude00\\:\\t.\nempty\na=last");
  ASSERT_TRUE(parsed.has_value());
  EXPECT_EQ(*parsed, (JavaProperties{{"a", "last"}, {"b", "two words"}, {"c", "3"}, {"d", "x#y\\"}, {"e=f", "ü😀:\t."}, {"empty", ""}}));
  EXPECT_FALSE(parse_java_properties("path=C:\\users").has_value());
}

TEST(JaasLogin, ReadsQuotedAndBareValues) {
  const auto login = parse_jaas_login(R"(a.PlainLoginModule required  username = 'me' password="p; =\"\\" useKeyTab=true ;)");
  ASSERT_TRUE(login.has_value());
  EXPECT_EQ(login->module, "a.PlainLoginModule");
  EXPECT_EQ(login->options, (JavaProperties{{"username", "me"}, {"password", "p; =\"\\"}, {"useKeyTab", "true"}}));
}

TEST(JaasLogin, AnErrorDoesNotQuoteThePassword) {
  for (const char* text : {"M required", "M required password=\"hunter2\"", "M required password=\"hunter2;", "M required hunter2;"}) {
    const auto login = parse_jaas_login(text);
    ASSERT_FALSE(login.has_value()) << text;
    EXPECT_FALSE(login.error().message().contains("hunter2"));
  }
}

TEST(KeyStore, RefusesWhatItCannotUse) {
  using namespace std::string_view_literals;
  for (const std::string_view bytes : {""sv, "text"sv, "\xFE\xED\xFE\xED\0\0\0\2\xFF\xFF\xFF\xFF"sv, "-----BEGIN PRIVATE KEY-----"sv})
    EXPECT_FALSE(read_key_store(bytes, KeyStoreUse::kTrust, "", "").has_value());
}

}  // namespace
}  // namespace sluice::app
