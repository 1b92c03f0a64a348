// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/job_set_backend.hpp"

#include <algorithm>
#include <future>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "core/client/client.hpp"
#include "core/storage/errc.hpp"
#include "runtime/app/daemon/backend_choice.hpp"
#include "runtime/app/daemon/node_options.hpp"
#include "runtime/app/daemon/recovery_log.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/kafka_topics.hpp"
#include "runtime/config/validate.hpp"
#include "runtime/definitions/reencryption.hpp"
#include "runtime/store/joined/joined_store.hpp"
#include "runtime/store/native/native_store.hpp"

namespace sluice::app {
namespace {

// Idle jobs must cost few threads and wake-ups.
constexpr std::size_t kIoThreadsOfJob = 4;
constexpr std::chrono::seconds kUpkeepIntervalOfJob{20};

void announce_job_set(const config::DaemonConfig& daemon, const std::filesystem::path& data_dir) {
  if (const auto written = config::publish_job_set(daemon, data_dir); !written)
    logging::Logger().warn("commands may need --server to reach this daemon: {}", written.error().to_string());
}

void withdraw_job_set(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  std::filesystem::remove(data_dir / config::kJobSetFile, ignored);
}

// A closed log needs no reserve, and allocates it again when it opens.
void release_reserve_of_job(const std::filesystem::path& data_dir) {
  std::error_code ignored;
  std::filesystem::remove(data_dir / "reserve", ignored);
}

}  // namespace

struct JobSetBackend::Job {
  Job(std::unique_ptr<node::Node> opened, std::string directory) : node(std::move(opened)), data_dir(std::move(directory)) {}

