// SPDX-License-Identifier: Apache-2.0
// MirrorTransaction's handling of the events that arrive under a table's former name.
#include <fmt/format.h>

#include <sluice/change/fingerprint.hpp>

#include "mirror_transaction.hpp"

namespace sluice::mirror {
namespace {

constexpr std::uint64_t kLastNamesMax = 64;

// A row that makes the sink skip the events that `table` has superseded.
TrackedTable retired_like(const TrackedTable& table, const TargetName& target, std::string source) {
  return {.target = target,
          .job = table.job,
          .connector = table.connector,
          .origin = table.origin,
          .id = table.id,
          .source = std::move(source),
          .topic = table.topic,
          .generation = table.generation,
          .version = table.version,
          .retired = true};
}

}  // namespace

cdc::Vacancy MirrorTransaction::Event::vacancy() const {
  return marker == cdc::Marker::Kind::kGone ? cdc::vacancy_of(header_or_empty(record, cdc::kVacatedHeader)) : cdc::Vacancy::kDropped;
}

// The copy under the marker's name can be that of an earlier table, which has left it to a successor that never began a snapshot.
void MirrorTransaction::route_vacated(const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  const auto is_concerned = [&](const TrackedTable& table) {
    if (table.connector != info.connector || table.origin != info.origin || table.is_foreign_to(parts_.job)) return false;
    if (!table.retired) return table.id == info.id || table.source == info.label();
    return table.source == info.label() && !table.identity.empty() && !table.columns.empty();
  };
  for (const auto& [key, listed] : tables_.current("")) {
    if (!is_concerned(listed) || (retrying_ && key != run_.key)) continue;
    if (TrackedTable& table = tables_.lock(key); is_concerned(table)) dispatch(key, table, nullptr, event);
  }
}

// Keeps the last name of a source table that has no row of its own, so that retire_if_renamed skips the lagging topic of an earlier name.
// A target has a fixed number of such rows, because an application may replace its table every hour.
void MirrorTransaction::remember_last_name(const TrackedTable& table) {
  const std::uint64_t slot = cdc::Fingerprint().add(table.id).value() % kLastNamesMax;
  tables_.lock(fmt::format("{} replaced {}", table.target.label(), slot)) = retired_like(table, table.target, table.source);
}

// The topics of a table's old and new name have no order. Retires the old name if the sink has begun with the new one.
bool MirrorTransaction::retire_if_renamed(TrackedTable& table, const TargetName& target, const Event& event) {
  const cdc::TableInfo& info = event.source.info;
  for (const auto& [key, later] : tables_.current(info.id)) {
    const bool is_same = later.id == info.id && later.origin == info.origin && later.connector == info.connector;
    if (!is_same || later.refused || later.is_foreign_to(parts_.job) || later.topic == event.topic) continue;
    if (later.source == info.label() || later.version <= info.version) continue;
    if (info.version == 0 && later.generation != header_or_empty(event.record, cdc::kGenerationHeader)) continue;
    table = retired_like(later, target, info.label());
    mirror_.skip_name(table);
    return true;
  }
  return false;
}

}  // namespace sluice::mirror
