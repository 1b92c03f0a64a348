// SPDX-License-Identifier: Apache-2.0
#include "cascades/key_tracker.hpp"

#include <algorithm>

#include "cascades/key_catalog.hpp"
#include "cascades/planner.hpp"

namespace sluice::mysql_cdc {
namespace {

// A row has two bytes at least.
constexpr std::int64_t kCascadeIndexesPerByte = 256;
static_assert(2 * kCascadeIndexesPerByte >= kCascadeStepsMax + 4);

// The sink may not know a new name yet, and only the catalog can tell how a new type compares.
void apply_column_changes(ForeignKey& key, std::vector<std::string>& names, const std::vector<ColumnChange>& changes) {
  for (std::string& name : names) {
    const auto change = std::ranges::find(changes, name, [](const ColumnChange& c) { return lower_case(c.from); });
    if (change == changes.end()) continue;
    if (change->definition) key.matches.clear();
    if (std::exchange(name, lower_case(change->to)) != lower_case(change->to)) key.is_doubtful = true;
  }
}

}  // namespace

void KeyTracker::load() {
  is_active_ = parts_.settings.cascades != CascadePolicy::kIgnore && hides_cascades(parts_.server);
  if (state_.capture->foreign_keys) decode(*state_.capture->foreign_keys);
  std::erase_if(spellings_,
                [&](const auto& entry) { return !parts_.settings.emits_bulk_changes() || !parts_.selection.selects(entry.first); });
  is_changed_ = true;
  store();
}

void KeyTracker::store() {
  if (!std::exchange(is_changed_, false)) return;
  std::string text = encode();
  const auto& stored = state_.capture->foreign_keys;
  if (stored ? *stored == text : text.empty()) return;
  state_.edit().foreign_keys = text.empty() ? nullptr : std::make_shared<const std::string>(std::move(text));
}

const KeyGraph& KeyTracker::graph() {
  for (const Definitions::Pointer& table : parts_.definitions.take_refreshed()) {
    for (ForeignKey key : table->cascades) {
      if (!is_active_ || tracked_.contains(key.child)) continue;
      KeyGraph::Keys keys = graph_.keys_of(key.child);
      if (std::ranges::any_of(keys, [&](const ForeignKey& other) { return other.is_same(key); })) continue;
      key.is_doubtful = true;
      keys.push_back(key);
      graph_.set(key.child, std::move(keys));
    }
  }
  return graph_;
}

void KeyTracker::set(const TableName& table, KeyGraph::Keys keys) {
  if (tracked_.insert(table).second || keys != graph_.keys_of(table)) is_changed_ = true;
  graph_.set(table, std::move(keys));
}

void KeyTracker::forget(const TableName& table) {
  if (tracked_.erase(table) > 0) is_changed_ = true;
  graph_.set(table, {});
}

void KeyTracker::lose(const TableName& table, const TableName& parent, Losses& losses) const {
  std::set<TableName> tables = graph_.descendants(table);
  tables.insert(table);
  for (const TableName& name : tables) {
    if (parts_.selection.selects(name)) losses.emplace_back(name, parent);
  }
}

KeyTracker::Losses KeyTracker::follow(const Effect& effect) {
  using Kind = Effect::Kind;
  const TableName& name = effect.table;
  Losses losses;
  if (!is_active_) return losses;
  const auto invalidate_below = [&](const TableName& table) {
    for (const TableName& child : graph().descendants(table)) {
      if (parts_.selection.selects(child)) parts_.definitions.invalidate(child);
    }
  };
  // The catalog no longer shows the keys that an untracked table had before.
  const bool is_tracked = tracked_.contains(name);
  if (effect.kind == Kind::kWrite || (!is_tracked && (effect.kind == Kind::kDrop || effect.kind == Kind::kRename))) {
    for (const ForeignKey* const key : graph().keys_to(name)) lose(key->child, name, losses);
  }
  if (effect.kind == Kind::kWrite) return losses;
  invalidate_below(name);
  if (!is_tracked && !effect.keys.dropped.empty()) lose(name, name, losses);
  if (effect.kind == Kind::kCreate) create(effect);
  if (effect.kind == Kind::kAlter && is_tracked) alter(effect);
  if (effect.kind == Kind::kAlter) change_columns(name, effect.columns);
  if (effect.kind == Kind::kDrop) forget(name);
  if (effect.kind == Kind::kRename && effect.new_name != name) {
    // The catalog was read after this statement, so changes under the old name were not watched.
    for (const ForeignKey* const key : graph_.keys_to(effect.new_name)) {
      if (!tracked_.contains(key->child)) lose(key->child, effect.new_name, losses);
    }
    invalidate_below(effect.new_name);
    rename(name, effect.new_name);
  }
  if (effect.kind == Kind::kDropDatabase) {
    for (const TableName& table : std::set(tracked_)) {
      if (table.database != name.database) continue;
      invalidate_below(table);
      forget(table);
    }
  }
  store();
  return losses;
}

void KeyTracker::create(const Effect& effect) {
  const TableName& name = effect.table;
  if (effect.may_exist) return;
  // An unselected table may become an ancestor, or be the shadow table of an online migration.
  const auto neighbor = tracked_.lower_bound({.database = name.database});
  const bool is_relevant =
      neighbor != tracked_.end() && neighbor->database == name.database && (!effect.keys.added.empty() || name.table.starts_with('_'));
  if (!is_relevant && !parts_.selection.selects(name)) return forget(name);
  set(name, {});
  if (spellings_.erase(name) > 0) is_changed_ = true;
  add_keys(name, effect.keys.added);
  if (parts_.selection.selects(name)) watch(name);
}

void KeyTracker::add_keys(const TableName& table, std::vector<ForeignKey> added) {
  KeyGraph::Keys keys = graph_.keys_of(table);
  std::set<TableName> joined;
  for (ForeignKey& key : added) {
    key.child = table;
    key.parent = parts_.server.fold(key.parent);
    joined.insert({table, key.parent});
    keys.push_back(std::move(key));
  }
  set(table, std::move(keys));
  for (const TableName& name : joined) {
    if (const auto known = state_.table(name); known && known->has_no_rows()) watch(name);
  }
}

void KeyTracker::alter(const Effect& effect) {
  KeyGraph::Keys keys = graph_.keys_of(effect.table);
  for (const std::string& dropped : effect.keys.dropped) {
    if (std::erase_if(keys, [&](const ForeignKey& key) { return key.name == dropped; }) > 0) continue;
    const bool is_ascii = (Spelling::of(dropped).bits & Spelling::kOther) == 0;
    for (ForeignKey& key : keys) key.is_doubtful = key.is_doubtful || key.name.empty() || !is_ascii;
  }
  set(effect.table, std::move(keys));
  add_keys(effect.table, effect.keys.added);
}

void KeyTracker::change_columns(const TableName& table, const std::vector<ColumnChange>& changes) {
  if (changes.empty()) return;
  std::set<TableName> children{table};
  for (const ForeignKey* const key : graph_.keys_to(table)) children.insert(key->child);
  for (const TableName& child : children) {
    KeyGraph::Keys keys = graph_.keys_of(child);
    for (ForeignKey& key : keys) {
      if (key.child == table) apply_column_changes(key, key.columns, changes);
      if (key.parent == table) apply_column_changes(key, key.referenced, changes);
    }
    if (tracked_.contains(child)) set(child, std::move(keys));
  }
  const auto watched = spellings_.find(table);
  if (watched == spellings_.end()) return;
  const std::map<std::string, Spelling> before = watched->second;
  for (const ColumnChange& change : changes) {
    watched->second.erase(lower_case(change.from));
    watched->second.erase(lower_case(change.to));
  }
  for (const ColumnChange& change : changes) {
    const auto found = before.find(lower_case(change.from));
    if (found != before.end() && !change.to.empty()) watched->second[lower_case(change.to)] = found->second;
  }
  is_changed_ = is_changed_ || watched->second != before;
}

// The keys that reference a table follow it, and the server renames the constraints that it has named.
void KeyTracker::rename(const TableName& from, const TableName& to) {
  std::set<TableName> children;
  for (const ForeignKey* const key : graph_.keys_to(from)) children.insert(key->child);
  for (const TableName& child : children) {
    KeyGraph::Keys keys = graph_.keys_of(child);
    for (ForeignKey& key : keys) {
      if (key.parent == from) key.parent = to;
    }
    if (tracked_.contains(child)) set(child, std::move(keys));
  }
  if (!tracked_.contains(from)) {
    if (tracked_.contains(to)) forget(to);
    return;
  }
  KeyGraph::Keys keys = graph_.keys_of(from);
  for (ForeignKey& key : keys) {
    key.child = to;
    if (key.name.find("_ibfk_") != std::string::npos) key.name.clear();
  }
  forget(from);
  set(to, std::move(keys));
}

KeyTracker::Losses KeyTracker::adopt(const std::vector<Definitions::Pointer>& tables) {
  Losses losses;
  if (!is_active_) return losses;
  const std::uint64_t revision = graph().revision();
  std::map<TableName, KeyGraph::Keys> lineages;
  for (const Definitions::Pointer& table : tables) {
    if (!table->is_table && spellings_.erase(table->name) > 0) is_changed_ = true;
    if (!table->is_table && !graph_.has_children(table->name)) forget(table->name);
    if (!table->is_table || table->unreadable) continue;
    std::map<TableName, KeyGraph::Keys> lineage{{table->name, {}}};
    for (const ForeignKey& key : table->cascades) {
      lineage[key.child].push_back(key);
      lineage.try_emplace(key.parent);
    }
    lineages.merge(lineage);
  }
  for (auto& [name, keys] : lineages) adopt_keys(name, std::move(keys), losses);
  for (const auto& [name, keys] : lineages) {
    const auto watched = spellings_.find(name);
    if (watched == spellings_.end()) continue;
    const std::set<std::string> wanted = text_columns(name);
    if (std::erase_if(watched->second, [&](const auto& entry) { return !wanted.contains(entry.first); }) > 0) is_changed_ = true;
    if (watched->second.empty()) spellings_.erase(watched);
  }
  const bool widens = parts_.settings.emits_bulk_changes() && !graph_.empty() && indexes_per_byte_ != kCascadeIndexesPerByte;
  if (widens) {
    indexes_per_byte_ = kCascadeIndexesPerByte;
    is_changed_ = true;
  }
  store();
  has_adopted_ = has_adopted_ || widens || graph_.revision() != revision;
  return losses;
}

void KeyTracker::begin_transaction() {
  if (std::exchange(has_adopted_, false)) store_before_events(parts_);
}

// A difference means that a statement was not logged.
void KeyTracker::adopt_keys(const TableName& table, KeyGraph::Keys keys, Losses& losses) {
  if (tracked_.contains(table)) {
    const KeyGraph::Keys& known = graph_.keys_of(table);
    for (const ForeignKey& key : keys) {
      const auto covers = [&](const ForeignKey& other) { return other.is_same(key) || (other.is_doubtful && other.parent == key.parent); };
      if (std::ranges::none_of(known, covers)) lose(table, key.parent, losses);
    }
    for (const ForeignKey& key : known) {
      if (key.is_doubtful || key.matches.empty()) continue;
      if (std::ranges::none_of(keys, [&](const ForeignKey& other) { return other.is_same(key); })) lose(table, key.parent, losses);
    }
  }
  set(table, std::move(keys));
}

// The columns that a bulk change may compare, unless the catalog has shown that they are not text.
std::set<std::string> KeyTracker::text_columns(const TableName& table) const {
  std::set<std::string> found;
  const auto add = [&](const ForeignKey& key, const std::vector<std::string>& names) {
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (key.matches.empty() || key.matches[i] > ForeignKey::Match::kValue) found.insert(names[i]);
    }
  };
  if (graph_.keys_of(table).empty()) return found;
  for (const ForeignKey& key : graph_.keys_of(table)) add(key, key.columns);
  for (const ForeignKey* const key : graph_.keys_to(table)) add(*key, key->referenced);
  return found;
}