  std::unique_ptr<node::Node> node;
  std::string data_dir;
  client::Client client{*node};
  std::shared_ptr<const store::Store> native = store::make_native_store(client);
  std::uint64_t number = 0;
};

JobSetBackend::JobSetBackend(const config::DaemonConfig& daemon, std::unique_ptr<Backend> own, std::function<void(Error)> on_fatal)
    : daemon_(daemon), own_(std::move(own)), on_fatal_(std::move(on_fatal)) {}

Result<Backend::Opened> JobSetBackend::open() {
  SLUICE_TRY(Opened opened, own_->open());
  table_.add("the daemon's own data in " + daemon_.data_dir.string(), opened.store);
  opened.store = store::make_joined_store(table_);
  stores_.emplace(store::kDefaultLog, opened);
  announce_job_set(daemon_, daemon_.data_dir);
  return opened;
}

std::unique_ptr<placement::Placer> JobSetBackend::make_placer(pipeline::Supervisor& supervisor) {
  return own_->make_placer(supervisor);
}

Result<std::unique_ptr<node::Node>> JobSetBackend::open_node(const std::filesystem::path& data_dir) const {
  config::DaemonConfig alone = daemon_;
  alone.data_dir = data_dir;
  alone.shards = std::max(alone.shards, 1U);
  SLUICE_CHECK(check_backend_choice(alone));
  node::NodeOptions options = node_options_of(alone);
  options.on_fatal = on_fatal_;
  options.io_threads = kIoThreadsOfJob;
  options.reconcile_interval = options.room_interval_max = kUpkeepIntervalOfJob;
  return node::Node::open(std::move(options));
}

Result<void> JobSetBackend::visit_closed_log(const std::filesystem::path& data_dir,
                                             const std::function<Result<void>(const store::Store&)>& visit) const {
  SLUICE_TRY(auto opened, open_node(data_dir));
  const Job job(std::move(opened), data_dir.string());
  Result<void> visited = visit(*job.native);
  Result<void> closed = job.node->close(daemon_.shutdown_deadline);
  release_reserve_of_job(data_dir);
  return visited ? std::move(closed) : std::move(visited);
}

Result<std::shared_ptr<JobSetBackend::Job>> JobSetBackend::open_job(const config::LoadedForms& loaded) {
  SLUICE_TRY(auto opened, open_node(loaded.job_data_dir));
  node::NodeRecovery recovery = opened->recovery();
  recovery.no_witness.reset();  // the daemon's own log has reported it
  log_recovery(recovery, logging::Logger());

  auto job = std::make_shared<Job>(std::move(opened), loaded.job_data_dir);
  if (!daemon_.secrets_key_file.empty()) SLUICE_CHECK(definitions::reencrypt_store(*job->native, daemon_.secret_keys));
  const store::LogTable::Log added = table_.add(fmt::format("the job `{}`", loaded.job), {job, job->native.get()});
  job->number = added->number();
  store::LogNames names;
  Result<void> claimed = names.add_contents(*added);
  if (claimed) claimed = table_.claim(job->number, names);
  if (!claimed) {
    table_.remove(job->number);
    return fail(claimed.error());
  }
  announce_job_set(daemon_, job->data_dir);
  return job;
}

Result<void> JobSetBackend::admit(const config::ConnectorConfig& connector) {
  const config::LoadedForms& loaded = connector.loaded;
  if (!jobs_.contains(loaded.job)) {
    SLUICE_TRY(const auto opened, open_job(loaded));
    const std::lock_guard lock(mutex_);
    jobs_.emplace(loaded.job, opened);
    stores_.emplace(opened->number, Opened{store::make_joined_store(table_, opened->number), opened->node->cluster_id()});
  }
  const Job& job = *jobs_.at(loaded.job);
  if (job.data_dir != loaded.job_data_dir)
    return fail(Errc::kInvalidArgument, fmt::format("the job runs on {}; stop the daemon before you move its data", job.data_dir));
  store::LogNames names;
  names.add_connector(connector.key);
  for (const config::StreamConfig& stream : connector.streams) {
    if (stream.name.stream != config::kRegexStream) names.add_topic(stream.name);
  }
  return table_.claim(job.number, names);
}

void JobSetBackend::open_jobs(config::ConnectorSet& set) {
  std::set<std::string> rejected;
  for (const config::ConnectorConfig& connector : set.connectors) {
    const std::string& job = connector.loaded.job;
    const Result<void> admitted = rejected.contains(job) ? Result<void>() : admit(connector);
    if (admitted) continue;
    rejected.insert(job);
    const char* const advice = admitted.error().is(storage::Errc::kLocked) ? "; stop the job there, then run `sluice reload`" : "";
    const config::Finding finding = config::error_at({connector.origin.file, 0, 0, {}}, admitted.error().message() + advice);
    set.rejected.push_back({.key = job + "_source", .file = connector.origin.file, .message = config::to_string(finding), .job = job});
    std::erase_if(set.job_records, [&](const auto& record) { return record.first.stem() == job; });
  }
  std::erase_if(set.connectors, [&](const config::ConnectorConfig& connector) { return rejected.contains(connector.loaded.job); });
}

Result<void> JobSetBackend::close_job(Job& job, std::chrono::nanoseconds timeout) {
  table_.remove(job.number);
  withdraw_job_set(job.data_dir);
  return job.node->close(timeout);
}

void JobSetBackend::close_removed_jobs(const pipeline::DesiredState& desired, const std::vector<pipeline::Change>& changes) {
  std::set<std::uint64_t> used;
  for (const pipeline::DesiredConnector& connector : desired.connectors) used.insert(table_.log_of_connector(connector.config.key));
  for (const pipeline::Change& change : changes) {
    if (change.action == pipeline::Change::Action::kFailed) used.insert(table_.log_of_connector(change.key));
  }
  for (const auto& [name, job] : std::map(jobs_)) {
    if (used.contains(job->number)) continue;
    {
      const std::lock_guard lock(mutex_);
      jobs_.erase(name);
    }
    if (const auto closed = close_job(*job, daemon_.shutdown_deadline); !closed)
      logging::Logger().error("closing the log of the job `{}`: {}", name, closed.error().to_string());
    release_reserve_of_job(job->data_dir);
  }
}

pipeline::ConnectorLog JobSetBackend::log_of(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const Opened& opened = stores_.at(table_.log_of_connector(key));
  return {opened.store.get(), opened.cluster_id};
}

void JobSetBackend::beat(Heartbeat::Answer answer) {
  // Answers once every log has run its task, or has been closed and has dropped it.
  const std::shared_ptr<void> pending(nullptr, [all = std::make_shared<Heartbeat::Answer>(std::move(answer))](void*) { (*all)(); });
  own_->beat([pending] {});
  const std::lock_guard lock(mutex_);
  for (const auto& [name, job] : jobs_) job->node->beat([pending] {});
}

Result<void> JobSetBackend::close(std::chrono::nanoseconds timeout) {
  std::vector<std::future<Result<void>>> closing;
  closing.reserve(jobs_.size());
  for (const auto& entry : jobs_) closing.push_back(std::async(std::launch::async, [&] { return close_job(*entry.second, timeout); }));
  if (!stores_.empty()) withdraw_job_set(daemon_.data_dir);  // otherwise it may be another daemon's
  Result<void> result = own_->close(timeout);
  for (auto& closed : closing) {
    if (Result<void> one = closed.get(); result) result = std::move(one);
  }
  return result;
}

std::optional<Error> JobSetBackend::fatal() const {
  const std::lock_guard lock(mutex_);
  for (const auto& [name, job] : jobs_) {
    if (auto error = job->node->fatal()) return error;
  }
  return own_->fatal();
}

}  // namespace sluice::app
