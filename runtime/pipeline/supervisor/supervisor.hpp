// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "core/base/result.hpp"
#include "runtime/config/connector_config.hpp"
#include "runtime/config/loader.hpp"
#include "runtime/pipeline/sink/blocking_record.hpp"
#include "runtime/pipeline/sink/seek.hpp"
#include "runtime/pipeline/source/state_choice.hpp"
#include "runtime/pipeline/source/state_import.hpp"
#include "runtime/pipeline/status.hpp"
#include "runtime/pipeline/supervisor/desired_state.hpp"
#include "runtime/pipeline/supervisor/purge.hpp"
#include "runtime/pipeline/worker.hpp"
#include "runtime/store/store.hpp"

namespace sluice::plugin {
class PluginCatalog;
}

namespace sluice::pipeline {

struct SourceRetryReport;
struct SourceRetryRequest;

class ConditionStore;

class CrashJournal;

enum class Errc : std::uint8_t {
  kConnectorNotFound,
  kAlreadyPaused,
  kNotPaused,
  kBusy,
  kAbandoned,
  kDisabled,
  kNotRedrivable,
  kQuarantined,
  kTopicInUse,
  kStillDefined,
  kNoSuchAction,
  kNotMovable,
  kNoSuchCondition,
  kConditionsNotStored,
  kPluginRejected,
  kNotBlocked,
  kNotUnblocked
};
[[nodiscard]] const ErrorInfo& error_info(Errc code);

struct StopReport {
  bool drained = true;
  std::vector<std::string> abandoned;  // keys of instances whose call never returned
};

// The code that a connector last tried to load. Both are empty if that failed.
struct LoadedCode {
  std::string version{};
  std::string digest{};
};

// What `connector audit` recomputed from the log, per partition, beside what the commits say.
struct AuditRow {
  client::TopicName topic;
  PartitionIndex partition;
  Offset start_offset;
  Offset committed_next;
  client::Accounting committed;
  std::uint64_t log_records =
      0;  // records in [start_offset, committed_next) that the log held, with gaps and trimmed offsets counted apart
  std::uint64_t log_gaps = 0;
  std::uint64_t log_trimmed = 0;
  std::uint64_t dead_letters_found = 0;  // in dlq.<connector> with this partition's coordinates
  bool consistent = true;
  std::string finding;  // empty if consistent
};

struct ConnectorLog {
  const store::Store* store = nullptr;  // outlives the Supervisor
  U128 cluster_id{};
};

// Owns every connector instance and its worker thread: starts them in parallel, restarts them by policy, answers for their state.
// Thread-safe. Only reconcile() and stop() wait for connectors.
class Supervisor {
 public:
  struct Options {
    const store::Store* store = nullptr;       // outlives the Supervisor
    plugin::PluginCatalog* plugins = nullptr;  // outlives the Supervisor
    U128 cluster_id;
    std::chrono::milliseconds shutdown_deadline{30'000};
    std::shared_ptr<CrashJournal> crashes{};  // may be null: then nobody is held back
    bool check_plugins = false;               // hold those in this process to all rules of their interface; costs speed
    LoadPlugin load{};                        // where plugins come from, if not from `plugins`
    RetryPolicies retries{};                  // the waits between attempts
    std::chrono::milliseconds list_splits_every{kListSplitsEvery};
    std::chrono::milliseconds forget_splits_after{kForgetSplitsAfter};
    Clock* clock = &system_clock();
    std::function<void(ConnectorStatus&)> amend_status{};  // adds what only the back end knows; must not block
    std::function<std::vector<KnownSink>()> peer_sinks{};  // the sinks of all nodes, if there are several; must not block
    bool is_one_off = false;                               // the daemon exits once its sources have finished
    bool sources_wait = false;                             // for slow sinks, even without `can_wait`
    const std::atomic<bool>* input_has_ended = nullptr;    // of a one-off job; outlives the Supervisor
    config::SecretKeys secret_keys{};
    bool serves_kafka = false;  // the daemon has a Kafka listener
    // Replaces `store` and `cluster_id` for one connector's workers. Both stores must accept the same partition references.
    std::function<ConnectorLog(const std::string& key)> log_of{};
    std::chrono::milliseconds monitor_every{5'000};      // how often ConnectorMonitor looks at each connector
    std::chrono::milliseconds silent_call_max{300'000};  // see StallLimit
    DiskBudget* disk_budget = nullptr;                   // may be null; outlives the Supervisor
  };

  explicit Supervisor(Options options);
  ~Supervisor();  // stop() must have been called

  // Makes the running connectors match `desired`. Removed and changed ones are drained first, which blocks for up to the shutdown
  // deadline; then added and changed ones start in the background. The others are not touched. Offsets and states are kept.
  // Returns one change per connector, sorted by key. Calls are serialised, and stop() may be called during one.
  std::vector<Change> reconcile(const DesiredState& desired);
  // Returns what reconcile() would do now.
  [[nodiscard]] std::vector<Change> plan(const DesiredState& desired) const;
  // See purge_connector(). Errors: kStillDefined unless the connector is removed or disabled.
  [[nodiscard]] Result<std::vector<StoredProgress>> purge(const std::string& key, bool dry_run);

  // As the connectors show themselves, without a question to the log: for probes, which must have an answer whatever the core does.
  [[nodiscard]] std::vector<ConnectorStatus> glance() const;
  // The same, and what waits in the log for each sink.
  [[nodiscard]] std::vector<ConnectorStatus> list() const;
  [[nodiscard]] Result<ConnectorStatus> status(const std::string& key) const;
  [[nodiscard]] Result<void> pause(const std::string& key);
  [[nodiscard]] Result<void> resume(const std::string& key);
  // Removes the connector's lasting conditions with this code, or all of them if `code` is empty, and returns them. The connector keeps
  // running. Errors: kNoSuchCondition if a code matches none, kConditionsNotStored.
  [[nodiscard]] Result<std::vector<plugin::Condition>> acknowledge(const std::string& key, std::string_view code);
  // Lets the daemon raise and resolve lasting conditions of a connector, and stores them. Errors: kConditionsNotStored.
  [[nodiscard]] Result<void> edit_conditions(const std::string& key, const std::function<void(ConditionStore&)>& edit) const;
  // Asks each worker of a sink to flush, and does not wait for it. A source ignores the request.
  [[nodiscard]] Result<void> request_flush(const std::string& key);
  // Applies the stored pause flags, which another node may have changed.
  void refresh_paused();
  // Stops and starts the instance again; a rebuilt plugin file is picked up. One that was held back for its crashes may start again. kBusy
  // if a restart is under way.
  [[nodiscard]] Result<void> restart(const std::string& key);
  // Lets the next start of a connector proceed although it was quarantined. Errors: as restart(), if the connector cannot restart.
  [[nodiscard]] Result<void> release(const std::string& key);
  // Nothing if the connector does not run here, or has not tried to load its plugin since it was last started on request.
  [[nodiscard]] std::optional<LoadedCode> loaded_code(const std::string& key) const;
  // Lets a sink go on somewhere else in the log, and restarts it there; a paused one stays paused. Errors: those of pipeline::seek and
  // restart.
  [[nodiscard]] Result<void> seek(const std::string& key, const SeekTarget& target);
  // Restarts a sink whose last write failed, and makes a dead letter of the record that causes it; see BlockingRecord. Returns nothing if
  // all records were delivered instead. Blocks for up to 30 s. Errors: kNotBlocked, kNotUnblocked; those of restart.
  [[nodiscard]] Result<std::optional<UnblockedRecord>> unblock(const std::string& key, const std::stop_token& stop);
  // kTopicInUse if a connector reads the topic, writes it or keeps its dead letters there, be it disabled. One whose file was rejected is
  // not asked: nobody knows what it names.
  [[nodiscard]] Result<void> check_unused(const client::TopicName& topic) const;
  // Reads the whole log of the connector, so one at a time: kBusy for another. Ends with base.cancelled once `stop` is requested.
  [[nodiscard]] Result<std::vector<AuditRow>> audit(const std::string& key, const std::stop_token& stop = {}) const;
  // What the log holds of a source.
  [[nodiscard]] Result<SourceStates> source_states(const std::string& key) const;
  // Lets a source go on from these, and restarts it; a paused one stays paused. Errors: those of import_states and restart.
  [[nodiscard]] Result<void> import_states(const std::string& key, const ImportedStates& states);
  // Keeps or resets a source's position, and restarts it in the same way.
  [[nodiscard]] Result<void> choose_state(const std::string& key, StateChoice choice);
  // Feeds dead letters of this sink to it again; returns how many were taken. Empty selection = all.
  [[nodiscard]] Result<std::uint64_t> retry_dead_letters(const std::string& key, std::optional<Offset> only);
  // Retries the dead letters of this source on the caller's thread, whether the source runs or not.
  [[nodiscard]] Result<SourceRetryReport> retry_source(const std::string& key, const SourceRetryRequest& request);

  // Describes the connector by its loaded library, or else by its plugin file. Works while the connector is stopped or disabled.
  [[nodiscard]] Result<plugin::ConnectorDescriptor> descriptor(const std::string& key) const;
  // Errors: kNoSuchAction.
  [[nodiscard]] Result<plugin::ActionDescriptor> find_action(const std::string& key, std::string_view name) const;
  // Runs an action and waits for it. An instance action runs on the connector's first worker.
  [[nodiscard]] ActionResult act(const std::string& key, const plugin::ActionDescriptor& action, std::string arguments,
                                 const ActionWait& wait);

  // Drains everything within the deadline (sources first), then says who was abandoned. Called once.
  [[nodiscard]] StopReport stop();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::pipeline
