// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/schema.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/config/tree.hpp"

namespace sluice::config {

// A secret that is written out in a file, to be warned about.
struct LiteralSecret {
  Origin origin;
  std::string path;
};

struct Secrets {
  std::vector<std::string> values;  // to be masked
  std::vector<LiteralSecret> literals;
  std::vector<std::string> plain_entries;  // declared secret, but not masked; see is_plain_entry
};

// Whether a literal entry of the map `table` is clearly no credential. A plugin declares all `headers` or `properties` secret, because any
// of them can be one. A vendor can give a credential any name, so the value must look harmless too, such as "0" or "json".
[[nodiscard]] bool is_plain_entry(std::string_view table, std::string_view name, std::string_view value);

// Every value the schema marks secret, with what references inside it stand for, and the secrets of every URL wherever it stands. `path`
// names the tree in messages.
void collect_secrets(const Tree& tree, const Schema& schema, const std::string& path, Secrets& out);

// Whether a text with a reference such as ${env:NAME:-text} spells out a secret, whether or not the variable is set.
[[nodiscard]] bool has_secret_default(const Tree& tree, bool is_secret);

// Warns about literal secrets if the file's mode lets everybody read it.
void warn_of_literals(const std::string& file, const std::vector<LiteralSecret>& literals, std::vector<Finding>& findings);

}  // namespace sluice::config
