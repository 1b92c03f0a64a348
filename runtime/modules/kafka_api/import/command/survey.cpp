// SPDX-License-Identifier: Apache-2.0
// Reads what the old cluster holds now.
#include <fnmatch.h>

#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace {

Result<void> survey_old_topics(ImportState& state) {
  SLUICE_TRY(const auto found, state.old.topics());
  for (auto& [name, topic] : state.topics) {
    topic.error.clear();
    topic.is_surveyed = false;
    if (found.contains(name) || topic.is_deleted) continue;
    topic.is_deleted = true;
    topic.problem.clear();
  }
  for (const auto& [name, old] : found) {
    if (!state.options.topics.selects(name)) continue;
    TopicImport& topic = state.topics[name];
    if (topic.is_deleted) topic = {};
    topic.name = name;
    topic.error = old.error;
    if (!old.error.empty()) continue;
    if (std::exchange(topic.old_partitions, old.partitions) != old.partitions) topic.is_configured = false;
    topic.partitions.resize(old.partitions);
  }
  return {};
}

Result<void> survey_old_configs(ImportState& state, bool all) {
  std::vector<std::string> names;
  for (const auto& [name, topic] : state.topics) {
    if (topic.is_active() && (all || !topic.configs)) names.push_back(name);
  }
  SLUICE_TRY(auto found, state.old.configs(names));
  for (const std::string& name : names) {
    TopicImport& topic = state.topics[name];
    Result<OldConfigs>& configs = found.at(name);
    if (!configs) topic.note(configs.error());
    if (!configs || topic.configs == *configs) continue;
    // In Sluice, the type also applies to the existing records.
    if (topic.configs && topic.configs->value("message.timestamp.type") != configs->value("message.timestamp.type")) {
      for (PartitionImport& partition : topic.partitions) partition.verified = {};
    }
    topic.configs = *std::move(configs);
    topic.is_configured = false;
  }
  return {};
}

Result<void> survey_old_groups(ImportState& state) {
  if (state.options.groups.is_empty()) return {};
  SLUICE_TRY(auto found, state.old.groups());
  for (const std::string& name : state.other_groups) found.try_emplace(name, false);
  std::erase_if(state.groups, [&](const auto& group) { return !found.contains(group.first); });
  for (const auto& [name, has_members] : found) {
    if (!state.options.groups.selects(name)) continue;
    SLUICE_CHECK(state.tick());
    GroupImport& group = state.groups[name];
    group.error.clear();
    group.problem.clear();
    group.has_old_members = has_members;
    auto commits = state.old.commits(name);
    if (!commits) {
      group.note(commits.error());
      continue;
    }
    std::erase_if(*commits, [&](const auto& commit) { return !state.options.topics.selects(commit.first.topic); });
    group.commits = *std::move(commits);
  }
  return {};
}

}  // namespace

bool NameSelection::matches(const std::string& pattern, const std::string& name) {
  return pattern == name || fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
}

bool NameSelection::is_empty() const {
  return std::ranges::count(excluded, "*") > 0;
}

bool NameSelection::selects(const std::string& name) const {
  const auto matches_name = [&](const std::string& pattern) { return matches(pattern, name); };
  return (included.empty() || std::ranges::any_of(included, matches_name)) && std::ranges::none_of(excluded, matches_name);
}

Result<void> survey_old_cluster(ImportState& state, bool with_configs) {
  SLUICE_CHECK(survey_old_topics(state));
  SLUICE_CHECK(survey_old_configs(state, with_configs));
  SLUICE_CHECK(survey_old_groups(state));
  state.surveyed_at = ImportClock::now();
  const std::vector<PartitionWork> work = select_partitions(state, [](const PartitionWork&) { return true; });
  std::vector<TopicPartition> keys;
  keys.reserve(work.size());
  for (const PartitionWork& item : work) keys.push_back(item.key());
  SLUICE_TRY(const auto bounds, state.old.bounds(keys));
  for (std::size_t i = 0; i < work.size(); ++i) {
    work[i].partition().old = bounds[i];
    work[i].topic.is_surveyed = true;
  }
  return {};
}

}  // namespace sluice::app
