// SPDX-License-Identifier: Apache-2.0
#include "set_writer.hpp"

#include <algorithm>
#include <tuple>

namespace sluice::postgres {
namespace {

constexpr std::size_t kChangesBeforeSets = 64;  // reading the catalog costs about as much as these
constexpr std::size_t kSetRowsMin = 16;         // and planning a set as much as these
constexpr std::size_t kSetRowsAim = 256;        // the server applies one set while the next is collected
constexpr std::size_t kNewRowsAim = 4096;       // these go by COPY, which first waits for the sets before it
constexpr std::size_t kSetRowBytesMax = 64U << 10U;
constexpr std::size_t kCollectedBytesMax = 4U << 20U;
constexpr std::int32_t kTextOid = 25;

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

const SetStatement* SetWriter::plan(Table& table, const Change& change) {
  if (++table.changes <= kChangesBeforeSets) return nullptr;
  if (!table.rules) table.rules.emplace(writer_, change.table);
  const auto [planned, added] = table.statements.try_emplace(&change.statement);
  std::optional<SetStatement>& statement = planned->second;
  if (added) statement = table.rules->plan(change.statement, change.change);
  if (added && statement) statement->number = table.statements.size();
  return statement ? &*statement : nullptr;
}

bool SetWriter::add(const Change& change) {
  Table& table = tables_[&change.table];
  const SetStatement* const statement = plan(table, change);
  std::size_t bytes = sizeof(Entry);
  for (const Cell& cell : change.values) bytes += sizeof(StoredCell) + cell.text.size();
  if (statement == nullptr || bytes > kSetRowBytesMax || !statement->identify(change.values, identity_)) return false;

  Collected& collected = table.collected;
  if (collected.entries.empty()) waiting_.push_back(&table);
  Entry entry{.statement = statement, .first_cell = collected.cells.size(), .is_new = change.is_new, .needs_row = change.needs_row};
  if (!statement->key.empty()) {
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
  if (++collected.writes >= (entry.is_new ? kNewRowsAim : kSetRowsAim)) send(table);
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
  entry.is_new = earlier.is_new = false;
  earlier.is_replaced = true;
  --collected.writes;
}

void SetWriter::send() {
  while (!waiting_.empty()) send(*waiting_.front());
}

void SetWriter::clear() {
  waiting_.clear();
  tables_.clear();
  bytes_ = 0;
}

void SetWriter::send(Table& table) {
  Collected collected = std::exchange(table.collected, {});
  std::erase(waiting_, &table);
  bytes_ -= collected.bytes;
  std::ranges::sort(collected.entries, {}, [](const Entry& entry) {
    return std::tuple(entry.wave, entry.is_replaced, entry.statement->number, entry.is_new, entry.needs_row, entry.first_cell);
  });
  for_each_run(Group(collected.entries), [](const Entry& entry) { return entry.wave; }, [&](Group wave) { send_wave(collected, wave); });
}

// A few replaced upserts are simply applied, before their successors. Many are checked afterwards, when their rows exist.
void SetWriter::send_wave(const Collected& collected, Group wave) {
  const auto kind = [](const Entry& entry) { return std::tuple(entry.is_replaced, entry.statement, entry.is_new, entry.needs_row); };
  for_each_run(wave, kind, [&](Group group) {
    if (group.front().is_replaced && group.size() < kSetRowsMin) send_rows(collected, group);
  });
  for_each_run(wave, kind, [&](Group group) {
    const Entry& first = group.front();
    const bool copies = first.is_new && group.size() >= (first.statement->sql.empty() ? kSetRowsMin : kSetRowsAim);
    if (copies) writer_.expect_run(*first.statement->row);
    if (group.size() >= kSetRowsMin && !copies) {
      send_set(collected, group, first.is_replaced ? first.statement->check_sql : first.statement->sql);
    } else if (!first.is_replaced) {
      send_rows(collected, group);
    }
  });
}

void SetWriter::send_rows(const Collected& collected, Group group) {
  for (const Entry& entry : group) {
    collected.read(entry, values_);
    writer_.write(*entry.statement->row, values_, entry.is_new, entry.needs_row);
  }
}

// The binary format of an array: dimensions, a flag for NULLs, element type, length, lower bound, and each element after its size.
void SetWriter::send_set(const Collected& collected, Group group, const std::string& sql) {
  arrays_.resize(group.front().statement->row->parameters().size());
  for (std::size_t column = 0; column < arrays_.size(); ++column) {
    std::string array;
    for (const std::int32_t field : {1, 1, kTextOid, static_cast<std::int32_t>(group.size()), 1}) append_big_endian(field, 4, array);
    for (const Entry& entry : group) {
      const StoredCell& cell = collected.cells[entry.first_cell + column];
      append_big_endian(cell.size, 4, array);
      if (cell.size > 0) array.append(collected.text, cell.begin, static_cast<std::size_t>(cell.size));
    }
    arrays_[column] = std::move(array);
  }
  writer_.write_set(sql, arrays_, group.front().needs_row ? group.size() : 0);
}

}  // namespace sluice::postgres
