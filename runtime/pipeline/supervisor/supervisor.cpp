// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/supervisor.hpp"

#include <algorithm>
#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <thread>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "runtime/base/text.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/changes/settings.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/dead_letters/source_retry.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/not_running.hpp"
#include "runtime/pipeline/sink/sink_lag.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"
#include "runtime/pipeline/supervisor/crash_journal.hpp"
#include "runtime/pipeline/supervisor/crew.hpp"
#include "runtime/pipeline/supervisor/drain.hpp"
#include "runtime/pipeline/supervisor/supervisor_impl.hpp"
#include "runtime/pipeline/transforms/lost_changes.hpp"
#include "runtime/plugin/contract/checked_plugin.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::chrono::milliseconds kWatchInterval{20};

ConnectorStatus status_of_rejected(const Change& rejected, TimestampUs now) {
  ConnectorStatus status;
  status.key = rejected.key;
  status.state = State::kError;
  status.since = now;
  status.last_error =
      Problem{"invalid_config", "connector", "config.rejected", rejected.error, config::rejection_hint(rejected.error), 0, now};
  return status;
}

}  // namespace

LoadPlugin Supervisor::Impl::load_for(const config::ConnectorConfig& config, std::shared_ptr<ConnectorPlugin> source) const {
  if (options.load) return options.load;
  if (!source) source = std::make_shared<ConnectorPlugin>(*options.plugins, config);
  if (options.check_plugins && source->runs_in_process()) {
    return [source, key = config.key](const std::string& plugin) -> Result<std::shared_ptr<plugin::LoadedPlugin>> {
      SLUICE_TRY(auto loaded, source->load());
      auto held = contract::hold_to_contract(loaded);
      if (held == loaded) logging::Logger(key).warn("--check-plugins skips {}: it uses an extension that cannot be checked", plugin);
      return held;
    };
  }
  if (options.check_plugins) log.warn("--check-plugins skips {}: it runs in a separate process", config.key);
  return [source](const std::string& /*plugin*/) { return source->load(); };
}

std::shared_ptr<ConnectorPlugin> Supervisor::Impl::plugin_of(const std::string& key) const {
  const std::lock_guard lock(mutex);
  const auto found = plugins.find(key);
  return found == plugins.end() ? nullptr : found->second;
}

std::optional<LoadedCode> Supervisor::loaded_code(const std::string& key) const {
  const auto source = impl_->plugin_of(key);
  return source ? source->loaded_code() : std::nullopt;
}

std::optional<plugin::Outcome> Supervisor::Impl::held_back(const config::ConnectorConfig& config) const {
  const auto held = options.crashes ? options.crashes->held(config.key) : std::nullopt;
  if (!held) return std::nullopt;
  if (config.isolation == config::Isolation::kProcess) {
    if (const auto released = options.crashes->release(config.key); !released) log.warn("{}", released.error().to_string());
    return std::nullopt;
  }
  return refused(plugin::OutcomeClass::kFatal, std::string(error_info(Errc::kQuarantined).name),
                 fmt::format("the connector crashed the daemon {} times within {} minutes and has been quarantined since {} ({} {})",
                             kQuarantineCrashes, kQuarantineSpan.count(), format_rfc3339(held->last), held->signal, where_crashed(*held)),
                 fmt::format("Fix or replace the plugin, then run `sluice connector restart {}`. Or set isolation = \"process\" so that a "
                             "crash affects only the plugin.",
                             config.key));
}

Supervisor::Supervisor(Options options) : impl_(std::make_unique<Impl>(*this, std::move(options))) {
  SLUICE_ASSERT(impl_->options.store != nullptr, "a store is needed");
  SLUICE_ASSERT(impl_->options.load || impl_->options.plugins != nullptr, "a plugin catalog is needed");
}

Supervisor::~Supervisor() {
  SLUICE_ASSERT(impl_->stopped || !impl_->watcher.joinable(), "stop() was not called");
}

