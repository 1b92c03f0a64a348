// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>
#include <sluice/mirror/engine.hpp>
#include <sluice/mirror/untracked.hpp>

#include "block_run.hpp"
#include "mirror_status.hpp"
#include "mirror_transaction.hpp"

namespace sluice::mirror {
namespace {

constexpr std::uint64_t kOpenTransactionWarningNs = 30'000'000'000;

// The transaction of Engine::begin_blocks.
struct OpenBlocks {
  Engine::Backend backend;
  std::string queue;
  Remedies remedies = {};
  std::optional<MirrorTransaction> transaction = {};
  std::optional<BlockRun> run = {};
};

}  // namespace

class Engine::Impl {
 public:
  Impl(EngineOptions engine_options, const Context& host) : options(std::move(engine_options)), context(host) {}

  // Leaves out the tables of other jobs.
  void show(const std::string& key, const TrackedTable& table, const TableActivity& activity = {}) {
    status.show(key, table.is_foreign_to(job) ? TrackedTable() : table, activity);
  }
  // Shows what a commit whose response was lost has done. Call after a commit that has waited for that one's locks.
  void show_lost_commit(Store& store, const std::string& topic, const TrackedTables& just_shown);
  [[nodiscard]] MirrorTransaction::Parts begin(Backend backend);
  void note_commit(Backend backend, const std::string& topic, const std::string& queue, MirrorTransaction::Result& result);
  // Runs `work`, which commits, until it succeeds or no table is to blame. `queue` belongs to the partition or held table that it locks.
  [[nodiscard]] std::optional<Outcome> attempt(Backend backend, const std::string& topic, const std::string& queue, Remedies& remedies,
                                               const std::function<MirrorTransaction::Result(MirrorTransaction&)>& work);
  // Like Engine::write, but stops at Remedies::cut.
  [[nodiscard]] std::optional<Outcome> write_until_cut(Backend backend, const Batch& batch, std::uint32_t begin, std::uint32_t end,
                                                       const std::string& open, Remedies& remedies);
  [[nodiscard]] MirrorTransaction::Result commit(BlockRun& run);
  void note_transaction(const std::string& topic, bool is_open);

