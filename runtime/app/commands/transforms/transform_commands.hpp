// SPDX-License-Identifier: Apache-2.0
// `sluice preview` and `sluice test`.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "runtime/app/console.hpp"

namespace sluice::app {

// The current time of both commands, unless the user sets another. Users' test cases contain it.
inline constexpr const char* kDryRunTime = "2027-01-01T00:00:00Z";

struct PreviewOptions {
  std::filesystem::path config = "sluice.toml";
  std::string key{};  // or a job's file or name
  std::string source{};
  std::string now = kDryRunTime;
  std::string input{};
  std::string topic{};
  bool records = false;
  std::size_t limit = 10;
};

[[nodiscard]] Result<ExitCode> preview(const Console& console, const PreviewOptions& options);
// The first of `paths` may be a job's file or name instead of a case file.
[[nodiscard]] Result<ExitCode> test_transforms(const Console& console, const std::filesystem::path& config,
                                               const std::vector<std::string>& paths);

}  // namespace sluice::app