std::vector<Change> Supervisor::plan(const DesiredState& desired) const {
  using enum Change::Action;
  std::map<std::string, Change> by_key;
  const std::lock_guard lock(impl_->mutex);
  for (const auto& [key, current] : impl_->defined) by_key[key] = {.key = key, .action = kRemoved};
  for (const DesiredConnector& connector : desired.connectors) {
    const std::string& key = connector.config.key;
    Change::Action action = kAdded;
    if (const auto current = impl_->defined.find(key); current != impl_->defined.end()) {
      action = impl_->retiring.contains(key) || needs_restart(current->second, connector) ? kChanged : kUnchanged;
    }
    by_key[key] = {key, action, connector.config_rejected};
  }
  for (const config::RejectedConnector& rejected : desired.rejected) {
    // The key may be a guess from the file's name and belong to another connector. Both must be listed.
    std::string key = rejected.key;
    if (by_key.contains(key)) key = std::filesystem::path(rejected.file).filename().string();
    by_key.try_emplace(key, Change{key, kRejected, rejected.message});
  }
  std::vector<Change> changes;
  changes.reserve(by_key.size());
  for (auto& [key, change] : by_key) changes.push_back(std::move(change));
  return changes;
}

std::vector<Change> Supervisor::reconcile(const DesiredState& desired) {
  const std::lock_guard reconciling(impl_->reconcile_mutex);
  std::vector<Change> changes = plan(desired);
  // In this order, because a new connector may need a port or file that an old one holds.
  impl_->stop_outdated(changes);
  impl_->start_desired(desired, changes);
  impl_->show_rejected(changes);
  return changes;
}

void Supervisor::Impl::stop_outdated(std::vector<Change>& changes) {
  std::vector<Crew> outdated;
  {
    const std::lock_guard moving(move_mutex);
    const std::lock_guard lock(mutex);
    for (const Change& change : changes) {
      const auto crew = crews.find(change.key);
      if (change.action == Change::Action::kUnchanged || crew == crews.end()) continue;
      retiring.insert(change.key);
      outdated.push_back(crew->second);
    }
  }
  const std::set<std::string> stuck = drain(outdated, options.shutdown_deadline, *options.clock);
  const std::lock_guard lock(mutex);
  for (Change& change : changes) {
    // A stuck instance may still write to its destination, so no second one may start beside it.
    if (stuck.contains(change.key)) {
      change.action = Change::Action::kFailed;
      change.error = "the running instance did not stop in time; reload again, and restart the daemon if that fails too";
    }
    if (change.action == Change::Action::kRemoved) forget(change.key);
  }
}

void Supervisor::Impl::start_desired(const DesiredState& desired, std::vector<Change>& changes) {
  const auto starts = [](const Change& change) {
    return change.action == Change::Action::kAdded || change.action == Change::Action::kChanged;
  };
  const std::lock_guard pausing(pause_mutex);
  Result<std::set<std::string>> paused;
  if (std::ranges::any_of(changes, starts)) paused = options.store->connectors.paused_connectors();

  const std::lock_guard lock(mutex);
  unplaced = desired.unplaced;
  for (const DesiredConnector& connector : desired.connectors) {
    Change& change = *std::ranges::lower_bound(changes, connector.config.key, {}, &Change::key);
    if (starts(change) && (stopping || !paused)) {
      change.action = Change::Action::kFailed;
      change.error = stopping ? "the daemon is shutting down" : "cannot read which connectors are paused: " + paused.error().to_string();
    }
    if (change.action == Change::Action::kFailed) continue;
    if (starts(change)) launch(connector, paused->contains(change.key));
    defined.insert_or_assign(change.key, connector);
    if (const auto disabled = idle.find(change.key); disabled != idle.end()) disabled->second.status.config_rejected = change.error;
  }
}

void Supervisor::Impl::show_rejected(const std::vector<Change>& changes) {
  const std::lock_guard lock(mutex);
  std::erase_if(idle, [&](const auto& item) {
    const std::optional<Problem>& shown = item.second.status.last_error;
    const auto still_rejected = [&](const Change& change) { return change.key == item.first && shown && change.error == shown->text; };
    return !defined.contains(item.first) && std::ranges::none_of(changes, still_rejected);
  });
  for (const Change& change : changes) {
    if (change.action == Change::Action::kRejected)
      idle.try_emplace(change.key, Idle{status_of_rejected(change, options.clock->wall()), {}});
  }
}

