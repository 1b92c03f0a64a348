// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>

#include "core/metadata/command.hpp"

namespace sluice::metadata {

inline constexpr std::size_t kStoredDefinitionBytesMax = 256U << 10;
inline constexpr std::size_t kStoredDefinitionsBytesMax = 64U << 20;  // in total, so that the catalog fits in a checkpoint

struct StoredDefinition {
  Op revision{};  // op of the command that wrote it
  std::string document{};
  friend bool operator==(const StoredDefinition&, const StoredDefinition&) = default;
};

// The definitions of connectors that have no file. Their lifetime is independent of placements.
class StoredDefinitions {
 public:
  using Map = std::map<std::string, StoredDefinition, std::less<>>;

  [[nodiscard]] Result<void> check(const StoreDefinition& store) const;
  // Requires that check() passed.
  void apply(Op op, const StoreDefinition& store);
  [[nodiscard]] const Map& all() const { return definitions_; }

  void encode(ByteWriter& writer) const;
  // Returns nothing if the section is malformed or has a revision above `applied`.
  [[nodiscard]] static std::optional<StoredDefinitions> decode(ByteReader& reader, Op applied);

  friend bool operator==(const StoredDefinitions&, const StoredDefinitions&) = default;

 private:
  Map definitions_;
  std::size_t bytes_ = 0;
};

}  // namespace sluice::metadata
