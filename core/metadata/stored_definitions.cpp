// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/stored_definitions.hpp"

#include <fmt/format.h>

#include "core/metadata/connectors.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {

Result<void> StoredDefinitions::check(const StoreDefinition& store) const {
  SLUICE_CHECK(validate_connector_key(store.connector));
  if (store.document.size() > kStoredDefinitionBytesMax) {
    return fail(Errc::kDefinitionTooLarge, fmt::format("the versions of connector '{}' have {} bytes; the limit is {}", store.connector,
                                                       store.document.size(), kStoredDefinitionBytesMax));
  }
  const StoredDefinition absent;
  const auto found = definitions_.find(store.connector);
  const StoredDefinition& current = found == definitions_.end() ? absent : found->second;
  if (store.replaces != current.revision) {
    return fail(Errc::kRevisionChanged,
                fmt::format("connector '{}' has revision {}, not {}", store.connector, current.revision, store.replaces));
  }
  const bool too_many = found == definitions_.end() && definitions_.size() >= kConnectorsMax;
  if (too_many || bytes_ - current.document.size() + store.document.size() > kStoredDefinitionsBytesMax) {
    return fail(Errc::kLimit, fmt::format("the catalog stores at most {} definitions with {} MiB in total; delete unused connectors",
                                          kConnectorsMax, kStoredDefinitionsBytesMax >> 20));
  }
  return {};
}

void StoredDefinitions::apply(Op op, const StoreDefinition& store) {
  StoredDefinition& stored = definitions_[store.connector];
  bytes_ = bytes_ - stored.document.size() + store.document.size();
  stored = {op, store.document};
  if (store.document.empty()) definitions_.erase(store.connector);
}

void StoredDefinitions::encode(ByteWriter& writer) const {
  writer.put(narrow<std::uint32_t>(definitions_.size()));
  for (const auto& [key, stored] : definitions_) {
    writer.put_sized(key);
    writer.put(stored.revision.value());
    writer.put_sized(stored.document);
  }
}

std::optional<StoredDefinitions> StoredDefinitions::decode(ByteReader& reader, Op applied) {
  const auto count = reader.get<std::uint32_t>();
  if (!count) return std::nullopt;
  StoredDefinitions out;
  for (std::uint32_t i = 0; i < *count; ++i) {
    const auto key = reader.get_sized();
    const auto revision = reader.get<std::uint64_t>();
    const auto document = reader.get_sized();
    if (!key || !revision || !document || document->empty() || *revision == 0 || Op(*revision) > applied) return std::nullopt;
    const StoreDefinition store{std::string(as_text(*key)), Op(0), std::string(as_text(*document))};
    if (!out.check(store) || (i > 0 && out.definitions_.rbegin()->first >= store.connector)) return std::nullopt;
    out.apply(Op(*revision), store);
  }
  return out;
}

}  // namespace sluice::metadata