void Supervisor::Impl::launch(const DesiredConnector& connector, bool paused) {
  const config::ConnectorConfig& config = connector.config;
  forget(config.key);
  if (!config.enabled) {
    StatusBoard board(config, *options.clock);
    board.enter(StateTracker::Phase::kStopped);
    idle.emplace(config.key, Idle{board.snapshot(), config});
    return;
  }
  WorkerContext context;
  const ConnectorLog own_log = options.log_of ? options.log_of(config.key) : ConnectorLog{options.store, options.cluster_id};
  context.store = own_log.store;
  if (!options.load) plugins[config.key] = std::make_shared<ConnectorPlugin>(*options.plugins, config);
  context.load = load_for(config, plugins[config.key]);
  context.config = std::make_shared<const config::ConnectorConfig>(config);
  context.cluster_id = own_log.cluster_id;
  context.placement = connector.placement;
  context.partitions = connector.partitions;
  context.retries = options.retries;
  context.list_splits_every = options.list_splits_every;
  context.forget_splits_after = options.forget_splits_after;
  context.shutdown_deadline = options.shutdown_deadline;
  context.clock = options.clock;
  context.is_one_off = options.is_one_off;
  context.sources_wait = options.sources_wait;
  context.input_has_ended = options.input_has_ended;
  context.secret_keys = options.secret_keys;
  context.serves_kafka = options.serves_kafka;
  context.disk_budget = options.disk_budget;
  context.known_sinks = [this] { return known_sinks(); };
  context.match_tables = [this, source = context.config](const std::stop_token& stop) { return match_tables(*source, stop); };
  const auto quarantine = held_back(config);
  if (quarantine) log.error("connector {} is not started: {}", config.key, quarantine->text);
  const Crew& crew = crews.try_emplace(config.key, context, paused, quarantine).first->second;
  for (const auto& runner : crew.runners()) runner->start();
  monitor.add(crew, !plugins[config.key] || plugins[config.key]->runs_in_process());
  if (!watcher.joinable()) watcher = std::thread([this] { watch(); });
}

void Supervisor::Impl::forget(const std::string& key) {
  defined.erase(key);
  retiring.erase(key);
  monitor.remove(key);
  crews.erase(key);
  plugins.erase(key);
  idle.erase(key);
  action_plugins.erase(key);
}

Result<void> Supervisor::Impl::check_not_retiring(const std::string& key) const {
  if (!retiring.contains(key)) return {};
  return fail(Errc::kBusy, fmt::format("{} is being replaced or removed by a reload", key));
}

Result<std::vector<StoredProgress>> Supervisor::purge(const std::string& key, bool dry_run) {
  const std::lock_guard reconciling(impl_->reconcile_mutex);
  const auto crew = impl_->find(key);
  if (crew || crew.error().is(Errc::kBusy)) return fail(Errc::kStillDefined, fmt::format("{} is still defined and enabled", key));
  return purge_connector(*impl_->options.store, key, dry_run);
}

Result<Crew> Supervisor::Impl::find(const std::string& key) const {
  const std::lock_guard lock(mutex);
  if (const auto found = crews.find(key); found != crews.end()) return found->second;
  const auto resting = idle.find(key);
  if (resting == idle.end()) return fail(Errc::kConnectorNotFound, fmt::format("no connector has the key \"{}\"", key));
  if (!resting->second.status.enabled) return fail(Errc::kDisabled, fmt::format("{} is disabled", key));
  return fail(not_running(fmt::format("{} is not running: {}", key,
                                      resting->second.status.last_error ? resting->second.status.last_error->text : "it was rejected")));
}

Result<config::ConnectorConfig> Supervisor::Impl::config_of(const std::string& key) const {
  {
    const std::lock_guard lock(mutex);
    if (const auto resting = idle.find(key); resting != idle.end() && !resting->second.status.enabled) return resting->second.config;
  }
  SLUICE_TRY(const auto crew, find(key));
  return crew.config();
}

std::vector<KnownSink> Supervisor::Impl::known_sinks() const {
  std::vector<KnownSink> sinks = options.peer_sinks ? options.peer_sinks() : std::vector<KnownSink>();
  const std::lock_guard lock(mutex);
  std::erase_if(sinks, [this](const KnownSink& sink) { return defined.contains(sink.key); });
  for (const auto& [key, connector] : defined) {
    if (connector.config.type == config::ConnectorType::kSink) sinks.push_back(to_known_sink(connector.config));
  }
  return sinks;
}

std::vector<ConnectorStatus> Supervisor::glance() const {
  return impl_->list([this](const Crew& crew) { return impl_->snapshot(crew); });
}

std::vector<ConnectorStatus> Supervisor::list() const {
  return impl_->list([this](const Crew& crew) { return impl_->look_at(crew); });
}

ConnectorStatus Supervisor::Impl::snapshot(const Crew& crew) const {
  ConnectorStatus status = crew.snapshot();
  LostChanges::omit_dropped_tables(status.conditions, [this](const std::string& key) {
    const auto source = find(key);
    return source ? source->snapshot().tables : std::vector<plugin::TableStatus>();
  });
  for (plugin::Condition& condition : status.conditions) {
    if (condition.code == "snapshot.restarted") warn_of_repeated_rows(crew.config(), condition);
  }
  monitor.amend(status);
  if (options.amend_status) options.amend_status(status);
  return status;
}

