// SPDX-License-Identifier: Apache-2.0
#include "entry_store.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/base64.hpp>
#include <sluice/change/fingerprint.hpp>

namespace sluice::mirror {
namespace {

constexpr std::size_t kChunkBytes = 512U << 10U;
constexpr std::string_view kQueueEntries = "queue/";

// The start of the entries that index the tables by their ids. The table's key follows.
std::string tables_with(const std::string& id) {
  return "id/" + cdc::json_quote(id);
}

}  // namespace

std::optional<EntryStore::StoredProgress> EntryStore::find_progress(const std::string& partition) const {
  const std::string key = "progress/" + partition;
  const auto text = work_.state.get(key);
  if (!text) return std::nullopt;
  JsonDocument document;
  const JsonValue root = parse_stored(document, key, *text);
  std::string applied;
  root["applied"].append_json(applied);
  return StoredProgress{.cluster_id = std::string(root["cluster_id"].text()),
                        .progress = {.next_offset = stored_count(root["next_offset"]), .applied = AppliedChanges::from_json(applied)}};
}

void EntryStore::set_progress(const std::string& partition, const StoredProgress& stored) {
  work_.state.set("progress/" + partition, fmt::format(R"({{"cluster_id":"{}","next_offset":{},"applied":{}}})", stored.cluster_id,
                                                       stored.progress.next_offset, stored.progress.applied.to_json()));
}

Progress EntryStore::lock_progress(const Batch& batch) {
  const auto stored = find_progress(partition_name(batch));
  if (!stored) {
    throw FatalError("mirror.state", fmt::format("the target no longer has the mirror's state for {}", work_.origin.full_topic()),
                     {.hint = "Restart the connector, and request a snapshot of every table."});
  }
  cluster_id_ = stored->cluster_id;
  return stored->progress;
}

void EntryStore::commit(const std::optional<Progress>& progress) {
  if (progress) set_progress(work_.origin.name, {.cluster_id = cluster_id_, .progress = *progress});
  work_.commit();
  has_appended_ = false;
}

void EntryStore::rollback() {
  has_garbage_ = has_garbage_ || has_appended_;
  work_.rollback();
}

void EntryStore::save_table(const std::string& key, const std::optional<std::string>& state) {
  const TrackedTable before = TrackedTable::decode(lock_table(key));
  const TrackedTable table = state ? TrackedTable::decode(*state) : before;
  work_.state.set(kTrackedEntries + key, state);
  work_.state.set(kRefillingEntries + key, std::nullopt);
  if (!before.id.empty()) work_.state.set(tables_with(before.id) + key, std::nullopt);
  if (table.id.empty()) return;
  if (state) work_.state.set(tables_with(table.id) + key, "");
  // A snapshot may have ended the same problem earlier in the transaction.
  const bool is_new = table.incomplete != before.incomplete || table.recurrences != before.recurrences || table.version != before.version;
  if (is_new && !table.incomplete.empty() && !table.refused) {
    work_.marks.add(Marks::incomplete(copy_of(table), table.incomplete));
  }
  share_claim(key, table, !state || table.retired || table.refused);
}

void EntryStore::share_claim(const std::string& key, const TrackedTable& table, bool is_removed) {
  const std::string holder = fmt::format("{}{}", key == table.target.label() && !table.merges ? "=" : "+", work_.state.prefix());
  const std::string claim = TrackedTable{.target = table.target,
                                         .job = table.job,
                                         .connector = table.connector,
                                         .origin = table.origin,
                                         .id = table.id,
                                         .source = table.source,
                                         .topic = table.topic,
                                         .publication = table.publication}
                                .encode();
  const std::string name = holder + key;
  const auto& claims = work_.layouts.get(table.target.table).claims;
  const auto found = claims.find(name);
  if (is_removed ? found == claims.end() : found != claims.end() && found->second == claim) return;
  Layout layout = work_.layouts.reload(table.target.table);
  // The same table may have had another key, before `apply_truncates` changed.
  std::erase_if(layout.claims, [&](const auto& other) {
    return other.first == name || (!is_removed && other.second == claim && other.first.substr(1).starts_with(work_.state.prefix()));
  });
  if (!is_removed) layout.claims[name] = claim;
  work_.layouts.save(table.target.table, layout);
}

std::vector<Store::TableRow> EntryStore::list_tables(const std::string& id) {
  const std::string prefix = id.empty() ? kTrackedEntries : tables_with(id);
  std::vector<TableRow> rows;
  for (const auto& [entry, value] : work_.state.list(prefix)) {
    const std::string key = entry.substr(prefix.size());
    rows.push_back({.key = key, .state = lock_table(key)});
  }
  return rows;
}

std::vector<Store::TableRow> EntryStore::list_writers(const std::string& label) {
  std::vector<TableRow> rows;
  for (auto& [key, state] : work_.state.list(kTrackedEntries + label)) {
    rows.push_back({.key = key.substr(std::string_view(kTrackedEntries).size()), .state = std::move(state)});
  }
  // The engine takes a writer whose key is the label for one that removes rows.
  for (const auto& [holder, claim] : work_.layouts.reload(label).claims) {
    if (holder.substr(1).starts_with(work_.state.prefix())) continue;
    rows.push_back({.key = holder.starts_with('=') ? label : holder, .state = claim, .is_own = false});
  }
  return rows;
}

EntryStore::Queue EntryStore::load_queue(const std::string& queue) const {
  const std::string key = std::string(kQueueEntries) + queue;
  const auto text = work_.state.get(key);
  if (!text) return {};
  JsonDocument document;
  const JsonValue root = parse_stored(document, key, *text);
  return {.kept = stored_count(root["kept"]),
          .first = stored_count(root["first"]),
          .next = stored_count(root["next"]),
          .skipped_bytes = stored_count(root["skipped_bytes"])};
}

void EntryStore::save_queue(const std::string& queue, const Queue& range) {
  const std::string text =
      fmt::format(R"({{"kept":{},"first":{},"next":{},"skipped_bytes":{}}})", range.kept, range.first, range.next, range.skipped_bytes);
  work_.state.set(std::string(kQueueEntries) + queue, text);
}

std::string EntryStore::chunk_key(const std::string& queue, std::uint64_t number) const {
  return fmt::format("{}queue:{:x}:{}", work_.state.prefix(), cdc::Fingerprint().add(queue).value(), number);
}

// A chunk belongs to the queue only from the commit on, so a repeated transaction can overwrite it.
void EntryStore::append_to_queue(const std::string& queue, std::string_view bytes) {
  if (!work_.state.get(std::string(kQueueEntries) + queue) && work_.atomicity != Atomicity::kTransaction) {
    work_.state.set_committed(std::string(kQueueEntries) + queue, R"({"kept":1,"first":1,"next":1})");
    work_.checkpoint();
  }
  has_appended_ = true;
  Queue range = load_queue(queue);
  for (std::size_t at = 0; at < bytes.size(); at += kChunkBytes) {
    work_.target.write_state(chunk_key(queue, range.next++), base64_encode(bytes.substr(at, kChunkBytes)));
  }
  save_queue(queue, range);
}

std::vector<Store::Chunk> EntryStore::read_queue(const std::string& queue, std::uint64_t after) {
  const Queue range = load_queue(queue);
  const std::uint64_t number = std::max(after + 1, range.first);
  if (number >= range.next) return {};
  const auto text = work_.target.read_state(chunk_key(queue, number));
  auto bytes = text ? base64_decode(*text) : std::nullopt;
  if (!bytes) {
    throw FatalError("mirror.state", fmt::format("the mirror's state {} in the target is missing or corrupt", chunk_key(queue, number)),
                     {.hint = "Delete the mirror's state, restart the connector and request a snapshot of every table."});
  }
  if (number == range.first) bytes->erase(0, range.skipped_bytes);
  return {{.number = number, .bytes = *std::move(bytes)}};
}

void EntryStore::trim_queue(const std::string& queue, std::uint64_t number, std::size_t bytes) {
  Queue range = load_queue(queue);
  if (number == range.first && bytes == 0) return;
  range.skipped_bytes = (number == range.first ? range.skipped_bytes : 0) + bytes;
  range.first = number;
  save_queue(queue, range);
  has_garbage_ = true;
}

void EntryStore::delete_garbage() {
  for (const auto& [key, text] : work_.state.list(std::string(kQueueEntries))) {
    const std::string queue = key.substr(kQueueEntries.size());
    Queue range = load_queue(queue);
    for (; range.kept < range.first; ++range.kept) work_.target.write_state(chunk_key(queue, range.kept), std::nullopt);
    std::uint64_t end = range.next;
    while (work_.target.read_state(chunk_key(queue, end))) ++end;
    while (end > range.next) work_.target.write_state(chunk_key(queue, --end), std::nullopt);
    save_queue(queue, range);
  }
  has_garbage_ = false;
}

}  // namespace sluice::mirror
