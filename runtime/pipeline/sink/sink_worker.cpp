// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_worker.hpp"

#include <fmt/format.h>
#include <algorithm>

#include "runtime/pipeline/bulk.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/not_running.hpp"
#include "runtime/pipeline/sink/position_validator.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/plugin/loaded_plugin.hpp"
#include "runtime/transform/events/event_rule.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::uint64_t kReadAheadBytesMax = 64ULL << 20;       // of one instance, over all its partitions
constexpr std::uint64_t kMixedReadAheadBytesMax = 16ULL << 20;  // holds as many changes in mixed blocks
// Each read that ends empty costs a turn over all partitions, so their number per second is limited. New records end a wait at once.
constexpr std::chrono::milliseconds kReadWaitPerPartition{30};
constexpr std::chrono::milliseconds kSteadyReadWait{10'000};
constexpr std::chrono::milliseconds kManyPartitionsReadWaitMax{30'000};

}  // namespace

Ending SinkWorker::work(const std::shared_ptr<plugin::LoadedPlugin>& plugin) {
  if (session_.restarts_after_ratio()) context_.outcomes->reopen();
  std::optional<Ending> ending = start(plugin);
  if (!ending) ending = serve();
  if (instance_) wind_down();
  return *std::move(ending);
}

std::optional<Ending> SinkWorker::start(const std::shared_ptr<plugin::LoadedPlugin>& plugin) {
  const auto index = plugin->find(/*is_sink=*/true, config().connector);
  if (!index) return failed(index.error());
  descriptor_ = plugin->description().connectors[*index];
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) { status.plugin_version = descriptor_.version; });
  if (auto ended = check_promises()) return ended;
  if (auto ended = prepare_topics()) return ended;

  // Before the back end is asked for: retention waits for consumers that it knows.
  std::optional<std::vector<PartitionClaim>> claims;
  const auto claim = [&](std::uint32_t) -> std::optional<plugin::Outcome> {
    if (const auto watched = patterns_.start(); !watched) return to_outcome(watched.error());
    auto claimed = claim_inputs(session_, layouts_);
    if (!claimed) return claimed.error();
    claims = *std::move(claimed);
    return std::nullopt;
  };
  if (auto ended = persist(claim)) return ended;
  if (!claims) return rest();
  if (claims->empty()) {
    return failed(refused(plugin::OutcomeClass::kTransient, "pipeline.all_partitions_refused",
                          "every input partition of the sink is offline", "`sluice topic describe` shows why."));
  }
  if (auto ended = open_instance(plugin)) return ended;
  reconnect().opened(ReconnectPolicy::Reopen::kAfterErrors);
  return assign(*std::move(claims));
}

std::optional<Ending> SinkWorker::check_promises() {
  if (config().workers > 1 && !descriptor_.parallel) {
    return failed(refused(plugin::OutcomeClass::kInvalidConfig, "pipeline.one_worker_only",
                          fmt::format("`workers` is {}, but the sink {} supports only one worker", config().workers, descriptor_.id),
                          "Remove `workers`, or divide the topics among several connectors with separate destinations."));
  }
  if (config().ordering != config::Ordering::kNone && !descriptor_.ordered) {
    return failed(refused(plugin::OutcomeClass::kInvalidConfig, "pipeline.unordered_sink",
                          fmt::format("the sink {} does not preserve partition order, which `ordering` requires", descriptor_.id),
                          "Set ordering = \"none\", or use another sink."));
  }
  if (config().ordering != config::Ordering::kPartition && descriptor_.own_positions) {
    return failed(
        refused(plugin::OutcomeClass::kInvalidConfig, "pipeline.positions_need_order",
                fmt::format("the sink {} tracks its own offsets, so it needs the records of each partition in order", descriptor_.id),
                "Set ordering = \"partition\"."));
  }
  return std::nullopt;
}

std::optional<Ending> SinkWorker::prepare_topics() {
  return persist([&](std::uint32_t) -> std::optional<plugin::Outcome> {
    for (const config::StreamConfig& stream : config().streams) {
      if (is_pattern(stream)) continue;
      auto topic = ensure_stream(stream);
      if (!topic) return to_outcome(topic.error());
    }
    if (const auto& copies = config().failure.dead_letter_copies) {
      if (const auto topic = ensure_topic(*copies, {}); !topic) return to_outcome(topic.error());
    }
    auto dead_letters = prepare_dead_letters();
    if (!dead_letters) return to_outcome(dead_letters.error());
    if (const auto loaded = load_conditions(); !loaded) return to_outcome(loaded.error());
    return std::nullopt;
  });
}

