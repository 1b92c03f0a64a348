// SPDX-License-Identifier: Apache-2.0
// `sluice preview` and `sluice test`.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/app/console.hpp"

namespace sluice::app {

struct PreviewOptions {
  std::filesystem::path config = "sluice.toml";
  std::string key{};
  std::string input{};
  std::string topic{};
  bool records = false;
  std::size_t limit = 10;
};

[[nodiscard]] Result<ExitCode> preview(const Console& console, const PreviewOptions& options);
[[nodiscard]] Result<ExitCode> test_transforms(const Console& console, const std::filesystem::path& config,
                                               const std::vector<std::string>& paths);

}  // namespace sluice::app
