// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/history.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/files.hpp"
#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace fs = std::filesystem;
namespace json = boost::json;
namespace {

constexpr std::string_view kLacksEdition = "lacks_edition";
constexpr std::string_view kIsPurged = "purged";

std::vector<fs::path> directory_entries(const fs::path& directory) {
  std::vector<fs::path> paths;
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) paths.push_back(entry->path());
  return paths;
}

std::string recorded_text(const json::object& record, std::string_view key) {
  const json::value* const value = record.if_contains(key);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : "";
}

json::value read_job_record(const fs::path& data_dir, const std::string& job) {
  boost::system::error_code ignored;
  return json::parse(files::read(data_dir / "jobs" / (job + ".json")).value_or(""), ignored);
}

json::object plugins_by_end(const JobFile& job) {
  json::object plugins;
  for (const JobFile::End& end : job.ends) plugins[end.name] = fs::path(string_at(end.table, "plugin")).stem().string();
  return plugins;
}

// It has no addresses and no logins.
json::object record_of(const JobFile& job, const ExpandedJob& expanded) {
  json::object record{{"file", fs::path(job.origin.file).filename().string()}};
  record["plugins"] = plugins_by_end(job);
  json::object named;
  for (std::size_t i = 0; i < expanded.sources.size(); ++i) {
    json::object& source = job.ends[i].name == "source" ? record : named[job.ends[i].name].emplace_object();
    source["holds_server_objects"] = expanded.sources[i].holds_server_objects;
    source["fixed_settings"] = expanded.sources[i].fixed_settings;
  }
  if (!named.empty()) record["sources"] = std::move(named);
  if (!job.names_edition) record[kLacksEdition] = true;
  return record;
}

std::string recorded_plugin(const json::object& record, std::string_view end) {
  return recorded_text(object_at(record, "plugins"), end);
}

// By name. The values of [source] are at the top of the record.
std::map<std::string, json::object> recorded_sources(const json::object& record) {
  std::map<std::string, json::object> sources;
  if (!recorded_plugin(record, "source").empty()) sources["source"] = record;
  const json::object named = object_at(record, "sources");
  for (const auto& source : named) sources[source.key()] = object_at(named, source.key());
  return sources;
}

// The only other fixed setting with a text value is the envelope.
std::string server_names_of(const json::object& source) {
  std::string names;
  for (const auto& setting : object_at(source, "fixed_settings")) {
    if (!setting.value().is_string() || setting.key() == "envelope") continue;
    names +=
        fmt::format("{}{} {}", names.empty() ? "" : ", ", std::string_view(setting.key()), std::string_view(setting.value().get_string()));
  }
  return names;
}

bool shares_a_source(const json::object& before, const json::object& now) {
  return std::ranges::any_of(recorded_sources(before), [&](const auto& old) {
    return std::ranges::any_of(recorded_sources(now), [&](const auto& source) {
      return recorded_plugin(before, old.first) == recorded_plugin(now, source.first);
    });
  });
}

bool file_remains(const JobFile& job, const json::object& record) {
  std::error_code ignored;
  const fs::path file = fs::path(job.origin.file).parent_path() / recorded_text(record, "file");
  return file != job.origin.file && fs::exists(file, ignored);
}

void warn_of_server_objects(const JobFile& job, const std::string& name, const json::object& before, std::vector<Finding>& findings) {
  if (!before.contains("holds_server_objects") || before.at("holds_server_objects") != true) return;
  findings.push_back(
      {.severity = Severity::kWarning,
       .origin = job.origin,
       .message = fmt::format(
           "the earlier source of the job `{}` no longer runs; remove what it created at its server, unless another job uses it: {}", name,
           json::serialize(object_at(before, "fixed_settings")))});
}

void review_source_edit(const JobFile::End& source, const ExpandedSource& expanded, const json::object& before,
                        std::vector<Finding>& findings) {
  const Origin& origin = source.table.origin;
  json::object earlier = expanded.implied_settings;
  json::object now = expanded.implied_settings;
  merge_patch(earlier, object_at(before, "fixed_settings"));
  merge_patch(now, expanded.fixed_settings);
  for (const auto& old : earlier) {
    const json::value* const value = now.if_contains(old.key());
    if (value == nullptr || *value == old.value()) continue;
    const std::string kept = fmt::format("`{} = {}`", std::string_view(old.key()), json::serialize(old.value()));
    const std::string changed = fmt::format("`{} = {}`", std::string_view(old.key()), json::serialize(*value));
    if (expanded.source_settings.contains(old.key())) {
      findings.push_back(
          {.severity = Severity::kWarning,
           .origin = origin,
           .message = fmt::format(
               "{} replaces {}, so the source may read everything again; Sluice removes nothing that the old value names at the server",
               changed, kept)});
    } else {
      findings.push_back(error_at(
          origin, fmt::format("this edit would make the source start over; add {} to [{}] to continue, or {} to confirm the change", kept,
                              source.name == "source" ? source.name : "sources." + source.name, changed)));
    }
  }
}

