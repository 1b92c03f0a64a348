// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/url_secrets.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace sluice {
namespace {

using testing::ElementsAre;

TEST(UrlSecrets, AreTheUserinfoAndThePasswordRawAndDecoded) {
  EXPECT_THAT(url_secrets("postgres://me:p%40ss@db:5432/x"), ElementsAre("me:p%40ss", "p%40ss", "me:p@ss", "p@ss"));
  EXPECT_THAT(url_secrets("mongodb://me:a@b@h1,h2/x"), ElementsAre("me:a@b", "a@b"));
  EXPECT_THAT(url_secrets("postgres://postgres@host"), ElementsAre());
  EXPECT_THAT(url_secrets("https://token@host"), ElementsAre("token"));
}

TEST(UrlSecrets, AreNoneWhereThereIsNoUserinfo) {
  EXPECT_THAT(url_secrets("https://host/path?mail=a@b"), ElementsAre());
  EXPECT_THAT(url_secrets("me@host"), ElementsAre());
  EXPECT_THAT(url_secrets(""), ElementsAre());
}

TEST(UrlSecrets, AJdbcPasswordIsMaskedAndRestoredWhole) {
  const std::string start = " jdbc:postgresql://db/x?ApplicationName=my app&password=";
  for (const std::string password : {"two words", " leading space", "tab\tand\nline", "with\"quote", "not://a:url@all"}) {
    const std::string url = start + password + "&ssl=true";
    EXPECT_THAT(url_secrets(url), ElementsAre(password));
    EXPECT_EQ(mask_urls(url), mask_urls(start + "other&ssl=true"));
    EXPECT_EQ(restore_urls(mask_urls(url) + "&user=me", url), url + "&user=me");
  }
}

TEST(UrlSecrets, AJdbcUrlCanHoldAnotherUrl) {
  EXPECT_EQ(mask_urls("jdbc:mysql://db/x?password=a://b c&token=d e&proxy=http://me:f@host&sslpassword=g h"),
            "jdbc:mysql://db/x?password=***&token=***&proxy=http://***@host&sslpassword=***");
}

TEST(UrlSecrets, ASpaceEndsAUrlInOtherText) {
  EXPECT_THAT(url_secrets("get https://a/?token=12345678 or https://key@b"), ElementsAre("12345678", "key"));
}

}  // namespace
}  // namespace sluice
