// SPDX-License-Identifier: Apache-2.0
// The commands that need no daemon.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.hpp"
#include "runtime/app/console.hpp"
#include "runtime/config/daemon_config.hpp"

namespace sluice::app {

[[nodiscard]] Result<ExitCode> show_version(const Console& console);

// Every error and warning with its place; kConfigInvalid if there is an error.
[[nodiscard]] Result<ExitCode> check(const Console& console, const std::filesystem::path& config, bool expand,
                                     const std::vector<std::filesystem::path>& further_jobs = {});

struct PluginPlaces {
  std::filesystem::path config = "sluice.toml";  // [plugins] of this file, if it exists
  bool config_given = false;                     // then it must exist
  std::vector<std::filesystem::path> search;     // before those
};
// What `places` says as a daemon's configuration; defaults if there is no file.
[[nodiscard]] Result<config::DaemonConfig> daemon_config_of(const PluginPlaces& places);
// kFailure if a file in the search path cannot be used as a plugin.
[[nodiscard]] Result<ExitCode> plugin_list(const Console& console, const PluginPlaces& places);
[[nodiscard]] Result<ExitCode> plugin_inspect(const Console& console, const PluginPlaces& places, const std::string& plugin);
// Lists every code if `code` is empty. Probes the plugins unless the code is the daemon's own. An unknown code is base.not_found.
[[nodiscard]] Result<ExitCode> explain(const Console& console, const PluginPlaces& places, const std::string& code);

struct NewConnector {
  std::string kind;  // "sink" or "source"
  std::string name;
  std::string lang = "cpp";         // or "python"
  std::filesystem::path dir = ".";  // the connector's folder is made in it
  bool mirror = false;              // a sink for the mirror engine
};
// Copies a template of the installation out, renames it and says what to do next.
[[nodiscard]] Result<ExitCode> new_connector(const Console& console, const NewConnector& wanted);

struct LogDump {
  std::filesystem::path path;     // a data directory, the directory of one group, or a segment file
  bool records = false;           // the records as `produce` takes them, and not the entries
  std::uint64_t from_offset = 0;  // of these, from this offset on
};
// Whatever is whole, also behind damage; kFailure if there is some.
[[nodiscard]] Result<ExitCode> log_dump(const Console& console, const LogDump& dump);
struct LogJudging {
  std::filesystem::path path;  // a data directory, or the directory of one group
  std::string runtime_dir{};   // where the daemon keeps its witness; empty: the default place
  bool by_seals = false;       // verify only: as a start with recovery.verify = "tail"
  bool carry_out = false;      // repair only
};
// What a start would do with each log under the path, and why, without doing it; kFailure if it would refuse one.
[[nodiscard]] Result<ExitCode> log_verify(const Console& console, const LogJudging& judging);
// What would make the refused log of one group one that is served; done if `carry_out`.
[[nodiscard]] Result<ExitCode> log_repair(const Console& console, const LogJudging& judging);

// kFailure if a check failed; warnings are fine.
[[nodiscard]] Result<ExitCode> doctor(const Console& console, const std::filesystem::path& config);

}  // namespace sluice::app
