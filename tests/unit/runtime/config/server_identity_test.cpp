// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/server_identity.hpp"

#include <set>
#include <string>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

namespace sluice::config {
namespace {

TEST(ServerIdentity, IsEqualOnlyForSpellingsOfOneAddress) {
  const std::vector<std::vector<std::string>> groups{
      {"http://api/v1", "HTTPS://API:443/v1/", "http://ann:p@ss@api/v%31#top", "http://ann:a/b@api/v1",
       "http://api/v1?api_key=1&per_page=9"},
      {"http://api/v2"},
      {"http://api:81/v1"},
      {"http://api/v1?a=1&b=2", "http://api/v1?b=2&token=x&a=1"},
      {"http://api/v1?a=2&b=2"},
      {"http://localhost:1", "http://127.0.0.1:1/", "http://[::1]:1"},
      {"host=db dbname=shop", R"( password = 'a \' host=x' dbname='shop' port=5432 host=db )", "postgres://ann:pw@db/shop?sslmode=require",
       "postgresql:///shop?host=db", "postgres://shop:pw@db", "host=db user=shop"},
      {"host=db dbname=other", "postgres://db/shop?dbname=other"},
      {"host=a,b port=1,2 dbname=shop", "postgres://b:2,a:1/shop"},
      {"service=one", "service=one user=ann password=pw"},
      {"service=two"},
      {"mongodb://a,b/?w=1", "mongodb://ann:pw@b:27017,a"},
      {"jdbc:sqlserver://db;databaseName=shop;password=1", "jdbc:sqlserver://db;password=2;databaseName=shop"},
      {"a:1,b:2", "B:2, a:1"},
      {""}};
  std::set<std::pair<std::set<std::string>, std::string>> seen;
  for (const auto& group : groups) {
    const ServerIdentity first = server_identity(group.front(), /*is_host_list=*/true);
    EXPECT_TRUE(seen.emplace(first.hosts, first.resource).second) << group.front();
    for (const std::string& text : group) {
      const ServerIdentity other = server_identity(text, /*is_host_list=*/true);
      EXPECT_EQ(other.hosts, first.hosts) << text;
      EXPECT_EQ(other.resource, first.resource) << text;
    }
  }
}

TEST(ServerIdentity, TakesTheDefaultDatabaseFromASeparateUser) {
  EXPECT_EQ(server_identity("postgres://ann@h", /*is_host_list=*/false, "crm").resource, "\ncrm");
  EXPECT_EQ(server_identity("host=h dbname=shop", /*is_host_list=*/false, "crm").resource, "\nshop");
}

TEST(ServerIdentity, KeepsTheFormWhoseDigestIsStored) {
  const ServerIdentity identity = server_identity("postgres://ann:pw@a,b:1/shop", /*is_host_list=*/false);
  EXPECT_EQ(identity.hosts, (std::set<std::string>{"a ", "b 1"}));
  EXPECT_EQ(identity.resource, "\nshop");
  EXPECT_EQ(server_identity("http://api/v1?a=1", /*is_host_list=*/false).resource, "v1\na=1");
  EXPECT_EQ(server_identity("Shop", /*is_host_list=*/false).resource, "Shop");
}

}  // namespace
}  // namespace sluice::config