void Supervisor::Impl::warn_of_repeated_rows(const config::ConnectorConfig& source, plugin::Condition& notice) const {
  const auto is_fed = [&](const config::StreamConfig& stream) { return stream.name.stream == source.streams.front().name.stream; };
  std::map<std::string, std::string> settings;  // by sink
  {
    const std::lock_guard lock(mutex);
    for (const auto& [key, connector] : defined) {
      const config::ConnectorConfig& sink = connector.config;
      if (sink.type == config::ConnectorType::kSink && sink.enabled && std::ranges::any_of(sink.streams, is_fed))
        settings[key] = sink.plugin_config_json;
    }
  }
  std::string sinks;
  for (const auto& [key, plugin_config] : settings) {
    const auto crew = find(key);
    if (!changes::replaces_rows(plugin_config, crew && !crew->snapshot().tables.empty())) sinks += (sinks.empty() ? "" : ", ") + key;
  }
  if (sinks.empty()) return;
  notice.severity = plugin::Severity::kWarning;
  notice.text = fmt::format("the read lost its snapshot and started over, so repeated or outdated rows remain in the output of {}", sinks);
  notice.hint = "Empty that destination, and run the job with --fresh. With `truncate_events = false`, an interrupted read continues.";
}

ConnectorStatus Supervisor::Impl::look_at(const Crew& crew) const {
  ConnectorStatus status = snapshot(crew);
  if (status.type == config::ConnectorType::kSink) show_lag(*options.store, crew.config(), options.clock->wall(), status, &record_times);
  const std::lock_guard lock(mutex);
  if (const auto found = defined.find(status.key); found != defined.end()) status.config_rejected = found->second.config_rejected;
  return status;
}

template <typename Look>
std::vector<ConnectorStatus> Supervisor::Impl::list(const Look& look) const {
  std::map<std::string, ConnectorStatus> all;
  std::map<std::string, Crew> to_look_at;
  {
    const std::lock_guard lock(mutex);
    for (const auto& [key, resting] : idle) all.emplace(key, resting.status);
    to_look_at = crews;
  }
  for (const auto& [key, crew] : to_look_at) all.insert_or_assign(key, look(crew));
  std::vector<ConnectorStatus> out;
  out.reserve(all.size());
  for (auto& [key, status] : all) out.push_back(std::move(status));
  return out;
}

Result<ConnectorStatus> Supervisor::status(const std::string& key) const {
  {
    const std::lock_guard lock(impl_->mutex);
    if (const auto resting = impl_->idle.find(key); resting != impl_->idle.end()) return resting->second.status;
  }
  SLUICE_TRY(const auto crew, impl_->find(key));
  return impl_->look_at(crew);
}

Result<void> Supervisor::pause(const std::string& key) {
  const std::lock_guard pausing(impl_->pause_mutex);
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (crew.paused()) return fail(Errc::kAlreadyPaused, fmt::format("{} is already paused", key));
  // Durable first: a paused connector that runs again after a crash would surprise whoever paused it.
  SLUICE_CHECK(impl_->options.store->connectors.set_paused(key, true));
  crew.set_paused(true);
  return {};
}

Result<void> Supervisor::resume(const std::string& key) {
  const std::lock_guard pausing(impl_->pause_mutex);
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (!crew.paused()) return fail(Errc::kNotPaused, fmt::format("{} is not paused", key));
  SLUICE_CHECK(impl_->options.store->connectors.set_paused(key, false));
  crew.set_paused(false);
  return {};
}

Result<void> Supervisor::request_flush(const std::string& key) {
  SLUICE_TRY(const auto crew, impl_->find(key));
  for (const auto& runner : crew.runners()) runner->request_flush();
  return {};
}

Result<void> Supervisor::edit_conditions(const std::string& key, const std::function<void(ConditionStore&)>& edit) const {
  SLUICE_TRY(const auto crew, impl_->find(key));
  ConditionStore& conditions = crew.conditions();
  if (!conditions.is_loaded()) SLUICE_CHECK(conditions.load());
  edit(conditions);
  return conditions.sync();
}

