// SPDX-License-Identifier: Apache-2.0
// Finds the files that a connector reads once, when it starts. A reload restarts the connector if one of them has changed.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/config/keys/definitions_config.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// Whether the name is that of a certificate, a key, a keystore or a keytab.
[[nodiscard]] bool is_credential_file(const std::filesystem::path& file);

// Whether the file holds a secret, a certificate or a key, as opposed to a schema or a script.
[[nodiscard]] bool holds_credential(const ReferencedFile& file);

// A checksum of the contents, for use inside this process only. Empty unless `file` is a readable regular file.
[[nodiscard]] std::string file_version(const std::filesystem::path& file);

// The paths of all ${file:...} references in a tree that has not been resolved.
[[nodiscard]] std::vector<std::string> secret_file_paths(const Tree& tree);

// Returns the certificates, keys and schemas of `config`, and `secret_files`, sorted. Inputs, outputs, lookup tables and AWS credential
// files are left out, because a connector follows their changes by itself. So are files outside `allowed`, unless that is null.
[[nodiscard]] std::vector<ReferencedFile> referenced_files(const ConnectorConfig& config, std::string_view plugin_schema_json,
                                                           const std::vector<std::string>& secret_files, const AllowList* allowed);

}  // namespace sluice::config
