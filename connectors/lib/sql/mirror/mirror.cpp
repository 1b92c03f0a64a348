// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/mirror.hpp"

#include <algorithm>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>

#include "connectors/lib/sql/mirror/batch_tables.hpp"
#include "connectors/lib/sql/mirror/moved_tables.hpp"

namespace sluice::sql {

using mirror::Engine, mirror::Marks;

namespace {

constexpr std::size_t kSourceNameBytesMax = 1000;

// Nothing for a name that no database has, and that kTablesTable could not store.
std::optional<std::string> source_label(const RowChange& change) {
  std::string name = fmt::format("{}{}{}", change.schema, change.schema.empty() ? "" : ".", change.source_table);
  if (name.size() > kSourceNameBytesMax || name.find('\0') != std::string::npos) return std::nullopt;
  return name;
}

mirror::Mark failover_mark(const std::string& name) {
  mirror::Mark mark = Marks::incomplete({.source = name}, mirror::kLostInFailover);
  mark.hint = R"(Set `debezium.skipped_operations = "none"` on the source and run `sluice connector snapshot` for the table.)";
  return mark;
}

void warn_untracked(const Context& context, std::string subject, std::string_view effect) {
  context.set_condition({.code = "mirror.untracked",
                         .subject = std::move(subject),
                         .text = fmt::format("the user may not create or write {} and {}, so {}", kTablesTable, kHeldTable, effect),
                         .hint = "Grant CREATE, restart the connector, and check the tables with `sluice mirror verify`."});
}

}  // namespace

Mirror::Mirror(const Dialect& dialect, const SinkSettings& settings, const Context& context, RetryOrder& order)
    : dialect_(dialect),
      settings_(settings),
      context_(context),
      order_(order),
      engine_({.record_error = std::string(dialect.record_error),
               .apply_truncates = settings.apply_truncates,
               .rename_tables = settings.create_tables,
               .keeps_dropped_columns = !settings.create_tables || !settings.drop_columns,
               .own_condition =
                   [this](const TrackedTable& table) {
                     const auto mark = tracking_.mark_of(table);
                     return mark ? std::optional(tracking_.marks.condition_of(*mark)) : std::nullopt;
                   },
               .reloads_lost_values = false,
               .keep_existing_rows = settings.keep_existing_rows},
              context) {
  engine_.on_commit([this](const TrackedTable& table) {
    if (table.publication.starts_with('[') && !shared_publications_.contains(table.origin + table.publication)) unshared_.push_back(table);
  });
}

Tracking& Mirror::use(Session& sql) {
  tracking_.sql = is_stored_ ? &sql : nullptr;
  return tracking_;
}

void Mirror::assign(Session& sql, std::span<const Assignment> parts) {
  if (sql.mirror() == nullptr || parts.empty()) return;
  is_stored_ = sql.mirror()->prepare_tracking();
  if (!is_stored_) return;
  context_.clear_condition("mirror.untracked", "debezium");
  tracking_.job = job_of(parts[0].cluster_id());
  tracking_.mark_notes = SqlNotes(tracking_, "/marks/" + tracking_.job);
  if (has_acknowledgements()) follow_acknowledgements(sql);
  SqlStore store(use(sql));
  order_notes_.assign();
  std::map<std::string, std::string> applied;
  std::vector<std::string> topics;
  for (const Assignment& part : parts) {
    const OffsetHistory history = OffsetRow::history(sql, dialect_, settings_.offsets_table, context_.connector_key(), part);
    applied[topics.emplace_back(fmt::format("{}/{}", part.stream(), part.topic()))] += history.applied;
    open_queues_[partition_name(part)] = choose_queue(part, history);
    missed_starts_.assign(part, history.is_new);
  }
  topics_.insert(topics.begin(), topics.end());
  adopt_tables(store, applied);
  adopt_warnings(store);
  tracking_.marks.raise_all_later();
  tracking_.marks.raise();
  engine_.assign(store, tracking_.job, topics);
}

void Mirror::adopt_warnings(SqlStore& store) {
  const auto lacks_mark = [&](const std::string& /*key*/, const TrackedTable& table) {
    const auto mark = tracking_.mark_of(table);
    return mark && topics_.contains(table.topic) && !tracking_.marks.has_incomplete(mark->copy);
  };
  Engine::edit_tables(store, lacks_mark, [&](const TrackedTable& table) { tracking_.marks.add(*tracking_.mark_of(table)); });
  for (const auto& [name, text] : tracking_.sources.list("")) {
    if (const SourceRow row = SourceRow::decode(name, text); !row.columns_changed && !row.lost_in_failover) continue;
    store.begin();
    tracking_.sources.update(name, lock_source(name).encode());
    store.commit(std::nullopt);
  }
}

Mirror::Acknowledgements Mirror::acknowledgements() const {
  return {context_.lasting_condition(mirror::kIncompleteCode).acknowledged_before_us,
          context_.lasting_condition(mirror::kColumnsChangedCode).acknowledged_before_us};
}

// Each cause goes before its mark, because a cause without a mark would be adopted after a crash.
void Mirror::follow_acknowledgements(Session& sql) {
  const Acknowledgements latest = acknowledgements();
  SqlStore store(use(sql));
  Marks& marks = tracking_.marks;
  const std::vector<mirror::Mark> accepted = marks.acknowledged();
  const auto is_accepted = [&](const std::string& /*key*/, const TrackedTable& table) {
    const auto mark = tracking_.mark_of(table);
    return mark && marks.has_incomplete(mark->copy) && !marks.find_incomplete(mark->copy);
  };
  Engine::edit_tables(store, is_accepted, [](TrackedTable& table) { table.incomplete.clear(); });
  for (const mirror::Mark& mark : accepted) {
    missed_starts_.accept(mark);
    marks.drop_acknowledged(mark);
  }
  marks.raise();
  engine_.assign(store, tracking_.job, {topics_.begin(), topics_.end()});
  followed_acknowledgements_ = latest;
}

void Mirror::observe(Session& sql, const Batch& batch) {
  use(sql);
  missed_starts_.observe(batch);
}

void Mirror::adopt_tables(SqlStore& store, const std::map<std::string, std::string>& applied) {
  const auto is_adoptable = [&](const std::string& /*key*/, const TrackedTable& table) {
    const auto positions = applied.find(table.topic);
    return table.job.empty() && positions != applied.end() &&
           positions->second.find(cdc::json_quote(table.generation)) != std::string::npos;
  };
  Engine::edit_tables(store, is_adoptable, [&](TrackedTable& table) { table.job = tracking_.job; });
}

void Mirror::share_publications(SqlStore& store) {
  const auto schema_of = [](const TrackedTable& table) { return table.source.substr(0, table.source.rfind('.') + 1); };
  for (const TrackedTable& known : std::exchange(unshared_, {})) {
    if (shared_publications_.contains(known.origin + known.publication)) continue;
    const auto lacks_it = [&](const std::string& /*key*/, const TrackedTable& table) {
      return table.publication.empty() && table.origin == known.origin && schema_of(table) == schema_of(known);
    };
    Engine::edit_tables(store, lacks_it, [&](TrackedTable& table) { table.publication = known.publication; });
    shared_publications_.insert(known.origin + known.publication);
  }
}

// The first job keeps the name that release 0.2.0 uses, because the nodes of a cluster upgrade one at a time.
std::string Mirror::choose_queue(const Assignment& part, const OffsetHistory& history) {
  const std::string queue = "open transaction of " + partition_name(part);
  const std::string owner =
      tracking_.partitions.lock(queue, cdc::json_quote(history.is_new && !history.last_job.empty() ? history.last_job : tracking_.job));
  return owner == cdc::json_quote(tracking_.job) ? queue : queue + " in " + tracking_.job;
}

bool Mirror::accepts(const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  const auto tracked = [](const Record& record) {
    return !header_or_empty(record, cdc::kTableHeader).empty() || !header_or_empty(record, cdc::kMarkerHeader).empty();
  };
  bool any = false;
  for (std::uint32_t i = begin; i < end && !any; ++i) any = tracked(batch[i]);
  // Redriven dead letters are in no particular order.
  if (!any || batch[begin].is_redriven()) return false;
  if (!is_stored_)
    warn_untracked(context_, "", "the sink follows no schema changes, keeps no transactions whole, and dead-letters rejected rows");
  return is_stored_;
}

// A write that has failed may still have committed marks, even after the next raise had listed them.
void Mirror::begin_write(const std::string& queue) {
  if (!unfinished_writes_.insert(queue).second) tracking_.marks.raise_all_later();
}

void Mirror::end_write(SqlStore& store, const std::string& queue) {
  tracking_.marks.raise();
  unfinished_writes_.erase(queue);
  share_publications(store);
}

std::optional<Outcome> Mirror::write(Session& sql, OffsetRow& offsets, const Batch& batch, std::uint32_t begin, std::uint32_t end) {
  SqlStore store(use(sql), /*has_begun=*/true, &offsets);
  order_notes_.forget(ordered_partition(batch.abi()));
  const std::string& queue = open_queues_.at(partition_name(batch));
  begin_write(queue);
  std::optional<Outcome> fault;
  for (std::uint32_t next = begin; begin < end && !fault; begin = next) {
    next = end_of_transaction(batch, begin, end);
    store.expect(queue,
                 [&] { return BatchTables(batch, begin, next).resolve(*sql.mirror(), settings_.apply_truncates, engine_.held_keys()); });
    fault = engine_.write({.target = *sql.mirror(), .store = store}, batch, begin, next, queue);
  }
  end_write(store, queue);
  return fault;
}

const std::string& Mirror::prepare_blocks(Session& sql, SqlStore& store, const BlockBatch& batch) {
  order_notes_.forget(ordered_partition(batch.first_records().abi()));
  const std::string& queue = open_queues_.at(partition_name(batch.first_records()));
  begin_write(queue);
  store.expect(queue, [&] { return BatchTables(batch).resolve(*sql.mirror(), settings_.apply_truncates, engine_.held_keys()); });
  return queue;
}

std::uint64_t Mirror::write_blocks(Session& sql, OffsetRow& offsets, const BlockBatch& batch) {
  SqlStore store(use(sql), /*has_begun=*/true, &offsets);
  const std::string& queue = prepare_blocks(sql, store, batch);
  const std::uint64_t next = engine_.write_blocks({.target = *sql.mirror(), .store = store}, batch, queue);
  end_write(store, queue);
  return next;
}

void Mirror::begin_blocks(Session& sql, OffsetRow& offsets, const BlockBatch& batch) {
  SqlStore& store = open_store_.emplace(use(sql), /*has_begun=*/true, &offsets);
  open_store_queue_ = prepare_blocks(sql, store, batch);
  engine_.begin_blocks({.target = *sql.mirror(), .store = store}, batch, open_store_queue_);
}

void Mirror::commit_blocks() {
  engine_.commit_blocks();
  end_write(open_store_.value(), open_store_queue_);
  open_store_.reset();
}

void Mirror::discard_blocks() {
  engine_.discard_blocks();
  open_store_.reset();
}

bool Mirror::retry(Session& sql, const std::string& key) {
  SqlStore store(use(sql), /*has_begun=*/true);
  const bool more = engine_.retry({.target = *sql.mirror(), .store = store}, key);
  tracking_.marks.raise();
  share_publications(store);
  return more;
}

void Mirror::check_targets(Session& sql) {
  SqlStore store(use(sql), /*has_begun=*/true);
  engine_.check_targets({.target = *sql.mirror(), .store = store});
}

void Mirror::start_transaction(Session& sql) {
  use(sql).marks.rollback();
  sources_.clear();
  derived_.clear();
  unordered_.clear();
}

RowChange* Mirror::decode(Session& sql, RecordDecoder& decoder, const Record& record, std::string_view topic, AppliedChanges& applied) {
  const auto decode_record = [&](AppliedChanges& filter) { return decoder.decode(record, topic, filter); };
  if (settings_.mode != Mode::kCdc || record.is_tombstone()) return decode_record(applied);
  RowChange* const change = untracked_.read(record, applied, decode_record, [&](const RowChange& first) {
    if (const auto name = source_label(first)) tracking_.marks.add(failover_mark(*name));
  });
  if (change == nullptr) return nullptr;
  note_source(sql, record, *change);
  check_order(record, *change);
  complete_derived(*change);
  return change;
}

void Mirror::complete_derived(RowChange& change) {
  const auto name = change.derived.empty() ? std::nullopt : source_label(change);
  if (!name) return;
  const auto [entry, is_first] = derived_.try_emplace(*name);
  auto& [table, is_saved] = entry->second;
  if (is_first) table = TrackedTable::decode(tracking_.derived.get(*name).value_or("{}"));
  const std::size_t count = table.derived.size();
  // Two steps can take turns to make one column, which must not cost a statement for each row.
  if (derived_fields_.mark(change, {}) && derived_fields_.learn(change, table.derived) && (!is_saved || table.derived.size() > count)) {
    table.derived.merge(TrackedTable::decode(tracking_.derived.lock(*name, "{}")).derived);  // those of other workers
    tracking_.derived.update(*name, table.encode());
    is_saved = true;
  }
  if (!mirror::is_new_untracked_row(change)) derived_fields_.add_nulls(change, table.derived);
}

void Mirror::check_order(const Record& record, const RowChange& change) {
  const bool is_ignored = change.operation == ChangeOperation::kTruncate && !settings_.apply_truncates;
  if (is_ignored || order_.admit_event(record, change)) return;
  const mirror::Copy copy{.source = source_label(change).value_or("")};
  // The warning must not replace an error.
  if (!unordered_.insert(copy.source).second || tracking_.marks.find_incomplete(copy)) return;
  tracking_.marks.add({.copy = copy,
                       .code = mirror::kIncompleteCode,
                       .text = fmt::format("a retried dead letter may have replaced a newer change of table {}", copy.source),
                       .hint = "Compare the retried rows with the source, or request a snapshot of the table.",
                       .is_uncertain = true});
}

bool Mirror::orders_rows() const {
  return settings_.mode != Mode::kCdc && !settings_.load.is_set && (settings_.mode != Mode::kInsert || settings_.follow_description);
}

SourceRow Mirror::lock_source(const std::string& name) {
  SourceRow row = SourceRow::decode(name, tracking_.sources.lock(name, "{}"));
  if (row.columns_changed) tracking_.marks.add(Marks::columns_changed({.source = name}));
  if (row.lost_in_failover) tracking_.marks.add(failover_mark(name));
  return row;
}

void Mirror::note_source(Session& sql, const Record& record, const RowChange& change) {
  const rows::Description& described = describer_.describe(change);
  if (!described.is_approximate && change.source == nullptr) return;
  const auto name = source_label(change);
  if (!name) return;
  const auto [known, is_first] = sources_.try_emplace(*name);
  SourceRow& row = known->second;
  if (is_first) row = SourceRow::decode(*name, tracking_.sources.get(*name).value_or("{}"));
  if (is_first && !is_stored_)
    warn_untracked(context_, "debezium", "a restart hides changed columns and a second database with the same table");
  const auto target = [&] { return sql.mirror()->target_of(change.schema, change.table); };
  const auto is_foreign = [&] { return !row.database.empty() && !change.database.empty() && row.database != change.database; };
  // Events without an input format have always been merged.
  const bool may_merge = !settings_.apply_truncates || (!described.has_database_text && change.source == nullptr);
  const bool truncates = change.operation == ChangeOperation::kTruncate && settings_.apply_truncates;
  // A retried dead letter of a tracked table has older columns.
  const std::string_view columns = described.native_types == rows::NativeTypes::kTable ? "" : untracked_.signature(record, change);
  const bool is_current = (change.database.empty() || row.database == change.database) && (columns.empty() || row.columns == columns) &&
                          (!is_first || row.target == target().label());
  const bool refills = refill_after(row, record, change) != row.refill;
  if ((is_current && !truncates && !refills) || (may_merge && is_foreign())) return;
  row = lock_source(*name);
  if (is_foreign()) {
    if (may_merge) return tracking_.sources.update(*name, row.encode());
    sql.flush();
    if (!sql.mirror()->inspect(target()).identity.empty() && !sql.mirror()->is_empty(target())) {
      throw ConfigError(
          "/mode",
          fmt::format("the databases {} and {} both have a table {}, and its rows would overwrite each other", row.database,
                      change.database, *name),
          R"(Give each database its own sink, or add the transform { type = "add_fields", copy = { "source.schema" = "source.db" } }. )"
          "To merge the tables, set `apply_truncates = false`. If the first database is gone, drop or rename the target table and restart "
          "the connector.");
    }
  }
  if (truncates || is_foreign()) {
    row.columns.clear();
    tracking_.marks.clear({.source = *name});
  }
  if ((truncates || refills) && !row.left_behind.empty()) {
    row.refill = truncates ? SourceRow::Refill::kNone : refill_after(row, record, change);
    if (row.refill == SourceRow::Refill::kNone) tracking_.marks.clear(moved_copy(*name, row));
  }
  tracking_.marks.compare_columns({.source = *name}, row.columns, columns);
  if (!columns.empty()) row.columns = columns;
  if (!change.database.empty()) row.database = change.database;
  row.target = target().label();
  tracking_.sources.update(*name, row.encode());
}

}  // namespace sluice::sql
