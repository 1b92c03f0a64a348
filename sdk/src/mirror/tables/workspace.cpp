// SPDX-License-Identifier: Apache-2.0
#include "workspace.hpp"

namespace sluice::mirror {
namespace {

std::string pins_of(const std::string& table) {
  return "pin/" + cdc::json_quote(table);
}

}  // namespace

void Workspace::begin() {
  target.begin();
  if (state.refresh()) layouts.forget();
  first_uses_.clear();
  used_pins_.clear();
  attempted_end_.reset();
  // This target's state outlives a failure, so a retry would take an unsaved pin or queue for a durable one.
  if (has_failed_checkpoint_ && atomicity == Atomicity::kPerTable) checkpoint();
}

void Workspace::commit() {
  flush();
  mark_reported(/*at_once=*/false);
  for (const std::string& pin : used_pins_) state.set(pin, std::nullopt);
  marks.before_commit();
  if (atomicity == Atomicity::kTransaction) {
    state.commit();
    state.save();
    target.commit();
  } else {
    target.commit();
    state.commit();
    for (const auto& [table, record] : first_uses_) unsaved_uses_.insert(table);
  }
  marks.raise();
}

void Workspace::rollback() {
  write_deferred = nullptr;
  has_buffered_ = false;
  state.rollback();
  marks.rollback();
  if (atomicity == Atomicity::kTransaction) {
    // The next refresh finds out whether the head was written.
    if (!state.is_saved()) state.forget();
    layouts.forget();
  }
  // Only a target that keeps the operations cannot report the same again.
  if (atomicity != Atomicity::kNone) static_cast<void>(target.take_all_reports());
  target.rollback();
}

void Workspace::checkpoint() {
  if (atomicity == Atomicity::kTransaction) return;
  has_failed_checkpoint_ = true;
  target.sync();
  mark_reported(/*at_once=*/true);
  state.save();
  unsaved_uses_.clear();
  has_failed_checkpoint_ = false;
}

void Workspace::recover() {
  // A target that buffers across commits still has the accepted records.
  if (atomicity != Atomicity::kPerTable) state.forget();
  layouts.forget();
  try {
    rollback();
  } catch (const std::exception& error) {
    context.log(LogLevel::kDebug, std::string("cannot roll back: ") + error.what());
  }
}

void Workspace::barrier(const std::string& table) {
  note_use(table);
  if (atomicity != Atomicity::kTransaction && first_uses_.at(table) != record_) throw CommitFirst();
  flush();
  if (unsaved_uses_.contains(table)) checkpoint();
}

void Workspace::settle_reports(const std::string& table) {
  barrier(table);
  // Without transactions, those records have committed.
  if (atomicity == Atomicity::kTransaction) mark_reported(/*at_once=*/false);
}

std::string Workspace::pinned(const std::string& table, const std::string& name, const std::function<std::string()>& look_up) {
  const std::string key = pins_of(table) + name;
  std::optional<std::string> result = state.get(key);
  if (!result) {
    flush();
    result = look_up();
    if (atomicity == Atomicity::kTransaction) return *result;
    state.set_committed(key, result);
    checkpoint();
  }
  used_pins_.insert(key);
  return *result;
}

bool Workspace::has_pin(const std::string& table, const std::string& name) const {
  return state.get(pins_of(table) + name).has_value();
}

void Workspace::add_pin(const std::string& table, const std::string& name, const std::string& result) {
  state.set_committed(pins_of(table) + name, result);
}

void Workspace::forget_pins(const std::string& table, const std::string& prefix) {
  for (const auto& [key, value] : state.list(pins_of(table) + prefix)) used_pins_.insert(key);
}

bool Workspace::is_first_attempt(std::uint64_t offset) {
  if (atomicity != Atomicity::kNone) return true;
  if (origin.name.empty()) return false;
  if (!attempted_end_) {
    const std::string key = "attempted/" + origin.name;
    JsonDocument document;
    attempted_end_ = stored_count(parse_stored(document, key, state.get(key).value_or("0")));
    if (origin.end > *attempted_end_) {
      state.set_committed(key, std::to_string(origin.end));
      checkpoint();
    }
  }
  return offset >= *attempted_end_;
}

void Workspace::mark_at_once(Mark mark) {
  marks.add(std::move(mark), /*at_once=*/atomicity != Atomicity::kTransaction);
  checkpoint();
}

void Workspace::mark_reported(bool at_once) {
  for (const auto& [table, reason] : target.take_all_reports()) {
    const Layout& layout = layouts.get(table);
    Copy copy{.source = layout.source.empty() ? table : layout.source, .target = table};
    if (const auto tracked = state.get(kTrackedEntries + table)) copy.connector = TrackedTable::decode(*tracked).connector;
    marks.add(Marks::incomplete(std::move(copy), reason), at_once);
  }
}

void Workspace::write(const Table& table, const RowOperation& operation) {
  has_buffered_ = true;
  target.write(table, operation);
}

bool Workspace::write_block(const Table& table, const RowOperation& first, const BlockRows& rows) {
  has_buffered_ = true;
  return target.write_block(table, first, rows);
}

void Workspace::flush() {
  if (write_deferred) std::exchange(write_deferred, nullptr)();
  if (std::exchange(has_buffered_, false)) target.flush();
}

std::optional<TableFacts> Workspace::inspect(const std::string& table) {
  flush();
  return target.inspect(table);
}

bool Workspace::is_empty(const Table& table) {
  flush();
  return target.read(table, {}).rows.empty();
}

}  // namespace sluice::mirror
