// SPDX-License-Identifier: Apache-2.0
// Profile files and token files. They are read on each use, because other programs rotate them.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/aws/credentials.hpp"
#include "connectors/lib/aws/endpoints.hpp"

namespace sluice::aws {

struct Profile {
  std::map<std::string, std::string> values{};  // by lower-case name, such as "region" or "s3.endpoint_url"

  // Returns "" for a missing value.
  [[nodiscard]] std::string get(const std::string& name) const;
  [[nodiscard]] Credentials keys() const;
};

// Extracts one profile from an AWS credentials or config file. Throws TextError.
[[nodiscard]] Profile parse_profile(std::string_view bytes, const std::string& profile);

// The file that the settings name, or else the shared credentials and config files.
class ProfileFiles {
 public:
  ProfileFiles(const Settings& settings, const Environment& environment);

  // The name of the profile to use.
  [[nodiscard]] const std::string& selected() const { return selected_; }
  // The keys of the selected profile in the credentials file. They are incomplete if it cannot be read.
  [[nodiscard]] Credentials stored_keys() const;
  // The credentials file overrides the config file. A missing profile is empty. Throws CredentialError.
  [[nodiscard]] Profile read(const std::string& name) const;
  [[noreturn]] void throw_no_credentials(const std::string& name) const;

 private:
  std::vector<std::string> paths_;
  std::string selected_;
};

// Throws CredentialError.
[[nodiscard]] Secret read_token(const std::string& path);

}  // namespace sluice::aws