std::optional<Ending> SinkWorker::open_instance(const std::shared_ptr<plugin::LoadedPlugin>& plugin) {
  auto created = plugin::SinkInstance::create(plugin, descriptor_.id, instance_options());
  if (!created) return failed(std::move(created).error());
  instance_ = *std::move(created);
  watch(instance_);
  writer_ = std::make_unique<SinkWriter>(session_, *instance_, partitions_, lane_options({}).batching);
  if (instance_->completes_later() && descriptor_.own_positions) {
    return failed(refused(
        plugin::OutcomeClass::kFatal, "pipeline.positions_complete_later",
        fmt::format("the sink {} declares both asynchronous completion and its own offsets, which cannot be combined", descriptor_.id),
        "This is a bug in the plugin. Report it to the author with this message."));
  }
  return persist([&](std::uint32_t attempt) -> std::optional<plugin::Outcome> {
    const auto opened = call([&] { return instance_->open(config().plugin_config_json, call_options(attempt)); });
    return opened ? std::nullopt : std::optional(opened.error());
  });
}

std::optional<Ending> SinkWorker::assign(std::vector<PartitionClaim> claims) {
  std::vector<plugin::Assignment> parts;
  parts.reserve(claims.size());
  for (const PartitionClaim& claim : claims) parts.push_back(claim.assignment);
  std::vector<Offset> resume_next;
  auto ended = persist([&](std::uint32_t attempt) -> std::optional<plugin::Outcome> {
    auto assigned = call([&] { return instance_->assign(parts, call_options(attempt)); });
    if (!assigned) {
      count_failure(assigned.error());
      return assigned.error();
    }
    resume_next = *std::move(assigned);
    return std::nullopt;
  });
  if (ended) return ended;
  // Apart from the above: what is assigned must not be assigned again because the log could not be read.
  ended = persist([&](std::uint32_t) {
    PositionValidator validator(session_, descriptor_.own_positions);
    std::optional<plugin::Outcome> first_failure;
    // Continues after a conflict, so that a rollback is recorded in every partition that shows one.
    for (std::size_t i = 0; i < claims.size(); ++i) {
      auto failure = validator.validate(claims[i], resume_next[i]);
      // The next session claims only the topics that are left.
      if (failure && is_deleted_match(session_, claims[i].assignment.topic, claims[i].assignment.incarnation))
        stop(now() + context_.shutdown_deadline);
      if (failure && !stops_connector(*failure)) return failure;
      if (!first_failure) first_failure = std::move(failure);
    }
    return first_failure;
  });
  if (ended) return ended;
  for (PartitionClaim& claim : claims) add_partition(std::move(claim));
  return std::nullopt;
}

void SinkWorker::add_partition(PartitionClaim claim) {
  const LaneOptions options = lane_options(claim.assignment.topic.topic);
  partitions_.push_back(std::make_unique<SinkPartition>(session_, std::move(claim), options, descriptor_.version));
  partitions_.back()->lane.isolate(context_.blocking_record->searched_range(partitions_.back()->assignment.ref));
  context_.board->update([&](ConnectorStatus& status, StateTracker&, Instant) {
    partitions_.back()->shown_at = status.partitions.size();
    partitions_.back()->show(status.partitions.emplace_back(), *context_.clock);
  });
}

LaneOptions SinkWorker::lane_options(std::string_view topic) const {
  LaneOptions options;
  options.ordering = config().ordering;
  options.failure = config().failure;
  options.batching = effective_batching(config().batching, descriptor_.bulk);
  if (descriptor_.writes_objects) options.batching = object_batching(options.batching);
  if (transformer_) options.batching.records_max = config().batching.records_max;  // as for a source
  options.record_delays = context_.retries.record;
  options.takes_blocks = instance_->takes_blocks();
  options.takes_mixed_blocks = instance_->takes_mixed_blocks();
  const auto events = transform::EventRule::for_sink(config().event_json);
  options.skips_blank_lines = events && events->of_topic(topic).skips_blank_lines();
  options.own_positions = descriptor_.own_positions;
  // Such a sink passes rows on as they come, and a crash repeats none, so only their size and age call for a flush.
  options.counts_accepted_rows = !(descriptor_.bulk && descriptor_.own_positions && config().batching.unacked_records_is_default);
  options.commit_before_next = !descriptor_.own_positions && !descriptor_.replay_idempotent && !instance_->completes_later();
  return options;
}

Ending SinkWorker::rest() {
  log_.info("this worker is idle: there are fewer partitions than workers");
  while (!stopping() && !patterns_.changed(now()) && !restart_for_new_layout()) {
    wait_while_paused();
    context_.board->enter(StateTracker::Phase::kRunning);
    if (!stopping() && !paused()) wait(now() + std::min<Instant>(kReadWaitMax, patterns_.interval()));
  }
  return {};
}

