// SPDX-License-Identifier: Apache-2.0
#include "table_tracker.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "connectors/lib/cdc/snapshot_reason.hpp"
#include "vacated_names.hpp"

namespace sluice::postgres {
namespace {

using Step = TableState::Step;

constexpr std::size_t kQueuedKeyBytesMax = 128U << 10U;  // of all tables, since the state has a size limit
constexpr std::size_t kQueuedValueOverheadBytes = 6;
constexpr Duration kVisibilityWait{1'000};

bool has_key(const StreamedRelation& relation, const Numbers& ids, const Shape& shape) {
  Numbers key;
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (relation.columns[i].key) key.push_back(ids[i]);
  }
  return relation.full_identity || key == shape.key;
}

bool describes(const StreamedRelation& relation, const TableState& table) {
  const Shape& shape = *table.shape;
  return relation.name == table.name && relation.columns.size() == shape.columns.size() &&
         signature_of(relation.columns) == shape.signature && has_key(relation, shape.columns, shape);
}

bool consumers_have_rows(const TableState& table) {
  return table.version != 0 || table.step == Step::kStreaming || table.reload || table.sent_early;
}

bool has_successor(const TableName& name, const Observation& observation) {
  return std::ranges::any_of(observation.tables, [&](const auto& entry) {
    return entry.first != name.oid && entry.second->name.schema == name.schema && entry.second->name.name == name.name;
  });
}

// Whether every row of a table that stayed published has had an event, although a migration since `known` may have changed its values.
bool has_sent_every_row(const TableState& known, const TableDefinition& table) {
  const Shape& before = *known.shape;
  if ((known.has_work() && !known.repeats) || known.trouble || table.blocked) return false;
  // The snapshot of a table without a key replaces the inserts that arrive meanwhile.
  if (before.key.empty() || table.shape.key.empty()) return false;
  const auto brings_rows = [&](const TableDefinition::Member& m) { return m.oid > before.newest_member && !m.new_is_harmless; };
  if (std::ranges::any_of(table.members, brings_rows)) return false;
  // A partition that was attached or rewritten may hold rows that were never sent.
  if (table.partitioned) return table.fingerprint_of_members(before.newest_member) == before.members;
  // A new file may come from SET UNLOGGED, even if a change of the columns would explain it too.
  return table.shape.filenode == before.filenode || table.stays_logged;
}

}  // namespace

void TableTracker::mark_repeat(const TableState& known, const TableDefinition& table) {
  const Oid oid = known.name.oid;
  const bool stayed_published = table.shape.basis == known.shape->basis || facts_[oid].stayed_published;
  if (state_.table(oid)->step == Step::kWaiting && stayed_published && has_sent_every_row(known, table))
    state_.update(oid, [](TableState& t) { t.repeats = true; });
}

void TableTracker::start(Observation first, bool reloads) {
  reloads_ = reloads;
  is_first_observation_ = state_.capture->epoch == 1;
  inherited_ = state_.latest->unseen;
  announces_fork_ = state_.capture->fork != 0;
  receive(std::move(first));
  waiting_ = latest_;
  reloads_ = is_first_observation_ = false;
  const auto tables = state_.capture->tables;
  for (const auto& [oid, table] : tables) {
    facts_[oid].required_revision = state_.capture->revision;
    if (table->shape && table->shape->filenode == 0 && table->step == Step::kWaiting) stale_roots_.insert(oid);
    if (!table->shape) {
      state_.edit().tables.erase(oid);
    } else if (table->step == Step::kReading && table->shape->key.empty()) {
      restart_keyless(oid);
    } else if (config_.debezium.drop_in && config_.snapshot && table->topic != table->name.topic(config_)) {
      reread(oid, "its topic changed", /*requested=*/true);  // Debezium starts over under a new prefix
    }
  }
}

bool TableTracker::take_stream_restart() {
  return std::erase_if(stale_roots_, [this](Oid root) { return !state_.table(root) || definition(root); }) > 0;
}

void TableTracker::check() {
  wants_check_ = waiting_ != nullptr;
  receive(catalog_.publish(state_));
  if (!waiting_) waiting_ = latest_;
}

void TableTracker::receive(Observation observation) {
  single_lookups_ = 0;
  const auto previous = std::exchange(latest_, std::make_shared<const Observation>(std::move(observation)));
  // The stream may still have changes of an excluded table that was dropped.
  Exclusions excluded = latest_->excluded;
  for (const auto& [oid, exclusion] : state_.capture->excluded) {
    if (!latest_->existing.contains(oid)) excluded[oid] = exclusion;
  }
  state_.set_excluded(std::move(excluded));
  for (const auto& [oid, table] : latest_->tables) {
    const auto known = state_.table(oid);
    if (known && known->shape) continue;
    add_table(table, *latest_, previous.get());
  }
  const Oid next_oid = (latest_->existing.empty() ? 0 : *latest_->existing.rbegin()) + 1;
  if (next_oid != state_.capture->next_oid) state_.edit().next_oid = next_oid;
}

void TableTracker::observe_again() {
  receive(catalog_.observe(state_));
  waiting_ = latest_;
}

void TableTracker::add_table(const std::shared_ptr<const TableDefinition>& table, const Observation& from, const Observation* previous) {
  const Oid oid = table->name.oid;
  const auto legacy = state_.table(oid);
  const bool complete = legacy && legacy->legacy_version == table->legacy_version && legacy->topic == table->name.topic(config_);
  // A table that takes another's name replaces that one's rows at the consumers.
  const auto same_name = [&](const auto& entry) {
    return entry.second->name.name == table->name.name && entry.second->name.schema == table->name.schema;
  };
  const bool reload = reloads_ || legacy || std::ranges::any_of(state_.capture->tables, same_name);
  state_.put({.name = table->name, .legacy_lsn = complete ? legacy->legacy_lsn : 0});
  adopt(table, from);
  if (complete && config_.whole_transactions) reread(oid, "`whole_transactions` changed");
  const Oid next_oid = state_.capture->next_oid;
  const bool was_created = previous != nullptr ? !previous->existing.contains(oid) : next_oid != 0 && oid >= next_oid;
  const bool is_filtered = config_.debezium.publication_mode == cdc::PublicationMode::kFiltered;
  const bool streams_every_row = previous != nullptr && was_created && !is_filtered && previous->publishes_all && from.publishes_all &&
                                 table->published && !table->partitioned;
  // The stream lacks the rows that were written before the source published the table.
  const bool is_published_late = was_created && is_filtered && !from.publishes_all;
  if (complete || (!config_.snapshot && !is_published_late) || (streams_every_row && !reload)) return;
  if (config_.debezium.drop_in && !is_first_observation_ && !is_published_late) return omit_snapshot(oid, "it is new to the connector");
  state_.update(oid, [&](TableState& t) {
    t.step = Step::kWaiting;
    t.reload = reload;
    t.drops = true;
  });
  facts_[oid].required_revision = state_.capture->revision;
}

void TableTracker::omit_snapshot(Oid table, std::string_view reason) {
  const auto known = state_.table(table);
  if (known->omitted >= TableState::Omitted::kPartition) return;
  context_.log(LogLevel::kInfo, fmt::format("table {} gets no snapshot, as in Debezium, although {}", known->name.label(), reason));
  state_.update(table, [](TableState& t) { t.omitted = TableState::Omitted::kSnapshot; });
}

void TableTracker::adopt(const std::shared_ptr<const TableDefinition>& table, const Observation& from) {
  const Oid oid = table->name.oid;
  Facts& facts = facts_[oid];
  const auto known = state_.table(oid);
  const bool same = known->shape && *known->shape == table->shape && known->name == table->name;
  if (table->partitioned && (!known->shape || known->shape->basis != table->shape.basis)) stale_roots_.insert(oid);
  if (!same || !facts.definition) facts.valid_from = from.visibility.horizon();
  if (known->shape && known->name != table->name && consumers_have_rows(*known)) events_.note_dropped(known->name);
  bulk_.forget(oid);
  facts.stayed_published = facts.definition && facts.definition->publishing == table->publishing;
  facts.definition = table;
  facts.observed_xmin = from.visibility.xmin();
  if (same && known->entry == table->entry && known->legacy_version == table->legacy_version && known->partitions.empty() &&
      known->labels.empty() && known->filled.empty() && known->removed.empty() && known->unmet_exclusions == table->unmet_exclusions)
    return;
  state_.update(oid, [&](TableState& t) {
    t.swapped = t.swapped || (t.name != table->name && has_successor(t.name, *latest_));
    if (t.name != table->name && t.inherits_copy() && !t.vacated) t.vacated = TableName{.schema = t.name.schema, .name = t.name.name};
    t.name = table->name;
    t.topic = table->name.topic(config_);
    t.entry = table->entry;
    t.shape = std::make_shared<Shape>(table->shape);
    t.legacy_version = table->legacy_version;
    t.unmet_exclusions = table->unmet_exclusions;
    t.partitions.clear();
    t.labels.clear();
    t.filled.clear();
    t.removed.clear();
  });
}

void TableTracker::advance() {
  if (!waiting_ || state_.position.lsn < waiting_->visibility.horizon()) return;
  const auto observation = std::exchange(waiting_, nullptr);
  if (observation->visibility.sees_all(inherited_)) {
    inherited_.clear();
    apply(*observation);
  } else {
    wants_check_ = true;
  }
}

void TableTracker::apply(const Observation& observation) {
  bool is_complete = true;
  const auto tables = state_.capture->tables;
  const auto latest = latest_;
  const VacatedNames vacated(*state_.capture, *latest);
  for (const auto& [oid, known] : tables) {
    release_former_name(oid, vacated);
    Facts& facts = facts_[oid];
    if (facts.last_relation && observation.visibility.sees(*facts.last_relation)) facts.last_relation.reset();
    // The stream, or a later observation, knows more about the table than this one.
    if (facts.valid_from > observation.visibility.horizon() || facts.last_relation) {
      wants_check_ = true;
      is_complete = false;
    } else if (const auto table = observation.tables.find(oid); table != observation.tables.end()) {
      compare(*known, table->second, observation);
      release_former_name(oid, vacated);
    } else if (!latest_->tables.contains(oid)) {
      release(*known, vacated.of_released(*known));
    }
  }
  Exclusions excluded = state_.capture->excluded;
  std::erase_if(excluded, [&](const auto& entry) { return &observation == latest_.get() && !observation.existing.contains(entry.first); });
  state_.set_excluded(std::move(excluded));
  announces_fork_ = false;
  if (is_complete) compared_lsn_ = observation.visibility.horizon();
}

void TableTracker::compare(const TableState& known, const std::shared_ptr<const TableDefinition>& table, const Observation& from) {
  const Oid oid = known.name.oid;
  const std::string reason = unlogged_change(known, *table);
  const bool altered =
      known.shape->signature != table->shape.signature || known.shape->columns != table->shape.columns || !known.filled.empty();
  const bool announces = altered || announces_fork_ || known.shape->generated != table->shape.generated;
  // A crash may follow any of these records, so only the state after the last one has the new definition.
  if (reason.empty() && config_.avoids_snapshots() && !table->blocked) bulk_.send_rest(known, *table);
  if (std::ranges::any_of(known.shape->partitions, [&](const Partition& partition) { return !table->has_member(partition.oid); })) {
    discard_chunks(oid);
    if (bulk_.server_misses_detaches()) stale_roots_.insert(oid);
  }
  adopt(table, from);
  if (!reason.empty()) {
    reread(oid, reason);
    mark_repeat(known, *table);
  } else if (altered && known.step != Step::kStreaming) {
    reread(oid, known.reason, /*requested=*/true);
    mark_repeat(known, *table);
  } else if (announces && known.step != Step::kWaiting && !table->blocked) {
    TableLayout layout = layout_of(*table, sql_);
    events_.marker(layout, cdc::Marker::Kind::kSchema, events_.next_stamp());
  }
}

std::string TableTracker::unlogged_change(const TableState& known, const TableDefinition& observed) {
  if (known.name != observed.name) return fmt::format("it was renamed from {}", known.name.label());
  const std::optional<TableDefinition> undone = bulk_.undo(known, observed);
  const TableDefinition& table = undone ? *undone : observed;
  if (!std::ranges::all_of(known.partitions, [&](std::int64_t oid) { return table.has_member(oid); })) return "it lost a partition";
  for (const std::string& label : known.labels) {
    const auto is_new = [&](const TableDefinition::Member& m) { return m.nested && m.oid > known.shape->newest_member; };
    const auto is_same = [&](const TableDefinition::Member& m) { return m.label_of != 0 && m.state == label; };
    if (label.empty() ? std::ranges::any_of(table.members, is_new) : std::ranges::none_of(table.members, is_same)) {
      return "a new enum label may have been renamed";
    }
  }
  const auto is_suspect = [&](const TableDefinition::Member& m) { return m.oid > known.shape->newest_member && !m.new_is_harmless; };
  if (table.unlogged_change(*known.shape, known.truncated_by).empty()) return "";
  // Partition managers create an empty table and attach it.
  TableDefinition checked = table;
  for (TableDefinition::Member& member : checked.members) {
    if (is_suspect(member) && std::ranges::count(known.partitions, member.oid) == 0) member.new_is_harmless = catalog_.is_empty(member.oid);
  }
  excuse_vacuums(facts_[known.name.oid], checked);
  return checked.unlogged_change(*known.shape, known.truncated_by);
}

// Restores the old filenodes where the rewrite has demonstrably kept the rows.
void TableTracker::excuse_vacuums(const Facts& facts, TableDefinition& table) {
  // A rewrite also hides the default of a new column.
  if (!facts.definition || facts.definition->shape.columns != table.shape.columns) return;
  const TableDefinition& before = *facts.definition;
  if (table.shape.filenode != before.shape.filenode && catalog_.has_row_before(table.name.sql(), table.name.oid, facts.observed_xmin)) {
    table.shape.filenode = before.shape.filenode;
  }
  for (TableDefinition::Member& member : table.members) {
    const auto old = std::ranges::lower_bound(before.members, member.oid, {}, &TableDefinition::Member::oid);
    if (old == before.members.end() || old->oid != member.oid || old->filenode == member.filenode) continue;
    if (catalog_.has_row_before(member.partition, member.oid, facts.observed_xmin)) member.filenode = old->filenode;
  }
}

void TableTracker::mark_gone(const TableName& name, cdc::Vacancy vacancy) {
  TableLayout layout{.name = name, .format = RowFormat({}, sql_), .column_ids = {}};
  events_.marker(layout, cdc::Marker::Kind::kGone, events_.next_stamp(), vacancy);
}

void TableTracker::release_former_name(Oid table, const VacatedNames& vacated) {
  const auto known = state_.table(table);
  if (!known->vacated) return;
  if (const cdc::Vacancy vacancy = vacated.of_former_name(*known); vacancy != cdc::Vacancy::kDropped) mark_gone(*known->vacated, vacancy);
  state_.update(table, [](TableState& t) { t.vacated.reset(); });
}

void TableTracker::release(const TableState& table, cdc::Vacancy vacancy) {
  context_.log(LogLevel::kInfo, fmt::format("table {} is no longer captured", table.name.label()));
  const bool frees_copy = table.inherits_copy() && vacancy != cdc::Vacancy::kDropped;
  if (table.version != 0 || table.step == Step::kStreaming || frees_copy) mark_gone(table.name, vacancy);
  if (consumers_have_rows(table)) events_.note_dropped(table.name);
  // No further snapshot can bring the missing rows, or tell the consumers about them.
  const bool is_unread = table.step != Step::kStreaming && table.shape && table.shape->key.empty();
  if (is_unread || table.unsent != TableState::Unsent::kNothing) events_.warn_of_skipped_rows(table.name);
  facts_.erase(table.name.oid);
  bulk_.forget(table.name.oid);
  state_.edit().tables.erase(table.name.oid);
}

const Observation& TableTracker::observe_after(Transaction transaction) {
  const std::uint64_t deadline = deadline_after(context_, kVisibilityWait);
  for (int attempt = 0; !latest_->visibility.sees(transaction) && context_.monotonic_ns() < deadline; ++attempt) {
    if (attempt > 0) context_.wait_until_ns(deadline_after(context_, Duration(10)));
    receive(catalog_.observe(state_));
  }
  return *latest_;
}

// `shape` receives the key and the exclusions that apply to the returned attnums.
std::optional<Numbers> TableTracker::identify_columns(const StreamedRelation& relation, Transaction transaction, Shape& shape) {
  const Oid oid = relation.name.oid;
  auto known = state_.table(oid);
  shape = *known->shape;
  if (describes(relation, *known)) return shape.columns;
  const Observation& observation = observe_after(transaction);
  wants_check_ = true;
  const auto found = observation.tables.find(oid);
  std::string reason = "its columns changed in a way that cannot be traced";
  if (found != observation.tables.end()) {
    const TableDefinition& table = *found->second;
    shape.excluded.insert(table.shape.excluded.begin(), table.shape.excluded.end());
    const std::string unlogged = unlogged_change(*known, table);
    auto ids = unlogged.empty() ? table.columns_between(*known->shape, relation.columns.size()) : std::nullopt;
    if (ids && relation.name == known->name && (table.partial_identity || has_key(relation, *ids, shape))) {
      const bool altered = signature_of(relation.columns) != known->shape->signature;
      if (!altered || known->step == Step::kStreaming) {
        // A read of single rows must wait for the new definition.
        if (altered) facts_[oid].definition = nullptr;
        return ids;
      }
      // A snapshot has one set of columns.
      adopt(found->second, observation);
      reread(oid, known->reason, /*requested=*/true);
      mark_repeat(*known, table);
      return ids;
    }
    if (!unlogged.empty()) reason = unlogged;
    if (relation.name != table.name && unlogged.empty()) reason = fmt::format("it was written under the name {}", relation.name.label());
    adopt(found->second, observation);
  }
  reread(oid, reason);
  // Only the snapshot can replace an event whose columns are unknown.
  if (found != observation.tables.end() && describes(relation, *state_.table(oid))) mark_repeat(*known, *found->second);
  known = state_.table(oid);
  if (!describes(relation, *known)) return std::nullopt;
  shape = *known->shape;
  return shape.columns;
}

// A table that has been dropped since cannot be read any more, but its changes are still sent.
bool TableTracker::is_captured(const TableName& name, Transaction transaction) {
  const bool dropped = !state_.table(name.oid) && !observe_after(transaction).existing.contains(name.oid);
  const auto known = state_.table(name.oid);
  if (known && (known->version != 0 || known->step == Step::kStreaming)) return true;
  if ((!known && !dropped) || state_.capture->excluded.contains(name.oid)) return false;
  const std::string* const entry = catalog_.selection().excluding(name);
  if (entry == nullptr) return known || catalog_.selection().selects_name(name);
  // Only the stream shows that it had an excluded name.
  Exclusions excluded = state_.capture->excluded;
  excluded[name.oid] = {.entry = *entry};
  state_.set_excluded(std::move(excluded));
  if (known) {
    facts_[name.oid].definition = nullptr;
    observe_again();
  }
  return false;
}

// Only the stream shows that these columns had an excluded name.
void TableTracker::keep_excluded(Oid table, const std::map<std::int64_t, std::string>& columns) {
  if (columns.empty()) return;
  state_.update(table, [&](TableState& t) {
    Shape shape = *t.shape;
    shape.excluded.insert(columns.begin(), columns.end());
    t.shape = std::make_shared<Shape>(std::move(shape));
  });
  facts_[table].definition = nullptr;
  observe_again();
  reread_latest(table, "its excluded columns changed");
}

void TableTracker::discard_chunks(Oid table) {
  facts_[table].required_revision = state_.edit().revision;
}

void TableTracker::reread_latest(Oid table, const std::string& reason) {
  if (const auto latest = latest_->tables.find(table); latest != latest_->tables.end()) adopt(latest->second, *latest_);
  reread(table, reason);
}

void TableTracker::precede(const BulkChanges::NextChange& next, RowMapping& mapping) {
  TableLayout& layout = *mapping.layout;
  const Oid oid = layout.name.oid;
  if (mapping.defaults.empty() && !bulk_.is_watching(oid)) return;
  const Defaults defaults = std::exchange(mapping.defaults, {});
  const std::size_t removed = state_.table(oid)->removed.size();
  if (const std::string reason = bulk_.send_before(next, layout, defaults); !reason.empty()) return reread_latest(oid, reason);
  if (state_.table(oid)->removed.size() > removed) discard_chunks(oid);
  if (defaults.empty()) return;
  Tuple old_row;
  for (const std::int64_t number : *layout.column_ids) {
    const auto value = defaults.find(number);
    old_row.push_back(value == defaults.end() || !value->second ? Cell() : Cell{.kind = Cell::Kind::kText, .text = *value->second});
  }
  saw_labels(oid, mapping.enums, old_row);
}

// A label could be added, used and renamed before the next observation.
void TableTracker::saw_labels(Oid table, const std::vector<EnumColumn>& columns, const Tuple& row) {
  for (const EnumColumn& column : columns) {
    const Cell& cell = row.at(column.position);
    if (cell.kind != Cell::Kind::kText || (!column.nested && column.labels.contains(cell.text))) continue;
    const std::string_view label = column.nested ? "" : cell.text;
    if (std::ranges::count(state_.table(table)->labels, label) == 0)
      state_.update(table, [&](TableState& t) { t.labels.emplace_back(label); });
  }
}

// Stored, because the next observation can follow a restart and would take the new file for a rewrite.
void TableTracker::saw_truncate(Oid table, Transaction transaction) {
  if (state_.table(table)) state_.update(table, [&](TableState& t) { t.truncated_by = transaction.xid; });
}

bool TableTracker::saw_partition(Oid table, Oid partition, Transaction transaction) {
  const auto known = state_.table(table);
  if (!known) return false;
  const bool may_succeed = bulk_.may_succeed(*known, partition);
  const bool is_observed = may_succeed && observe_after(transaction).visibility.sees(transaction);
  const auto latest = latest_->tables.find(table);
  if (is_observed && latest != latest_->tables.end()) {
    bulk_.watch(*known, *latest->second, partition);
  } else if (may_succeed) {
    // Without its bounds, a partition that turns out to be lost causes a snapshot.
    state_.update(table, [](TableState& t) {
      Shape shape = *t.shape;
      shape.partitions.clear();
      t.shape = std::make_shared<Shape>(std::move(shape));
    });
  }
  // The partition could be gone again before the next observation.
  if (std::ranges::count(known->partitions, partition) > 0) return may_succeed;
  const bool in_shape = latest != latest_->tables.end() && partition <= known->shape->newest_member &&
                        latest->second->has_member(partition) &&
                        latest->second->fingerprint_of_members(known->shape->newest_member) == known->shape->members;
  if (!in_shape || (bulk_.server_misses_detaches() && !known->shape->partitions.empty()))
    state_.update(table, [&](TableState& t) { t.partitions.push_back(partition); });
  return may_succeed;
}

void TableTracker::reread(Oid table, const std::string& reason, bool requested, bool drops) {
  const auto known = state_.table(table);
  if (known->repeats) state_.update(table, [](TableState& t) { t.repeats = false; });
  if (known->shape->filenode == 0 && !known->trouble) stale_roots_.insert(table);
  if (config_.debezium.drop_in && !requested && known->step == Step::kStreaming)
    return drops ? events_.report(known->name, "postgres.snapshot_needed", reason, "") : omit_snapshot(table, reason);
  if (!config_.snapshot && !requested && known->step == Step::kStreaming) {
    return events_.report(known->name, "postgres.snapshot_needed", reason + ", and `snapshot` is off", "");
  }
  if (!config_.emits_truncates() && known->shape->key.empty() && !requested && known->step == Step::kStreaming) {
    return events_.report(known->name, "postgres.snapshot_needed",
                          reason + ", and a snapshot without a truncate event would repeat its rows", "Delete its rows at the consumers.");
  }
  // The changes that were held back during the read are lost with it.
  if (known->step == Step::kReading && known->unsent == TableState::Unsent::kInsertsAndRemovals) events_.lose_unsent_rows(known->name);
  // The cause may have removed rows that consumers have had.
  if (known->sent_early && !requested && !config_.emits_truncates()) events_.note_loss(table, "", debezium::Loss::kTruncate);
  if (known->step != Step::kWaiting || (drops && !known->drops)) {
    if (known->step == Step::kStreaming)
      context_.log(LogLevel::kInfo, fmt::format("table {} needs a snapshot: {}", known->name.label(), reason));
    state_.update(table, [&](TableState& t) {
      t.reload = t.reload || t.step == Step::kStreaming;
      t.drops = drops || !t.reload;
      t.step = Step::kWaiting;
      t.reason = reason;
      if (t.unsent == TableState::Unsent::kInsertsAndRemovals) t.unsent = TableState::Unsent::kInserts;
      t.cursor.clear();
      t.rows = 0;
      t.keys.clear();
    });
  } else {
    state_.edit();
  }
  facts_[table].required_revision = state_.capture->revision;
}

void TableTracker::follow(const debezium::Signal& signal) {
  std::vector<Oid> oids;
  std::vector<debezium::TableId> names;
  for (const auto& [oid, table] : state_.capture->tables) {
    oids.push_back(oid);
    names.push_back({table->name.schema, table->name.name});
  }
  for (const std::size_t i : signal.select(names, context_)) reread(oids[i], cdc::kRequestedReason, /*requested=*/true);
}

// The changes that were held back during the read are gone, so later ones would not find their rows. With whole transactions the stream
// has paused instead, and the mirror's old rows must keep up with the other tables.
void TableTracker::restart_keyless(Oid table) {
  const auto known = state_.table(table);
  reread(table, known->reason, /*requested=*/true, /*drops=*/!(config_.whole_transactions && known->reload));
}

void TableTracker::reread_rows(Oid table, std::vector<Key> keys, bool requested) {
  const auto known = state_.table(table);
  if (known && known->repeats && requested) state_.update(table, [](TableState& t) { t.repeats = false; });
  if (!known || known->step == Step::kWaiting) return;
  keys.insert(keys.begin(), known->keys.begin(), known->keys.end());
  std::size_t bytes = 0;
  const auto count = [&](const std::vector<Key>& list) {
    for (const Key& key : list) {
      for (const std::string& value : key) bytes += value.size() + kQueuedValueOverheadBytes;
    }
  };
  count(keys);
  for (const auto& [oid, other] : state_.capture->tables) {
    if (oid != table) count(other->keys);
  }
  if (keys.size() > kQueuedKeysMax || bytes > kQueuedKeyBytesMax)
    return reread(table, "too many of its rows must be read again", requested);
  state_.update(table, [&](TableState& t) { t.keys = std::move(keys); });
}

std::shared_ptr<const TableDefinition> TableTracker::definition(Oid table) const {
  const auto facts = facts_.find(table);
  return facts == facts_.end() || state_.position.lsn < facts->second.valid_from ? nullptr : facts->second.definition;
}

std::uint64_t TableTracker::required_revision(Oid table) const {
  const auto facts = facts_.find(table);
  return facts == facts_.end() ? 0 : facts->second.required_revision;
}

}  // namespace sluice::postgres
