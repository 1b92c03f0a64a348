// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <filesystem>

#include "runtime/app/console.hpp"

namespace sluice::app {

struct BackupOptions {
  std::filesystem::path config = "sluice.toml";
  std::filesystem::path directory{};
  bool in_place = false;  // restore only
  bool verify = false;    // backup only
  // For the backup of a cluster member:
  std::uint32_t wait_seconds = 60;
  std::filesystem::path ca_file{};
  std::filesystem::path api_key_file{};
};

[[nodiscard]] Result<ExitCode> create_backup(const Console& console, const BackupOptions& options);
[[nodiscard]] Result<ExitCode> restore_backup(const Console& console, const BackupOptions& options);

}  // namespace sluice::app
