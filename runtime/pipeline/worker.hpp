// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>

#include <set>
#include "core/base/clock.hpp"
#include "core/base/random.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/config/encryption/secret_keys.hpp"
#include "runtime/pipeline/action_queue.hpp"
#include "runtime/pipeline/call_gate.hpp"
#include "runtime/pipeline/inbox.hpp"
#include "runtime/pipeline/layout_watch.hpp"
#include "runtime/pipeline/reconnect_policy.hpp"
#include "runtime/pipeline/retry_schedule.hpp"
#include "runtime/pipeline/status_board.hpp"
#include "runtime/pipeline/topic_set.hpp"
#include "runtime/plugin/instance.hpp"
#include "runtime/plugin/plugin.hpp"
#include "runtime/store/store.hpp"

namespace sluice::pipeline {

using LoadPlugin = std::function<Result<std::shared_ptr<plugin::LoadedPlugin>>(const std::string& plugin)>;

// Which partitions an instance has, of a connector that has `count` of them. The same for ever, whatever the others do: an instance that
// starts again takes nobody's partition away.
struct Share {
  std::uint32_t index = 0;
  std::uint32_t count = 1;

  // `topic`: its place in the connector's streams.
  [[nodiscard]] bool has(std::size_t topic, PartitionIndex partition) const { return (topic + partition.value()) % count == index; }
};

inline constexpr std::chrono::seconds kListSplitsEvery{10};
inline constexpr std::chrono::hours kForgetSplitsAfter{1};
inline constexpr std::chrono::seconds kPausedWait{5};  // nothing happens on its own while paused

class ConditionStore;
class DeadLetterWriter;
class DiskBudget;
class OutcomeWindow;
class RecordTransformer;
class SecretStore;
class SplitRoster;
struct TransformStatus;
class BlockingRecord;

// What a worker is given. Everything pointed to outlives it.
struct WorkerContext {
  const store::Store* store = nullptr;
  LoadPlugin load;
  std::shared_ptr<const config::ConnectorConfig> config;
  std::shared_ptr<StatusBoard> board;  // of this instance
  Share share;
  std::shared_ptr<DeadLetterWriter> dead_letters;                     // of all instances
  std::shared_ptr<OutcomeWindow> outcomes;                            // sinks: of all instances
  std::shared_ptr<SplitRoster> roster;                                // sources: of all instances
  std::chrono::milliseconds list_splits_every{kListSplitsEvery};      // sources
  std::chrono::milliseconds forget_splits_after{kForgetSplitsAfter};  // that have ended so long ago, once the log is short of room
  U128 cluster_id;
  Epoch placement{};                                           // see DesiredConnector
  std::optional<std::set<client::PartitionRef>> partitions{};  // see DesiredConnector
  RetryPolicies retries;
  std::chrono::milliseconds shutdown_deadline{30'000};  // for winding down after a failure
  Clock* clock = &system_clock();
  std::function<std::vector<KnownSink>()> known_sinks{};                                  // of all nodes
  std::function<plugin::CallResult<std::string>(const std::stop_token&)> match_tables{};  // sources: see match_existing_tables
  std::shared_ptr<TransformStatus> transform_status{};                                    // of all instances
  std::shared_ptr<ConditionStore> conditions{};                                           // of all instances
  std::shared_ptr<SecretStore> secret_state{};                                            // of all instances
  std::shared_ptr<StageLatencies> latencies{};                                            // of all instances
  std::shared_ptr<BlockingRecord> blocking_record{};                                      // sinks: of all instances
  bool is_one_off = false;                                                                // the daemon exits once its sources have finished
  bool sources_wait = false;                                                              // for slow sinks, even without `can_wait`
  const std::atomic<bool>* input_has_ended = nullptr;  // of a one-off job: sinks flush without waiting for more records
  bool is_first_session = true;                        // of this instance, since the connector was defined
  config::SecretKeys secret_keys{};
  bool serves_kafka = false;          // the daemon has a Kafka listener
  DiskBudget* disk_budget = nullptr;  // null: sources do not wait for disk space
};

// All instances together keep to the limit, but each may do something.
[[nodiscard]] std::optional<std::uint64_t> rate_of(const WorkerContext& context);

// For an instance that has no worker: only its log lines go anywhere.
[[nodiscard]] plugin::InstanceOptions detached_instance_options(const config::ConnectorConfig& config);

// The state that a session passes to the next one when it ends in order to reconnect.
struct Handover {
  struct Redrive {
    std::optional<Offset> only;
  };
  ReconnectPolicy reconnect;
  std::optional<Redrive> redrive{};                  // sinks: the unfinished retry of dead letters
  bool has_read_records = false;                     // sources
  std::shared_ptr<RecordTransformer> transformer{};  // sources: `deduplicate` must recognise what a broker redelivers
};

// How a worker's session ended.
struct Ending {
  std::optional<plugin::Outcome> failure;  // nothing: it was asked to stop
  bool restartable = true;                 // by policy, without anybody changing anything
  bool reconnects = false;                 // the next session starts at once, with this one's handover
};

// One session of one connector: from the creation of its plugin instance to its destruction. run() is called once, on the worker's thread,
// and every call into the plugin is made there; the other functions are for any thread, at any time of the object's life.
class Worker {
 public:
  explicit Worker(WorkerContext context);
  virtual ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  [[nodiscard]] Ending run(const std::optional<Handover>& previous);
  // Call it after run().
  [[nodiscard]] const Handover& handover() const { return handover_; }

