// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/daemon/retirement/removed_jobs.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <set>
#include <system_error>
#include <tuple>

#include <fmt/format.h>

#include "runtime/app/daemon/job_set_backend.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/base/recent_log.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace fs = std::filesystem;
namespace {

// A file that cannot be examined counts as present.
bool is_file_gone(const fs::path& file) {
  std::error_code error;
  return !fs::exists(file, error) && !error;
}

bool is_still_defined(const config::RecordedJob& job, const definitions::Loaded& loaded) {
  return std::ranges::any_of(job.ends, [&](const config::RecordedJob::End& end) { return loaded.entries.contains(end.key); }) ||
         std::ranges::any_of(loaded.entries, [&](const auto& entry) { return entry.second.job == job.name; });
}

// A new job has taken over the file's name.
bool runs_other_job(const fs::path& file, const definitions::Loaded& loaded) {
  return std::ranges::any_of(loaded.entries, [&](const auto& entry) {
    return entry.second.file == file && entry.second.rejected.empty() && !entry.second.job.empty();
  });
}

std::uint64_t allocated_bytes(const fs::path& directory) {
  constexpr std::uint64_t kBlockBytes = 512;
  std::uint64_t bytes = 0;
  std::error_code error;
  for (fs::recursive_directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
    if (struct stat status{}; ::lstat(entry->path().c_str(), &status) == 0)
      bytes += static_cast<std::uint64_t>(status.st_blocks) * kBlockBytes;
  }
  return bytes;
}

// The rename is atomic, so a crash cannot leave half a log under the job's name. The record goes first, because it is read from any folder.
Result<void> remove_job_directory(const fs::path& directory) {
  const fs::path trash = directory.parent_path() / ".retired";
  std::error_code error;
  fs::remove_all(trash, error);
  if (!error) fs::rename(directory, trash, error);
  if (!error) fs::remove_all(trash / "jobs", error);
  if (!error) fs::remove_all(trash, error);
  if (error) return fail(Errc::kInvalidArgument, fmt::format("cannot remove {}: {}", directory.string(), error.message()));
  return {};
}

// A source can write to any topic of its stream.
std::string user_of_topic(const client::TopicInfo& topic, const std::vector<config::StreamConfig>& streams, const std::string& key) {
  pipeline::KnownSink reader;
  for (const config::StreamConfig& stream : streams) reader.streams.push_back(stream.name);
  const bool shares_stream = std::ranges::count(reader.streams, topic.name.stream, &client::TopicName::stream) > 0;
  return shares_stream || reader.reads(topic.name) ? fmt::format("{} uses its stream", key) : "";
}

}  // namespace

void RemovedJobs::watch(const pipeline::DesiredState& desired) {
  if (options_.has_peers) return;
  const std::lock_guard lock(mutex_);
  for (const pipeline::DesiredConnector& connector : desired.connectors) {
    if (!connector.config.loaded.job.empty()) server_objects_.remember(connector.config);
  }
}

std::vector<std::string> RemovedJobs::warnings(const std::vector<pipeline::Change>& changes) const {
  const std::vector<config::RecordedJob> removed = find();
  std::vector<std::string> found;
  const std::lock_guard lock(mutex_);
  for (const pipeline::Change& change : changes) {
    const auto job = change.action == pipeline::Change::Action::kRemoved ? server_objects_.job_of(change.key) : std::nullopt;
    if (!job || std::ranges::count(removed, *job, &config::RecordedJob::name) == 0) continue;
    found.push_back(
        fmt::format("what {} created at its server, such as a replication slot, stays there; run `sluice retire {}`", change.key, *job));
  }
  return found;
}

