// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "runtime/app/daemon/backend.hpp"
#include "runtime/pipeline/supervisor/supervisor.hpp"
#include "runtime/store/joined/log_table.hpp"

namespace sluice::app {

// Joins the daemon's own log with the log in each job's data directory. See docs/adr/0099-job-sets.md.
// open_jobs(), close_removed_jobs() and close() must not overlap; the other functions are thread-safe.
class JobSetBackend final : public Backend {
 public:
  // `daemon` must outlive the back end.
  JobSetBackend(const config::DaemonConfig& daemon, std::unique_ptr<Backend> own, std::function<void(Error)> on_fatal);

  [[nodiscard]] Result<Opened> open() override;
  [[nodiscard]] std::unique_ptr<placement::Placer> make_placer(pipeline::Supervisor& supervisor) override;
  void add_routes(http::Router& router) override { own_->add_routes(router); }
  void beat(Heartbeat::Answer answer) override;
  [[nodiscard]] Result<void> close(std::chrono::nanoseconds timeout) override;
  [[nodiscard]] std::optional<Error> fatal() const override;

  // Opens the log of each job in `set`, or rejects that job.
  void open_jobs(config::ConnectorSet& set);
  // Unlocks the data directories whose connectors have all been removed.
  void close_removed_jobs(const pipeline::DesiredState& desired, const std::vector<pipeline::Change>& changes);
  [[nodiscard]] pipeline::ConnectorLog log_of(const std::string& key) const;
  // Opens a data directory that no daemon has open, for the duration of `visit`. It must not overlap with open_jobs().
  [[nodiscard]] Result<void> visit_closed_log(const std::filesystem::path& data_dir,
                                              const std::function<Result<void>(const store::Store&)>& visit) const;

 private:
  struct Job;
  [[nodiscard]] Result<std::unique_ptr<node::Node>> open_node(const std::filesystem::path& data_dir) const;
  [[nodiscard]] Result<std::shared_ptr<Job>> open_job(const config::LoadedForms& loaded);
  [[nodiscard]] Result<void> admit(const config::ConnectorConfig& connector);
  [[nodiscard]] Result<void> close_job(Job& job, std::chrono::nanoseconds timeout);

  const config::DaemonConfig& daemon_;
  std::unique_ptr<Backend> own_;
  std::function<void(Error)> on_fatal_;
  store::LogTable table_;
  mutable std::mutex mutex_;                          // guards changes to the next two
  std::map<std::string, std::shared_ptr<Job>> jobs_;  // by name
  std::map<std::uint64_t, Opened> stores_;            // by log number; never erased, because an abandoned worker may still call one
};

}  // namespace sluice::app
