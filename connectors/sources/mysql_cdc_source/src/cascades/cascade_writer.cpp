// SPDX-License-Identifier: Apache-2.0
#include "cascades/cascade_writer.hpp"

#include <algorithm>

namespace sluice::mysql_cdc {
namespace {

std::optional<std::size_t> position_in(const Columns& columns, std::string_view name) {
  const Column* const column = find_column(columns, name);
  return column == nullptr ? std::nullopt : std::optional(static_cast<std::size_t>(column - columns.data()));
}

std::optional<cdc::Cell> cell_named(const Columns& columns, const Row& row, std::string_view name) {
  const auto position = position_in(columns, name);
  return position ? std::optional(row[*position]) : std::nullopt;
}

}  // namespace

const CascadeWriter::Steps& CascadeWriter::delete_steps(const TableName& table) {
  const KeyGraph& graph = tracker_.keys().graph();
  if (std::exchange(graph_revision_, graph.revision()) != graph.revision()) delete_steps_.clear();
  const auto [found, is_new] = delete_steps_.try_emplace(table);
  if (is_new) found->second = plan_delete(graph, table);
  return found->second;
}

// InnoDB compares the bytes, so a change of letter case cascades too.
CascadeWriter::Steps CascadeWriter::update_steps(const Cause& cause) {
  const KeyGraph& graph = tracker_.keys().graph();
  std::set<std::string> changed;
  bool may_act = false;
  for (const ForeignKey* const key : graph.keys_to(cause.table)) {
    if (key->on_update == ForeignKey::Action::kNone) continue;
    may_act = may_act || key->referenced.empty();
    for (const std::string& column : key->referenced) {
      const auto position = position_in(cause.columns, column);
      if (!position || cause.before[*position] != (*cause.after)[*position]) changed.insert(column);
    }
  }
  return may_act || !changed.empty() ? plan_update(graph, cause.table, changed) : Steps();
}

bool CascadeWriter::write(const Cause& cause, std::int64_t first_index, const Stamp& stamp) {
  const Steps updates = cause.after == nullptr ? Steps() : update_steps(cause);
  const Steps& steps = cause.after == nullptr ? delete_steps(cause.table) : updates;
  if (steps.empty()) return false;
  parts_.definitions.refresh();
  const std::uint64_t revision = state_.capture->revision + parts_.definitions.revision();
  if (std::exchange(layouts_revision_, revision) != revision) layouts_.clear();
  Stamp own = stamp;
  own.index = first_index - 1;
  bool has_sent = false;
  for (const CascadeStep& step : steps) {
    // Doubtful keys come from the catalog, and a replay may find others.
    const bool is_certain = std::ranges::none_of(step.links, [](const CascadeStep::Link& link) { return link.key.is_doubtful; });
    if (is_certain) ++own.index;
    if (!can_act(step, cause)) continue;
    if (parts_.settings.emits_bulk_changes() && step.is_exact && is_certain && own.index < stamp.index - 1 && send(step, cause, own)) {
      has_sent = true;
    } else {
      fall_back(step.table, cause.table, cause.is_xa);
    }
  }
  return has_sent;
}

void CascadeWriter::write_unknown(const TableName& table, bool deletes, bool is_xa) {
  const KeyGraph& graph = tracker_.keys().graph();
  std::set<std::string> columns;
  for (const ForeignKey* const key : graph.keys_to(table)) columns.insert(key->referenced.begin(), key->referenced.end());
  for (const CascadeStep& step : deletes ? plan_delete(graph, table) : plan_update(graph, table, columns))
    fall_back(step.table, table, is_xa);
}

// Whether the step can change anything that consumers see.
bool CascadeWriter::can_act(const CascadeStep& step, const Cause& cause) {
  if (!state_.table(step.table) && !parts_.selection.selects(step.table)) return false;
  const ForeignKey& first = step.links.front().key;
  const auto is_null = [&](const std::string& column) { return cell_named(cause.columns, cause.before, column) == cdc::Cell(); };
  const auto is_empty = [&](const CascadeStep::Link& link) {
    const auto known = state_.table(link.key.child);
    return known && known->has_no_rows();
  };
  if (std::ranges::any_of(first.referenced, is_null) || std::ranges::any_of(step.links, is_empty)) return false;
  return step.assignments.empty() ||
         !std::ranges::all_of(step.assignments, [&](const auto& entry) { return is_excluded(step.table, entry.first); });
}

void CascadeWriter::fall_back(const TableName& table, const TableName& origin, bool is_xa) {
  const auto known = state_.table(table);
  if (known && known->step == Step::kWaiting) return snapshots_.observe_cascade(table, is_xa);
  const std::uint64_t revision = state_.capture->revision;
  tracker_.saw_cascade(table, origin);
  if (state_.capture->revision != revision) store_before_events(parts_);
}

bool CascadeWriter::send(const CascadeStep& step, const Cause& cause, const Stamp& stamp) {
  const auto known = state_.table(step.table);
  Layout* const target = known && !known->awaits_first_snapshot() ? layout(step.table) : nullptr;
  // The origin's own event could no longer find a row without a key.
  if (target == nullptr || (step.table == cause.table && target->key.empty())) return false;
  cdc::BulkChange change{.kind = step.deletes ? cdc::BulkChange::Kind::kDelete : cdc::BulkChange::Kind::kUpdate};
  for (std::size_t i = step.links.size() - 1; i > 0; --i) {
    if (!add_reference(step.links[i], step, cause, change)) return false;
  }
  if (!add_terms(step, cause, change) || !add_values(step, cause, change)) return false;
  for (const auto& [column, source] : step.assignments) {
    if (const auto value = source.empty() ? std::nullopt : cell_named(cause.columns, *cause.after, source))
      tracker_.keys().observe(step.table, column, value->text);
  }
  // A cascade fires no trigger and is not logged, so it reaches a shadow table only through that table's own key.
  if (known->shadow.is_traced) {
    ForeignKey twin = step.links.back().key;
    twin.child.table = known->shadow.table;
    if (std::ranges::none_of(tracker_.keys().graph().keys_of(twin.child), [&](const ForeignKey& key) { return key.is_same(twin); }))
      state_.update(step.table, [](TableState& t) { t.shadow.is_traced = false; });
  }
  snapshots_.observe_cascade(step.table, cause.is_xa);
  events_.bulk(*target, change, stamp);
  return true;
}

bool CascadeWriter::add_terms(const CascadeStep& step, const Cause& cause, cdc::BulkChange& change) {
  using Test = cdc::BulkChange::Term::Test;
  const ForeignKey* const key = confirmed(step.links.front().key);
  Layout* const table = key == nullptr ? nullptr : layout(key->child);
  if (table == nullptr) return false;
  for (std::size_t i = 0; i < key->columns.size(); ++i) {
    const auto position = position_in(table->columns, key->columns[i]);
    const auto value = cell_named(cause.columns, cause.before, key->referenced[i]);
    if (!position || !value || is_excluded(cause.table, key->referenced[i])) return false;
    // The value may be in no row of a captured table. Only a surrogate key of an excluded table may leave the source.
    if (parts_.selection.excludes_table(cause.table) && table->columns[*position].type != Type::kInteger) return false;
    const auto seen = spelling(key->child, key->columns[i], key->matches[i]);
    if (!seen && key->child != step.table) fall_back(key->child, cause.table, cause.is_xa);
    const Comparison comparison = seen ? comparison_of(key->matches[i], seen->with(Spelling::of(value->text))) : Comparison::kImpossible;
    // A row that is already spelled as the new value passes on no update.
    if (comparison == Comparison::kImpossible ||
        (comparison == Comparison::kIgnoringCase && cause.after != nullptr && step.links.size() > 1))
      return false;
    change.terms.push_back({.column = table->columns[*position].name,
                            .test = comparison == Comparison::kExact ? Test::kEqual : Test::kEqualIgnoringCase,
                            .value = events_.json_of(*table).value(*position, *value)});
  }
  return true;
}

// The sink follows the reference through its own rows of the parent, so it must have them all.
bool CascadeWriter::add_reference(const CascadeStep::Link& link, const CascadeStep& step, const Cause& cause, cdc::BulkChange& change) {
  const ForeignKey* const key = confirmed(link.key);
  if (key == nullptr || (key->parent != step.table && !parts_.settings.whole_transactions)) return false;
  const auto known = state_.table(key->parent);
  if (known && known->step == Step::kReading && key->parent == step.table) snapshots_.prefer_one_read(step.table);
  if (!known || known->in_snapshot() || known->trouble) return false;
  const Layout* const child = layout(key->child);
  const Layout* const parent = layout(key->parent);
  if (child == nullptr || parent == nullptr) return false;
  cdc::BulkChange::Reference reference{.table = std::to_string(known->id), .recursive = link.is_recursive};
  bool needs_case = false;
  for (std::size_t i = 0; i < key->columns.size(); ++i) {
    const Column* const column = find_column(child->columns, key->columns[i]);
    const Column* const referenced = find_column(parent->columns, key->referenced[i]);
    if (column == nullptr || referenced == nullptr) return false;
    const auto below = spelling(key->child, key->columns[i], key->matches[i]);
    const auto above = spelling(key->parent, key->referenced[i], key->matches[i]);
    // A table's next snapshot shows how its values are spelled.
    if (!below) fall_back(key->child, cause.table, cause.is_xa);
    if (!above) fall_back(key->parent, cause.table, cause.is_xa);
    const Comparison comparison = below && above ? comparison_of(key->matches[i], below->with(*above)) : Comparison::kImpossible;
    if (comparison == Comparison::kImpossible) return false;
    reference.ignores_case = reference.ignores_case || comparison == Comparison::kIgnoringCase;
    const bool is_text = key->matches[i] != ForeignKey::Match::kValue || !column->labels.empty();
    needs_case = needs_case || (is_text && key->matches[i] != ForeignKey::Match::kCaselessText);
    reference.columns.push_back(column->name);
    reference.referenced.push_back(referenced->name);
  }
  change.path.push_back(std::move(reference));
  return !needs_case || !change.path.back().ignores_case;
}

bool CascadeWriter::add_values(const CascadeStep& step, const Cause& cause, cdc::BulkChange& change) {
  const auto known = state_.table(step.table);
  Layout& target = *layout(step.table);
  for (const auto& [column, source] : step.assignments) {
    const auto position = position_in(target.columns, column);
    const auto value = source.empty() ? cdc::Cell() : cell_named(cause.columns, *cause.after, source);
    if (!position || !value) return false;
    // A row could move from the unread part of the table to the part that has been sent.
    if (target.columns[*position].key_position != 0 && known->step == Step::kReading) snapshots_.prefer_one_read(step.table);
    if (target.columns[*position].key_position != 0 && (known->step == Step::kReading || !known->keys.empty())) return false;
    change.values.push_back({.column = target.columns[*position].name, .value = events_.json_of(target).value(*position, *value)});
  }
  if (step.deletes) return true;
  const auto assigns_as_is = [&](const CascadeStep::Link& link) { return confirmed(link.key)->is_assignable; };
  return cause.after == nullptr ? assigns_as_is(step.links.back()) : std::ranges::all_of(step.links, assigns_as_is);
}

// A bulk change has values of the origin, so the user must have a grant on every ancestor.
const ForeignKey* CascadeWriter::confirmed(const ForeignKey& key) {
  const auto entry = parts_.definitions.entries().find(key.child);
  const Definition* const table = entry == parts_.definitions.entries().end() ? nullptr : entry->second.latest.get();
  if (table == nullptr || table->lacks_grant) return nullptr;
  if (!key.matches.empty()) return &key;
  const auto found = std::ranges::find_if(table->cascades, [&](const ForeignKey& other) { return other.is_same(key); });
  return found == table->cascades.end() ? nullptr : &*found;
}

std::optional<Spelling> CascadeWriter::spelling(const TableName& table, const std::string& column, ForeignKey::Match match) {
  return match > ForeignKey::Match::kValue ? tracker_.keys().spelling(table, column) : Spelling();
}

Layout* CascadeWriter::layout(const TableName& table) {
  const auto [found, is_new] = layouts_.try_emplace(table);
  std::optional<Layout>& cached = found->second;
  if (const auto known = is_new ? state_.table(table) : nullptr; known && !known->untraced) cached = tracker_.layout_of(table);
  return cached && !cached->blocked ? &*cached : nullptr;
}

bool CascadeWriter::is_excluded(const TableName& table, const std::string& column) const {
  if (parts_.settings.exclude_columns.empty()) return false;
  const auto known = state_.table(table);
  return known ? parts_.selection.excludes(*known, column) : parts_.selection.excludes({.name = table}, column);
}

}  // namespace sluice::mysql_cdc
