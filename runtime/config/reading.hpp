// SPDX-License-Identifier: Apache-2.0
// What load_* and check share: documents read as far as they go, with everything that was found on the way.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

struct DaemonReading {
  DaemonConfig config;    // with errors among the findings: defaults where a value was faulty
  bool was_read = false;  // false: the file could not be read or is not TOML
  std::vector<Finding> findings;
};
[[nodiscard]] DaemonReading read_daemon(const std::filesystem::path& file, const Environment& environment, const FurtherJobs& further = {});

struct ConnectorReading {
  std::string key;
  std::string file;
  std::optional<Tree> tree;               // absent if the file could not be read or is not TOML
  std::optional<ConnectorConfig> config;  // present if there are no errors among the findings
  std::vector<Finding> findings;
  std::string text{};  // of the file
  std::string job{};   // these three as in LoadedForms
  std::string job_data_dir{};
  std::vector<std::string> notes{};
  JobRecords job_records{};
  bool lacks_access = false;  // the allow-list refused a setting, or a reference could not be read
};

enum class ReadFor : std::uint8_t {
  kRunning,     // skips the settings of a connector that is pinned to another node
  kValidation,  // reads all settings, whichever node will run the connector
  kPreview,     // reads only the transforms and formats
  kDryRun,      // as kValidation, but the settings that the transforms do not use may be invalid or lack their secrets
};

// By file; then one for each connector that only environment variables name. See load_connectors() for `only_files`.
[[nodiscard]] std::vector<ConnectorReading> read_connectors(const DaemonConfig& daemon, const Environment& environment,
                                                            const SchemaSource& schemas, std::vector<Finding>& folder_findings,
                                                            const std::set<std::string>& only_files = {},
                                                            ReadFor purpose = ReadFor::kRunning);

// Reads `text` as if it were the connector file `file`. SLUICE__CONNECTORS__ variables do not apply.
[[nodiscard]] ConnectorReading read_connector_text(const std::filesystem::path& file, const std::string& text, const DaemonConfig& daemon,
                                                   const SchemaSource& schemas);
// The same for a parsed document, whose origin names the file.
[[nodiscard]] ConnectorReading read_connector_tree(Tree document, const DaemonConfig& daemon, const SchemaSource& schemas);

// Reads a definition from the API or the provider, confined to the daemon's allow-list. SLUICE__CONNECTORS__ variables do not apply.
// `keys` are those of the other connectors.
[[nodiscard]] ConnectorReading read_definition(Tree definition, const DaemonConfig& daemon, const SchemaSource& schemas, ReadFor purpose,
                                               const std::vector<std::string>& keys = {});

}  // namespace sluice::config
