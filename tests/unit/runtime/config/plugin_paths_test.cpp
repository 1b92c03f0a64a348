// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/plugin_paths.hpp"

#include <gtest/gtest.h>

namespace sluice::config {

constexpr std::string_view kSchemaWithPaths = R"({"properties": {"name": {"format": "uri"},
  "tls": {"properties": {"ca": {"format": "sluice-path"}}}, "paths": {"items": {"format": "sluice-path-pattern"}}}})";

TEST(PluginPaths, ResolvesOnlyRelativePathsAndEscapesTheDirectoryInPatterns) {
  EXPECT_EQ(resolve_plugin_paths(R"({"name":"a","tls":{"ca":"../ca"},"paths":["./*.log","/b","",1]})", kSchemaWithPaths, "/etc/[x]"),
            R"({"name":"a","tls":{"ca":"/etc/[x]/../ca"},"paths":["/etc/\\[x\\]/*.log","/b","",1]})");
}

TEST(PluginPaths, DoesNotDependOnHowTheDirectoryIsSpelled) {
  const auto resolved = [](const std::filesystem::path& directory) {
    return resolve_plugin_paths(R"({"paths":["a"]})", kSchemaWithPaths, directory);
  };
  for (const char* directory : {"", ".", "./x/../"}) EXPECT_EQ(resolved(directory), resolved(std::filesystem::current_path()));
}

}  // namespace sluice::config
