// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/worker.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <thread>
#include <tuple>

#include <fmt/format.h>

#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/health/condition_store.hpp"
#include "runtime/pipeline/health/secret_store.hpp"
#include "runtime/pipeline/not_running.hpp"
#include "runtime/pipeline/record_transformer.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/pipeline/transforms/transform_status.hpp"
#include "runtime/plugin/loaded_plugin.hpp"

namespace sluice::pipeline {

namespace {

// What the plugin's calls to its host come to. Shared with the instance, so it holds nothing that could go away before it.
class ConnectorServices final : public plugin::HostServices {
 public:
  ConnectorServices(std::string key, std::shared_ptr<StatusBoard> board, std::shared_ptr<Inbox> inbox,
                    std::shared_ptr<std::atomic<bool>> woken, bool is_sink = false)
      : log_(std::move(key)), board_(std::move(board)), inbox_(std::move(inbox)), woken_(std::move(woken)), is_sink_(is_sink) {}

  bool log_enabled(plugin::LogLevel level) override { return logging::enabled(level_of(level)); }
  void log(plugin::LogLevel level, std::string_view, std::uint32_t, std::string_view message) override {
    log_.write(level_of(level), message);
  }
  void wake() override {
    // Another thread of a source only announces input.
    if (is_sink_ || std::this_thread::get_id() == worker_thread_)
      board_->update([](ConnectorStatus&, StateTracker& tracker, Instant now) { tracker.call_is_alive(now); });
    woken_->store(true, std::memory_order_release);
    inbox_->ring();
  }
  void retrying(std::uint32_t attempt, std::chrono::milliseconds wait, const plugin::Outcome& error) override {
    board_->retrying(error, wait);
    log_.debug("attempt {} failed, retrying in {} ms: {}", attempt, wait.count(), error.text);
  }

 private:
  static logging::Level level_of(plugin::LogLevel level) {
    switch (level) {
      case plugin::LogLevel::kTrace:
        return logging::Level::kTrace;
      case plugin::LogLevel::kDebug:
        return logging::Level::kDebug;
      case plugin::LogLevel::kInfo:
        return logging::Level::kInfo;
      case plugin::LogLevel::kWarn:
        return logging::Level::kWarn;
      case plugin::LogLevel::kError:
        return logging::Level::kError;
    }
    return logging::Level::kError;
  }

