// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/definitions.hpp"

#include <tuple>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"
#include "core/base/random.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::store::kafka {

namespace {

constexpr std::size_t kDocumentBytesMax = 256U << 10;
constexpr char kDocumentTag = '=';  // keeps a deleted document's row, and so its generation, from being a tombstone

std::string definition_prefix(const std::string& connector) {
  return "definition/" + connector + "/";
}

struct CurrentDefinition {
  std::uint64_t generation = 0;
  std::string key{};
  Table::Row row{};

  explicit CurrentDefinition(const Table::Rows& rows) {
    for (const auto& [name, candidate] : rows) {
      const auto number = parse_number<std::uint64_t>(name.substr(0, name.find('/'))).value_or(0);
      if (number < generation || (number == generation && candidate.revision > row.revision)) continue;
      generation = number;
      key = name;
      row = candidate;
    }
  }
  [[nodiscard]] StoredDefinition stored() const {
    return row.value.size() > 1 ? StoredDefinition{row.revision, row.value.substr(1)} : StoredDefinition{};
  }
};

}  // namespace

Result<DefinitionStore::Revisions> Definitions::definition_revisions() {
  Revisions revisions;
  for (const auto& [key, row] : meta_.with_prefix("definition/", 0)) {
    const std::string connector = key.substr(0, key.find('/'));
    const StoredDefinition stored = CurrentDefinition(meta_.with_prefix(definition_prefix(connector), sizeof kDocumentTag + 1)).stored();
    if (stored.revision != 0) revisions[connector] = stored.revision;
  }
  return revisions;
}

Result<StoredDefinition> Definitions::read_definition(const std::string& connector) {
  std::ignore = meta_.sync();  // during an outage, the local copy is the best there is
  return CurrentDefinition(meta_.with_prefix(definition_prefix(connector))).stored();
}

Result<void> Definitions::write_definition(const std::string& connector, std::uint64_t replaces, const std::string& document) {
  if (document.size() > kDocumentBytesMax)
    return fail(metadata::Errc::kDefinitionTooLarge, fmt::format("the definition of '{}' exceeds {} bytes", connector, kDocumentBytesMax));
  const auto conflict = [&] {
    return fail(metadata::Errc::kRevisionChanged, fmt::format("another request changed the definition of '{}'", connector));
  };
  const std::string prefix = definition_prefix(connector);
  SLUICE_CHECK(meta_.sync());
  const CurrentDefinition before(meta_.with_prefix(prefix));
  if (before.stored().revision != replaces) return conflict();
  const std::string key = fmt::format("{}/{}", before.generation + 1, to_hex(system_random().next_u128()));
  SLUICE_CHECK(meta_.put({{prefix + key, kDocumentTag + document}}));
  const Table::Rows rows = meta_.with_prefix(prefix);
  const CurrentDefinition after(rows);
  Properties outdated;
  for (const auto& [name, row] : rows) {
    if (name != after.key) outdated[prefix + name] = "";
  }
  std::ignore = meta_.put(outdated);  // otherwise the next write removes them
  if (after.key != key) return conflict();
  return {};
}

}  // namespace sluice::store::kafka
