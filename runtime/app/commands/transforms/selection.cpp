// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/selection.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "runtime/app/plugin_schemas.hpp"
#include "runtime/config/client_config.hpp"
#include "runtime/config/reading.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::app {
namespace {

struct DryRunReadings {
  std::filesystem::path config{};
  config::DaemonConfig daemon{};
  std::vector<config::ConnectorReading> readings{};

  [[nodiscard]] bool has_job(const std::string& name) const {
    return std::ranges::count(readings, name, &config::ConnectorReading::job) > 0;
  }
  [[nodiscard]] bool has_key(const std::string& name) const {
    return std::ranges::count(readings, name, &config::ConnectorReading::key) > 0;
  }
};

Result<config::DaemonConfig> daemon_without_secrets(const std::filesystem::path& file, const config::Environment& environment) {
  auto client = config::load_client_config(file, environment);
  if (client) return client;
  config::DaemonReading whole = config::read_daemon(file, environment);
  if (std::ranges::count(whole.findings, config::Finding::Cause::kUnreadableReference, &config::Finding::cause) == 0) return client;
  return std::move(whole.config);
}

Result<DryRunReadings> read_for_selection(const std::filesystem::path& file, const std::set<std::string>& only_files = {}) {
  const config::Environment environment = config::process_environment();
  DryRunReadings out{.config = file};
  SLUICE_TRY(out.daemon, daemon_without_secrets(file, environment));
  std::vector<config::Finding> of_directory;
  out.readings = config::read_connectors(out.daemon, environment, schemas_of(make_plugin_catalog(out.daemon, {})), of_directory, only_files,
                                         config::ReadFor::kDryRun);
  return out;
}

// Selects the readings whose `member` is `name`.
Result<DryRunSelection> select_readings(DryRunReadings all, std::string config::ConnectorReading::* member, const std::string& name) {
  DryRunSelection out{.config = all.config, .daemon = all.daemon, .job = member == &config::ConnectorReading::job ? name : ""};
  std::vector<config::Finding> errors;
  for (config::ConnectorReading& reading : all.readings) {
    if (reading.*member != name) continue;
    if (reading.config) out.connectors.push_back(*std::move(reading.config));
    std::ranges::copy_if(reading.findings, std::back_inserter(errors),
                         [](const config::Finding& finding) { return finding.severity == config::Severity::kError; });
  }
  if (!errors.empty()) return fail(config::Errc::kInvalid, config::joined(errors));
  return out;
}

// A job that cannot be expanded has one reading, whatever its connectors would be.
Result<DryRunSelection> not_selected(const DryRunReadings& all, std::string_view kind, const std::string& name) {
  std::set<std::string> names;
  for (const config::ConnectorReading& reading : all.readings) {
    if (!reading.tree && !reading.job.empty() && name.starts_with(reading.job + "_"))
      return fail(config::Errc::kInvalid, config::joined(reading.findings));
    if (kind.contains("connector")) names.insert(reading.key);
    if (kind.contains("job") && !reading.job.empty()) names.insert(reading.job);
  }
  return fail(Errc::kNotFound, fmt::format("{} defines no {} `{}`{}", all.daemon.connectors_dir.string(), kind, name,
                                           config::did_you_mean(name, std::vector(names.begin(), names.end()))));
}

// A file of the daemon's directory gets that daemon's plugins and defaults. Any other file runs by itself.
Result<DryRunSelection> select_job_file(const std::filesystem::path& config_file, const std::filesystem::path& file) {
  auto all = read_for_selection(config_file, {std::filesystem::absolute(file).lexically_normal().string()});
  if (!all || all->readings.empty()) all = read_for_selection(file);
  if (!all) return fail(all.error());
  const std::string job = all->readings.empty() ? "" : all->readings.front().job;
  if (!job.empty()) return select_readings(*std::move(all), &config::ConnectorReading::job, job);
  if (!all->readings.empty() && config::has_errors(all->readings.front().findings))
    return fail(config::Errc::kInvalid, config::joined(all->readings.front().findings));
  return fail(Errc::kInvalidArgument, fmt::format("{} is not a job file, which has a [source] and a [sink]", file.string()));
}

Result<DryRunSelection> select_by_name(const std::filesystem::path& config_file, const std::string& name,
                                       const std::filesystem::path& directory, bool may_be_key) {
  if (name.ends_with(".toml") || name.contains('/')) return select_job_file(config_file, directory / name);
  auto all = read_for_selection(config_file);
  if (all && may_be_key && all->has_key(name)) return select_readings(*std::move(all), &config::ConnectorReading::key, name);
  if (all && !name.empty() && all->has_job(name)) return select_readings(*std::move(all), &config::ConnectorReading::job, name);
  const std::filesystem::path file = directory / (name + ".toml");
  if (std::error_code ignored; std::filesystem::exists(file, ignored)) return select_job_file(config_file, file);
  if (!all) return fail(all.error());
  return not_selected(*all, may_be_key ? "job or connector" : "job", name);
}

}  // namespace

Result<DryRunSelection> select_connector(const std::filesystem::path& config_file, const std::string& key) {
  SLUICE_TRY(DryRunReadings all, read_for_selection(config_file));
  if (!all.has_key(key)) return not_selected(all, "connector", key);
  return select_readings(std::move(all), &config::ConnectorReading::key, key);
}

Result<DryRunSelection> select_job(const std::filesystem::path& config_file, const std::string& name,
                                   const std::filesystem::path& directory) {
  return select_by_name(config_file, name, directory, /*may_be_key=*/false);
}

Result<DryRunSelection> select_connector_or_job(const std::filesystem::path& config_file, const std::string& name) {
  return select_by_name(config_file, name, {}, /*may_be_key=*/true);
}

}  // namespace sluice::app