Ending SinkWorker::serve() {
  actions_.open();
  writer_->continue_retries();
  enter(StateTracker::Phase::kRunning);
  log_.info("running, {} partitions", partitions_.size());
  const std::uint64_t read_bytes_max =
      std::clamp(kReadAheadBytesMax / (2 * partitions_.size()), kReadBytesMin, std::max(config().batching.bytes_max, kReadBytesMin));
  const std::uint64_t mixed_bytes_max = std::clamp(kMixedReadAheadBytesMax / (2 * partitions_.size()), kReadBytesMin, read_bytes_max);
  // On the Kafka back end, a read that outlives its session keeps the partition's cursor from the next session.
  std::chrono::milliseconds read_wait = std::clamp(kReadWaitPerPartition * static_cast<std::int64_t>(partitions_.size()), kReadWaitMax,
                                                   context_.partitions ? kReadWaitMax : kManyPartitionsReadWaitMax);
  // A standalone log cannot lose a waiting read, so an idle sink need not repeat it often. Short sessions would pile up long reads.
  const Instant steady_at = context_.partitions || context_.placement != Epoch() ? Instant::max() : now() + kSteadyReadWait;
  while (!stopping() && !session_.ending()) {
    if (paused()) {
      pause();
      continue;
    }
    continue_redrive();
    inbox_->run(Instant{0});
    run_action();
    if (session_.ending()) break;
    const Instant turn = now();
    if (turn >= steady_at) read_wait = std::max(read_wait, kSteadyReadWait);
    writer_->take_completions(turn);
    if (const auto stop = context_.outcomes->stop()) session_.fail(*stop, /*restartable=*/false);
    for (const auto& partition : partitions_) {
      partition->reader.read_ahead(turn, partition->reader.reads_mixed_blocks() ? mixed_bytes_max : read_bytes_max, read_wait);
      partition->dead_letters.send(turn);
      partition->commit(turn);
    }
    if (!partitions_.back()->reader.is_redrive() && (patterns_.changed(turn) || restart_for_new_layout())) break;
    maintain_conditions();
    if (take_flush_request()) writer_->request_flush();
    const bool busy = writer_->step(turn);
    if (partitions_.back()->redrive_done()) end_redrive();
    writer_->show(turn);
    // Neither a new topic nor the end of a one-off job's input wakes the worker.
    if (!busy && !session_.ending() && actions_.empty()) wait(std::min(writer_->wake_at(now()), now() + patterns_.interval()));
  }
  close_actions();
  return session_.ending().value_or(Ending{});
}

void SinkWorker::run_action() {
  const auto action = actions_.begin_next();
  if (!action) return;
  auto result = call([&] { return instance_->act(action->call(), call_options()); });
  if (!result && ends_session(result.error())) session_.fail(result.error(), /*restartable=*/true);
  action->finish(std::move(result));
}

void SinkWorker::pause() {
  log_.info("pausing");
  if (writer_->has_unflushed() && !reconnect().instance_is_unsafe()) writer_->flush(now());
  context_.board->enter(StateTracker::Phase::kPaused);
  while (paused() && !stopping() && !session_.ending()) {
    const Instant turn = now();
    writer_->take_completions(turn);
    for (const auto& partition : partitions_) partition->commit_at_once(turn);
    writer_->show(turn);
    run_action();
    if (actions_.empty()) wait(turn + kReadWaitMax);
  }
  if (!stopping() && !session_.ending()) context_.board->enter(StateTracker::Phase::kRunning);
}

