// SPDX-License-Identifier: Apache-2.0
// Commits the old cluster's group offsets in Sluice, once the records below them are there.
#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/base64.hpp>

#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr std::size_t kCommitsPerRequest = 500;

using CommitItem = const OldCommits::value_type*;

Result<void> write_group_commits(const ImportState& state, const std::string& name, GroupImport& group, std::span<const CommitItem> items) {
  json::array offsets;
  for (const CommitItem item : items) {
    const auto& [key, commit] = *item;
    offsets.push_back(json::object{{"name", key.topic},
                                   {"incarnation", state.topics.at(key.topic).incarnation},
                                   {"partition", key.index},
                                   {"offset", commit.offset},
                                   {"metadata", base64_encode(commit.metadata)}});
  }
  SLUICE_TRY(const json::value response,
             state.sluice.post("/api/v1/groups/" + import_path_segment(name) + "/import", json::object{{"offsets", std::move(offsets)}}));
  std::map<std::size_t, std::int64_t> conflicts;
  for (const json::value& row : response.at("conflicts").as_array())
    conflicts[row.at("index").to_number<std::size_t>()] = row.at("offset").to_number<std::int64_t>();
  for (std::size_t i = 0; i < items.size(); ++i) {
    const auto& [key, commit] = *items[i];
    const auto previous = group.written.find(key);
    if (!conflicts.contains(i)) {
      group.written[key] = commit;
    } else if (previous != group.written.end() && previous->second.offset == commit.offset && conflicts[i] >= commit.offset) {
      group.has_moved = true;
    } else {
      group.note(
          {ImportErrc::kIncomplete,
           fmt::format("it {} in Sluice, where it has {} for partition {} of {}; the old cluster has {}. If the group has moved, "
                       "exclude it. Otherwise stop its consumers in Sluice and run `sluice group delete`",
                       response.at("member_count") == 0 ? "was used" : "is active",
                       conflicts[i] < 0 ? "no offset" : fmt::format("offset {}", conflicts[i]), key.index, key.topic, commit.offset)});
    }
  }
  return {};
}

// Sluice can apply the topic's retention sooner than Kafka does.
void check_unread_records(GroupImport& group, const TopicPartition& key, std::int64_t offset, const PartitionImport& partition) {
  const std::int64_t unread = std::max(offset, partition.old.start);
  if (unread >= partition.first || unread > partition.verified.resume || group.has_moved) return;
  group.note(
      {ImportErrc::kIncomplete,
       fmt::format("it has not read offsets {} to {} in partition {} of {}, which are past the topic's retention and gone from Sluice. "
                   "Let the group catch up in the old cluster, or exclude it",
                   unread, partition.first - 1, key.index, key.topic)});
}

void copy_group(const ImportState& state, const std::string& name, GroupImport& group, bool all) {
  std::vector<CommitItem> items;
  for (const auto& item : group.commits) {
    const auto topic = state.topics.find(item.first.topic);
    // Kafka can keep the offsets of a topic or partition that no longer exists.
    if (topic == state.topics.end() || topic->second.is_deleted) continue;
    if (!topic->second.problem.empty() && all) group.note({ImportErrc::kIncomplete, "it reads " + item.first.topic + ", which failed"});
    if (!topic->second.is_ok() || std::cmp_greater_equal(item.first.index, topic->second.old_partitions)) continue;
    const auto previous = group.written.find(item.first);
    if (all || previous == group.written.end() || previous->second != item.second) items.push_back(&item);
  }
  for (std::size_t at = 0; at < items.size(); at += kCommitsPerRequest) {
    const auto written =
        write_group_commits(state, name, group, std::span(items).subspan(at, std::min(kCommitsPerRequest, items.size() - at)));
    if (!written) return group.note(written.error());
  }
  for (const CommitItem item : all ? items : std::vector<CommitItem>()) {
    const auto& [key, commit] = *item;
    check_unread_records(group, key, commit.offset, state.topics.at(key.topic).partitions.at(static_cast<std::size_t>(key.index)));
  }
}

}  // namespace

Result<void> copy_groups(ImportState& state, bool all) {
  for (auto& [name, group] : state.groups) {
    SLUICE_CHECK(state.tick());
    if (group.is_ok()) copy_group(state, name, group, all);
  }
  return {};
}

}  // namespace sluice::app