std::vector<config::RecordedJob> RemovedJobs::find() const {
  if (options_.has_peers || config::runs_one_job_file(options_.daemon)) return {};
  const auto loaded = options_.loaded();
  std::vector<config::RecordedJob> found;
  const auto add_if_removed = [&](config::RecordedJob job, const fs::path& directory) {
    const fs::path file = (directory / job.file).lexically_normal();
    if (!is_still_defined(job, *loaded) && (is_file_gone(file) || runs_other_job(file, *loaded))) found.push_back(std::move(job));
  };
  if (options_.job_set == nullptr) {
    for (config::RecordedJob& job : config::recorded_jobs(options_.daemon.data_dir))
      add_if_removed(std::move(job), options_.daemon.connectors_dir);
    return found;
  }
  std::set<fs::path> directories;
  for (const fs::path& path : options_.daemon.job_paths) directories.insert(path.parent_path());
  for (const fs::path& directory : directories) {
    std::error_code error;
    for (fs::directory_iterator entry(directory / config::kJobDataDirectory, error), end; !error && entry != end; entry.increment(error)) {
      std::vector<config::RecordedJob> jobs = config::recorded_jobs(entry->path());
      // Otherwise an operator has given this directory to other jobs.
      if (jobs.size() == 1 && jobs.front().name == entry->path().filename()) add_if_removed(std::move(jobs.front()), directory);
    }
  }
  std::ranges::sort(found, {}, &config::RecordedJob::name);
  return found;
}

void RemovedJobs::note_purged_jobs() const {
  if (options_.job_set != nullptr) return;
  std::vector<config::RecordedJob> jobs = find();
  std::erase_if(jobs, [](const config::RecordedJob& job) { return job.is_purged; });
  if (jobs.empty()) return;
  const auto topics = options_.store.topics.list_topics();
  for (const config::RecordedJob& job : jobs) {
    // After an error the record stays as it is, which is the safe side.
    if (topics && !has_left_position(options_.store, job, *topics).value_or(true)) std::ignore = config::record_purge(job);
  }
}

Result<RemovedJob> RemovedJobs::describe(config::RecordedJob record, const std::vector<client::TopicInfo>& topics,
                                         const pipeline::GroupNeeds& groups) const {
  RemovedJob job{.record = std::move(record), .has_own_directory = options_.job_set != nullptr};
  if (job.has_own_directory) {
    job.size_bytes = allocated_bytes(job.record.data_dir);
    std::ranges::transform(topics, std::back_inserter(job.topics), describe_left_topic);
    return job;
  }
  const auto use = [loaded = options_.loaded()](const client::TopicInfo& topic) {
    std::string user;
    for (const auto& [key, entry] : loaded->entries) user = user.empty() ? user_of_topic(topic, entry.streams, key) : user;
    return user;
  };
  SLUICE_TRY(job.topics, left_topics(options_.store, job.record, topics, groups, use));
  for (const LeftTopic& topic : job.topics) job.size_bytes += topic.kept_because.empty() ? topic.size_bytes : 0;
  return job;
}

Result<std::vector<RemovedJob>> RemovedJobs::list() const {
  std::vector<config::RecordedJob> records = find();
  std::vector<client::TopicInfo> topics;
  pipeline::GroupNeeds groups;
  if (!records.empty() && options_.job_set == nullptr) {
    groups = options_.read_groups().value_or(pipeline::GroupNeeds());  // a slot must be listed without them, too
    SLUICE_TRY(topics, options_.store.topics.list_topics());
  }
  std::vector<RemovedJob> jobs;
  for (config::RecordedJob& record : records) {
    SLUICE_TRY(RemovedJob described, describe(std::move(record), topics, groups));
    RemovedJob& job = jobs.emplace_back(std::move(described));
    for (const config::RecordedJob::End& end : job.record.ends) {
      if (end.holds_server_objects) job.server_objects.push_back({.connector = end.key, .name = end.server_names});
    }
  }
  return jobs;
}

Result<void> RemovedJobs::retire_at_servers(RemovedJob& job, const store::Store& store, const RetireRequest& request) const {
  for (const config::RecordedJob::End& end : job.record.ends) {
    if (!end.holds_server_objects) continue;
    if (request.keeps_server_objects) {
      job.server_objects.push_back({end.key, end.server_names, "you asked to keep it"});
      continue;
    }
    auto objects = server_objects_.retire(job.record, end, store, request.dry_run, request.stop);
    if (objects) {
      std::ranges::move(*objects, std::back_inserter(job.server_objects));
      continue;
    }
    const std::string why =
        fmt::format("{}. Try again, or remove it there yourself and add --keep-server-objects", objects.error().message());
    if (!request.dry_run)
      return fail(Errc::kInvalidArgument, fmt::format("cannot remove {} at the server of {}: {}", end.server_names, end.key, why));
    job.server_objects.push_back({end.key, end.server_names, why});
  }
  return {};
}

