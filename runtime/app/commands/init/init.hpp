// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/app/console.hpp"
#include "runtime/config/jobs/declaration.hpp"

namespace sluice::app {

struct InitOptions {
  std::string source{};  // a plugin id with or without "_source", or a path
  std::string sink{};
  std::string topic = "main/records";
  std::filesystem::path dir = ".";
  std::vector<std::filesystem::path> plugin_path{};
  bool full = false;  // list every setting
  std::int64_t edition = config::kNewestEdition;
  std::string job{};         // the name of the job file; if empty, sluice.toml and two connector files are written instead
  bool writes_urls = false;  // false for --job, whose released files have each plugin's own address keys
};

// `sluice init`: writes a job's files, then validates them. Writes nothing if one of them exists.
[[nodiscard]] Result<ExitCode> init_job(const Console& console, const InitOptions& options);

}  // namespace sluice::app
