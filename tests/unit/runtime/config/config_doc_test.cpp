// SPDX-License-Identifier: Apache-2.0
#include <cstdlib>
#include <fstream>
#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "config_world.hpp"
#include "runtime/config/markdown.hpp"
#include "runtime/config/schemas.hpp"

namespace sluice::config {
namespace {

const std::string kDocument = SLUICE_SOURCE_DIR "/docs/reference/config.md";

std::string document(const std::string& path = kDocument) {
  std::ostringstream out;
  out << std::ifstream(path).rdbuf();
  return out.str();
}

// After a change of the schema: SLUICE_UPDATE_DOCS=1 build/plain/bin/unit_runtime_config --gtest_filter='ConfigReference.*'
TEST(ConfigReference, HasExactlyTheTablesOfTheSchema) {
  Schema daemon = daemon_schema();
  Schema& defaults = *std::ranges::find(daemon.members, "defaults", &Schema::name);
  defaults.members.clear();  // the tables of a connector file list them
  defaults.description +=
      " The tables are [`failure`](#failure), [`batching`](#batching), [`restart`](#restart), and `topic` with the topic options of "
      "[`[[streams]]`](#streams).";
  std::string expected = with_section(document(), "daemon", markdown_tables(daemon));
  expected = with_section(expected, "connector", markdown_tables(connector_schema()));
  if (std::getenv("SLUICE_UPDATE_DOCS") != nullptr) std::ofstream(kDocument) << expected;
  EXPECT_EQ(document(), expected);
  EXPECT_THAT(expected, testing::HasSubstr("| `data_dir` | string | **required** |"));
  EXPECT_THAT(expected, testing::HasSubstr("| `retention.hard_bytes` | size | `\"10GiB\"` |"));
}

// The reference omits the keys of [defaults], so the compatibility test reads them from this file.
TEST(ConfigReference, HasExactlyTheTablesOfTheDefaultsForTheCompatibilityTest) {
  const std::string path = SLUICE_SOURCE_DIR "/tests/compat/observe/defaults.md";
  Schema daemon = daemon_schema();
  std::erase_if(daemon.members, [](const Schema& member) { return member.name != "defaults"; });
  const std::string expected = with_section(document(path), "daemon", markdown_tables(daemon));
  if (std::getenv("SLUICE_UPDATE_DOCS") != nullptr) std::ofstream(path) << expected;
  EXPECT_EQ(document(path), expected);
  EXPECT_THAT(expected, testing::HasSubstr("| `batching.max_records` | integer | `1000` |"));
}

// The schema of each file the document shows; the plugins of the examples are not known here.
TEST(ConfigReference, ShowsFilesThatAreValid) {
  const ConfigWorld world;
  const std::string text = document();
  const std::string open = "```toml\n";
  int shown = 0;
  for (std::size_t at = text.find(open); at != std::string::npos; at = text.find(open, at + 1), ++shown) {
    const std::string example = text.substr(at + open.size(), text.find("```", at + open.size()) - at - open.size());
    const bool is_daemon = example.find("data_dir") != std::string::npos;
    world.write(is_daemon ? "sluice.toml" : "connectors.d/" + std::to_string(shown) + ".toml", example);
  }
  EXPECT_EQ(shown, 3);
  const CheckReport report = check(world.config(), {{"SLUICE__CONNECTORS_DIR", world.path("connectors.d")}}, [](const DaemonConfig&) {
    return [](const std::string& plugin, const std::string& /*pin*/) -> Result<std::vector<PluginConnector>> {
      const ConnectorType type = plugin.ends_with("_sink") ? ConnectorType::kSink : ConnectorType::kSource;
      return std::vector<PluginConnector>{{plugin, type, R"({"type": "object"})"}};
    };
  });
  for (const Finding& finding : report.findings) ADD_FAILURE() << to_string(finding);
  EXPECT_EQ(report.connectors.size(), 2u);
}

}  // namespace
}  // namespace sluice::config