Result<RemovedJob> RemovedJobs::retire_from_shared_log(const config::RecordedJob& record, const RetireRequest& request) const {
  const auto loaded = options_.loaded();
  for (const auto& [key, entry] : loaded->entries) {
    if (entry.rejected.empty()) continue;
    return fail(
        Errc::kInvalidArgument,
        fmt::format("the definition of {} is rejected, and may use the job's topics; fix or remove it, and run `sluice reload`", key));
  }
  SLUICE_TRY(const auto groups, options_.read_groups());
  SLUICE_TRY(const auto topics, options_.store.topics.list_topics());
  SLUICE_TRY(RemovedJob job, describe(record, topics, groups));
  SLUICE_CHECK(retire_at_servers(job, options_.store, request));
  if (request.dry_run) return job;
  SLUICE_CHECK(remove_leftovers(options_.store, record, job.topics));
  SLUICE_CHECK(config::erase_job_record(record));
  return job;
}

Result<RemovedJob> RemovedJobs::retire_directory(const config::RecordedJob& record, const RetireRequest& request) const {
  RemovedJob job;
  SLUICE_CHECK(options_.job_set->visit_closed_log(record.data_dir, [&](const store::Store& store) -> Result<void> {
    SLUICE_TRY(const auto topics, store.topics.list_topics());
    SLUICE_TRY(job, describe(record, topics, {}));
    const auto offline = std::ranges::find_if(job.topics, [](const LeftTopic& topic) { return !topic.kept_because.empty(); });
    if (offline == job.topics.end()) return retire_at_servers(job, store, request);
    return fail(Errc::kInvalidArgument, fmt::format("{}: {}; to give them up, delete {}", client::to_string(offline->name),
                                                    offline->kept_because, record.data_dir.string()));
  }));
  job.size_bytes = allocated_bytes(record.data_dir);  // without the reserve of the open log
  if (!request.dry_run) SLUICE_CHECK(remove_job_directory(record.data_dir));
  return job;
}

Result<RemovedJob> RemovedJobs::retire(RetireRequest request) {
  std::stop_source cancel;
  const std::stop_callback on_request_end(request.stop, [&] { cancel.request_stop(); });
  const std::stop_callback on_shutdown(stop_.get_token(), [&] { cancel.request_stop(); });
  request.stop = cancel.get_token();
  // A reload during the shutdown neither stops a removed job nor closes its log.
  if (stop_.stop_requested()) return fail(pipeline::Errc::kBusy, "the daemon is stopping; run the command again after its start");
  if (options_.has_peers) {
    return fail(Errc::kInvalidArgument,
                "only a standalone daemon retires jobs; run `sluice connector purge` and `sluice topic delete` for the job's parts");
  }
  const std::vector<config::RecordedJob> removed = find();
  const auto record = std::ranges::find(removed, request.job, &config::RecordedJob::name);
  if (record == removed.end())
    return fail(Errc::kNotFound,
                fmt::format("no removed job has the name `{}`; delete the job's file and run `sluice reload` first", request.job));
  for (const config::RecordedJob::End& end : record->ends) {
    if (const auto status = options_.supervisor.status(end.key); status || !status.error().is(pipeline::Errc::kConnectorNotFound))
      return fail(pipeline::Errc::kBusy, fmt::format("{} has not stopped yet; run `sluice reload`, and try again", end.key));
  }
  const std::lock_guard lock(mutex_);
  auto job = options_.job_set != nullptr ? retire_directory(*record, request) : retire_from_shared_log(*record, request);
  if (!job || request.dry_run) return job;
  server_objects_.forget(*record);
  for (const config::RecordedJob::End& end : record->ends) logging::forget_recent_lines(end.key);
  for (const LeftTopic& topic : job->topics) {
    if (topic.undelivered == 0 || !topic.kept_because.empty()) continue;
    logging::Logger().warn("node.records_deleted: {} was deleted with {} records that were not delivered", client::to_string(topic.name),
                           topic.undelivered);
  }
  logging::Logger().info("retired the job `{}`", request.job);
  return job;
}

}  // namespace sluice::app
