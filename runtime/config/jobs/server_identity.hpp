// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace sluice::config {

// The parts of an address that say which data it leads to, in one spelling.
struct ServerIdentity {
  std::set<std::string> hosts{};  // each with its port
  std::string resource{};         // such as a database or a path
};

// Reads a URL, a libpq connection string, or with `is_host_list` also HOST[:PORT],... Any other text is a resource without hosts.
// Never fails, because the plugin decides which addresses are valid. `user` overrides the one in the text.
[[nodiscard]] ServerIdentity server_identity(std::string_view text, bool is_host_list, const std::string& user = "");

}  // namespace sluice::config
