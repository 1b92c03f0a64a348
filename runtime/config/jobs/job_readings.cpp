// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/job_readings.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/config/jobs/history.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {

KnownPlugins expand_job_files(std::vector<ConnectorReading>& readings, const DaemonConfig& daemon, const SchemaSource& schemas,
                              const std::set<std::string>& only_files) {
  std::map<std::string, JobFile> jobs;  // by file
  std::set<std::string> names;
  std::set<WantedPlugin> wanted;
  for (ConnectorReading& reading : readings) {
    if (!reading.tree || !is_job_file(*reading.tree)) continue;
    const Tree document = *std::exchange(reading.tree, std::nullopt);
    if (const std::string& name = *names.insert(job_name(document)).first; !name.empty()) reading.key = name + "_source";
    if (const Tree* own = document.find("daemon"); own != nullptr && !runs_one_job_file(daemon))
      reading.findings.push_back(error_at(own->origin, "[daemon] applies only to `sluice run FILE`; move these settings to sluice.toml"));
    auto job = read_job_file(document, reading.findings);
    if (!job || (!only_files.empty() && !only_files.contains(reading.file))) continue;
    wanted.merge(plugins_of(*job, daemon));
    jobs.emplace(reading.file, *std::move(job));
  }
  if (jobs.empty()) return {};

  KnownPlugins plugins = ask_plugins(wanted, schemas);
  const JobHistory history(daemon);
  for (ConnectorReading& reading : std::exchange(readings, {})) {
    const auto job = jobs.find(reading.file);
    auto expanded = job == jobs.end() ? std::nullopt : expand_job(job->second, daemon, plugins, reading.findings);
    if (expanded) {
      JobHistory::Review review = history.review(job->second, *expanded, names, reading.findings);
      reading.key = review.earlier_name + "_source";
      reading.job_records = std::move(review.updates);
    }
    if (!expanded || has_errors(reading.findings)) {
      readings.push_back(std::move(reading));
      continue;
    }
    reading.is_of_job = true;
    for (Tree& connector : expanded->connectors) {
      reading.key = string_at(connector, "key");
      reading.tree = std::move(connector);
      readings.push_back(reading);
      reading.findings.clear();
    }
  }
  return plugins;
}

void reject_incomplete_jobs(std::vector<ConnectorReading>& readings) {
  std::set<std::string> invalid;
  for (const ConnectorReading& reading : readings) {
    if (reading.is_of_job && !reading.config) invalid.insert(reading.file);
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
