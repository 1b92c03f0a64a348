// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/supervisor/supervisor.hpp"

#include <algorithm>
#include <condition_variable>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>
#include <thread>

#include <fmt/format.h>

#include "core/base/assert.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/contract/checked_plugin.hpp"
#include "runtime/isolation/isolated_plugin.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/sink/sink_lag.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"
#include "runtime/pipeline/supervisor/crash_journal.hpp"
#include "runtime/pipeline/supervisor/crew.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {

namespace {

constexpr std::chrono::milliseconds kWatchInterval{20};
constexpr std::chrono::seconds kLeaveHostMax{2};  // for a thread that is on the host's side when the deadline passes

}  // namespace

struct Supervisor::Impl {
  // A connector that has no thread: rejected or disabled.
  struct Idle {
    ConnectorStatus status;
    config::ConnectorConfig config;
  };
  // A restart whose old session must end in time. The next one of the same runner is not meant.
  struct Watched {
    std::shared_ptr<Runner> runner;
    std::weak_ptr<Worker> session;
    Instant cancel_at;
    Instant abandon_at;
    bool cancelled = false;
  };

  explicit Impl(Options given) : options(std::move(given)) {}

  // How the plugin of this connector is had: in this process, or in one of its own.
  [[nodiscard]] LoadPlugin load_for(const config::ConnectorConfig& config) const;
  // Why it must not start; nothing: it may.
  [[nodiscard]] std::optional<plugin::Outcome> held_back(const config::ConnectorConfig& config) const;
  [[nodiscard]] Instant now() const { return options.clock->monotonic(); }
  [[nodiscard]] Result<Crew> find(const std::string& key) const;
  // What it shows, and what waits for it in the log.
  [[nodiscard]] ConnectorStatus look_at(const Crew& crew) const;
  template <typename Look>
  [[nodiscard]] std::vector<ConnectorStatus> list(const Look& look) const;
  using Move = std::function<Result<void>(const Crew& crew, bool& begun)>;
  [[nodiscard]] Result<void> move(const std::string& key, const Move& to);
  [[nodiscard]] Result<void> restart(const std::string& key);
  [[nodiscard]] Result<config::ConnectorConfig> config_of(const std::string& key) const;
  void watch();
  [[nodiscard]] bool step(Watched& watched);
  void wait_all(const std::vector<std::shared_ptr<Runner>>& runners, Instant until);

  Options options;
  logging::Logger log;
  mutable std::mutex mutex;
  std::map<std::string, Crew> crews;
  std::map<std::string, Idle> idle;
  std::vector<Watched> watched;
  std::condition_variable watch_changed;
  std::mutex audit_mutex;  // held by the audit that runs
  std::mutex move_mutex;   // by whoever restarts a connector, or moves one; taken before `mutex`
  bool stopping = false;
  bool stopped = false;
  std::thread watcher;
};

LoadPlugin Supervisor::Impl::load_for(const config::ConnectorConfig& config) const {
  if (options.load) return options.load;
  plugin::PluginCatalog* const plugins = options.plugins;
  if (config.isolation == config::Isolation::kInProcess) {
    return [plugins, checks = options.check_plugins,
            key = config.key](const std::string& plugin) -> Result<std::shared_ptr<plugin::LoadedPlugin>> {
      SLUICE_TRY(auto loaded, plugins->load(plugin));
      if (!checks) return loaded;
      auto held = contract::hold_to_contract(loaded);
      if (held == loaded)
        logging::Logger(key).warn("not held to the rules of its interface: {} needs an extension that cannot be checked", plugin);
      return held;
    };
  }
  if (options.check_plugins) log.warn("{} is not held to the rules of its interface: it has a process of its own", config.key);
  const isolation::IsolationOptions isolated{.call_timeout = config.process.call_timeout,
                                             .memory_bytes_max = config.process.memory_bytes_max,
                                             .record_bytes_max = config.record_bytes_max};
  return [plugins, isolated](const std::string& plugin) { return isolation::isolate(*plugins, plugin, isolated); };
}

std::optional<plugin::Outcome> Supervisor::Impl::held_back(const config::ConnectorConfig& config) const {
  const auto held = options.crashes ? options.crashes->held(config.key) : std::nullopt;
  if (!held) return std::nullopt;
  if (config.isolation == config::Isolation::kProcess) {
    if (const auto released = options.crashes->release(config.key); !released) log.warn("{}", released.error().to_string());
    return std::nullopt;
  }
  return refused(
      plugin::OutcomeClass::kFatal, std::string(error_info(Errc::kQuarantined).name),
      fmt::format("it crashed the daemon {} times within {} minutes and is held back since {} ({} {})", kQuarantineCrashes,
                  kQuarantineSpan.count(), format_rfc3339(held->last), held->signal, where_crashed(*held)),
      fmt::format("Mend or replace the plugin, then `sluice connector restart {}`; or set isolation = \"process\", and a crash ends "
                  "only the plugin's own process.",
                  config.key));
}

