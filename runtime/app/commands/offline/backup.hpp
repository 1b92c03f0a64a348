// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <filesystem>

#include "runtime/app/console.hpp"

namespace sluice::app {

struct BackupOptions {
  std::filesystem::path config = "sluice.toml";
  std::filesystem::path directory{};
  bool in_place = false;  // restore only
};

[[nodiscard]] Result<ExitCode> create_backup(const Console& console, const BackupOptions& options);
[[nodiscard]] Result<ExitCode> restore_backup(const Console& console, const BackupOptions& options);

}  // namespace sluice::app