  logging::Logger log_;
  std::shared_ptr<StatusBoard> board_;
  std::shared_ptr<Inbox> inbox_;
  std::shared_ptr<std::atomic<bool>> woken_;
  bool is_sink_;
  const std::thread::id worker_thread_ = std::this_thread::get_id();
};

std::string log_name(const WorkerContext& context) {
  const std::string& key = context.config->key;
  return context.share.count == 1 ? key : fmt::format("{}/{}", key, context.share.index);
}

}  // namespace

std::optional<std::uint64_t> rate_of(const WorkerContext& context) {
  const auto limit = context.config->records_per_second_max;
  return limit ? std::optional(std::max<std::uint64_t>(*limit / context.share.count, 1)) : std::nullopt;
}

plugin::InstanceOptions detached_instance_options(const config::ConnectorConfig& config) {
  return {.connector_key = config.key,
          .secrets = config.secrets,
          .services = std::make_shared<ConnectorServices>(config.key, std::make_shared<StatusBoard>(config, system_clock()),
                                                          std::make_shared<Inbox>(), std::make_shared<std::atomic<bool>>(false))};
}

Worker::Worker(WorkerContext context)
    : context_(std::move(context)),
      log_(log_name(context_)),
      random_(system_random().next()),
      inbox_(std::make_shared<Inbox>()),
      woken_(std::make_shared<std::atomic<bool>>(false)),
      retry_(context_.retries.connector) {}

Worker::~Worker() = default;

Ending Worker::run(const std::optional<Handover>& previous) {
  if (previous) handover_ = *previous;
  enter(StateTracker::Phase::kStarting);
  while (reconnect().back_off().waiting(now()) && !stopping() && !paused()) wait(reconnect().back_off().due_at());
  if (paused()) std::ignore = load_conditions();  // a paused connector shows them too; its start repeats a failed read
  wait_while_paused();
  if (stopping()) return {};
  auto loaded = context_.load(config().plugin);
  if (!loaded) {
    plugin::Outcome outcome = to_outcome(loaded.error());
    // The file may be under way; nothing of it runs yet, so another look harms nobody.
    outcome.outcome_class = plugin::OutcomeClass::kTransient;
    return failed(std::move(outcome), /*restartable=*/true);
  }
  if (handover_.transformer) {
    const std::lock_guard lock(watched_mutex_);
    transformer_ = handover_.transformer;
  } else if (!config().transforms_json.empty()) {
    auto transformer = RecordTransformer::create(config(), context_.transform_status, *context_.clock);
    if (!transformer) return failed(to_outcome(transformer.error()), /*restartable=*/true);
    const std::lock_guard lock(watched_mutex_);
    transformer_ = *std::move(transformer);
  }
  Ending ending = work(*loaded);
  if (const auto stored = context_.conditions->sync(); !stored) log_.error("{}", stored.error().message());
  inbox_->close();
  return ending;
}

void Worker::stop(Instant deadline) {
  Instant::rep none = 0;
  deadline_.compare_exchange_strong(none, deadline.count());
  stop_.request_stop();
  inbox_->ring();
}

void Worker::set_paused(bool paused) {
  paused_.store(paused, std::memory_order_release);
  inbox_->ring();
}

void Worker::request_flush() {
  flush_requested_ = true;
  inbox_->ring();
}

bool Worker::submit(const std::shared_ptr<PendingAction>& action) {
  if (!actions_.push(action)) return false;
  inbox_->ring();
  return true;
}

bool Worker::restart_for_new_layout() {
  const auto topic = layouts_.changed(now());
  if (!topic) return false;
  log_.info("the partitions or the partitioner of {} changed; restarting", client::to_string(*topic));
  stop(now() + context_.shutdown_deadline);
  return true;
}

void Worker::close_actions() {
  actions_.close(not_running(fmt::format("{} is not running: it stopped before the action began", config().key)));
}

// Under the lock, so that this thread never has the last reference: destruction is the worker's.
void Worker::cancel() {
  const std::lock_guard lock(watched_mutex_);
  if (watched_) watched_->cancel();
  if (transformer_) transformer_->cancel();
  inbox_->ring();  // the worker may wait for what does not come any more
}

bool Worker::abandon() {
  if (!gate_.give_up()) return false;
  close_actions();
  const std::lock_guard lock(watched_mutex_);
  if (watched_) watched_->abandon();
  return true;
}

void Worker::watch(const std::shared_ptr<plugin::Instance>& instance) {
  {
    const std::lock_guard lock(watched_mutex_);
    watched_ = instance;
  }
  context_.board->set_plugin_status([instance = std::weak_ptr(instance)](ConnectorStatus& status) {
    const auto live = instance.lock();
    if (!live) return;
    status.plugin_metrics = live->metrics();
    std::ranges::move(live->conditions(), std::back_inserter(status.conditions));
    status.tables = live->tables();
  });
}

void Worker::destroy(std::shared_ptr<plugin::Instance> instance) {
  context_.board->set_plugin_status({});
  {
    const std::lock_guard lock(watched_mutex_);
    watched_.reset();
  }
  call([&] {
    instance.reset();
    return true;
  });
}

Instant Worker::end_by() {
  Instant::rep none = 0;
  deadline_.compare_exchange_strong(none, (now() + context_.shutdown_deadline).count());
  return Instant(deadline_.load());
}

void Worker::count_failure(const plugin::Outcome& outcome) {
  if (!stops_connector(outcome) && !ends_session(outcome)) reconnect().failed(outcome, now(), random_.next());
}

Ending Worker::reopen() {
  constexpr std::uint32_t kOneOffInstancesMax = 5;
  reconnect().begin_reopening();
  if (context_.is_one_off && reconnect().interrupted_instances() >= kOneOffInstancesMax) {
    const Problem cause = context_.board->snapshot().last_error.value_or(Problem{});
    return failed(refused(plugin::OutcomeClass::kFatal, "plugin.library_error", cause.text,
                          fmt::format("It failed on {} new connections in a row, so a record may be the cause.", kOneOffInstancesMax)));
  }
  if (!stopping()) log_.info("reconnecting: closing the connector and opening it again");
  if (config().type == config::ConnectorType::kSource && transformer_) handover_.transformer = transformer_;
  return {.failure = std::nullopt, .reconnects = true};
}

void Worker::enter(StateTracker::Phase phase) {
  context_.board->update([&](ConnectorStatus&, StateTracker& tracker, Instant at) {
    tracker.enter(reconnect().is_reopening() && !stopping() ? StateTracker::Phase::kConnecting : phase, at);
    if (reconnect().back_off().attempts() > 0) tracker.set_retry(reconnect().back_off().due_at());
  });
}

void Worker::wait_while_paused() {
  if (!paused() || stopping()) return;
  context_.board->enter(StateTracker::Phase::kPaused);
  while (paused() && !stopping()) wait(now() + kPausedWait);
}

std::optional<Ending> Worker::persist(const std::function<std::optional<plugin::Outcome>(std::uint32_t)>& attempt) {
  const auto clear_retry = [this] {
    if (reconnect().back_off().attempts() > 0) return;  // the outage lasts until a write or a poll succeeds
    context_.board->update([](ConnectorStatus&, StateTracker& tracker, Instant) { tracker.clear_retry(); });
  };
  context_.board->enter(StateTracker::Phase::kConnecting);
  while (!stopping()) {
    if (paused()) {
      wait_while_paused();
      context_.board->enter(StateTracker::Phase::kConnecting);
      continue;
    }
    if (reconnect().is_due(now())) return reopen();
    auto failure = attempt(retry_.attempts() + 1);
    maintain_conditions();
    if (!failure) {
      if (retry_.attempts() > 0) log_.info("recovered: attempt {} succeeded", retry_.attempts() + 1);
      retry_.succeeded();
      context_.board->update([](ConnectorStatus& status, StateTracker&, Instant) { status.connect_attempts = 0; });
      clear_retry();
      return std::nullopt;
    }
    if (stopping()) break;
    if (stops_connector(*failure) || ends_session(*failure)) return failed(*std::move(failure));
    retry_.failed(now(), random_.next(), failure->retry_after);
    context_.board->retrying(*failure, retry_.due_at() - now());
    log_.warn("attempt {} failed: {}", retry_.attempts(), failure->text);
    while (retry_.waiting(now()) && !stopping() && !paused()) wait(retry_.due_at());
    clear_retry();
  }
  return Ending{};
}

plugin::CallOptions Worker::call_options(std::uint32_t attempt) const {
  const Instant::rep deadline = deadline_.load();
  return {attempt, deadline == 0 ? plugin::kNoDeadline : Instant(deadline)};
}

plugin::InstanceOptions Worker::instance_options() {
  plugin::InstanceOptions options;
  options.connector_key = config().key;
  options.secrets = config().secrets;
  options.services = std::make_shared<ConnectorServices>(log_name(context_), context_.board, inbox_, woken_,
                                                         config().type == config::ConnectorType::kSink);
  options.cluster_id = context_.cluster_id;
  options.record_bytes_max = std::min<std::size_t>(config().record_bytes_max, entry::kRecordBytesMax);
  options.clock = context_.clock;
  options.job.lasting = std::bind_front(&ConditionStore::serve, context_.conditions);
  if (context_.secret_state) options.job.secret_state = std::bind_front(&SecretStore::serve, context_.secret_state);
  if (context_.is_one_off) {
    options.job.set_finished = [input = reported_input_](bool finished) { *input = finished ? Input::kFinished : Input::kPending; };
  }
  return options;
}

Result<client::TopicInfo> Worker::ensure_topic(const client::TopicName& name, const client::TopicOptions& options) {
  return find_or_create_topic(context_.store->topics, name, options);
}

Result<client::TopicInfo> Worker::ensure_stream(const config::StreamConfig& stream) {
  SLUICE_TRY(auto topic, ensure_topic(stream.name, stream.topic));
  if (context_.share.index != 0) return topic;
  if (const auto drift = config::topic_drift(stream, topic.options, owner_of(context_.store->topics))) log_.warn("{}", *drift);
  return topic;
}

Result<client::TopicInfo> Worker::prepare_dead_letters() {
  SLUICE_TRY(auto topic, ensure_topic(dead_letter_topic(config().key), {}));
  SLUICE_CHECK(context_.dead_letters->begin(topic.partitions.front().ref));
  return topic;
}

Result<void> Worker::load_conditions() {
  SLUICE_CHECK(context_.conditions->load());
  SLUICE_CHECK(context_.transform_status->keys.start());
  return context_.transform_status->changes.start();
}

void Worker::maintain_conditions() {
  context_.conditions->maintain();
  context_.transform_status->changes.start_if_missed();
}

Ending Worker::failed(plugin::Outcome outcome, bool restartable) {
  // With a placement epoch, another start cannot fence the rightful owner. Without one it would.
  if (context_.placement != Epoch{} && outcome.code == client::error_info(client::Errc::kFenced).name) restartable = true;
  locate(outcome, config());
  if (reconnect().tolerates(outcome)) {
    outcome.outcome_class = plugin::OutcomeClass::kTransient;
    count_failure(outcome);
    context_.board->retrying(outcome, reconnect().back_off().due_at() - now());
    log_.warn("attempt {} failed: {}", reconnect().back_off().attempts(), outcome.text);
    return reopen();
  }
  context_.board->report(outcome);
  log_.error("{} [{}]{}{}", outcome.text, outcome.code, outcome.hint.empty() ? "" : " ", outcome.hint);
  return {std::move(outcome), restartable};
}

Ending Worker::failed(plugin::Outcome outcome) {
  const bool restartable = !stops_connector(outcome);
  return failed(std::move(outcome), restartable);
}

}  // namespace sluice::pipeline