  // Drain and end by `deadline`. The first deadline counts.
  void stop(Instant deadline);
  void set_paused(bool paused);
  // A sink flushes the records that it has accepted, without waiting for its flush interval.
  void request_flush();
  // Queues an instance action. Returns false unless the instance is open.
  [[nodiscard]] bool submit(const std::shared_ptr<PendingAction>& action);
  // Makes the running and every later call of the plugin return soon.
  void cancel();
  // Gives up the running call, for ever: run() does not return then. False if no call was running.
  [[nodiscard]] bool abandon();

 protected:
  friend class SinkSession;

  // Everything after the plugin was loaded. Ends with the instance destroyed.
  virtual Ending work(const std::shared_ptr<plugin::LoadedPlugin>& plugin) = 0;

  // From now on cancel() and abandon() reach the instance, and the board shows its metrics.
  void watch(const std::shared_ptr<plugin::Instance>& instance);
  // Destroys the instance, to which the worker has no other reference.
  void destroy(std::shared_ptr<plugin::Instance> instance);

  // Repeats `attempt` (attempt number → failure or nothing) until it succeeds, waiting between attempts. Returns an ending if it was asked
  // to stop or the failure is one that waiting does not mend. Visible as `connecting` and `retrying`; makes no attempt while paused.
  [[nodiscard]] std::optional<Ending> persist(const std::function<std::optional<plugin::Outcome>(std::uint32_t)>& attempt);
  [[nodiscard]] ReconnectPolicy& reconnect() { return handover_.reconnect; }
  // Counts a failed call of the open instance towards reopening it.
  void count_failure(const plugin::Outcome& outcome);
  // The ending that replaces the instance with a new one.
  [[nodiscard]] Ending reopen();
  // Shows a phase. A connector that reconnects is not shown as stopping or starting, and runs only after its first success.
  void enter(StateTracker::Phase phase);
  // Waits while the connector is paused; answers of the core are taken meanwhile.
  void wait_while_paused();
  // Stops this session if a topic in layouts_ has changed, and returns whether it did. The next session uses the new layout.
  bool restart_for_new_layout();
  // Fails the queued actions and refuses further ones.
  void close_actions();
  // Lets `until` pass, or less if something arrives.
  void wait(Instant until) { inbox_->run(until); }

  // A call into the plugin that is expected to bring something forward.
  template <typename Function>
  auto call(Function&& function) {
    context_.board->update([](ConnectorStatus&, StateTracker& tracker, Instant now) { tracker.call_begins(now); });
    auto result = gate_.pass(std::forward<Function>(function));
    context_.board->update([](ConnectorStatus&, StateTracker& tracker, Instant) { tracker.call_ends(); });
    return result;
  }
  [[nodiscard]] plugin::CallOptions call_options(std::uint32_t attempt = 1) const;
  [[nodiscard]] plugin::InstanceOptions instance_options();
  [[nodiscard]] Result<client::TopicInfo> ensure_topic(const client::TopicName& name, const client::TopicOptions& options);
  // As ensure_topic(), and logs the configured options that an existing topic does not have.
  [[nodiscard]] Result<client::TopicInfo> ensure_stream(const config::StreamConfig& stream);
  // The topic of its dead letters, into which context_.dead_letters may write from then on.
  [[nodiscard]] Result<client::TopicInfo> prepare_dead_letters();
  // Reads the connector's lasting conditions. An error is retryable.
  [[nodiscard]] Result<void> load_conditions();
  // Stores and refreshes the lasting conditions when that is due.
  void maintain_conditions();
  // A fault of the plugin's configuration is shown with its place in the file.
  [[nodiscard]] Ending failed(plugin::Outcome outcome, bool restartable);
  // Fatal and invalid_config are never restarted by policy.
  [[nodiscard]] Ending failed(plugin::Outcome outcome);

  [[nodiscard]] Instant now() const { return context_.clock->monotonic(); }
  [[nodiscard]] const config::ConnectorConfig& config() const { return *context_.config; }
  [[nodiscard]] bool stopping() const { return stop_.stop_requested(); }
  [[nodiscard]] std::stop_token stop_token() const { return stop_.get_token(); }
  [[nodiscard]] bool take_flush_request() { return flush_requested_.exchange(false); }
  [[nodiscard]] bool paused() const { return paused_.load(std::memory_order_acquire); }
  [[nodiscard]] bool woken() const { return woken_->load(std::memory_order_acquire); }
  // When everything must have ended: as told, or from the first time of asking.
  [[nodiscard]] Instant end_by();

  WorkerContext context_;
  logging::Logger log_;
  SeededRandom random_;
  std::shared_ptr<Inbox> inbox_;
  std::shared_ptr<std::atomic<bool>> woken_;  // the plugin has something to poll
  // What a source has last told a one-off job.
  std::shared_ptr<std::atomic<Input>> reported_input_ = std::make_shared<std::atomic<Input>>(Input::kUnknown);
  RetrySchedule retry_;  // of the connector as a whole
  Handover handover_{ReconnectPolicy(context_.retries.connector)};
  CallGate gate_;
  ActionQueue actions_;
  LayoutWatch layouts_{context_.store->topics};
  std::shared_ptr<RecordTransformer> transformer_;  // null without transforms; set under watched_mutex_

 private:
  std::stop_source stop_;
  std::atomic<bool> paused_{false};
  std::atomic<bool> flush_requested_{false};
  std::atomic<Instant::rep> deadline_{0};  // 0 = none yet
  std::shared_ptr<plugin::Instance> watched_;
  std::mutex watched_mutex_;
};

}  // namespace sluice::pipeline