void review_sources(const JobFile& job, const ExpandedJob& expanded, const json::object& before, const json::object& now,
                    std::vector<Finding>& findings) {
  auto gone = recorded_sources(before);
  for (std::size_t i = 0; i < expanded.sources.size(); ++i) {
    const std::string& name = job.ends[i].name;
    if (recorded_plugin(before, name) != recorded_plugin(now, name)) continue;
    review_source_edit(job.ends[i], expanded.sources[i], gone[name], findings);
    gone.erase(name);
  }
  if (has_errors(findings)) return;
  for (const auto& [name, source] : gone) warn_of_server_objects(job, job.name, source, findings);
}

// An end's name is part of its key, and a new key has no position.
void review_end_names(const JobFile& job, const json::object& record, const json::object& now, std::vector<Finding>& findings) {
  const json::object before = object_at(record, "plugins");
  for (const auto& old : before) {
    const auto is_renamed = [&](const auto& end) { return !before.contains(end.key()) && end.value() == old.value(); };
    if (now.contains(old.key()) || std::ranges::none_of(now, is_renamed)) continue;
    findings.push_back(
        error_at(job.origin, fmt::format("the {1} `{0}` seems to have a new name, under which it would deliver everything again; keep it "
                                         "as [{1}s.{0}], with `enabled = false` if the new {1} replaces it",
                                         std::string_view(old.key()), recorded_sources(record).contains(old.key()) ? "source" : "sink")));
  }
}

// A sink that has run has replaced the rows already.
void warn_of_replacing_sinks(const JobFile& job, const ExpandedJob& expanded, const json::object& started, std::vector<Finding>& findings) {
  for (const JobFile::End& end : job.ends) {
    if (started.contains(end.name) || !expanded.replacing_sinks.contains(job.key_of(end))) continue;
    findings.push_back({.severity = Severity::kWarning,
                        .origin = end.table.origin,
                        .message = fmt::format("in edition {}, this mirror erases any rows that its target tables already have; set "
                                               "`keep_existing_rows = true` to refuse such tables, or `false` to confirm",
                                               job.edition)});
  }
}

}  // namespace

JobHistory::JobHistory(fs::path data_dir, const fs::path& directory) : data_dir_(std::move(data_dir)), runs_alone_(!directory.empty()) {
  read_records(data_dir_);
  if (!runs_alone_) return;
  for (const fs::path& neighbour : directory_entries(directory / kJobDataDirectory)) read_records(neighbour);
}

void JobHistory::read_records(const fs::path& data_dir) {
  for (const fs::path& path : directory_entries(data_dir / "jobs")) {
    if (path.extension() != ".json") continue;
    boost::system::error_code ignored;
    const json::value values = json::parse(files::read(path).value_or(""), ignored);
    if (values.is_object()) records_.emplace(path.stem().string(), Record{path, values.get_object()});
  }
}

JobHistory::Review JobHistory::review(const JobFile& job, const ExpandedJob& expanded, const std::set<std::string>& names,
                                      std::vector<Finding>& findings) const {
  const json::object now = record_of(job, expanded);
  const fs::path path = data_dir_ / "jobs" / (job.name + ".json");
  Review review{.earlier_name = job.name};
  const auto known = records_.find(job.name);
  if (known != records_.end() && known->second.path == path && known->second.values == now) return review;
  review.updates[path].text = json::serialize(now);
  if (!job.names_edition && (known == records_.end() || !known->second.values.contains(kLacksEdition))) {
    review.updates[path].notice =
        fmt::format("{} names no edition, so it has the defaults of edition {}; write `edition = {}` in the first line of a new job file",
                    recorded_text(now, "file"), job.edition, kNewestEdition);
  }
  warn_of_replacing_sinks(job, expanded, known == records_.end() ? json::object() : object_at(known->second.values, "plugins"), findings);
  review_other_names(job, now, names, review, findings);
  if (known == records_.end()) {
    // The job may have run by itself in a directory that refuse_left_data() does not search.
    std::string& notice = review.updates[path].notice;
    if (!runs_alone_)
      notice = fmt::format("the job `{}` is new in {}{}{}", job.name, data_dir_.string(), notice.empty() ? "" : "; ", notice);
    return review;
  }
  const json::object& before = known->second.values;
  if (runs_alone_ && file_remains(job, before)) {
    findings.push_back(
        error_at(job.origin, fmt::format("the job `{}` and its data belong to {}; give this job another `name`, or remove that file",
                                         job.name, recorded_text(before, "file"))));
  } else if (known->second.path != path) {
    findings.push_back(
        error_at(job.origin, fmt::format("the job's data is in {}; move it to the new `data_dir` to continue, or delete it to start over",
                                         known->second.path.parent_path().parent_path().string())));
  } else {
    if (shares_a_source(before, now)) review_end_names(job, before, object_at(now, "plugins"), findings);
    review_sources(job, expanded, before, now, findings);
  }
  return review;
}