Supervisor::Supervisor(Options options) : impl_(std::make_unique<Impl>(std::move(options))) {
  SLUICE_ASSERT(impl_->options.store != nullptr, "a store is needed");
  SLUICE_ASSERT(impl_->options.load || impl_->options.plugins != nullptr, "a plugin catalog is needed");
}

Supervisor::~Supervisor() {
  SLUICE_ASSERT(impl_->stopped || impl_->crews.empty(), "stop() was not called");
}

void Supervisor::start(std::vector<config::ConnectorConfig> connectors, std::vector<config::RejectedConnector> rejected) {
  Impl& impl = *impl_;
  const auto paused = impl.options.store->connectors.paused_connectors();
  // Who was paused must not run because the catalog did not answer.
  if (!paused) impl.log.error("the paused connectors cannot be told, so all start paused: {}", paused.error().to_string());
  const std::lock_guard lock(impl.mutex);
  for (config::RejectedConnector& reject : rejected) {
    // The key may be a guess from the file's name, and somebody's own: both are to be seen, each under a name of its own.
    if (std::ranges::any_of(connectors, [&](const config::ConnectorConfig& config) { return config.key == reject.key; }) ||
        impl.idle.contains(reject.key))
      reject.key = std::filesystem::path(reject.file).filename().string();
    ConnectorStatus status;
    status.key = reject.key;
    status.state = State::kError;
    status.since = impl.options.clock->wall();
    status.last_error = Problem{
        "invalid_config", "connector", "config.rejected", reject.message, "Correct the file and restart the daemon.", 0, status.since};
    impl.log.error("connector {} is not started: {}", reject.key, reject.message);
    impl.idle.insert_or_assign(reject.key, Impl::Idle{std::move(status), {}});
  }
  for (config::ConnectorConfig& config : connectors) {
    WorkerContext context;
    context.store = impl.options.store;
    context.load = impl.load_for(config);
    context.cluster_id = impl.options.cluster_id;
    context.retries = impl.options.retries;
    context.list_splits_every = impl.options.list_splits_every;
    context.forget_splits_after = impl.options.forget_splits_after;
    context.shutdown_deadline = impl.options.shutdown_deadline;
    context.clock = impl.options.clock;
    const std::string key = config.key;
    if (!config.enabled) {
      StatusBoard board(config, *impl.options.clock);
      board.enter(StateTracker::Phase::kStopped);
      impl.idle.insert_or_assign(key, Impl::Idle{board.snapshot(), std::move(config)});
      continue;
    }
    const bool is_paused = !paused || paused->contains(key);
    auto held = impl.held_back(config);
    if (held) impl.log.error("connector {} is not started: {}", key, held->text);
    context.config = std::make_shared<const config::ConnectorConfig>(std::move(config));
    impl.crews.insert_or_assign(key, Crew(context, is_paused, held));
  }
  for (const auto& [key, crew] : impl.crews) {
    for (const auto& runner : crew.runners()) runner->start();
  }
  impl.watcher = std::thread([&impl] { impl.watch(); });
}

Result<Crew> Supervisor::Impl::find(const std::string& key) const {
  const std::lock_guard lock(mutex);
  if (const auto found = crews.find(key); found != crews.end()) return found->second;
  const auto resting = idle.find(key);
  if (resting == idle.end()) return fail(Errc::kConnectorNotFound, fmt::format("no connector has the key \"{}\"", key));
  if (!resting->second.status.enabled) return fail(Errc::kDisabled, fmt::format("{} is disabled", key));
  return fail(Errc::kBusy, fmt::format("{} does not run: {}", key,
                                       resting->second.status.last_error ? resting->second.status.last_error->text : "it was rejected"));
}

Result<config::ConnectorConfig> Supervisor::Impl::config_of(const std::string& key) const {
  {
    const std::lock_guard lock(mutex);
    if (const auto resting = idle.find(key); resting != idle.end() && !resting->second.status.enabled) return resting->second.config;
  }
  SLUICE_TRY(const auto crew, find(key));
  return crew.config();
}

std::vector<ConnectorStatus> Supervisor::glance() const {
  return impl_->list([](const Crew& crew) { return crew.snapshot(); });
}

std::vector<ConnectorStatus> Supervisor::list() const {
  return impl_->list([this](const Crew& crew) { return impl_->look_at(crew); });
}

ConnectorStatus Supervisor::Impl::look_at(const Crew& crew) const {
  ConnectorStatus status = crew.snapshot();
  if (status.type == config::ConnectorType::kSink) show_lag(*options.store, crew.config(), options.clock->wall(), status);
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
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (crew.paused()) return fail(Errc::kAlreadyPaused, fmt::format("{} is paused already", key));
  // Durable first: a paused connector that runs again after a crash would surprise whoever paused it.
  SLUICE_CHECK(impl_->options.store->connectors.set_paused(key, true));
  crew.set_paused(true);
  return {};
}

