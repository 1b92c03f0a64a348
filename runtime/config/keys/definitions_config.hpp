// SPDX-License-Identifier: Apache-2.0
// The [definitions] table: settings for connectors that come from the API or the provider.
#pragma once

#include <chrono>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::config {

// The start of Origin::file for a definition that is stored in the catalog. The key and the version follow.
inline constexpr std::string_view kStoredOrigin = "stored definition ";

struct AllowList {
  std::vector<std::filesystem::path> directories{};  // absolute
  std::vector<std::string> variables{};              // names, with optional wildcards
  bool ambient_credentials = false;
  std::vector<std::vector<std::string>> commands{};  // each an absolute program and its arguments
};

struct ProviderConfig {
  std::string url{};
  std::string token{};
  std::filesystem::path ca_file{};
  std::chrono::milliseconds interval{};
  std::chrono::milliseconds timeout{};
  std::string list_pointer{};
  std::string item_pointer{};
};

struct DefinitionsConfig {
  AllowList allowed{};
  std::optional<ProviderConfig> provider{};
};

}  // namespace sluice::config
