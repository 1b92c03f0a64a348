// SPDX-License-Identifier: Apache-2.0
#include "snapshot/snapshots.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "snapshot/table_select.hpp"

namespace sluice::postgres {
namespace {

constexpr Duration kScanInterval{20};
constexpr Duration kFirstRetryDelay{100};
constexpr Duration kRetryDelayMax{10'000};
constexpr int kFailuresBeforeReport = 2;
constexpr Duration kWriterReportDelay{5'000};

}  // namespace

bool Snapshots::step(std::uint64_t stored_revision) {
  std::size_t chunks = 0;
  for (auto next = running_.begin(); next != running_.end();) {
    const auto& [oid, snapshot] = *next++;
    chunks += snapshot->chunks();
    if (snapshot->overflowed()) exclusive_.insert(oid);
    if (snapshot->overflowed() || !snapshot->is_current()) interrupt(oid);
  }
  start_due(stored_revision);
  for (std::size_t left = running_.size(); left > 0 && !running_.empty(); --left) {
    const auto turn = running_.upper_bound(last_served_);
    const Oid oid = last_served_ = (turn == running_.end() ? running_.begin() : turn)->first;
    try {
      const TableSnapshot::Progress progress = running_.at(oid)->step(std::cmp_less_equal(chunks, config_.jobs));
      if (progress == TableSnapshot::Progress::kWaiting) continue;
      if (progress == TableSnapshot::Progress::kFinished) running_.erase(oid);
      // A table without a key starts again after each failure, so sending rows is no progress.
      if (progress == TableSnapshot::Progress::kFinished || !state_.table(oid)->shape->key.empty()) failures_.erase(oid);
      return true;
    } catch (const OutcomeError& error) {
      events_.end_rows();  // the next table must not extend this one's block
      context_.throw_if_cancelled();
      Failure& failure = failures_[oid];
      if (failure.count > 0)
        context_.log(LogLevel::kWarn, fmt::format("cannot read table {}: {}", state_.table(oid)->name.label(), error.what()));
      failure.outcome = error.outcome();
      failure.retry_at_ns = deadline_after(context_, std::min(kRetryDelayMax, kFirstRetryDelay * (1 << std::min(failure.count++, 10))));
      wants_check_ = true;
      interrupt(oid);
    }
  }
  return false;
}

void Snapshots::interrupt(Oid table) {
  running_.erase(table);
  const auto known = state_.table(table);
  if (known && known->step == TableState::Step::kReading && known->shape->key.empty()) {
    tracker_.restart_keyless(table);
  }
}

void Snapshots::start_due(std::uint64_t stored_revision) {
  if (is_idle()) return;
  const std::uint64_t now = context_.monotonic_ns();
  if (scanned_revision_ == stored_revision && now < next_scan_ns_) return;
  scanned_revision_ = stored_revision;
  next_scan_ns_ = deadline_after(context_, kScanInterval);
  bool any_work = false;
  bool any_held = false;
  for (const auto& [oid, table] : state_.capture->tables) {
    if (!table->has_work()) continue;
    auto definition = tracker_.definition(oid);
    const bool is_held = definition && (definition->blocked || definition->unreadable);
    any_held = any_held || is_held;
    if (is_held) continue;
    any_work = true;
    const auto failure = failures_.find(oid);
    // Consumers empty the table when its snapshot begins, so a restart must know that one is due.
    const bool due = definition && tracker_.required_revision(oid) <= stored_revision &&
                     (failure == failures_.end() || now >= failure->second.retry_at_ns);
    // A few rows need not wait for whole tables.
    const bool has_turn = std::cmp_less(running_.size(), config_.jobs) || table->step == TableState::Step::kStreaming;
    if (!due || !has_turn || running_.contains(oid)) continue;
    if (table->step == TableState::Step::kWaiting && !writers_have_ended(*definition, stored_revision)) continue;
    if (!readers_) readers_.emplace(config_, context_, sql_.same_server());
    // A reader of whole transactions must not see the other tables advance without this one.
    const bool exclusive = exclusive_.contains(oid) || (config_.whole_transactions && table->reload);
    TableLayout layout = layout_of(*definition, sql_);
    events_.prepare(layout);
    running_[oid] = std::make_unique<TableSnapshot>(TableSnapshot::Parts{.config = config_,
                                                                         .context = context_,
                                                                         .state = state_,
                                                                         .tracker = tracker_,
                                                                         .events = events_,
                                                                         .readers = *readers_,
                                                                         .throttle = throttle_,
                                                                         .last_row = std::bind_front(&Snapshots::last_row_of, this, oid)},
                                                    std::move(definition), std::move(layout), exclusive);
  }
  if (any_work || !running_.empty()) return;
  readers_.reset();
  fences_.clear();
  unwritten_.clear();
  if (!any_held) idle_revision_ = state_.capture->revision;
}

// An empty table has no row that could carry the mark, so it must not count as unfinished.
cdc::LastRow Snapshots::last_row_of(Oid table) {
  if (!config_.is_debezium()) return cdc::LastRow::kNo;
  for (const auto& [oid, other] : state_.capture->tables) {
    if (oid == table || (other->step != TableState::Step::kWaiting && other->step != TableState::Step::kReading)) continue;
    const auto definition = tracker_.definition(oid);
    if (definition && (definition->blocked || definition->unreadable)) continue;
    if (!definition || other->rows > 0 || may_have_rows(*definition)) return cdc::LastRow::kOfTable;
  }
  return cdc::LastRow::kOfAllTables;
}

bool Snapshots::may_have_rows(const TableDefinition& table) {
  try {
    return !sql_.query(fmt::format("SET LOCAL lock_timeout = '200ms'; SELECT FROM {} LIMIT 1", TableSelect(table).from())).empty();
  } catch (const OutcomeError&) {
    return true;  // the chunk's other rows are queued already, so its read must not fail
  }
}

bool Snapshots::is_busy() const {
  return std::ranges::any_of(running_, [](const auto& entry) { return !entry.second->is_current() || !entry.second->is_throttled(); });
}

void Snapshots::find_unwritten(std::uint64_t stored_revision) {
  const WrittenTables written(sql_);
  for (const auto& [oid, table] : state_.capture->tables) {
    const auto definition = table->step == TableState::Step::kWaiting ? tracker_.definition(oid) : nullptr;
    const std::uint64_t revision = tracker_.required_revision(oid);
    if (definition && !definition->blocked && revision <= stored_revision && !written.may_include(*definition)) unwritten_[oid] = revision;
  }
}

bool Snapshots::writers_have_ended(const TableDefinition& table, std::uint64_t stored_revision) {
  const Oid oid = table.name.oid;
  if (!unwritten_.contains(oid) && !fences_.contains(oid)) find_unwritten(stored_revision);
  if (const auto found = unwritten_.extract(oid); found && found.mapped() == tracker_.required_revision(oid)) {
    fences_.erase(oid);
    return true;
  }
  Fence& fence = fences_[oid];
  if (!fence.writers || fence.revision != tracker_.required_revision(oid)) {
    fence = {.revision = tracker_.required_revision(oid),
             .report_at_ns = deadline_after(context_, kWriterReportDelay),
             .writers = std::make_unique<OpenWriters>(sql_, table)};
  }
  if (!fence.writers->have_ended()) return false;
  fences_.erase(oid);
  return true;
}

std::string Snapshots::blocker(Oid table) const {
  const auto fence = fences_.find(table);
  return fence == fences_.end() || context_.monotonic_ns() < fence->second.report_at_ns ? "" : fence->second.writers->description();
}

bool Snapshots::has_work() const {
  const auto is_held = [this](Oid oid) {
    const auto table = tracker_.latest().tables.find(oid);
    return failure(oid) != nullptr || (table != tracker_.latest().tables.end() && (table->second->blocked || table->second->unreadable));
  };
  return active() ||
         std::ranges::any_of(state_.capture->tables, [&](const auto& table) { return table.second->has_work() && !is_held(table.first); });
}

bool Snapshots::reads_keyless_table() const {
  return std::ranges::any_of(running_, [this](const auto& entry) {
    const auto table = state_.table(entry.first);
    return table && table->step == TableState::Step::kReading && table->shape->key.empty();
  });
}

bool Snapshots::intercept(Oid table, const pgoutput::Change* change, const Stamp& stamp, const TableLayout& layout) {
  if (change != nullptr && has_unchanged_value(change->after)) queue_incomplete_row(table, *change, layout);
  const auto running = running_.find(table);
  if (running == running_.end()) return false;
  if (running->second->is_current()) return running->second->intercept(change, stamp);
  interrupt(table);
  return false;
}

// An unchanged TOAST value is lost if the row is new to consumers: it has entered the row filter, or has left a key that they may lack.
void Snapshots::queue_incomplete_row(Oid table, const pgoutput::Change& change, const TableLayout& layout) {
  const auto known = state_.table(table);
  if (!known || !layout.column_ids) return;
  const bool moved = change.old != pgoutput::Change::Old::kNone && layout.format.key(change.before) != layout.format.key(change.after);
  if (change.kind != pgoutput::Change::Kind::kInsert && !(moved && known->has_work())) return;
  const auto definition = tracker_.latest().tables.find(table);
  if (known->shape->key.empty() || definition == tracker_.latest().tables.end() || definition->second->shape.key != known->shape->key) {
    return tracker_.reread(table, "a change lacked a TOAST value");
  }
  std::vector<std::size_t> positions;
  for (const std::int64_t number : definition->second->key_order) {
    positions.push_back(static_cast<std::size_t>(std::ranges::find(*layout.column_ids, number) - layout.column_ids->begin()));
  }
  tracker_.reread_rows(table, {key_of(change.after, positions)});
}

bool Snapshots::pauses_stream() const {
  return std::ranges::any_of(running_, [](const auto& entry) { return entry.second->is_current() && entry.second->pauses_stream(); });
}

std::uint64_t Snapshots::awaited_lsn() const {
  std::uint64_t lsn = 0;
  for (const auto& [oid, snapshot] : running_) lsn = std::max(lsn, snapshot->awaited_lsn());
  return lsn;
}

const Outcome* Snapshots::failure(Oid table) const {
  const auto found = failures_.find(table);
  return found == failures_.end() || found->second.count < kFailuresBeforeReport ? nullptr : &found->second.outcome;
}

}  // namespace sluice::postgres