Result<std::vector<plugin::Condition>> Supervisor::acknowledge(const std::string& key, std::string_view code) {
  SLUICE_TRY(const auto crew, impl_->find(key));
  SLUICE_TRY(auto removed, crew.conditions().acknowledge(code));
  for (const plugin::Condition& condition : removed) logging::Logger(key).info("acknowledged {}: {}", condition.code, condition.text);
  if (!removed.empty() || code.empty()) return removed;
  const bool is_current = std::ranges::count(crew.snapshot().conditions, code, &plugin::Condition::code) > 0;
  const std::string name = clean_text(code, plugin::kOutcomeCodeBytesMax);
  return fail(Errc::kNoSuchCondition, is_current ? fmt::format("the condition {} of {} ends only when its cause is fixed", name, key)
                                                 : fmt::format("{} has no condition {}", key, name));
}

void Supervisor::refresh_paused() {
  const std::lock_guard pausing(impl_->pause_mutex);
  const auto paused = impl_->options.store->connectors.paused_connectors();
  if (!paused) return;
  const std::lock_guard lock(impl_->mutex);
  for (const auto& [key, crew] : impl_->crews) {
    if (crew.paused() != paused->contains(key)) crew.set_paused(paused->contains(key));
  }
}

Result<void> Supervisor::restart(const std::string& key) {
  const std::lock_guard moving(impl_->move_mutex);
  if (const auto source = impl_->plugin_of(key)) source->refresh();
  return impl_->restart(key);
}

Result<void> Supervisor::release(const std::string& key) {
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a plugin call of {} never returned", key));
  return impl_->options.crashes ? impl_->options.crashes->release(key) : Result<void>();
}

