// SPDX-License-Identifier: Apache-2.0
#include "departures.hpp"

#include <algorithm>
#include <utility>

#include "table_settings.hpp"

namespace sluice::mongodb_source {

// Once a collection has replaced another, the copy under its old name is obsolete, whatever happens to that name next.
void Departures::note(const CaptureState& state, const std::string& name, std::int64_t time, const std::string& to) {
  Departure& seen = seen_[name];
  if (!seen.replaces || seen.time <= state.tables().at(name).since)
    seen = {.time = time, .to = to, .replaces = state.tables().contains(to)};
}

void Departures::begin_listing(const CaptureState& state) {
  missing_before_ = std::exchange(missing_since_, {});
  std::erase_if(seen_, [&](const auto& seen) {
    const auto table = state.tables().find(seen.first);
    return table == state.tables().end() || seen.second.time <= table->second.since;
  });
}

std::optional<cdc::Vacancy> Departures::vacancy(const CaptureState& state, const Catalog& catalog, std::int64_t time,
                                                const std::string& name) {
  using enum cdc::Vacancy;
  if (!selects_collection(settings_, name)) return kDropped;
  if (const auto seen = seen_.find(name); seen != seen_.end()) {
    const Departure& departure = seen->second;
    if (departure.to.empty()) return kDropped;
    if (departure.replaces || catalog.ids.contains(departure.to)) return kRenamed;
  } else if (const std::int64_t since = missing_before_.try_emplace(name, time).first->second; state.through < since) {
    missing_since_[name] = since;
    return std::nullopt;
  }
  return cdc::is_working_name(name) ? kUnknown : kDropped;
}

bool Departures::is_due(const CaptureState& state) const {
  return std::ranges::any_of(missing_since_, [&](const auto& missing) { return missing.second <= state.through; });
}

}  // namespace sluice::mongodb_source