  const EngineOptions options;
  const Context& context;
  ChangeDecoder decoder{options.record_error, context};
  UntrackedEvents untracked;
  MirrorStatus status{context, options};
  LossLog losses{context};
  RowCounter counter{context};
  std::string job;
  std::map<std::string, std::uint64_t> open_since_ns;  // by topic: when it last grew an unfinished source transaction
  std::set<std::string> failed_queues;                 // whose last transaction has failed, and may have committed
  std::function<void(const TrackedTable&)> observer;
  std::optional<OpenBlocks> open_blocks;
};

MirrorTransaction::Parts Engine::Impl::begin(Backend backend) {
  backend.store.begin();
  backend.target.start_attempt();
  return {.target = backend.target,
          .store = backend.store,
          .options = options,
          .decoder = decoder,
          .losses = losses,
          .counter = counter,
          .job = job};
}

void Engine::Impl::note_commit(Backend backend, const std::string& topic, const std::string& queue, MirrorTransaction::Result& result) {
  for (const auto& [key, table] : result.tables) show(key, table, result.activity[key]);
  backend.target.committed();
  for (const auto& [key, table] : result.tables) {
    if (observer) observer(table);
  }
  if (failed_queues.contains(queue)) show_lost_commit(backend.store, topic, result.tables);
  failed_queues.erase(queue);
}

void Engine::Impl::show_lost_commit(Store& store, const std::string& topic, const TrackedTables& just_shown) {
  const TrackedTables stored = TableStore(store).list();
  for (const std::string& key : status.keys_of(topic)) {
    if (!stored.contains(key)) show(key, {});
  }
  for (const auto& [key, table] : stored) {
    if (table.topic == topic && !just_shown.contains(key)) show(key, table);
  }
}

std::optional<Outcome> Engine::Impl::attempt(Backend backend, const std::string& topic, const std::string& queue, Remedies& remedies,
                                             const std::function<MirrorTransaction::Result(MirrorTransaction&)>& work) {
  MirrorTransaction::Result result;
  while (true) {
    MirrorTransaction transaction(begin(backend), remedies);
    try {
      result = work(transaction);
      break;
    } catch (const CommitFirst&) {
      transaction.cut();
      backend.store.rollback();
    } catch (const OutcomeError& error) {
      const bool again = transaction.remedy(error);
      const auto* const failure = dynamic_cast<const ConnectorError*>(&error);
      const bool rejected =
          dynamic_cast<const RecordError*>(&error) != nullptr || (failure != nullptr && backend.target.is_record_fault(*failure));
      if (!again && (!rejected || transaction.blames_no_record())) {
        failed_queues.insert(queue);
        if (failure == nullptr && rejected) throw ConnectorError(error.outcome().code, error.what());
        throw;
      }
      backend.store.rollback();
      if (!again) return backend.target.rejection(error);
    }
  }
  note_commit(backend, topic, queue, result);
  return std::nullopt;
}

std::optional<Outcome> Engine::Impl::write_until_cut(Backend backend, const Batch& batch, std::uint32_t begin, std::uint32_t end,
                                                     const std::string& open, Remedies& remedies) {
  const std::string topic = topic_of(batch);
  // Records after the last commit marker wait in the queue `open`, so that a source transaction can span batches and restarts.
  return attempt(backend, topic, open, remedies, [&](MirrorTransaction& transaction) {
    Progress progress = backend.store.lock_progress(batch);
    std::uint32_t first = begin;
    while (first < end && batch[first].offset() < progress.next_offset) ++first;
    std::uint32_t complete = end;
    while (complete > first && !transaction.ends_transaction(batch[complete - 1])) --complete;
    const auto apply = [&](const Record& record) { return transaction.apply(record, topic, progress.applied); };
    if (complete > first) transaction.apply_queued(topic, open, progress);
    std::uint32_t next = first;
    for (std::uint32_t taken = next; next < complete && apply(untracked.take(batch, taken, complete));) next = taken;
    const bool is_cut = next < complete;
    for (; !is_cut && next < end; ++next) transaction.queues().push(open, batch[next]);
    MirrorTransaction::Result result = transaction.finish();
    progress.next_offset = std::max(progress.next_offset, is_cut ? batch[next].offset() : batch[end - 1].offset() + 1);
    backend.store.commit(progress);
    note_transaction(topic, /*is_open=*/complete < end);
    return result;
  });
}

void Engine::Impl::note_transaction(const std::string& topic, bool is_open) {
  if (is_open) {
    open_since_ns[topic] = context.monotonic_ns();
  } else if (open_since_ns.erase(topic) > 0) {
    context.clear_condition("mirror.open_transaction", topic);
  }
}

MirrorTransaction::Result Engine::Impl::commit(BlockRun& run) {
  MirrorTransaction::Result result = run.commit();
  if (const std::optional<bool> is_open = run.ends_inside_transaction()) note_transaction(run.topic(), *is_open);
  return result;
}

Engine::Engine(EngineOptions options, const Context& context) : impl_(std::make_unique<Impl>(std::move(options), context)) {}

Engine::~Engine() = default;

void Engine::assign(Store& store, std::string job, const std::vector<std::string>& topics) {
  impl_->job = std::move(job);
  impl_->status.set_release_hint(store.release_hint());
  // Tells other tables and sinks that this one no longer removes rows, even from a table that has no events.
  const auto replaces = [&](const std::string& key, const TrackedTable& table) {
    return table.job == impl_->job && key == table.target.label() && !table.merges;
  };
  if (!impl_->options.apply_truncates) edit_tables(store, replaces, [](TrackedTable& table) { table.merges = true; });
  const std::set<std::string> assigned(topics.begin(), topics.end());
  impl_->counter.forget_topics(assigned);
  for (const auto& [key, table] : TableStore(store).list()) {
    if (assigned.contains(table.topic)) impl_->show(key, table);
  }
}

std::optional<Outcome> Engine::write(Backend backend, const Batch& batch, std::uint32_t begin, std::uint32_t end,
                                     const std::string& queue) {
  while (true) {
    Remedies remedies;
    auto fault = impl_->write_until_cut(backend, batch, begin, end, queue, remedies);
    if (fault || remedies.cut == SIZE_MAX) return fault;
  }
}

bool Engine::takes_block(const BlockRows& rows) {
  if (rows.block.is_mixed()) return MixedRows::has_tracked_events(rows.block);
  // The rows must differ only in their values and in the index of their position.
  const blocks::Template& shape = rows.block.shape();
  const auto has = [&](std::string_view name) { return std::ranges::count(shape.headers, name, &blocks::HeaderPattern::name) > 0; };
  if (!shape.has_constant_headers() || !has(cdc::kTableHeader) || has(cdc::kMarkerHeader) || has(cdc::kPartHeader) ||
      has(cdc::kPositionHeader) || !shape.has_row_after(R"({"before":null,"after":)")) {
    return false;
  }
  std::size_t counters = 0;
  for (std::size_t i = 2; i < shape.payload.size(); ++i) {
    if (shape.payload[i].text.find(R"("after":)") != std::string::npos) return false;
    if (shape.payload[i].kind != blocks::Piece::Kind::kCounter) continue;
    if (!shape.payload[i - 1].text.ends_with(R"(,"index":)")) return false;
    ++counters;
  }
  return counters == 1;
}

// After a failure, the next attempt takes only the first row of a snapshot, and no changes. The caller then gets them as records.
std::uint64_t Engine::write_blocks(Backend backend, const BlockBatch& batch, const std::string& queue) {
  Remedies remedies;
  std::uint64_t next = batch[0].offset;
  bool takes_rows = true;
  static_cast<void>(impl_->attempt(backend, topic_of(batch.first_records()), queue, remedies, [&](MirrorTransaction& transaction) {
    BlockRun run(transaction, backend.store, batch, queue, impl_->context);
    const std::uint64_t end = std::exchange(takes_rows, !batch[0].block.is_mixed()) ? run.append(batch) : next;
    MirrorTransaction::Result result = impl_->commit(run);
    next = end;
    return result;
  }));
  return next;
}

void Engine::begin_blocks(Backend backend, const BlockBatch& batch, const std::string& queue) {
  OpenBlocks& open = impl_->open_blocks.emplace(backend, queue);
  open.run.emplace(open.transaction.emplace(impl_->begin(backend), open.remedies), backend.store, batch, queue, impl_->context);
}

std::uint64_t Engine::append_blocks(const BlockBatch& batch) {
  return impl_->open_blocks.value().run.value().append(batch);
}

void Engine::commit_blocks() {
  OpenBlocks& open = impl_->open_blocks.value();
  BlockRun& run = open.run.value();
  MirrorTransaction::Result result = impl_->commit(run);
  impl_->note_commit(open.backend, run.topic(), open.queue, result);
  impl_->open_blocks.reset();
}

void Engine::discard_blocks() {
  if (impl_->open_blocks) impl_->failed_queues.insert(impl_->open_blocks->queue);
  impl_->open_blocks.reset();
}

std::vector<std::string> Engine::held_keys() const {
  return impl_->status.held_keys();
}

// The events before a failing one are committed, because a cure for that one may not suit them, and another table may wait for them.
bool Engine::retry(Backend backend, const std::string& key) {
  Remedies remedies{.care = Remedies::Care::kFlushRuns};
  bool held = true;
  std::size_t tried = 0;
  const std::string topic = impl_->status.topic_of(key);
  const auto fault = impl_->attempt(backend, topic, key, remedies, [&](MirrorTransaction& transaction) {
    if (!remedies.holds.empty() && tried > 1) remedies = {.care = remedies.care, .cut = (tried / 2) + 1};
    tried = 0;
    transaction.retry(key, tried);
    MirrorTransaction::Result result = transaction.finish();
    backend.store.commit(std::nullopt);
    held = !result.tables.at(key).held.empty();
    return result;
  });
  if (!held) impl_->context.log(LogLevel::kInfo, fmt::format("table {} is no longer held", key));
  return held && !fault && remedies.holds.empty() && tried > 0;
}

bool Engine::has_targets_to_check() const {
  return impl_->status.has_targets_to_check();
}

void Engine::check_targets(Backend backend) {
  const std::vector<std::string> keys = impl_->status.take_targets_to_check();
  backend.store.begin();
  std::vector<TargetName> targets(keys.size());
  std::ranges::transform(keys, targets.begin(), [&](const std::string& key) { return impl_->status.table(key).target; });
  backend.target.expect_inspections(targets);
  for (const std::string& key : keys) {
    const TrackedTable& shown = impl_->status.table(key);
    const auto is_absent = [&](const TrackedTable& table) {
      const TargetState state = backend.target.inspect(table.target);
      if (state.identity.empty()) return !backend.target.was_moved(table.target);
      return state.identity != table.identity && backend.target.is_empty(table.target);
    };
    if (!is_absent(shown)) {
      impl_->status.set_absent(key, false);
      continue;
    }
    // Another worker may have moved the table.
    const TrackedTables stored = TableStore(backend.store).list(shown.id);
    const auto found = stored.find(key);
    impl_->show(key, found == stored.end() ? TrackedTable() : found->second);
    if (found != stored.end() && !found->second.retired) impl_->status.set_absent(key, is_absent(found->second));
  }
  backend.store.rollback();
}

void Engine::postpone_target_checks(const OutcomeError& error) {
  impl_->context.log(LogLevel::kDebug, fmt::format("cannot check the target tables: {}", error.what()));
  impl_->status.postpone_target_checks();
}

void Engine::refresh_status() {
  impl_->status.show_idle();
  for (const auto& [topic, since] : impl_->open_since_ns) {
    if (impl_->context.monotonic_ns() < since + kOpenTransactionWarningNs) continue;
    impl_->context.set_condition(
        {.code = "mirror.open_transaction",
         .subject = topic,
         .text = fmt::format("the last transaction in {} is incomplete, so its changes are not applied yet", topic),
         .hint = "Check that the source is running."});
  }
}

void Engine::show_conditions() {
  impl_->status.publish_all();
}

void Engine::on_commit(std::function<void(const TrackedTable&)> observer) {
  impl_->observer = std::move(observer);
}

void Engine::edit_tables(Store& store, const TableFilter& matches, const std::function<void(TrackedTable&)>& edit) {
  for (const auto& [key, listed] : TableStore(store).list()) {
    if (!matches(key, listed)) continue;
    store.begin();
    TableStore tables(store);
    if (TrackedTable& table = tables.lock(key); matches(key, table)) edit(table);
    tables.save();
    store.commit(std::nullopt);
  }
}

}  // namespace sluice::mirror