void JobHistory::review_other_names(const JobFile& job, const json::object& now, const std::set<std::string>& names, Review& review,
                                    std::vector<Finding>& findings) const {
  const bool is_new = !records_.contains(job.name);
  for (const auto& [name, record] : records_) {
    const json::object& before = record.values;
    if (names.contains(name) || before.contains(kIsPurged) || file_remains(job, before) || !shares_a_source(before, now)) continue;
    const std::string file = recorded_text(before, "file");
    // A job is retired once the user has started another one instead. Only a very similar file can then be a renamed one.
    const bool is_retired = before.contains("retired");
    if (file == recorded_text(now, "file") && !is_retired) {
      review.earlier_name = name;
      findings.push_back(
          error_at(job.origin, fmt::format("this file has run as the job `{0}`, and another name would start it over; put name = \"{0}\" "
                                           "in the first line to continue, or also rename the file to start a new job",
                                           name)));
    } else if (is_new && !job.is_named && (!is_retired || object_at(before, "plugins") == object_at(now, "plugins"))) {
      if (!is_retired) review.earlier_name = name;
      findings.push_back(
          error_at(job.origin, fmt::format("{} is gone, and this may be its job; put name = \"{}\" in the first line to continue that "
                                           "job, or name = \"{}\" to start a new one",
                                           file, name, job.name)));
    } else if (is_new && !is_retired) {
      for (const auto& [end, source] : recorded_sources(before)) warn_of_server_objects(job, name, source, findings);
      json::object retired = before;
      retired["retired"] = true;
      review.updates[record.path].text = json::serialize(retired);
    }
  }
}

std::optional<RecordedJob> recorded_job(const fs::path& data_dir, const std::string& job) {
  const json::value record = read_job_record(data_dir, job);
  if (!record.is_object()) return std::nullopt;
  const json::object& values = record.get_object();
  RecordedJob found{.name = job, .file = recorded_text(values, "file"), .data_dir = data_dir, .is_purged = values.contains(kIsPurged)};
  auto sources = recorded_sources(values);
  for (const auto& end : object_at(values, "plugins")) {
    json::object& source = sources[end.key()];
    found.ends.push_back({.key = job + "_" + std::string(end.key()),
                          .plugin = recorded_plugin(values, end.key()),
                          .holds_server_objects = source["holds_server_objects"] == true,
                          .server_names = server_names_of(source)});
  }
  return found;
}

std::vector<RecordedJob> recorded_jobs(const fs::path& data_dir) {
  std::vector<RecordedJob> jobs;
  for (const fs::path& path : directory_entries(data_dir / "jobs")) {
    if (auto job = path.extension() == ".json" ? recorded_job(data_dir, path.stem().string()) : std::nullopt)
      jobs.push_back(*std::move(job));
  }
  std::ranges::sort(jobs, {}, &RecordedJob::name);
  return jobs;
}

Result<void> record_purge(const RecordedJob& job) {
  json::value record = read_job_record(job.data_dir, job.name);
  if (!record.is_object()) return {};
  record.get_object()[kIsPurged] = true;
  return files::write_atomically(job.data_dir / "jobs" / (job.name + ".json"), json::serialize(record) + "\n");
}

Result<void> erase_job_record(const RecordedJob& job) {
  const fs::path path = job.data_dir / "jobs" / (job.name + ".json");
  std::error_code error;
  fs::remove(path, error);
  if (error) return fail(sluice::Errc::kInvalidArgument, fmt::format("cannot remove {}: {}", path.string(), error.message()));
  return {};
}

std::optional<std::string> recorded_job_file(const fs::path& data_dir, const std::string& job) {
  const json::value record = read_job_record(data_dir, job);
  return record.is_object() ? std::optional(recorded_text(record.get_object(), "file")) : std::nullopt;
}

bool ran_with_same_plugins(const fs::path& data_dir, const JobFile& job) {
  const json::value record = read_job_record(data_dir, job.name);
  return record.is_object() && object_at(record.get_object(), "plugins") == plugins_by_end(job);
}

Result<void> store_job_records(const JobRecords& records) {
  for (const auto& [path, record] : records) {
    std::error_code reported_by_write;
    fs::create_directory(path.parent_path(), reported_by_write);
    SLUICE_CHECK(files::write_atomically(path, record.text + "\n"));
  }
  return {};
}

}  // namespace sluice::config