Result<void> Supervisor::Impl::restart(const std::string& key) {
  SLUICE_TRY(const auto crew, find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a plugin call of {} never returned", key));
  if (options.crashes) SLUICE_CHECK(options.crashes->release(key));
  const std::lock_guard lock(mutex);
  if (stopping) return fail(Errc::kBusy, "the daemon is shutting down");
  SLUICE_CHECK(check_not_retiring(key));
  if (crew.is_restarting()) return fail(Errc::kBusy, fmt::format("{} is already restarting", key));
  action_plugins.erase(key);
  crew.blocking_record().forget();
  // What led to the restart is no judgement of what comes, and neither is what the old sessions still write.
  const auto outcomes = std::make_shared<OutcomeWindow>(crew.config().failure.dead_letter_ratio_max);
  // Whoever was replaced may have learned it anywhere, so a new tenure begins.
  const auto dead_letters = std::make_shared<DeadLetterWriter>(options.store, crew.config(), crew.placement());
  const Instant deadline = now() + options.shutdown_deadline;
  for (const auto& runner : crew.runners()) {
    watched.push_back(
        {runner, runner->request_restart(deadline, outcomes, dead_letters), now() + options.shutdown_deadline * 8 / 10, deadline});
  }
  watch_changed.notify_all();
  return {};
}

Result<void> Supervisor::seek(const std::string& key, const SeekTarget& target) {
  return impl_->move(key,
                     [&](const Crew& crew, bool& begun) { return pipeline::seek(*impl_->options.store, crew.config(), target, begun); });
}

Result<void> Supervisor::import_states(const std::string& key, const ImportedStates& states) {
  return impl_->move(key, [&](const Crew& crew, bool& begun) {
    return pipeline::import_states(*impl_->options.store, crew.config(), crew.placement(), states, begun);
  });
}

Result<void> Supervisor::choose_state(const std::string& key, StateChoice choice) {
  return impl_->move(key, [&](const Crew& crew, bool& begun) {
    return pipeline::choose_state(*impl_->options.store, crew.config(), crew.placement(), choice, begun);
  });
}

// Whoever serves the connector is fenced with it, also if it ends half-way, and begins again. A session that is just beginning would stay
// fenced.
Result<void> Supervisor::Impl::move(const std::string& key, const Move& to) {
  const std::lock_guard moving(move_mutex);
  SLUICE_TRY(const auto crew, find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a plugin call of {} never returned", key));
  if (crew.is_restarting()) return fail(Errc::kBusy, fmt::format("{} is already restarting", key));
  {
    const std::lock_guard lock(mutex);
    SLUICE_CHECK(check_not_retiring(key));
  }
  bool begun = false;
  Result<void> moved = to(crew, begun);
  Result<void> restarted = begun ? restart(key) : Result<void>();
  return moved ? std::move(restarted) : std::move(moved);
}

// False: nothing is left to watch about it.
bool Supervisor::Impl::step(Watched& it) {
  const std::shared_ptr<Worker> session = it.session.lock();
  if (!session) return false;
  if (!it.cancelled && now() >= it.cancel_at) {
    it.cancelled = true;
    session->cancel();
  }
  if (now() < it.abandon_at) return true;
  const bool given_up = it.runner->abandon(session);
  if (given_up) log.error("{} was abandoned: a call into its plugin never returned", it.runner->config().key);
  return !given_up;
}

void Supervisor::Impl::watch() {
  std::unique_lock lock(mutex);
  while (!stopping) {
    if (watched.empty()) {
      watch_changed.wait(lock, [&] { return stopping || !watched.empty(); });
    } else {
      watch_changed.wait_for(lock, kWatchInterval, [&] { return stopping; });
    }
    std::vector<Watched> now_watched = std::move(watched);
    watched.clear();
    lock.unlock();
    std::erase_if(now_watched, [&](Watched& it) { return !step(it); });
    lock.lock();
    watched.insert(watched.end(), now_watched.begin(), now_watched.end());
  }
}

Result<void> Supervisor::check_unused(const client::TopicName& topic) const {
  std::vector<std::string> users;
  const auto look = [&](const config::ConnectorConfig& config) {
    const bool is_stream = std::ranges::find(config.streams, topic, &config::StreamConfig::name) != config.streams.end();
    if (is_stream || (!config.key.empty() && dead_letter_topic(config.key) == topic)) users.push_back(config.key);
  };
  const std::lock_guard lock(impl_->mutex);
  for (const auto& [key, crew] : impl_->crews) look(crew.config());
  for (const auto& [key, resting] : impl_->idle) look(resting.config);
  if (users.empty()) return {};
  return fail(Errc::kTopicInUse, fmt::format("the topic {} is used by {}", client::to_string(topic), fmt::join(users, ", ")));
}

Result<std::vector<AuditRow>> Supervisor::audit(const std::string& key, const std::stop_token& stop) const {
  SLUICE_TRY(const auto config, impl_->config_of(key));
  const std::unique_lock only(impl_->audit_mutex, std::try_to_lock);
  if (!only) return fail(Errc::kBusy, "another audit is running; only one can run at a time");
  return config.type == config::ConnectorType::kSink ? audit_sink(*impl_->options.store, config, stop)
                                                     : audit_source(*impl_->options.store, config, stop);
}

Result<SourceStates> Supervisor::source_states(const std::string& key) const {
  SLUICE_TRY(const auto config, impl_->config_of(key));
  if (config.type != config::ConnectorType::kSource)
    return fail(sluice::Errc::kInvalidArgument, fmt::format("{} is a sink; only sources have a state", key));
  return newest_source_states(*impl_->options.store, config);
}

Result<std::uint64_t> Supervisor::retry_dead_letters(const std::string& key, std::optional<Offset> only) {
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a plugin call of {} never returned", key));
  return crew.first().redrive(only);
}

Result<SourceRetryReport> Supervisor::retry_source(const std::string& key, const SourceRetryRequest& request) {
  DesiredConnector source;
  SLUICE_TRY(source.config, impl_->config_of(key));
  RetryReaders readers{.sinks = impl_->known_sinks()};
  {
    const std::lock_guard lock(impl_->mutex);
    for (const auto& [name, connector] : impl_->defined) {
      if (name == key) source.placement = connector.placement;
      if (connector.config.type == config::ConnectorType::kSink) readers.local.push_back(connector.config);
    }
  }
  const Options& options = impl_->options;
  return retry_source_dead_letters(options.log_of ? *options.log_of(key).store : *options.store, source, readers, request);
}

StopReport Supervisor::stop() {
  Impl& impl = *impl_;
  std::vector<Crew> crews;
  {
    const std::lock_guard lock(impl.mutex);
    impl.stopping = true;
    impl.watch_changed.notify_all();
    crews.reserve(impl.crews.size());
    for (const auto& [key, crew] : impl.crews) crews.push_back(crew);
  }
  impl.monitor.stop();
  if (impl.watcher.joinable()) impl.watcher.join();
  const std::set<std::string> stuck = drain(crews, impl.options.shutdown_deadline, *impl.options.clock);
  for (const std::string& key : stuck) impl.log.error("{} was abandoned: a call into its plugin never returned", key);
  for (const Crew& crew : crews) {
    for (const auto& runner : crew.runners()) runner->join();
  }
  impl.stopped = true;
  return {.drained = stuck.empty(), .abandoned = {stuck.begin(), stuck.end()}};
}

}  // namespace sluice::pipeline
