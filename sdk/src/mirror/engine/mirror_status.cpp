// SPDX-License-Identifier: Apache-2.0
#include "mirror_status.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <sluice/change/table_info.hpp>

namespace sluice::mirror {
namespace {

constexpr std::uint64_t kIdleTableNs = 2'000'000'000;
constexpr std::uint64_t kSnapshotPauseNs = 300'000'000;  // a snapshot without an end marker counts as ended after it
constexpr std::uint64_t kTargetCheckIntervalNs = 10'000'000'000;
constexpr std::size_t kTargetsPerCheck = 10;

}  // namespace

Condition MirrorStatus::condition_of(const std::string& key, const Shown& shown, const std::string& incomplete) const {
  const TrackedTable& table = shown.table;
  const std::string command = cdc::snapshot_command(table.connector, table.source);
  Condition condition{.subject = key, .severity = Severity::kError};
  if (!table.held.empty() && table.queued_bytes < 0) {
    condition.code = "mirror.incomplete";
    condition.text = fmt::format("table {} was held for too long, and its changes were discarded: {}", table.source, table.held);
    condition.hint = fmt::format("{} Then run {}.", table.hint.empty() ? "Fix that error." : table.hint, command);
  } else if (!table.held.empty()) {
    condition.code = "mirror.held";
    condition.text = fmt::format("table {} is held: {}", table.source, table.held);
    condition.hint = fmt::format(
        "{} Its changes wait and are retried. To discard them and copy the table again, run {}.",
        table.hint.empty() ? fmt::format("Change table {} so that it accepts them.", table.target.label()) : table.hint, command);
  } else if (table.has_foreign_rows && !options_.keep_existing_rows) {
    condition.code = "mirror.incomplete";
    condition.text = fmt::format("table {} needs a snapshot: {}", table.source, table.incomplete);
    condition.hint = fmt::format("Run {}.", command);
  } else if (table.has_foreign_rows) {
    condition.code = "mirror.same_target";
    condition.text = fmt::format("table {} is not mirrored: {}", table.source, table.incomplete);
    condition.hint = fmt::format(
        "Check that the source and the target are not swapped. To replace those rows, set the sink's `keep_existing_rows = false`, or pass "
        "--replace to `sluice copy`. To keep them, rename that table at the target, and run {}.",
        command);
  } else if (table.refused) {
    condition.code = "mirror.same_target";
    condition.text = fmt::format("table {} is not mirrored: {}", table.source, table.incomplete);
    condition.hint = fmt::format(
        "Exclude one of the tables at the source, or write it to another schema or database. To merge them, set `apply_truncates = false` "
        "on every sink that writes the table. If the other table is gone, {}. Then run {}.",
        release_hint_, command);
  } else if (table.reloading) {
    condition.code = "mirror.reloading";
    condition.severity = Severity::kInfo;
    condition.text = fmt::format("table {} is being copied again, and keeps its old rows until the snapshot ends", table.source);
  } else if (table.frozen) {
    condition.code = "mirror.stale";
    condition.severity = Severity::kWarning;
    condition.text = fmt::format("table {} takes no changes until the source has read it again", table.source);
    condition.hint = fmt::format("`sluice why {}` shows what the source waits for.", table.connector);
  } else if (!incomplete.empty()) {
    condition.code = "mirror.incomplete";
    condition.text = fmt::format("table {} needs a snapshot: {}", table.source, incomplete);
    condition.hint = fmt::format("Run {}.", command);
  }
  return condition;
}

void MirrorStatus::show(const std::string& key, const TrackedTable& table, const TableActivity& activity) {
  const bool visible = !table.id.empty() && !table.retired;
  Shown& shown = shown_[key];
  if (!shown.status.name.empty() && (!visible || shown.status.name != table.source)) {
    // Another row may have taken the name over.
    const auto named = [&](const auto& other) { return other.first != key && other.second.status.name == shown.status.name; };
    if (std::ranges::none_of(shown_, named)) context_.remove_table(shown.status.name);
  }
  if (shown.table.uncomputed != (visible ? table.uncomputed : "")) show_uncomputed(key, visible ? table : TrackedTable());
  if (!visible) {
    if (!shown.code.empty()) context_.clear_condition(shown.code, key);
    shown_.erase(key);
    return;
  }
  shown.absent = shown.absent && activity.event_time_us == 0 && shown.table.identity == table.identity;
  shown.table = table;
  shown.table.columns = {};
  shown.held = !table.held.empty() && table.queued_bytes >= 0;
  shown.fills = activity.fills;
  shown.at_ns = context_.monotonic_ns();
  publish(key, shown, activity.event_time_us > 0 ? std::max<std::int64_t>(0, (context_.wall_us() - activity.event_time_us) / 1000) : 0);
}

void MirrorStatus::show_uncomputed(const std::string& key, const TrackedTable& table) const {
  if (table.uncomputed.empty()) return context_.clear_condition("mirror.generated", key);
  context_.set_condition({.code = "mirror.generated",
                          .subject = key,
                          .text = fmt::format("the copy of table {} lacks generated columns, which the source does not publish: {}",
                                              table.source, table.uncomputed),
                          .hint = "Add them to the target table as generated columns, or to the source's `exclude_columns`. The warning "
                                  "then ends at the table's next change."});
}

void MirrorStatus::publish(const std::string& key, Shown& shown, std::int64_t lag_ms) {
  const TrackedTable& table = shown.table;
  const std::optional<Condition> own = options_.own_condition ? options_.own_condition(table) : std::nullopt;
  std::string incomplete = options_.own_condition ? "" : table.incomplete;
  if (incomplete.empty() && shown.absent && !own) incomplete = "the target table was dropped";
  Condition condition = condition_of(key, shown, incomplete);
  if (!shown.code.empty() && shown.code != condition.code) context_.clear_condition(shown.code, key);
  shown.code = condition.code;
  if (!condition.code.empty()) {
    context_.set_condition(condition);
  } else if (own) {
    condition = *own;
  }
  if (condition.severity == Severity::kError && !condition.code.empty() && condition.text != shown.status.text) {
    context_.log(LogLevel::kWarn, condition.text);
  }
  const bool needs_new_table = options_.own_condition && options_.reloads_lost_values && table.held == table.incomplete;
  shown.status = {
      .name = table.source,
      .state = table.loading || shown.fills ? "snapshot" : "streaming",
      .lag_ms = lag_ms,
      .text = condition.text,
      .hint = condition.hint,
      .needs_snapshot = options_.apply_truncates && (table.held.empty() ? condition.code == "mirror.incomplete" : needs_new_table)};
  if (!condition.code.empty()) {
    shown.status.state = condition.severity == Severity::kError ? "held" : table.reloading ? "snapshot" : "waiting";
    if (shown.held || table.frozen) shown.status.lag_ms = -1;
  } else if (table.key_deferred) {
    // This is no condition, because the sink cannot tell an abandoned snapshot from a slow one.
    shown.status.text = "the copy is partial, and has no primary key until its snapshot ends";
    shown.status.hint = fmt::format("`sluice why {}` shows whether the source is still reading it.", table.connector);
  }
  context_.set_table(shown.status);
}

void MirrorStatus::publish_all() {
  for (auto& [key, shown] : shown_) publish(key, shown, std::max<std::int64_t>(shown.status.lag_ms, 0));
}

void MirrorStatus::show_idle() {
  for (auto& [key, shown] : shown_) {
    if ((shown.status.lag_ms <= 0 && !shown.fills) ||
        context_.monotonic_ns() < shown.at_ns + (shown.fills ? kSnapshotPauseNs : kIdleTableNs))
      continue;
    shown.fills = false;
    publish(key, shown, 0);
  }
}

std::vector<std::string> MirrorStatus::take_targets_to_check() {
  std::vector<std::string> keys;
  auto entry = shown_.upper_bound(last_checked_);
  for (; entry != shown_.end() && keys.size() < kTargetsPerCheck; ++entry) {
    const TrackedTable& table = entry->second.table;
    if (!table.identity.empty() && table.held.empty() && !table.refused) keys.push_back(entry->first);
  }
  last_checked_ = entry == shown_.end() ? "" : keys.back();
  if (entry == shown_.end()) postpone_target_checks();
  return keys;
}

void MirrorStatus::postpone_target_checks() {
  next_check_ns_ = context_.monotonic_ns() + kTargetCheckIntervalNs;
}

void MirrorStatus::set_absent(const std::string& key, bool absent) {
  const auto found = shown_.find(key);
  if (found == shown_.end() || std::exchange(found->second.absent, absent) == absent) return;
  publish(key, found->second, 0);
}

std::vector<std::string> MirrorStatus::held_keys() const {
  std::vector<std::string> keys;
  for (const auto& [key, shown] : shown_) {
    if (shown.held) keys.push_back(key);
  }
  return keys;
}

std::vector<std::string> MirrorStatus::keys_of(const std::string& topic) const {
  std::vector<std::string> keys;
  for (const auto& [key, shown] : shown_) {
    if (shown.table.topic == topic) keys.push_back(key);
  }
  return keys;
}

std::string MirrorStatus::topic_of(const std::string& key) const {
  const auto found = shown_.find(key);
  return found == shown_.end() ? "" : found->second.table.topic;
}

}  // namespace sluice::mirror
