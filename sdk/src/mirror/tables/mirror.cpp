// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdlib>
#include <map>
#include <mutex>

#include <fmt/format.h>

#include <sluice/blocks/batch.hpp>
#include <sluice/mirror/engine.hpp>
#include <sluice/mirror/maintenance.hpp>
#include <sluice/mirror/mirror.hpp>

#include "assignment.hpp"
#include "table_adapter.hpp"

namespace sluice::mirror {
namespace {

// `sluice copy` sets this variable for a sink that has no setting `keep_existing_rows`.
bool host_keeps_existing_rows() {
  const char* const value = std::getenv("SLUICE_KEEP_EXISTING_ROWS");  // NOLINT(concurrency-mt-unsafe): set before the daemon starts
  return value != nullptr && std::string_view(value) == "1";
}

// The workers of one connector, which share its stored state.
struct Workers {
  std::mutex mutex;
  std::map<const void*, std::set<std::string>> topics;  // by worker

  [[nodiscard]] static std::shared_ptr<Workers> of(std::string_view connector) {
    static std::mutex guard;
    static std::map<std::string, std::weak_ptr<Workers>> connectors;
    const std::scoped_lock lock(guard);
    std::weak_ptr<Workers>& known = connectors[std::string(connector)];
    auto shared = known.lock();
    if (!shared) known = shared = std::make_shared<Workers>();
    return shared;
  }
  [[nodiscard]] bool read(const std::string& topic) const {
    return std::ranges::any_of(topics, [&](const auto& worker) { return worker.second.contains(topic); });
  }
};

// Its value is the prefix of the keys of the connector's last job.
std::string last_job_key(const Context& context) {
  return fmt::format("{}:job", context.connector_key());
}

}  // namespace

class Mirror::Impl {
 public:
  Impl(TableTarget& target, MirrorOptions options, const Context& context)
      : work_(target, std::move(options), context),
        engine_({.record_error = work_.options.record_error,
                 .apply_truncates = work_.options.apply_truncates,
                 .rename_tables = work_.options.rename_tables,
                 .holds_renamed_tables = !work_.options.create_tables,
                 .frees_dropped_targets = true,
                 .whole_transactions = work_.atomicity == Atomicity::kTransaction,
                 .own_condition = [this](const TrackedTable& table) { return work_.marks.find_incomplete(copy_of(table)); },
                 .keep_existing_rows = work_.options.keep_existing_rows || host_keeps_existing_rows()},
                context) {}
  ~Impl() {
    thread_ = {};
    const std::scoped_lock lock(workers_->mutex);
    workers_->topics.erase(this);
  }

  // Runs `action` under the connector's lock. No error leaves it with the scope record, because the daemon would blame a record.
  template <typename Action>
  auto guarded(const Action& action) {
    const std::scoped_lock lock(workers_->mutex);
    try {
      return action();
    } catch (const OutcomeError& error) {
      recover();
      const Outcome& outcome = error.outcome();
      if (outcome.scope == OutcomeScope::kRecord) throw ConnectorError(outcome.code, outcome.text, {.hint = outcome.hint});
      throw;
    } catch (...) {
      recover();
      throw;
    }
  }

  void assign(std::span<const Assignment> parts);
  void revoke(std::span<const Assignment> parts);
  [[nodiscard]] Accepted accept(const Batch& batch, std::uint32_t begin);
  [[nodiscard]] std::vector<Accepted> accept_all(std::span<const Batch> batches);
  [[nodiscard]] std::uint64_t accept_blocks(const BlockBatch& batch);
  void checkpoint();
  [[nodiscard]] bool maintain();
  void start_maintenance() {
    if (!thread_.joinable())
      thread_ = mirror::start_maintenance(work_.context, timer_mutex_, [this] { return guarded([this] { return maintain(); }); });
  }

 private:
  [[nodiscard]] Engine::Backend backend() { return {.target = adapter_, .store = store_}; }
  void recover() {
    has_failed_ = true;
    store_.expect_garbage();
    work_.recover();
  }
  void transact(const std::function<void()>& action);
  void start_batch(const Batch& batch, std::uint64_t end);
  [[nodiscard]] std::string open_queue() const { return "open transaction of " + work_.origin.name; }
  [[nodiscard]] Accepted accept_events(const Batch& batch, std::uint32_t begin);
  [[nodiscard]] Accepted accept_dead_letters(const Batch& batch, std::uint32_t begin);
  [[nodiscard]] bool retry(const std::string& key);
  void follow_marks();
  void follow_acknowledgements();
  void publish_topics();

