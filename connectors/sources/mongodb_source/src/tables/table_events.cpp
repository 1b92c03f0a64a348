// SPDX-License-Identifier: Apache-2.0
#include "table_events.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace sluice::mongodb_source {
namespace {

using Phase = CaptureState::Table::Phase;
using Tables = CaptureState::Tables;

[[noreturn]] void throw_too_large(const std::string& collection, std::string_view cause) {
  throw FatalError("mongodb.event_too_large", fmt::format("cannot send a row of {}: {}", collection, cause),
                   {.hint = "Make the document smaller, or add the collection to `exclude_tables`. Then restart the job."});
}

}  // namespace

TableEvents::TableEvents(const cdc::CaptureSettings& settings, const Context& context, DocumentRows& rows, CaptureState state)
    : context_(context),
      rows_(rows),
      state_(std::move(state)),
      queued_{std::make_shared<const CaptureState>(state_)},
      stored_(queued_),
      emitter_(settings, context,
               {.invalid_text_code = "", .large_event_code = "", .checks_text = false, .enqueue = [this](cdc::Event&& event) {
                  outbox_.push(std::move(event), queued_);
                }}) {}

void TableEvents::settle(BatchResult result) {
  if (auto stored = outbox_.settle(result)) stored_ = *std::move(stored);
}

void TableEvents::checkpoint() {
  queued_.state = std::make_shared<const CaptureState>(state_);
  outbox_.checkpoint(queued_);
}

// The clock keeps the positions in order after an older state has been restored.
void TableEvents::renew_position() {
  state_.commit = std::max(state_.commit + 1, context_.wall_us() / 1000);
  index_ = 0;
  checkpoint();
  outbox_.barrier();
}

void TableEvents::start(std::string token, Landmarks landmarks) {
  state_.landmarks = std::move(landmarks);
  state_.token = std::move(token);
  for (const CaptureState before = state_; const auto& [name, table] : before.tables()) {
    if (table.columns != rows_.definitions(name)) invalidate(name);
  }
  renew_position();
  // A repeated row may have changed since. A sink that has put off building its key builds it at any marker, and then replaces such rows.
  if (!state_.reading.empty()) mark(state_.reading, cdc::Marker::Kind::kSchema);
}

// A crash can leave a batch's events in the log without its state.
void TableEvents::set_landmarks(Landmarks landmarks) {
  if (landmarks == state_.landmarks) return;
  state_.landmarks = std::move(landmarks);
  checkpoint();
  outbox_.barrier();
}

void TableEvents::advance(std::string token, std::int64_t through, std::uint64_t repairs) {
  state_.token = std::move(token);
  state_.through = std::max(state_.through, through);
  state_.repairs = repairs;
}

const cdc::EventTable& TableEvents::describe(const std::string& name, bool is_swapped) {
  if (const auto found = described_.find(name); found != described_.end()) return found->second;
  const CaptureState::Table& table = state_.tables().at(name);
  cdc::EventTable events{
      .rows = rows_.format(name),
      .topic = DocumentRows::topic(state_.database, name),
      .label = name,
      .on_refusal = [name](const std::string&, std::string_view cause, std::string_view) { throw_too_large(name, cause); },
      .source = rows_.source(name, /*is_snapshot=*/false)};
  cdc::TableInfo info = rows_.info(name, table.id);
  info.origin = fmt::format("mongodb-{}/{}", state_.generation, state_.database);
  info.version = table.version;
  info.swapped = is_swapped;
  info.definition = definitions_[name];
  emitter_.describe(events, {.info = std::move(info),
                             .snapshot = {.reading = state_.reading == name, .reload = true, .marks_end = true},
                             .generation = state_.generation});
  return described_.emplace(name, std::move(events)).first->second;
}

void TableEvents::mark(const std::string& name, cdc::Marker::Kind kind, cdc::Vacancy vacancy) {
  emitter_.marker(describe(name), {.kind = kind, .commit = state_.commit, .index = ++index_}, context_.wall_us(), vacancy);
}

void TableEvents::follow(const Catalog& catalog, const std::function<std::optional<cdc::Vacancy>(const std::string&)>& vacancy) {
  definitions_ = catalog.definitions;
  std::set<std::string_view> ids;
  for (const auto& [name, id] : catalog.ids) ids.insert(id);
  const CaptureState before = state_;
  std::map<std::string, cdc::Vacancy> gone;
  for (const auto& [name, table] : before.tables()) {
    const auto listed = catalog.ids.find(name);
    if (listed != catalog.ids.end() && listed->second == table.id) continue;
    // The next snapshot under the table's name, or of its renamed collection, takes the target over.
    const bool is_taken_over = listed != catalog.ids.end() || ids.contains(table.id);
    if (const auto cause = is_taken_over ? std::nullopt : vacancy(name)) {
      gone[name] = *cause;
    } else {
      invalidate(name);
    }
  }
  if (gone.empty()) return;
  for (const auto& [name, cause] : gone) {
    mark(name, cdc::Marker::Kind::kGone, cause);
    described_.erase(name);
    if (state_.reading == name) state_.reading.clear();
  }
  state_.edit_tables([&](Tables& tables) {
    for (const auto& [name, cause] : gone) tables.erase(name);
  });
  checkpoint();
}

