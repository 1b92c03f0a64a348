// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/base/result.hpp"

namespace sluice::store {

struct StoredDefinition {
  std::uint64_t revision = 0;  // 0 if the key has no document; otherwise higher after every write, even across a deletion
  std::string document{};      // opaque, at most 256 KiB; may contain secrets
};

// One document per connector key. Thread-safe. Reads see this process's completed writes.
class DefinitionStore {
 public:
  using Revisions = std::map<std::string, std::uint64_t>;

  virtual ~DefinitionStore() = default;

  [[nodiscard]] virtual Result<Revisions> definition_revisions() = 0;
  [[nodiscard]] virtual Result<StoredDefinition> read_definition(const std::string& connector) = 0;
  // Replaces the document durably if its revision is `replaces`. An empty document deletes it. Errors: metadata.revision_changed.
  [[nodiscard]] virtual Result<void> write_definition(const std::string& connector, std::uint64_t replaces,
                                                      const std::string& document) = 0;
};

}  // namespace sluice::store