Result<void> Supervisor::resume(const std::string& key) {
  SLUICE_TRY(const auto crew, impl_->find(key));
  if (!crew.paused()) return fail(Errc::kNotPaused, fmt::format("{} is not paused", key));
  SLUICE_CHECK(impl_->options.store->connectors.set_paused(key, false));
  crew.set_paused(false);
  return {};
}

Result<void> Supervisor::restart(const std::string& key) {
  const std::lock_guard moving(impl_->move_mutex);
  return impl_->restart(key);
}

Result<void> Supervisor::Impl::restart(const std::string& key) {
  SLUICE_TRY(const auto crew, find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a call of {} never returned", key));
  if (options.crashes) SLUICE_CHECK(options.crashes->release(key));
  const std::lock_guard lock(mutex);
  if (stopping) return fail(Errc::kBusy, "the daemon stops");
  if (crew.is_restarting()) return fail(Errc::kBusy, fmt::format("a restart of {} is under way", key));
  // What led to the restart is no judgement of what comes, and neither is what the old sessions still write.
  const auto outcomes = std::make_shared<OutcomeWindow>(crew.config().failure.dead_letter_ratio_max);
  // Whoever was replaced may have learned it anywhere, so a new tenure begins.
  const auto dead_letters = std::make_shared<DeadLetterWriter>(options.store, key, crew.placement());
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

// Whoever serves the connector is fenced with it, also if it ends half-way, and begins again. A session that is just beginning would stay
// fenced.
Result<void> Supervisor::Impl::move(const std::string& key, const Move& to) {
  const std::lock_guard moving(move_mutex);
  SLUICE_TRY(const auto crew, find(key));
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a call of {} never returned", key));
  if (crew.is_restarting()) return fail(Errc::kBusy, fmt::format("a restart of {} is under way", key));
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
  if (!only) return fail(Errc::kBusy, "another audit is under way; the log is read by one at a time");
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
  if (crew.config().type != config::ConnectorType::kSink) {
    return fail(Errc::kNotRedrivable,
                fmt::format("{} is a source: its dead letters never were in the log, and nothing can take them again", key));
  }
  if (crew.abandoned()) return fail(Errc::kAbandoned, fmt::format("a call of {} never returned", key));
  return crew.first().redrive(only);
}

void Supervisor::Impl::wait_all(const std::vector<std::shared_ptr<Runner>>& all, Instant until) {
  for (const auto& runner : all) (void)runner->wait_finished(until);
}

StopReport Supervisor::stop() {
  Impl& impl = *impl_;
  std::vector<std::shared_ptr<Runner>> sources, sinks, all;
  {
    const std::lock_guard lock(impl.mutex);
    impl.stopping = true;
    impl.watch_changed.notify_all();
    for (const auto& [key, crew] : impl.crews) {
      auto& kind = crew.config().type == config::ConnectorType::kSource ? sources : sinks;
      kind.insert(kind.end(), crew.runners().begin(), crew.runners().end());
      all.insert(all.end(), crew.runners().begin(), crew.runners().end());
    }
  }
  if (impl.watcher.joinable()) impl.watcher.join();

  const Instant began = impl.now();
  const std::chrono::milliseconds total = impl.options.shutdown_deadline;
  // Sources have the first share, so that what they handed out is in the log before the sinks leave.
  for (const auto& runner : sources) runner->request_stop(began + total * 4 / 10);
  impl.wait_all(sources, began + total * 32 / 100);
  for (const auto& runner : sources) runner->cancel();
  impl.wait_all(sources, began + total * 4 / 10);
  for (const auto& runner : sinks) runner->request_stop(began + total * 9 / 10);
  impl.wait_all(sinks, began + total * 8 / 10);
  for (const auto& runner : sinks) runner->cancel();
  impl.wait_all(all, began + total);

  StopReport report;
  for (const auto& runner : all) {
    const Instant leave_by = began + total + kLeaveHostMax;
    while (!runner->wait_finished(impl.now()) && !runner->abandoned() && !runner->abandon() && impl.now() < leave_by) {
      (void)runner->wait_finished(impl.now() + kWatchInterval);
    }
    if (!runner->wait_finished(impl.now())) {
      report.drained = false;
      const std::string& key = runner->config().key;
      if (report.abandoned.empty() || report.abandoned.back() != key) report.abandoned.push_back(key);
      impl.log.error("{} was abandoned: a call into its plugin never returned", runner->config().key);
    }
    runner->join();
  }
  impl.stopped = true;
  return report;
}

}  // namespace sluice::pipeline
