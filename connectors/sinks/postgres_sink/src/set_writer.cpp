// SPDX-License-Identifier: Apache-2.0
#include "set_writer.hpp"

#include <algorithm>
#include <tuple>

namespace sluice::postgres {
namespace {

constexpr std::size_t kChangesBeforeSets = 64;     // reading the catalog costs about as much as these
constexpr std::size_t kChangesBeforeBusySets = 4;  // the other busy tables are probably locked by then
constexpr std::size_t kSetRowsMin = 16;            // and planning a set as much as these
constexpr std::size_t kCopyRowsMin = 128;          // COPY first waits for the sets before it
constexpr std::size_t kSetRowsMax = 4096;
constexpr std::size_t kLaterCopyRowsMin = kSetRowsMax / 2;  // between sets, it also leaves the server idle for two round trips
// The server applies about a quarter of a full batch while the rest is decoded.
constexpr std::size_t kChangesBeforeFirstSet = 1024;
constexpr std::size_t kFirstSetRowsMin = 128;
constexpr std::size_t kSetRowBytesMax = 64U << 10U;
constexpr std::size_t kCollectedBytesMax = 4U << 20U;
constexpr ArrayType kTextArray{.element = 25, .array = 1009};

// Calls `visit` for each longest run of elements with the same `key`.
template <typename T, typename Key, typename Visit>
void for_each_run(std::span<const T> all, Key key, Visit visit) {
  while (!all.empty()) {
    const auto end = std::ranges::find_if(all, [&](const T& element) { return key(element) != key(all.front()); });
    const auto size = static_cast<std::size_t>(end - all.begin());
    visit(all.first(size));
    all = all.subspan(size);
  }
}

}  // namespace

void SetWriter::Collected::read(const Entry& entry, Tuple& values) const {
  values.clear();
  for (const StoredCell& cell : std::span(cells).subspan(entry.first_cell, entry.statement->row->parameters().size())) {
    values.push_back(
        cell.size < 0 ? Cell{} : Cell{.kind = Cell::Kind::kText, .text = {text.data() + cell.begin, static_cast<std::size_t>(cell.size)}});
  }
}

bool SetWriter::is_busy(const TargetTable* target) const {
  return std::ranges::count(busy_, target) > 0;
}

// The same round trip serves the other tables that will probably need their rules.
void SetWriter::load_rules(const TargetTable& needed) {
  writer_.end_copy();
  std::vector<const TargetTable*> due;
  for (const auto& [target, table] : tables_) {
    if (!table.rules && (target == &needed || table.changes >= kSetRowsMin || is_busy(target))) due.push_back(target);
  }
  for (const TargetTable* target : due) SetRules::expect(sql_, *target);
  for (const TargetTable* target : due) tables_.at(target).rules.emplace(sql_, *target);
}

const SetStatement* SetWriter::plan(Table& table, const Change& change) {
  if (++table.changes == 1) return nullptr;  // locks the table
  if (!table.rules) {
    if (table.changes <= kChangesBeforeSets && !is_busy(&change.table)) return nullptr;
    if (table.changes <= kChangesBeforeBusySets && tables_.size() < busy_.size()) return nullptr;
    load_rules(change.table);
  }
  const auto [planned, added] = table.statements.try_emplace(&change.statement);
  std::optional<SetStatement>& statement = planned->second;
  if (added && table.rules) statement = table.rules->plan(change.statement, change.change);
  if (added && statement) statement->number = table.statements.size();
  return statement ? &*statement : nullptr;
}

bool SetWriter::add(const Change& change) {
  Table& table = tables_[&change.table];
  const SetStatement* const statement = plan(table, change);
  std::size_t bytes = sizeof(Entry);
  for (const Cell& cell : change.values) bytes += sizeof(StoredCell) + cell.text.size();
  if (statement == nullptr || bytes > kSetRowBytesMax || !statement->identify(change.values, identity_)) return false;

  if (!table.collected) {
    table.collected = std::make_unique<Collected>();
    table.collected->latest.reserve(table.last_sent);
    waiting_.push_back(&table);
  }
  Collected& collected = *table.collected;
  Entry entry{.statement = statement, .first_cell = collected.cells.size(), .is_new = change.is_new, .needs_row = change.needs_row};
  if (!statement->key.empty()) {
    entry.rank = statement->rank(change.values);
    const auto [latest, is_first] = collected.latest.try_emplace(identity_);
    if (!is_first) follow(collected, collected.entries[latest->second], entry, change.values);
    latest->second = collected.entries.size();
  }
  for (const Cell& cell : change.values) {
    collected.cells.push_back({.begin = static_cast<std::uint32_t>(collected.text.size()),
                               .size = cell.kind == Cell::Kind::kText ? static_cast<std::int32_t>(cell.text.size()) : -1});
    collected.text += cell.text;
  }
  collected.entries.push_back(entry);
  collected.bytes += bytes;
  bytes_ += bytes;
  const bool is_first_due = ++added_ >= kChangesBeforeFirstSet && table.last_sent == 0 && !entry.is_new;
  if (++collected.writes >= (is_first_due ? kFirstSetRowsMin : kSetRowsMax)) send(table);
  if (bytes_ >= kCollectedBytesMax) send();
  return true;
}

// Makes `entry` replace the earlier change to its row, or puts it into the next wave.
void SetWriter::follow(Collected& collected, Entry& earlier, Entry& entry, const Tuple& values) {
  entry.wave = earlier.wave + 1;
  if (earlier.statement != entry.statement) return;
  collected.read(earlier, values_);
  const auto is_same = [&](const SetStatement::KeyColumn& key) { return values_[key.parameter].text == values[key.parameter].text; };
  if (!entry.statement->can_check(values_) || !std::ranges::all_of(entry.statement->key, is_same)) return;
  entry.wave = earlier.wave;
  entry.is_new = std::exchange(earlier.is_new, false);
  earlier.is_replaced = true;
  --collected.writes;
}

void SetWriter::send() {
  while (!waiting_.empty()) send(*waiting_.front());
}

void SetWriter::clear() {
  if (!tables_.empty()) busy_.clear();
  for (const auto& [target, table] : tables_) {
    if (table.changes > kChangesBeforeSets) busy_.push_back(target);
  }
  waiting_.clear();
  tables_.clear();
  added_ = bytes_ = 0;
  has_sent_set_ = false;
}

void SetWriter::send(Table& table) {
  const std::unique_ptr<Collected> taken = std::move(table.collected);
  Collected& collected = *taken;
  std::erase(waiting_, &table);
  bytes_ -= collected.bytes;
  table.last_sent = collected.entries.size();
  // New rows come first, because the sink waits for a COPY but not for a set.
  std::ranges::sort(collected.entries, {}, [](const Entry& entry) {
    return std::tuple(entry.wave, entry.is_replaced, !entry.is_new, entry.statement->number, entry.needs_row, entry.rank, entry.first_cell);
  });
  for_each_run(Group(collected.entries), [](const Entry& entry) { return entry.wave; }, [&](Group wave) { send_wave(collected, wave); });
}

// A small wave simply applies its replaced upserts, before their successors. A large one checks them last, when their rows exist.
void SetWriter::send_wave(const Collected& collected, Group wave) {
  if (wave.size() < kSetRowsMin) {
    const auto replaced = std::ranges::find_if(wave, &Entry::is_replaced);
    send_rows(collected, {replaced, wave.end()}, /*copies=*/false);
    send_rows(collected, {wave.begin(), replaced}, /*copies=*/false);
    return;
  }
  const auto kind = [](const Entry& entry) { return std::tuple(entry.is_replaced, entry.statement, entry.is_new, entry.needs_row); };
  for_each_run(wave, kind, [&](Group group) {
    const Entry& first = group.front();
    const std::size_t copy_rows_min = has_sent_set_ ? kLaterCopyRowsMin : kCopyRowsMin;
    const bool copies = first.is_new && group.size() >= (first.statement->sql.empty() ? kSetRowsMin : copy_rows_min);
    if (copies) writer_.expect_run(*first.statement->row);
    if (first.is_replaced || (group.size() >= kSetRowsMin && !copies)) {
      const SetStatement& set = *first.statement;
      const std::string& write_sql = first.is_new || set.update_sql.empty() ? set.sql : set.update_sql;
      send_set(collected, group, first.is_replaced ? set.check_sql : write_sql);
    } else {
      send_rows(collected, group, copies);
    }
  });
}

void SetWriter::send_rows(const Collected& collected, Group group, bool copies) {
  for (const Entry& entry : group) {
    collected.read(entry, values_);
    writer_.write(*entry.statement->row, values_, copies, entry.needs_row);
  }
}

// The binary format of an array: dimensions, a flag for NULLs, element type, length, lower bound, and each element after its size.
bool SetWriter::Collected::write_array(Group group, std::size_t column, ArrayType type, RowWriter::BinaryParameter& out) const {
  if (type.array == 0) return false;
  out = {.type = type.array, .bytes = {}};
  for (const Oid field : {1U, 1U, type.element, static_cast<Oid>(group.size()), 1U}) append_big_endian(field, 4, out.bytes);
  for (const Entry& entry : group) {
    const StoredCell& cell = cells[entry.first_cell + column];
    if (cell.size < 0) {
      append_big_endian(-1, 4, out.bytes);
    } else if (!append_binary_value({.base = type.element}, {text.data() + cell.begin, static_cast<std::size_t>(cell.size)}, out.bytes)) {
      return false;
    }
  }
  return true;
}

void SetWriter::send_set(const Collected& collected, Group group, const std::string& sql) {
  const std::vector<ArrayType>& types = group.front().statement->types;
  std::vector<RowWriter::BinaryParameter> arrays(types.size());
  for (std::size_t column = 0; column < types.size(); ++column) {
    for (const ArrayType type : {types[column], kTextArray}) {
      if (collected.write_array(group, column, type, arrays[column])) break;
    }
  }
  has_sent_set_ = true;
  writer_.write_set(sql, arrays, group.front().needs_row ? group.size() : 0);
}

}  // namespace sluice::postgres
