// SPDX-License-Identifier: Apache-2.0
#include "runtime/config/jobs/job_file.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>

#include <fmt/format.h>

#include "runtime/config/jobs/declaration.hpp"
#include "runtime/config/judges.hpp"
#include "runtime/config/suggest.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::config {
namespace {

// A connector key has 64 bytes, and the name of a replication slot 63.
constexpr std::size_t kJobNameBytesMax = 40;
constexpr std::size_t kEndNameBytesMax = 23;
constexpr std::size_t kNamedEndsMax = 64;

std::string name_from_stem(const std::string& file) {
  std::string name;
  for (const unsigned char c : std::filesystem::path(file).stem().string()) {
    if (std::isalnum(c) != 0) {
      name += static_cast<char>(std::tolower(c));
    } else if (!name.empty() && !name.ends_with('_')) {
      name += '_';
    }
  }
  if (name.ends_with('_')) name.pop_back();
  return !name.empty() && std::isdigit(static_cast<unsigned char>(name.front())) != 0 ? "job_" + name : name;
}

Finding invalid_job_name(const Tree& document) {
  const Tree* const name = document.find("name");
  return error_at(name != nullptr ? name->origin : document.origin,
                  fmt::format("the job needs a `name` of lower-case words joined by underscores, with at most {} characters, such as "
                              "name = \"orders\"",
                              kJobNameBytesMax));
}

// Returns null if the member is missing, or after reporting that it is not a table.
const Tree* job_table(const Tree& parent, std::string_view key, std::string_view header, std::vector<Finding>& findings) {
  const Tree* const table = parent.find(key);
  if (table == nullptr || table->get<Tree::Table>() != nullptr) return table;
  findings.push_back(error_at(table->origin, fmt::format("`{}` is {}; write it as {}", key, type_name(*table), header)));
  return nullptr;
}

// Reads [source] and [sources.NAME], or the same for sinks.
void read_job_ends(const Tree& document, const std::string& kind, JobFile& job, std::vector<Finding>& findings) {
  const auto add = [&](const std::string& name, const Tree& table) {
    if (!is_connector_key(name) || name.size() > kEndNameBytesMax || name == (kind == "source" ? "sink" : "source") ||
        std::ranges::count(job.ends, name, &JobFile::End::name) > 0) {
      findings.push_back(error_at(table.origin, fmt::format("a {} needs a name of its own, of lower-case words joined by underscores, "
                                                            "with at most {} characters",
                                                            kind, kEndNameBytesMax)));
    }
    job.ends.push_back({name, table, kind == "source"});
  };
  if (const Tree* end = job_table(document, kind, fmt::format("[{0}], and further {0}s as [{0}s.NAME]", kind), findings)) add(kind, *end);
  const Tree* const named = job_table(document, kind + "s", fmt::format("one [{0}s.NAME] table for each {0}", kind), findings);
  if (named == nullptr) return;
  if (named->get<Tree::Table>()->size() > kNamedEndsMax)
    return findings.push_back(error_at(named->origin, fmt::format("a job has at most {} named {}s", kNamedEndsMax, kind)));
  for (const TreeMember& member : *named->get<Tree::Table>()) {
    if (job_table(*named, member.key, fmt::format("a setting below [{}s.NAME]", kind), findings) != nullptr) add(member.key, member.value);
  }
}

void report_unknown_job_keys(const Tree& document, std::vector<Finding>& findings) {
  const std::vector<std::string> known{"name", "edition", "source", "sources", "sink", "sinks", "transforms", "topic", "daemon"};
  for (const TreeMember& member : *document.get<Tree::Table>()) {
    if (std::ranges::count(known, member.key) > 0 || findings.size() >= kFindingsMax) continue;
    std::string hint = did_you_mean(member.key, known);
    if (hint.empty()) hint = "; settings belong below [source], [sink] or [daemon]";
    findings.push_back(error_at(member.key_origin, fmt::format("unknown key `{}` in a job file{}", member.key, hint)));
  }
}

}  // namespace

std::string table_of_end(const std::string& name, const std::string& role) {
  return name == role ? role : fmt::format("{}s.{}", role, name);
}

bool is_job_file(const Tree& document) {
  const auto has = [&](std::string_view key) { return document.find(key) != nullptr; };
  return (has("source") || has("sources") || has("sink") || has("sinks")) && !has("plugin");
}

std::string job_name(const Tree& document) {
  const std::string name = document.find("name") != nullptr ? string_at(document, "name") : name_from_stem(document.origin.file);
  return is_connector_key(name) && name.size() <= kJobNameBytesMax ? name : "";
}

std::optional<JobFile> read_job_file(const Tree& document, std::vector<Finding>& findings) {
  JobFile job{.name = job_name(document),
              .is_named = document.find("name") != nullptr,
              .edition = kUnnamedJobEdition,
              .names_edition = document.find("edition") != nullptr,
              .origin = document.origin};
  report_unknown_job_keys(document, findings);
  if (job.name.empty()) findings.push_back(invalid_job_name(document));
  if (const Tree* edition = document.find("edition")) {
    job.edition = edition->get<std::int64_t>() != nullptr ? *edition->get<std::int64_t>() : 0;
    if (job.edition < 1 || job.edition > kNewestEdition)
      findings.push_back(error_at(edition->origin, fmt::format("`edition` must be an integer from 1 to {}", kNewestEdition)));
  }
  if (const Tree* steps = document.find("transforms"); steps != nullptr && steps->get<Tree::Array>() != nullptr) {
    job.transforms = *steps->get<Tree::Array>();
    job.refuses_parser = job.transforms.empty();
  } else if (steps != nullptr) {
    findings.push_back(error_at(steps->origin, "write each step as a [[transforms]] table"));
  }
  if (const Tree* topic = job_table(document, "topic", "a [topic] table of options; `name` names the topics", findings)) job.topic = *topic;
  for (const char* kind : {"source", "sink"}) read_job_ends(document, kind, job, findings);
  for (const JobFile::End& end : job.ends) {
    if (string_at(end.table, "plugin").empty())
      findings.push_back(error_at(end.table.origin, fmt::format("`{}` needs a `plugin`; `sluice plugin list` shows them", end.name)));
  }
  if (!has_errors(findings) && (job.ends.empty() || !job.ends.front().is_source || job.ends.back().is_source))
    findings.push_back(error_at(document.origin, "a job file needs a [source] and a [sink]"));
  return has_errors(findings) ? std::nullopt : std::optional(std::move(job));
}

Tree daemon_of_job(const Tree& document, std::vector<Finding>& findings) {
  const Tree* const written = job_table(document, "daemon", "a [daemon] table with the keys of sluice.toml", findings);
  Tree daemon = written != nullptr ? *written : Tree(Tree::Table{}, document.origin);
  if (const Tree* directory = daemon.find("connectors_dir"))
    findings.push_back(error_at(
        directory->origin, "a job file has no `connectors_dir`; to run several jobs, pass their files or their directory to `sluice run`"));
  const std::string name = job_name(document);
  if (name.empty()) findings.push_back(invalid_job_name(document));
  if (daemon.find("data_dir") == nullptr)
    daemon.get<Tree::Table>()->push_back(
        {"data_dir", document.origin, Tree(fmt::format("{}/{}", kJobDataDirectory, name), document.origin)});
  return daemon;
}

}  // namespace sluice::config
