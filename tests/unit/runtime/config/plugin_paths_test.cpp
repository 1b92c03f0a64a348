// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/plugin_paths.hpp"

#include <gtest/gtest.h>

#include "runtime/config/plugin_config.hpp"
#include "runtime/config/toml/toml_reader.hpp"

namespace sluice::config {

constexpr std::string_view kSchemaWithPaths = R"({"properties": {"name": {"format": "uri"},
  "tls": {"properties": {"ca": {"format": "sluice-path"}}}, "paths": {"items": {"format": "sluice-path-pattern"}}}})";

static std::string with_resolved_paths(std::string_view toml, const std::filesystem::path& directory) {
  std::vector<Finding> findings;
  return to_plugin_config(resolve_plugin_paths(parse_toml(toml, "c.toml").value(), kSchemaWithPaths, directory), findings).json;
}

TEST(PluginPaths, ResolvesOnlyRelativePathsAndEscapesTheDirectoryInPatterns) {
  EXPECT_EQ(with_resolved_paths("name = 'a'\ntls.ca = '../ca'\npaths = ['./*.log', '/b', '', 1]", "/etc/[x]"),
            R"({"name":"a","tls":{"ca":"/etc/[x]/../ca"},"paths":["/etc/\\[x\\]/*.log","/b","",1]})");
}

TEST(PluginPaths, KeepsTheDigitsOfFloats) {
  EXPECT_EQ(with_resolved_paths("price = 19.99\ntiny = 1.2345678901234567e-300\npaths = ['a']", "/etc"),
            R"({"price":19.99,"tiny":1.2345678901234568e-300,"paths":["/etc/a"]})");
}

TEST(PluginPaths, DoesNotDependOnHowTheDirectoryIsSpelled) {
  const auto resolved = [](const std::filesystem::path& directory) { return with_resolved_paths("paths = ['a']", directory); };
  for (const char* directory : {"", ".", "./x/../"}) EXPECT_EQ(resolved(directory), resolved(std::filesystem::current_path()));
}

}  // namespace sluice::config
