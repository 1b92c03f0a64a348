// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/job_readings.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <utility>

#include "runtime/config/jobs/history.hpp"
#include "runtime/config/jobs/job_set.hpp"
#include "runtime/config/jobs/left_data.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

void review_job(const JobFile& job, const ExpandedJob& expanded, const DaemonConfig& daemon, const std::set<std::string>& names,
                const Environment& environment, ConnectorReading& reading) {
  namespace fs = std::filesystem;
  const fs::path data_dir = runs_job_set(daemon) ? fs::path(reading.job_data_dir) : daemon.data_dir;
  const bool has_own_data = runs_job_set(daemon) || runs_one_job_file(daemon);
  const JobHistory history(data_dir, has_own_data ? fs::path(reading.file).parent_path() : fs::path());
  JobHistory::Review review = history.review(job, expanded, names, reading.findings);
  refuse_left_data(job, daemon, data_dir, environment, reading.findings);
  reading.job = review.earlier_name;
  reading.key = review.earlier_name + "_source";
  reading.job_records = std::move(review.updates);
}

}  // namespace

KnownPlugins expand_job_files(std::vector<ConnectorReading>& readings, const DaemonConfig& daemon, const Environment& environment,
                              const SchemaSource& schemas, const std::set<std::string>& only_files) {
  std::map<std::string, JobFile> jobs;  // by file
  std::set<std::string> names;
  std::set<WantedPlugin> wanted;
  for (ConnectorReading& reading : readings) {
    if (!reading.tree || (!is_job_file(*reading.tree) && !runs_job_set(daemon))) continue;
    const Tree document = *std::exchange(reading.tree, std::nullopt);
    if (!is_job_file(document)) {
      reading.findings.push_back(error_at(document.origin, "this is not a job file, which has a [source] and a [sink]"));
      continue;
    }
    reading.job = *names.insert(job_name(document)).first;
    if (!reading.job.empty()) reading.key = reading.job + "_source";
    if (runs_job_set(daemon)) {
      reading.job_data_dir = data_dir_in_job_set(document, daemon, environment, reading.findings);
    } else if (const Tree* own = document.find("daemon"); own != nullptr && !runs_one_job_file(daemon)) {
      reading.findings.push_back(error_at(own->origin, "[daemon] applies only to `sluice run FILE`; move these settings to sluice.toml"));
    }
    auto job = read_job_file(document, reading.findings);
    if (!job || (!only_files.empty() && !only_files.contains(reading.file))) continue;
    wanted.merge(plugins_of(*job, daemon));
    jobs.emplace(reading.file, *std::move(job));
  }
  if (jobs.empty()) return {};

  KnownPlugins plugins = ask_plugins(wanted, schemas);
  for (ConnectorReading& reading : std::exchange(readings, {})) {
    const auto job = jobs.find(reading.file);
    auto expanded = job == jobs.end() ? std::nullopt : expand_job(job->second, daemon, plugins, reading.findings);
    if (expanded) review_job(job->second, *expanded, daemon, names, environment, reading);
    if (!expanded || has_errors(reading.findings)) {
      readings.push_back(std::move(reading));
      continue;
    }
    reading.notes.assign(expanded->notes.begin(), expanded->notes.end());
    for (Tree& connector : expanded->connectors) {
      reading.key = string_at(connector, "key");
      reading.tree = std::move(connector);
      readings.push_back(reading);
      reading.findings.clear();
      reading.notes.clear();
    }
  }
  return plugins;
}

void reject_incomplete_jobs(std::vector<ConnectorReading>& readings) {
  std::set<std::string> invalid;
  for (const ConnectorReading& reading : readings) {
    if (!reading.job.empty() && !reading.config) invalid.insert(reading.file);
  }
  for (ConnectorReading& reading : std::exchange(readings, {})) {
    const bool is_invalid = invalid.contains(reading.file);
    if (is_invalid) reading.config.reset();
    if (is_invalid && !readings.empty() && readings.back().file == reading.file) {
      std::ranges::move(reading.findings, std::back_inserter(readings.back().findings));
    } else {
      readings.push_back(std::move(reading));
    }
  }
}

}  // namespace sluice::config