  Workspace work_;
  EntryStore store_{work_};
  TableAdapter adapter_{work_, [this](const std::string& topic) { return workers_->read(topic); }};
  Engine engine_;
  const std::shared_ptr<Workers> workers_ = Workers::of(work_.context.connector_key());
  std::string job_;
  std::map<std::string, Origin> assigned_;  // by partition_name
  bool has_failed_ = false;                 // since the marks were last followed
  std::int64_t followed_acknowledgement_us_ = 0;
  std::mutex timer_mutex_;
  std::jthread thread_;
};

void Mirror::Impl::transact(const std::function<void()>& action) {
  work_.begin();
  adapter_.start_attempt();
  action();
  work_.commit();
}

void Mirror::Impl::assign(std::span<const Assignment> parts) {
  if (parts.empty()) return;
  job_ = job_of(parts[0].cluster_id());
  work_.state.open(fmt::format("{}:{}:", work_.context.connector_key(), job_));
  work_.layouts.forget();
  work_.marks.raise_all_later();
  std::vector<std::string> topics;
  transact([&] {
    const std::string job_key = last_job_key(work_.context);
    if (work_.target.read_state(job_key) != work_.state.prefix()) work_.target.write_state(job_key, work_.state.prefix());
    for (const Assignment& part : parts) {
      if (part.stream() == "dlq") continue;
      prepare_partition(work_, store_, part);
      const std::string name = partition_name(part);
      assigned_[name] = {.stream = std::string(part.stream()), .topic = std::string(part.topic()), .partition = part.partition()};
      topics.push_back(assigned_[name].full_topic());
    }
  });
  publish_topics();
  show_adopted_tables(work_);
  engine_.assign(store_, job_, topics);
  checkpoint();
}

void Mirror::Impl::revoke(std::span<const Assignment> parts) {
  for (const Assignment& part : parts) assigned_.erase(partition_name(part));
  publish_topics();
}

void Mirror::Impl::publish_topics() {
  std::set<std::string> topics;
  for (const auto& [name, origin] : assigned_) topics.insert(origin.full_topic());
  workers_->topics[this] = std::move(topics);
}

Mirror::Accepted Mirror::Impl::accept(const Batch& batch, std::uint32_t begin) {
  Accepted accepted = batch[0].is_redriven() ? accept_dead_letters(batch, begin) : accept_events(batch, begin);
  if (work_.atomicity != Atomicity::kPerTable || accepted.rejection) checkpoint();
  return accepted;
}

std::vector<Mirror::Accepted> Mirror::Impl::accept_all(std::span<const Batch> batches) {
  std::vector<Accepted> accepted;
  accepted.reserve(batches.size());
  for (const Batch& batch : batches) accepted.push_back(batch[0].is_redriven() ? accept(batch, 0) : accept_events(batch, 0));
  checkpoint();
  return accepted;
}

void Mirror::Impl::start_batch(const Batch& batch, std::uint64_t end) {
  follow_acknowledgements();
  work_.origin = {.stream = std::string(batch.stream()),
                  .topic = std::string(batch.topic()),
                  .partition = batch.partition(),
                  .name = partition_name(batch),
                  .end = end};
}

std::uint64_t Mirror::Impl::accept_blocks(const BlockBatch& batch) {
  if (work_.atomicity != Atomicity::kPerTable || !Engine::takes_block(batch[0])) return batch[0].offset;
  start_batch(batch.first_records(), batch.next_offset());
  return engine_.write_blocks(backend(), batch, open_queue());
}

// Halves the records until a rejected one is alone.
Mirror::Accepted Mirror::Impl::accept_events(const Batch& batch, std::uint32_t begin) {
  start_batch(batch, batch[batch.size() - 1].offset() + 1);
  for (std::uint32_t count = batch.size(); begin < batch.size();) {
    // A transform can split a record into parts with one offset. They commit or fail together.
    std::uint32_t end = begin + std::min(count, batch.size() - begin);
    while (end < batch.size() && batch[end].offset() == batch[end - 1].offset()) ++end;
    std::optional<Outcome> rejection = engine_.write(backend(), batch, begin, end, open_queue());
    if (!rejection) {
      begin = end;
    } else if (batch[begin].offset() == batch[end - 1].offset()) {
      transact([&] { adapter_.note_rejection(batch[begin], *rejection); });
      return {.end = begin, .rejection = std::move(rejection)};
    } else {
      count = std::max(std::min(count, end - begin) / 2, 1U);
    }
  }
  return {.end = begin};
}

Mirror::Accepted Mirror::Impl::accept_dead_letters(const Batch& batch, std::uint32_t begin) {
  for (; begin < batch.size(); ++begin) {
    const Batch::Location location = batch.origin_of(batch[begin]);
    work_.origin = {.stream = std::string(location.stream), .topic = std::string(location.topic), .partition = location.partition};
    try {
      transact([&] {
        adapter_.next_record();
        adapter_.apply_retried(batch[begin]);
      });
    } catch (const RecordError& error) {
      work_.rollback();
      return {.end = begin, .rejection = error.outcome()};
    }
  }
  return {.end = begin};
}

void Mirror::Impl::checkpoint() {
  work_.checkpoint();
  if (store_.has_garbage()) {
    transact([&] { store_.delete_garbage(); });
    work_.checkpoint();
  }
  work_.marks.raise();
}

bool Mirror::Impl::retry(const std::string& key) {
  if (work_.state.get(kRefillingEntries + key)) return false;
  const std::string topic = TrackedTable::decode(store_.lock_table(key)).topic;
  const auto part = std::ranges::find_if(assigned_, [&](const auto& entry) { return entry.second.full_topic() == topic; });
  if (part == assigned_.end() && !topic.empty()) return false;
  work_.origin = part == assigned_.end() ? Origin() : part->second;
  return engine_.retry(backend(), key);
}

// A table stops being incomplete when its mark is gone.
void Mirror::Impl::follow_marks() {
  const bool is_acknowledged = !work_.marks.acknowledged().empty();
  if (is_acknowledged) transact([&] { work_.marks.drop_acknowledged(); });
  const bool has_failed = std::exchange(has_failed_, false);
  if (!work_.marks.take_changed() && !has_failed && !is_acknowledged) return;
  // A commit whose response was lost has changed tables that the status does not show.
  if (has_failed) engine_.assign(store_, job_, {workers_->topics[this].begin(), workers_->topics[this].end()});
  const auto is_settled = [&](const std::string& /*key*/, const TrackedTable& table) {
    return !table.incomplete.empty() && !table.refused && table.held.empty() && !work_.marks.find_incomplete(copy_of(table));
  };
  Engine::edit_tables(store_, is_settled, [](TrackedTable& table) { table.incomplete.clear(); });
  show_adopted_tables(work_);
  engine_.show_conditions();
}

// A cause that is still stored would hide its own recurrence.
void Mirror::Impl::follow_acknowledgements() {
  const std::int64_t latest_us = work_.context.lasting_condition(kIncompleteCode).acknowledged_before_us;
  if (latest_us == followed_acknowledgement_us_) return;
  transact([] {});
  follow_marks();
  followed_acknowledgement_us_ = latest_us;
}

bool Mirror::Impl::maintain() {
  if (assigned_.empty()) return false;
  const std::uint64_t changes = work_.state.changes();
  if (has_failed_ || !work_.state.is_loaded()) transact([] {});
  engine_.refresh_status();
  follow_marks();
  bool more = false;
  for (const std::string& key : engine_.held_keys()) more = retry(key) || more;
  if (work_.state.changes() != changes) checkpoint();
  if (!engine_.has_targets_to_check()) return more;
  try {
    engine_.check_targets(backend());
  } catch (const OutcomeError& error) {
    recover();
    engine_.postpone_target_checks(error);
  }
  return more;
}

Mirror::Mirror(TableTarget& target, MirrorOptions options, const Context& context)
    : impl_(std::make_unique<Impl>(target, std::move(options), context)) {}

Mirror::~Mirror() = default;

void Mirror::assign(std::span<const Assignment> parts) {
  impl_->guarded([&] { impl_->assign(parts); });
}

void Mirror::revoke(std::span<const Assignment> parts) {
  impl_->guarded([&] { impl_->revoke(parts); });
}

void Mirror::write(const Batch& batch, WriteResult& result) {
  const Accepted accepted = accept(batch, result.accepted());
  checkpoint();
  if (accepted.end > result.accepted()) result.deliver_until(accepted.end);
  // The stored offset may pass this record only after the daemon has dead-lettered it.
  if (accepted.rejection) result.fail(accepted.end, *accepted.rejection);
}

Mirror::Accepted Mirror::accept(const Batch& batch, std::uint32_t begin) {
  return impl_->guarded([&] { return impl_->accept(batch, begin); });
}

std::vector<Mirror::Accepted> Mirror::accept_all(std::span<const Batch> batches) {
  return impl_->guarded([&] { return impl_->accept_all(batches); });
}

std::uint64_t Mirror::accept_blocks(const BlockBatch& batch) {
  return impl_->guarded([&] { return impl_->accept_blocks(batch); });
}

void Mirror::checkpoint() {
  impl_->guarded([&] { impl_->checkpoint(); });
}

bool Mirror::maintain() {
  return impl_->guarded([&] { return impl_->maintain(); });
}

void Mirror::start_maintenance() {
  impl_->start_maintenance();
}

std::optional<Table> find_mirrored_table(TableTarget& target, const Context& context, std::string_view schema, std::string_view name) {
  const auto prefix = target.read_state(last_job_key(context));
  if (!prefix) return std::nullopt;
  State state(target);
  state.open(*prefix);
  state.refresh();
  Layouts layouts(target);
  const std::string label = cdc::TableInfo{.schema = std::string(schema), .name = std::string(name)}.label();
  for (const auto& [key, text] : state.list(kTrackedEntries, cdc::json_quote(label))) {
    const TrackedTable table = TrackedTable::decode(text);
    if (table.source == label && !table.retired && !table.refused) return layouts.live(table.target.table);
  }
  for (const auto& [key, source] : state.list(kUntrackedEntries)) {
    if (source == label) return layouts.live(key.substr(key.find(' ') + 1));
  }
  const auto adopted = state.get(kAdoptedEntries + label);
  if (!adopted) return std::nullopt;
  const std::string_view topic = std::string_view(*adopted).substr(0, adopted->find(' '));
  const std::size_t slash = topic.find('/');
  return Table{.name =
                   target.name_of({.stream = topic.substr(0, slash), .topic = topic.substr(slash + 1), .schema = schema, .table = name})};
}

}  // namespace sluice::mirror
