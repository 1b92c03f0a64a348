// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/history.hpp"

#include <array>
#include <exception>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/definitions/errc.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

constexpr int kHistoryFormat = 1;
constexpr std::size_t kVersionsMax = 10;
constexpr std::size_t kHistoryBytesMax = 250U << 10;

}  // namespace

std::string_view to_string(ManagedBy managed_by) {
  static constexpr std::array kNames{"file", "api", "provider"};
  return kNames.at(static_cast<std::size_t>(managed_by));
}

Result<History> read_history(store::DefinitionStore& store, const std::string& key) {
  SLUICE_TRY(const auto stored, store.read_definition(key));
  History out{.revision = stored.revision};
  if (stored.document.empty()) return out;
  try {
    const json::value document = json::parse(stored.document);
    if (document.at("format") != kHistoryFormat)
      return fail(sluice::Errc::kDecode, fmt::format("the definition of '{}' was stored by a newer release; upgrade this node", key));
    if (document.at("managed_by") == "provider") out.managed_by = ManagedBy::kProvider;
    for (const json::value& version : document.at("versions").as_array()) {
      out.versions.push_back({version.at("version").to_number<std::uint64_t>(), TimestampUs(version.at("stored_at_us").as_int64()),
                              version.at("rollback_of").to_number<std::uint64_t>(), std::string(version.at("toml").as_string())});
    }
  } catch (const std::exception&) {
    return fail(sluice::Errc::kDecode, fmt::format("the stored definition of '{}' is malformed", key));
  }
  return out;
}

Result<void> write_history(store::DefinitionStore& store, const std::string& key, const History& history) {
  json::array versions;
  std::size_t bytes = 0;
  for (const Version& version : history.versions) {
    json::object row{{"version", version.number},
                     {"stored_at_us", version.stored_at.value()},
                     {"rollback_of", version.rollback_of},
                     {"toml", version.toml}};
    bytes += json::serialize(row).size();
    if (versions.size() == kVersionsMax || (!versions.empty() && bytes > kHistoryBytesMax)) break;
    versions.push_back(std::move(row));
  }
  const json::object document{{"format", kHistoryFormat}, {"managed_by", to_string(history.managed_by)}, {"versions", versions}};
  auto written = store.write_definition(key, history.revision, versions.empty() ? std::string() : json::serialize(document));
  if (!written && written.error().code() == "metadata.revision_changed")
    return fail(Errc::kVersionConflict, fmt::format("connector '{}' was changed by a concurrent request", key));
  return written;
}

}  // namespace sluice::definitions