void SinkWorker::wind_down() {
  for (const auto& partition : partitions_) partition->reader.stop();
  const std::optional<Ending>& ending = session_.ending();
  const Instant end = end_by();
  enter(StateTracker::Phase::kStopping);
  // A flush after a lost connection could confirm records that were lost with it. The next instance gets them again.
  const bool is_discarded = reconnect().is_reopening() || reconnect().instance_is_unsafe();
  // A plugin that broke its contract, or whose process has ended, is not asked for more.
  const bool broken = is_discarded || (ending && ending->failure &&
                                       (ending->failure->outcome_class == plugin::OutcomeClass::kFatal || ends_session(*ending->failure)));
  bool completes = !broken;  // what is under way may still be done
  if (writer_->has_unflushed() && !broken) {
    if (const auto failure = writer_->flush_instance()) {
      log_.warn("the final flush failed; unflushed records will be redelivered at the next start: {}", failure->text);
      completes = false;
    }
  }
  const auto flying = [&] { return completes && !instance_->cancelled() && writer_->in_flight(); };
  const auto settled = [&] {
    return !flying() && std::ranges::all_of(partitions_, [](const auto& partition) { return partition->settled(); });
  };
  for (;;) {
    inbox_->run(Instant{0});
    writer_->take_completions(now());
    // Dead letters that made the connector stop are still to be kept: their offsets move with them.
    if (!stopping()) {
      for (const auto& partition : partitions_) partition->dead_letters.send(now());
    }
    for (const auto& partition : partitions_) partition->commit_at_once(now());
    if (settled() || now() >= end) break;
    wait(end);
  }
  if (flying() || (is_discarded && writer_->in_flight())) instance_->cancel();  // nothing that it waits for may hold up what follows
  writer_->show(now());
  std::vector<client::PartitionRef> owned;
  owned.reserve(partitions_.size());
  for (const auto& partition : partitions_) {
    if (partition->assigned) owned.push_back(partition->assignment.ref);
  }
  if (!owned.empty() && !broken) {
    const auto revoked = call([&] { return instance_->revoke(owned, call_options()); });
    if (!revoked && revoked.error().outcome_class != plugin::OutcomeClass::kCancelled) log_.warn("revoke failed: {}", revoked.error().text);
  }
  const auto closed = call([&] { return instance_->close(call_options()); });
  if (!closed && !ends_session(closed.error()) && !is_discarded) log_.warn("close failed: {}", closed.error().text);
  writer_.reset();
  destroy(std::move(instance_));
}

std::future<Result<std::uint64_t>> SinkWorker::redrive(std::optional<Offset> only) {
  std::promise<Result<std::uint64_t>> promise;
  auto answer = promise.get_future();
  inbox_->post([this, only, promise = std::move(promise)]() mutable { promise.set_value(begin_redrive(only)); });
  return answer;
}

Result<std::uint64_t> SinkWorker::begin_redrive(std::optional<Offset> only) {
  if (partitions_.empty() || stopping() || session_.ending() || paused())
    return fail(not_running(fmt::format("{} is not running", config().key)));
  if (partitions_.back()->reader.is_redrive()) return fail(Errc::kBusy, fmt::format("{} is already retrying dead letters", config().key));
  SLUICE_TRY(RedriveClaim letters, claim_dead_letters(session_, only));
  PartitionClaim& claim = letters.claim;
  if (!claim.commits && descriptor_.own_positions) {
    return fail(
        Errc::kNotRedrivable,
        fmt::format("the sink {} tracks its own offsets and accepts dead letters only in order; retry without --offset", descriptor_.id));
  }
  if (claim.position.committed_next == claim.redrive_end) return 0;

  const auto resume_next = call([&] { return instance_->assign(std::span(&claim.assignment, 1), call_options()); });
  if (!resume_next) {
    count_failure(resume_next.error());
    return fail(Errc::kBusy, resume_next.error().text);
  }
  if (const auto failure = PositionValidator(session_, descriptor_.own_positions).validate(claim, resume_next->front())) {
    revoke_dead_letters(claim.assignment.ref);
    return fail(Errc::kNotRedrivable, failure->text);
  }
  log_.info("retrying {} dead letters from offset {}", letters.records, claim.position.committed_next);
  add_partition(std::move(claim));
  handover_.redrive = Handover::Redrive{only};
  return letters.records;
}

void SinkWorker::continue_redrive() {
  if (!handover_.redrive || partitions_.back()->reader.is_redrive() || retry_.waiting(now())) return;
  const auto begun = begin_redrive(handover_.redrive->only);
  if (!begun) log_.warn("cannot continue to retry dead letters: {}", begun.error().message());
  if (!begun && (begun.error().is(Errc::kBusy) || begun.error().kind() == ErrorKind::kRetry)) return retry_.failed(now(), random_.next());
  if (!partitions_.back()->reader.is_redrive()) handover_.redrive.reset();
}

void SinkWorker::revoke_dead_letters(client::PartitionRef ref) {
  const auto revoked = call([&] { return instance_->revoke(std::span(&ref, 1), call_options()); });
  if (!revoked) log_.warn("revoke of the dead letter partition failed: {}", revoked.error().text);
}

void SinkWorker::end_redrive() {
  if (partitions_.back()->assigned) revoke_dead_letters(partitions_.back()->assignment.ref);
  log_.info("finished retrying dead letters");
  context_.board->update([](ConnectorStatus& status, StateTracker&, Instant) { status.partitions.pop_back(); });
  partitions_.pop_back();
  handover_.redrive.reset();
}

}  // namespace sluice::pipeline
