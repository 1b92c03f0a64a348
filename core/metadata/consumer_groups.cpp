// SPDX-License-Identifier: Apache-2.0
#include "core/metadata/consumer_groups.hpp"

#include <iterator>

#include <fmt/format.h>

#include "core/base/mutation.hpp"
#include "core/metadata/errc.hpp"

namespace sluice::metadata {
namespace {

std::optional<ConsumerGroup> decode_group(ByteReader& reader, Op applied) {
  const auto generation = reader.get<std::uint64_t>();
  const auto member_count = reader.get<std::uint32_t>();
  if (!member_count || *member_count == 0 || *member_count > kMembersMax || Op(*generation) > applied) return std::nullopt;
  ConsumerGroup group{.generation = Epoch(*generation)};
  for (std::uint32_t i = 0; i < *member_count; ++i) {
    const auto member = reader.get_sized();
    const auto joined = reader.get<std::uint64_t>();
    if (!joined || !validate_consumer_name(as_text(*member)) || *joined > *generation) return std::nullopt;
    if (!group.members.empty() && group.members.rbegin()->first >= as_text(*member)) return std::nullopt;
    group.members.emplace_hint(group.members.end(), as_text(*member), *joined);
  }
  return group;
}

}  // namespace

const std::string& ConsumerGroup::owner(PartitionIndex partition) const {
  return std::next(members.begin(), static_cast<std::ptrdiff_t>(partition.value() % members.size()))->first;
}

Result<void> ConsumerGroups::check(const JoinGroup& join) const {
  SLUICE_CHECK(validate_consumer_name(join.group.group));
  SLUICE_CHECK(validate_consumer_name(join.member));
  const auto group = groups_.find(join.group);
  const bool is_there = group != groups_.end() && group->second.members.contains(join.member);
  if (!is_there && member_count_ >= kMembersMax)
    return fail(Errc::kLimit, fmt::format("the consumer groups have {} members already, no more are allowed", kMembersMax));
  return {};
}

Result<void> ConsumerGroups::check(const LeaveGroup& leave) const {
  const auto not_found = [&](std::string_view why) {
    return fail(Errc::kMemberNotFound, fmt::format("'{}' cannot leave consumer group '{}' of '{}', {}", leave.member, leave.group.group,
                                                   to_string(leave.group.topic), why));
  };
  const auto group = groups_.find(leave.group);
  if (group == groups_.end()) return not_found("which does not exist");
  const auto member = group->second.members.find(leave.member);
  if (member == group->second.members.end()) return not_found("and is no member");
  if (member->second != leave.joined && !SLUICE_MUTATED(kFormerMemberLeaves))
    return not_found(fmt::format("which it joined with op {}, but its newest join is op {}", leave.joined, member->second));
  return {};
}

void ConsumerGroups::apply(Op op, const JoinGroup& join) {
  ConsumerGroup& group = groups_[join.group];
  group.generation = Epoch(op.value());
  member_count_ += group.members.insert_or_assign(join.member, group.generation).second ? 1 : 0;
}

void ConsumerGroups::apply(Op op, const LeaveGroup& leave) {
  const auto group = groups_.find(leave.group);
  group->second.members.erase(group->second.members.find(leave.member));
  --member_count_;
  if (group->second.members.empty()) {
    groups_.erase(group);
  } else if (!SLUICE_MUTATED(kLeaveKeepsGeneration)) {
    group->second.generation = Epoch(op.value());
  }
}

void ConsumerGroups::remove_topic(const TopicName& topic) {
  auto group = groups_.lower_bound({topic, {}});
  while (group != groups_.end() && group->first.topic == topic) {
    member_count_ -= group->second.members.size();
    group = groups_.erase(group);
  }
}

void ConsumerGroups::encode(ByteWriter& writer) const {
  writer.put(narrow<std::uint32_t>(groups_.size()));
  for (const auto& [name, group] : groups_) {
    metadata::encode(writer, name);
    writer.put(group.generation.value());
    writer.put(narrow<std::uint32_t>(group.members.size()));
    for (const auto& [member, joined] : group.members) {
      writer.put_sized(member);
      writer.put(joined.value());
    }
  }
}

std::optional<ConsumerGroups> ConsumerGroups::decode(ByteReader& reader, Op applied) {
  const auto count = reader.get<std::uint32_t>();
  if (!count || *count > kMembersMax) return std::nullopt;
  ConsumerGroups out;
  for (std::uint32_t i = 0; i < *count; ++i) {
    auto name = decode_consumer_group_name(reader);
    if (!name || !validate_consumer_name(name->group)) return std::nullopt;
    if (!out.groups_.empty() && out.groups_.rbegin()->first >= *name) return std::nullopt;
    auto group = decode_group(reader, applied);
    if (!group) return std::nullopt;
    out.member_count_ += group->members.size();
    out.groups_.emplace_hint(out.groups_.end(), *std::move(name), *std::move(group));
  }
  if (out.member_count_ > kMembersMax) return std::nullopt;
  return out;
}

}  // namespace sluice::metadata