void TableEvents::invalidate(const std::string& name) {
  if (state_.reading == name) state_.reading.clear();
  const auto found = state_.tables().find(name);
  if (found == state_.tables().end() || found->second.phase == Phase::kIncomplete) return;
  state_.edit_tables([&](Tables& tables) { tables.at(name).phase = Phase::kIncomplete; });
}

void TableEvents::request(const std::set<std::string>& names) {
  // The rows must not be older than the request.
  if (names.contains(state_.reading)) state_.reading.clear();
  state_.edit_tables([&](Tables& tables) {
    for (auto& [name, table] : tables) {
      if (table.phase == Phase::kStreaming && names.contains(name)) table.phase = Phase::kRequested;
    }
  });
  checkpoint();
}

bool TableEvents::takes_change(std::string_view name, std::int64_t time) const {
  const auto found = state_.tables().find(name);
  return found != state_.tables().end() && time > found->second.since &&
         (found->second.phase != Phase::kIncomplete || state_.reading == name);
}

// Every snapshot is a reload, because the target may have the rows of an earlier collection with this name.
void TableEvents::begin_snapshot(const std::string& name, const Catalog& catalog, std::int64_t since) {
  const std::string& id = catalog.ids.at(name);
  // A crash can leave the begin marker in the log without its state, so the state must already call the table incomplete.
  state_.edit_tables([&](Tables& tables) {
    tables[name].id = id;
    tables[name].phase = Phase::kIncomplete;
  });
  renew_position();
  const auto is_former = [&](const auto& table) { return table.second.id == id && table.first != name; };
  const auto is_taken = [&](const auto& table) { return is_former(table) && catalog.ids.contains(table.first); };
  const bool is_swapped = std::ranges::any_of(state_.tables(), is_taken);
  rows_.resolve_misfits(name, state_.tables().at(name).columns);
  state_.edit_tables([&](Tables& tables) {
    // The copy under a former name stays for the collection that has taken it, which can leave before its snapshot.
    for (auto& table : tables) {
      if (!is_taken(table)) continue;
      table.second.id = "moved";
      table.second.phase = Phase::kIncomplete;
      described_.erase(table.first);
    }
    std::erase_if(tables, is_former);
    tables[name] = {.id = id, .version = state_.commit, .since = since, .columns = rows_.definitions(name)};
  });
  state_.reading = name;
  state_.cursor.clear();
  state_.rows = 0;
  described_.erase(name);
  const std::int64_t time_us = context_.wall_us();
  const std::string source = rows_.source(name, /*is_snapshot=*/true, time_us);
  emitter_.truncate(describe(name, is_swapped),
                    {.op = 't', .is_snapshot = true, .commit = state_.commit, .index = ++index_, .time_us = time_us, .source = source},
                    {.begins_snapshot = true});
  checkpoint();
}

const cdc::Tuple& TableEvents::row(const std::string& name, std::string key, const BsonValue& document) {
  try {
    return rows_.row(name, std::move(key), document);
  } catch (const RecordError& error) {
    throw_too_large(name, error.what());
  }
}

void TableEvents::snapshot_rows(const std::vector<BsonValue>& documents) {
  const cdc::EventTable& table = describe(state_.reading);
  const std::int64_t time_us = context_.wall_us();
  const std::string source = rows_.source(state_.reading, /*is_snapshot=*/true, time_us);
  for (const BsonValue& document : documents) {
    const cdc::Tuple& cells = row(state_.reading, key_of(document), document);
    const cdc::Change change{.op = 'r',
                             .rows = {.after = &cells},
                             .is_snapshot = true,
                             .commit = state_.commit,
                             .index = ++index_,
                             .time_us = time_us,
                             .source = source};
    if (!emitter_.extend_block(cells) && !emitter_.begin_block(table, change)) emitter_.row(table, change);
  }
  emitter_.end_block();
  state_.cursor = key_of(documents.back());
  state_.rows += documents.size();
  checkpoint();
}

void TableEvents::end_snapshot() {
  mark(state_.reading, cdc::Marker::Kind::kEnd);
  described_.erase(state_.reading);
  state_.edit_tables([&](Tables& tables) { tables.at(state_.reading).phase = Phase::kStreaming; });
  state_.reading.clear();
  state_.cursor.clear();
  checkpoint();
}

void TableEvents::change(const std::string& name, char op, const cdc::RowImages& rows, std::int64_t time_us) {
  const cdc::EventTable& table = describe(name);
  const std::array numbers{cdc::SourceNumber{.quoted_name = R"("ts_ms")", .value = static_cast<std::uint64_t>(time_us / 1000)}};
  emitter_.row(
      table,
      {.op = op, .rows = rows, .commit = state_.commit, .index = ++index_, .time_us = time_us, .source = table.source, .numbers = numbers});
}

void TableEvents::put(const std::string& name, char op, std::string key, const BsonValue& document, std::int64_t time_us) {
  change(name, op, {.after = &row(name, std::move(key), document)}, time_us);
}

void TableEvents::remove(const std::string& name, std::string key, std::int64_t time_us) {
  change(name, 'd', {.before = &rows_.key_row(name, std::move(key)), .before_is_key = true}, time_us);
}

}  // namespace sluice::mongodb_source