void KeyTracker::watch(const TableName& table) {
  if (!parts_.settings.emits_bulk_changes()) return;
  is_changed_ = spellings_.erase(table) > 0 || is_changed_;
  for (const std::string& column : text_columns(table)) {
    spellings_[table][column] = {};
    is_changed_ = true;
  }
  store();
}

std::optional<Spelling> KeyTracker::spelling(const TableName& table, const std::string& column) const {
  const auto watched = spellings_.find(table);
  if (watched == spellings_.end() || !watched->second.contains(column)) return std::nullopt;
  return watched->second.at(column);
}

void KeyTracker::observe(const Layout& layout, const cdc::Tuple& row) {
  const auto watched = spellings_.find(layout.name);
  if (watched == spellings_.end()) return;
  for (const auto& [name, seen] : watched->second) {
    if (const Column* const column = find_column(layout.columns, name))
      observe(layout.name, name, row[static_cast<std::size_t>(column - layout.columns.data())].text);
  }
}

void KeyTracker::observe(const TableName& table, const std::string& column, std::string_view value) {
  const std::optional<Spelling> seen = spelling(table, column);
  if (!seen || seen->with(Spelling::of(value)) == *seen) return;
  spellings_[table][column] = seen->with(Spelling::of(value));
  is_changed_ = true;
  store();
  store_before_events(parts_);
}

void store_before_events(const CaptureParts& parts) {
  if (!parts.settings.emits_bulk_changes()) return;
  parts.progress.checkpoint();
  parts.progress.outbox.barrier();
}

}  // namespace sluice::mysql_cdc
