// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/lost_changes.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "runtime/changes/event_reader.hpp"
#include "runtime/changes/records.hpp"
#include "runtime/changes/settings.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/health/host_state.hpp"

namespace sluice::pipeline {
namespace {

constexpr const char* kLostChangeCode = "pipeline.change_not_transformed";

}  // namespace

LostChanges::LostChanges(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config,
                         std::shared_ptr<ConditionStore> conditions)
    : store_(store),
      clock_(clock),
      conditions_(std::move(conditions)),
      connector_(config.key),
      acknowledged_us_(config.failure.gaps_acknowledged_before.value()),
      has_transforms_(!config.transforms_json.empty()),
      routes_outbox_(changes::routes_outbox(config.transforms_json)),
      finder_(config) {}

void LostChanges::observe(const RecordView& record, bool lost, std::vector<Observation>& out) {
  const auto table = changes::table_mention(record);
  if (!table && lost && record.payload) out.push_back({.table_header = {}, .lost = true, .foreign = record});
  if (!table) return;
  const bool removes =
      lost && table->is_debezium && changes::read_event(as_text(record.payload.value_or(Bytes()))).value_or(changes::Event()).removes_rows;
  if (!out.empty() && !table->is_gone && !removes && out.back().lost == lost && out.back().table_header == table->header) return;
  out.push_back({table->header, lost, table->is_gone, removes});
}

void LostChanges::raise(const Loss& loss, std::int64_t found_us) {
  // The setting never covers a later loss, whatever the clock says.
  const std::int64_t now_us = std::max(clock_.wall().value(), loss.is_lasting ? acknowledged_us_ : 0);
  const LastingEntry entry{
      .code = kLostChangeCode,
      .subject = loss.name(),
      .text = loss.table.empty()
                  ? "a transform failed on a record whose table is unknown, so the destination may lack a change"
                  : fmt::format("a transform failed on a change of table {}, so the destination lacks that change", loss.table),
      .hint = loss.hint(connector_, has_transforms_),
      .detail = loss.encode(),
      .found_us = found_us};
  conditions_->raise(entry, now_us);
}

void LostChanges::raise_lasting(const std::string& source, const std::string& table) {
  raise({.table = table, .source = source, .is_lasting = true, .is_outbox = routes_outbox_});
}

void LostChanges::apply(const Observation& seen) {
  const auto info = changes::decode_table(seen.table_header);
  if (!info) return;
  Loss loss{info->table, info->source, info->origin, info->version, seen.removes_rows};
  if (seen.lost && routes_outbox_) return raise_lasting(loss.source, loss.table);
  const LastingSet::Key key(kLostChangeCode, loss.name());
  const auto entry = conditions_->find(key);
  const Loss known = entry ? Loss::decode(entry->detail) : Loss();
  const bool is_newer = !entry || loss.origin != known.origin || loss.version > known.version;
  const bool keeps_rows = known.needs_truncate && !info->has_markers;
  loss.needs_truncate = loss.needs_truncate || keeps_rows;
  if (seen.lost && (is_newer || known.is_lasting || (seen.removes_rows && !known.needs_truncate))) {
    raise(loss);
  } else if (!seen.lost && entry && ((is_newer && !keeps_rows) || seen.table_is_gone)) {
    conditions_->resolve(key);
  }
}

Result<void> LostChanges::note(const std::vector<Observation>& observations) {
  if (observations.empty()) return {};
  std::vector<RecordView> foreign;
  for (const Observation& seen : observations) {
    if (seen.foreign) foreign.push_back(*seen.foreign);
  }
  SLUICE_TRY(const auto foreign_tables, finder_.tables_of(foreign));
  for (const std::string& table : foreign_tables) raise_lasting("", table);
  bool has_losses = conditions_->has(kLostChangeCode);
  for (const Observation& seen : observations) {
    if (seen.foreign || (!seen.lost && !has_losses)) continue;
    has_losses = true;
    apply(seen);
  }
  return conditions_->sync();
}

Result<void> LostChanges::migrate() {
  const HostState released(store_, connector_, "sluice__lost_changes");
  SLUICE_TRY(const std::string text, released.read());
  const auto losses = Loss::decode_released(text);
  if (losses.empty()) return {};
  for (const auto& [loss, since_us] : losses) {
    raise(loss, since_us);
    // An older worker may have added the loss before an acknowledgement that did not show it.
    if (!conditions_->find({kLostChangeCode, loss.name()})) raise(loss);
  }
  // A sink must start even if the disk is full. The next start repeats the migration.
  if (!conditions_->sync()) return {};
  std::ignore =
      released.update([&](std::string_view stored) -> Result<std::string> { return std::string(stored == text ? "[]" : stored); });
  return {};
}

Result<void> LostChanges::start() {
  missed_start_ = !conditions_->is_loaded();
  if (missed_start_) return {};
  if (const auto migrated = migrate(); !migrated && !is_out_of_use(migrated.error())) return migrated;
  for (const LastingEntry& entry : conditions_->entries()) {
    if (entry.code != kLostChangeCode) continue;
    Loss loss = Loss::decode(entry.detail);
    if (loss.is_lasting && entry.found_us < acknowledged_us_) conditions_->resolve({entry.code, entry.subject});
    if (!has_transforms_ && !std::exchange(loss.is_lasting, true)) raise(loss);
  }
  return {};
}

void LostChanges::start_if_missed() {
  if (missed_start_ && conditions_->is_loaded()) std::ignore = start();
}

void LostChanges::omit_dropped_tables(std::vector<plugin::Condition>& conditions,
                                      const std::function<std::vector<plugin::TableStatus>(const std::string&)>& tables_of) {
  // A list may quote a name that has other characters.
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '.';
  };
  std::map<std::string, std::vector<plugin::TableStatus>> lists;
  std::erase_if(conditions, [&](const plugin::Condition& condition) {
    const std::size_t space = condition.subject.find(' ');
    if (condition.code != kLostChangeCode || space == std::string::npos) return false;
    const std::string table = condition.subject.substr(space + 1);
    const auto [list, is_new] = lists.try_emplace(condition.subject.substr(0, space));
    if (is_new) list->second = tables_of(list->first);
    return !list->second.empty() && std::ranges::all_of(table, is_plain) &&
           std::ranges::count(list->second, table, &plugin::TableStatus::name) == 0;
  });
}

}  // namespace sluice::pipeline
