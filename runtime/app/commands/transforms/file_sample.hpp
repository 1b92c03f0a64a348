// SPDX-License-Identifier: Apache-2.0
// Reads a sample file with the plugin file_source, so that a dry run has the records of a real run.
#pragma once

#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <boost/json/object.hpp>

#include "runtime/app/commands/transforms/dry_run.hpp"
#include "runtime/plugin/plugin.hpp"

namespace sluice::app {

struct SampleFile {
  std::string shown_path{};      // the records have it as their origin, and it can select the format
  std::filesystem::path file{};  // a regular file; if empty, `content` is read
  std::string content{};
};

struct SampleRecords {
  std::vector<DryRun::Input> inputs{};
  std::vector<plugin::Condition> warnings{};
};

// Owns a temporary directory, for the samples and for the plugin's private copy.
class SampleFileReader {
 public:
  // `source` names the plugin and has its limits. `settings` say how it divides a file into records.
  SampleFileReader(config::DaemonConfig daemon, config::ConnectorConfig source, boost::json::object settings);
  ~SampleFileReader();
  SampleFileReader(const SampleFileReader&) = delete;
  SampleFileReader& operator=(const SampleFileReader&) = delete;

  // Returns at most `limit` records. Fails if the source would report an error for the file.
  [[nodiscard]] Result<SampleRecords> read(const SampleFile& sample, std::size_t limit);

 private:
  [[nodiscard]] Result<void> load_plugin();
  [[nodiscard]] Result<std::filesystem::path> place(const SampleFile& sample);

  config::DaemonConfig daemon_;
  config::ConnectorConfig source_;
  boost::json::object settings_;
  std::filesystem::path directory_;  // empty until the first read
  std::shared_ptr<plugin::PluginCatalog> catalog_;
  std::shared_ptr<plugin::LoadedPlugin> plugin_;
  std::size_t placed_ = 0;
};

}  // namespace sluice::app
