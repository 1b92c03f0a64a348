// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/app/daemon/retirement/job_leftovers.hpp"
#include "runtime/app/daemon/retirement/server_objects.hpp"
#include "runtime/definitions/loaded.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"

namespace sluice::app {

class JobSetBackend;

struct RemovedJob {
  config::RecordedJob record{};
  bool has_own_directory = false;   // in a job set; the whole directory goes with the job
  std::uint64_t size_bytes = 0;     // of that directory, or of the topics that are not kept
  std::vector<LeftTopic> topics{};  // list() does not open a job's own directory, and leaves this empty
  std::vector<ServerObject> server_objects{};
};

struct RetireRequest {
  std::string job{};
  bool dry_run = true;
  bool keeps_server_objects = false;  // no server is contacted
  std::stop_token stop{};
};

// Finds the jobs whose file is gone, and removes what they have left. See docs/adr/0142-retiring-jobs.md. Thread-safe; all calls block.
class RemovedJobs {
 public:
  struct Options {
    const config::DaemonConfig& daemon;
    const store::Store& store;
    std::shared_ptr<plugin::PluginCatalog> plugins;
    const JobSetBackend* job_set;  // null unless each job has its own log
    bool has_peers;                // another node may run a job whose file this one lacks, so no job counts as removed
    std::function<std::shared_ptr<const definitions::Loaded>()> loaded;
    const pipeline::Supervisor& supervisor;
    std::function<Result<pipeline::GroupNeeds>()> read_groups;
  };

  explicit RemovedJobs(Options options) : options_(std::move(options)), server_objects_(options_.daemon, options_.plugins) {}

  // Call it after each change of the connectors.
  void watch(const pipeline::DesiredState& desired);
  // Names the removed sources among `changes` that have left something at their server.
  [[nodiscard]] std::vector<std::string> warnings(const std::vector<pipeline::Change>& changes) const;
  // Notes in the records of the removed jobs that no position is left, after which no new file is taken for theirs.
  void note_purged_jobs() const;

  [[nodiscard]] Result<std::vector<RemovedJob>> list() const;
  // Returns what is, or was, left. No reload may run meanwhile. A server that cannot be asked, or that keeps an object, fails the call
  // before the log is changed, except in a dry run.
  [[nodiscard]] Result<RemovedJob> retire(RetireRequest request);
  // Cancels the requests to servers, for which a reload and thus the shutdown would wait. Does not block.
  void request_stop() { stop_.request_stop(); }

 private:
  [[nodiscard]] std::vector<config::RecordedJob> find() const;
  [[nodiscard]] Result<RemovedJob> describe(config::RecordedJob record, const std::vector<client::TopicInfo>& topics,
                                            const pipeline::GroupNeeds& groups) const;
  [[nodiscard]] Result<void> retire_at_servers(RemovedJob& job, const store::Store& store, const RetireRequest& request) const;
  [[nodiscard]] Result<RemovedJob> retire_from_shared_log(const config::RecordedJob& record, const RetireRequest& request) const;
  [[nodiscard]] Result<RemovedJob> retire_directory(const config::RecordedJob& record, const RetireRequest& request) const;

  Options options_;
  std::stop_source stop_;
  mutable std::mutex mutex_;  // guards server_objects_
  ServerObjects server_objects_;
};

}  // namespace sluice::app
