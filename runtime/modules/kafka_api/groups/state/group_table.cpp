// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/group_table.hpp"

#include <sluice/utf8.hpp>

#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"

namespace sluice::kafka_api {
namespace {

std::size_t offset_bytes(const std::string& group, const OffsetKey& key, const CommittedOffset& value) {
  constexpr std::size_t kOverhead = 192;
  return kOverhead + group.size() + key.topic.stream.size() + key.topic.topic.size() + value.metadata.size();
}

// Kafka's limit counts the characters of a Java string.
std::size_t utf16_length(std::string_view text) {
  if (!is_utf8(text)) return text.size();
  std::size_t length = 0;
  for (const char byte : text) {
    const auto bits = static_cast<unsigned char>(byte);
    if ((bits & 0xC0U) != 0x80U) length += bits >= 0xF0U ? 2 : 1;
  }
  return length;
}

// The subscribed streams that the key allows. A member whose subscription tells nothing may be reading any stream of its key.
StreamScope streams_of_member(const JoinCall& call) {
  StreamScope streams{.all = false};
  if (const auto topics = subscribed_topics(call.protocol_type, call.member)) {
    for (const client::TopicName& topic : *topics) {
      if (call.caller.scope.covers(topic.stream)) streams.streams.insert(topic.stream);
    }
  }
  return streams.streams.empty() ? call.caller.scope : streams;
}

// The number of records that a commit passes over because they no longer exist.
std::uint64_t expired_by_commit(const CommittedOffset& before, const CommitCall::Item& item) {
  const std::int64_t end = std::min(item.value.offset, static_cast<std::int64_t>(item.first_offset.value()));
  if (before.offset < 0 || end <= before.offset) return 0;
  return partition::count_outside_gaps(item.gaps, Offset(static_cast<std::uint64_t>(before.offset)),
                                       Offset(static_cast<std::uint64_t>(end)));
}

}  // namespace

GroupTable::GroupTable(GroupSnapshots stored, const GroupLimits& limits, Random& random, GroupTime now)
    : context_{.limits = limits, .random = random, .now = now} {
  for (auto& [id, snapshot] : stored) {
    const auto at = groups_.try_emplace(id, context_, std::move(snapshot.membership)).first;
    at->second.offsets = std::move(snapshot.offsets);
    for (const auto& [key, value] : at->second.offsets) context_.bytes += offset_bytes(id, key, value);
    settle(at);
  }
}

void GroupTable::join(JoinCall call, GroupReply<JoinResult> reply) {
  if (const GroupError invalid = call.caller.group.empty() ? GroupError::kInvalidGroupId : check_limits(call); invalid != GroupError::kNone)
    return context_.outbox.refuse(std::move(reply), invalid);
  const auto [error, at] = call.member_id.empty() ? find_or_create(call.caller, GroupError::kGroupMaxSizeReached)
                                                  : find(call.caller, GroupError::kUnknownMemberId);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  if (call.member.rebalance_timeout.count() <= 0) call.member.rebalance_timeout = call.member.session_timeout;
  call.member.streams = streams_of_member(call);
  at->second.group.join(std::move(call), std::move(reply));
  settle(at);
}

void GroupTable::sync(SyncCall call, GroupReply<SyncResult> reply) {
  const auto [error, at] = find(call.from.caller, GroupError::kUnknownMemberId);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  at->second.group.sync(std::move(call), std::move(reply));
  settle(at);
}

void GroupTable::heartbeat(const MemberCall& call, GroupReply<GroupStatus> reply) {
  const auto [error, at] = find(call.caller, GroupError::kUnknownMemberId);
  context_.outbox.add(std::move(reply), GroupStatus{error != GroupError::kNone ? error : at->second.group.heartbeat(call)});
}

void GroupTable::leave(const LeaveCall& call, GroupReply<GroupBatchStatus> reply) {
  const auto [error, at] = find(call.caller, GroupError::kUnknownMemberId);
  if (error == GroupError::kUnknownMemberId) {
    return context_.outbox.add(std::move(reply), GroupBatchStatus{.items = std::vector<GroupError>(call.members.size(), error)});
  }
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  context_.outbox.add(std::move(reply), GroupBatchStatus{.items = at->second.group.leave(call.members)});
  settle(at);
}

void GroupTable::commit(CommitCall call, GroupReply<GroupBatchStatus> reply) {
  const GroupCaller& caller = call.from.caller;
  const auto [error, at] = call.from.generation < 0 ? find_or_create(caller, GroupError::kInvalidCommitOffsetSize)
                                                    : find(caller, GroupError::kIllegalGeneration);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  GroupBatchStatus result{.error = at->second.group.admit_commit(call.from)};
  if (result.error == GroupError::kNone) {
    for (CommitCall::Item& item : call.items) {
      result.items.push_back(admit_offset(at, caller.scope, item));
      if (result.items.back() != GroupError::kNone) continue;
      const CommittedOffset& stored = store_offset(at, item.key, std::move(item.value));
      dirty_offsets_.emplace(at->first, item.key);
      if (pending_ != nullptr) pending_->supersede(at->first, item.key, &stored);
    }
  }
  context_.outbox.add(std::move(reply), std::move(result));
}

GroupBatchStatus GroupTable::admit_pending(CommitCall& call) {
  const MemberCall& from = call.from;
  const auto [error, at] = from.generation < 0 ? find_or_create(from.caller, GroupError::kInvalidCommitOffsetSize)
                                               : find(from.caller, GroupError::kIllegalGeneration);
  if (error != GroupError::kNone) return {.error = error};
  if (from.generation >= 0 || !from.identity.member_id.empty() || from.identity.instance_id) {
    const GroupError fenced = at->second.group.admit_commit(from);
    if (fenced != GroupError::kNone && fenced != GroupError::kRebalanceInProgress) return {.error = fenced};
  }
  GroupBatchStatus result;
  for (CommitCall::Item& item : call.items) result.items.push_back(admit_offset(at, from.caller.scope, item));
  return result;
}

void GroupTable::store_decided(const std::string& group, GroupOffsets offsets, std::vector<GroupRecord>& records) {
  if (offsets.empty()) return;
  const auto at = groups_.try_emplace(group, context_, GroupMembership()).first;
  for (auto& [key, value] : offsets) records.push_back(offset_record(group, key, &store_offset(at, key, std::move(value))));
}

void GroupTable::fetch_offsets(const GroupCaller& caller, GroupReply<DescribeResult> reply) {
  const auto [error, at] = find(caller, GroupError::kNone);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  confirm_ = true;
  DescribeResult result;
  if (at != groups_.end()) result.group.offsets = at->second.offsets;
  if (pending_ != nullptr) result.unstable = pending_->pending_keys(caller.group);
  context_.outbox.add(std::move(reply), std::move(result));
}

void GroupTable::describe(const GroupCaller& caller, GroupReply<DescribeResult> reply) {
  const auto [error, at] = find(caller, GroupError::kNone);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  DescribeResult result;
  result.group.membership.state = GroupState::kDead;
  if (at != groups_.end()) result.group = {at->second.group.membership(), at->second.offsets};
  context_.outbox.add(std::move(reply), std::move(result));
}

void GroupTable::list(const ListCall& call, GroupReply<ListResult> reply) {
  ListResult result;
  for (const auto& [id, entry] : groups_) {
    if (!is_visible(entry, call.scope)) continue;
    const GroupMembership& membership = entry.group.membership();
    result.groups[id] = call.detailed ? GroupSnapshot{membership, entry.offsets}
                                      : GroupSnapshot{.membership = {.state = membership.state, .protocol_type = membership.protocol_type}};
  }
  context_.outbox.add(std::move(reply), std::move(result));
}

void GroupTable::delete_group(const GroupCaller& caller, GroupReply<GroupStatus> reply) {
  auto [error, at] = find(caller, GroupError::kGroupIdNotFound);
  if (error == GroupError::kNone && !at->second.group.membership().members.empty()) error = GroupError::kNonEmptyGroup;
  if (error == GroupError::kNone) erase_group(at);
  if (error == GroupError::kNone && pending_ != nullptr) {
    for (const OffsetKey& key : pending_->pending_keys(caller.group)) pending_->supersede(caller.group, key, nullptr);
  }
  context_.outbox.add(std::move(reply), GroupStatus{error});
}

void GroupTable::delete_offsets(const DeleteOffsetsCall& call, GroupReply<GroupBatchStatus> reply) {
  const auto [error, at] = find(call.caller, GroupError::kGroupIdNotFound);
  if (error != GroupError::kNone) return context_.outbox.refuse(std::move(reply), error);
  const GroupMembership& membership = at->second.group.membership();
  std::set<client::TopicName> in_use;
  for (const auto& [id, member] : membership.members) {
    auto topics = subscribed_topics(membership.protocol_type, member);
    if (!topics) return context_.outbox.refuse(std::move(reply), GroupError::kNonEmptyGroup);
    in_use.merge(*topics);
  }
  GroupBatchStatus result;
  for (const OffsetKey& key : call.keys) {
    result.items.push_back(in_use.contains(key.topic) ? GroupError::kGroupSubscribedToTopic : GroupError::kNone);
    if (result.items.back() != GroupError::kNone) continue;
    erase_offset(at, key);
    if (pending_ != nullptr) pending_->supersede(at->first, key, nullptr);
  }
  context_.outbox.add(std::move(reply), std::move(result));
}

void GroupTable::advance(GroupTime now) {
  context_.now = now;
  for (auto at = groups_.begin(); at != groups_.end(); ++at) {
    if (at->second.group.idle()) continue;
    at->second.group.tick();
    settle(at);
  }
}

std::vector<std::string> GroupTable::expire_groups(TimestampUs now) {
  std::vector<std::string> had_offsets;
  for (auto next = groups_.begin(); next != groups_.end();) {
    const auto at = next++;
    const Entry& entry = at->second;
    if (!entry.group.idle()) continue;
    TimestampUs last_used = std::max(entry.created, entry.group.membership().empty_since);
    for (const auto& [key, value] : entry.offsets) last_used = std::max(last_used, value.committed_at);
    const std::chrono::microseconds retention =
        entry.offsets.empty() ? context_.limits.unused_retention : context_.limits.offsets_retention;
    if (last_used.value() > now.value() - retention.count()) continue;
    if (!entry.offsets.empty()) had_offsets.push_back(at->first);
    erase_group(at);
  }
  return had_offsets;
}

void GroupTable::drop_deleted_topics(const std::map<client::TopicName, Incarnation>& catalog) {
  // Incarnations ascend, so a catalog with a newer topic has also seen the creation of an older one.
  Incarnation newest{};
  for (const auto& [name, incarnation] : catalog) newest = std::max(newest, incarnation);
  for (auto at = groups_.begin(); at != groups_.end(); ++at) {
    std::vector<OffsetKey> deleted;
    for (const auto& [key, value] : at->second.offsets) {
      const auto topic = catalog.find(key.topic);
      if (value.incarnation < (topic == catalog.end() ? newest : topic->second)) deleted.push_back(key);
    }
    for (const OffsetKey& key : deleted) erase_offset(at, key);
  }
}

GroupTable::Output GroupTable::take_output() {
  Output output{.replies = std::exchange(context_.outbox, {})};
  for (const std::string& id : std::exchange(dirty_groups_, {})) {
    const auto at = groups_.find(id);
    const bool exists = at != groups_.end() && at->second.group.membership() != GroupMembership();
    output.records.push_back(membership_record(id, exists ? &at->second.group.membership() : nullptr));
  }
  for (const auto& [id, key] : std::exchange(dirty_offsets_, {})) {
    const auto at = groups_.find(id);
    const bool exists = at != groups_.end() && at->second.offsets.contains(key);
    output.records.push_back(offset_record(id, key, exists ? &at->second.offsets.at(key) : nullptr));
  }
  if (std::exchange(confirm_, false) && output.records.empty()) output.records.push_back(marker_record());
  return output;
}

GroupOutbox GroupTable::abandon() {
  for (auto& [id, entry] : groups_) entry.group.abandon(GroupError::kNotCoordinator);
  return std::exchange(context_.outbox, {});
}

bool GroupTable::is_visible(const Entry& entry, const StreamScope& scope) {
  if (scope.all) return true;
  return std::ranges::all_of(entry.group.membership().members, [&](const auto& member) { return scope.covers(member.second.streams); }) &&
         std::ranges::all_of(entry.offsets, [&](const auto& offset) { return scope.covers(offset.first.topic.stream); });
}

GroupTable::Lookup GroupTable::find(const GroupCaller& caller, GroupError if_missing) {
  const auto at = groups_.find(caller.group);
  const bool valid = !caller.group.empty() && caller.group.size() <= context_.limits.name_bytes && is_utf8(caller.group);
  if (!valid) return {GroupError::kInvalidGroupId, at};
  if (at == groups_.end()) return {if_missing, at};
  return {is_visible(at->second, caller.scope) ? GroupError::kNone : GroupError::kGroupAuthorizationFailed, at};
}

GroupTable::Lookup GroupTable::find_or_create(const GroupCaller& caller, GroupError if_full) {
  Lookup found = find(caller, groups_.size() < context_.limits.groups ? GroupError::kNone : if_full);
  if (found.error != GroupError::kNone || found.at != groups_.end()) return found;
  found.at = groups_.try_emplace(caller.group, context_, GroupMembership()).first;
  found.at->second.created = context_.now.wall;
  return found;
}

GroupError GroupTable::check_limits(const JoinCall& call) const {
  const GroupLimits& limits = context_.limits;
  const GroupMember& member = call.member;
  if (member.session_timeout < limits.session_timeout_min || member.session_timeout > limits.session_timeout_max) {
    return GroupError::kInvalidSessionTimeout;
  }
  std::size_t longest_name = std::max(call.protocol_type.size(), member.instance_id ? member.instance_id->size() : 0);
  for (const GroupProtocol& protocol : member.protocols) longest_name = std::max(longest_name, protocol.name.size());
  return longest_name > limits.name_bytes || member.protocols.size() > limits.protocols ? GroupError::kInvalidRequest : GroupError::kNone;
}

GroupError GroupTable::admit_offset(Entries::iterator at, const StreamScope& scope, CommitCall::Item& item) const {
  if (!scope.covers(item.key.topic.stream)) return GroupError::kTopicAuthorizationFailed;
  if (utf16_length(item.value.metadata) > context_.limits.offset_metadata_characters) return GroupError::kOffsetMetadataTooLarge;
  const GroupOffsets& offsets = at->second.offsets;
  const auto before = offsets.find(item.key);
  const std::size_t bytes_before = before == offsets.end() ? 0 : offset_bytes(at->first, item.key, before->second);
  const std::size_t bytes_after = offset_bytes(at->first, item.key, item.value);
  if (!context_.has_space(bytes_before, bytes_after)) return GroupError::kInvalidCommitOffsetSize;
  const bool same_topic = before != offsets.end() && before->second.incarnation == item.value.incarnation;
  item.value.expired = same_topic ? before->second.expired + expired_by_commit(before->second, item) : 0;
  return GroupError::kNone;
}

const CommittedOffset& GroupTable::store_offset(Entries::iterator at, const OffsetKey& key, CommittedOffset value) {
  const auto [stored, added] = at->second.offsets.try_emplace(key);
  if (!added) context_.bytes -= offset_bytes(at->first, key, stored->second);
  context_.bytes += offset_bytes(at->first, key, value);
  value.committed_at = context_.now.wall;
  return stored->second = std::move(value);
}

void GroupTable::erase_offset(Entries::iterator at, const OffsetKey& key) {
  const auto offset = at->second.offsets.find(key);
  if (offset == at->second.offsets.end()) return;
  context_.bytes -= offset_bytes(at->first, key, offset->second);
  dirty_offsets_.emplace(at->first, key);
  at->second.offsets.erase(offset);
}

void GroupTable::erase_group(Entries::iterator at) {
  Entry& entry = at->second;
  while (!entry.offsets.empty()) erase_offset(at, entry.offsets.begin()->first);
  if (entry.group.membership().generation > 0) dirty_groups_.insert(at->first);
  context_.bytes -= entry.group_bytes;
  groups_.erase(at);
}

void GroupTable::settle(Entries::iterator at) {
  Entry& entry = at->second;
  if (entry.group.take_changed()) dirty_groups_.insert(at->first);
  const std::size_t bytes = entry.group.bytes();
  context_.bytes = context_.bytes - entry.group_bytes + bytes;
  entry.group_bytes = bytes;
}

}  // namespace sluice::kafka_api
