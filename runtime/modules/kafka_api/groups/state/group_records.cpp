// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/group_records.hpp"

#include <fmt/format.h>

#include "runtime/modules/kafka_api/groups/state/record_fields.hpp"

namespace sluice::kafka_api {
namespace {

void write_group_member(ByteWriter& out, const GroupMember& member) {
  out.put<std::uint8_t>(member.instance_id ? 1 : 0);
  if (member.instance_id) out.put_sized(*member.instance_id);
  out.put_sized(member.client_id);
  out.put_sized(member.client_host);
  out.put(narrow<std::uint32_t>(member.session_timeout.count()));
  out.put(narrow<std::uint32_t>(member.rebalance_timeout.count()));
  out.put(narrow<std::uint32_t>(member.protocols.size()));
  for (const GroupProtocol& protocol : member.protocols) {
    out.put_sized(protocol.name);
    out.put_sized(protocol.metadata);
  }
  out.put_sized(member.assignment);
  write_scope(out, member.streams);
}

GroupMember read_group_member(GroupFieldReader& in) {
  GroupMember member;
  if (in.flag()) member.instance_id = in.text();
  member.client_id = in.text();
  member.client_host = in.text();
  member.session_timeout = std::chrono::milliseconds(in.number<std::uint32_t>());
  member.rebalance_timeout = std::chrono::milliseconds(in.number<std::uint32_t>());
  in.list([&] { member.protocols.push_back({in.text(), in.text()}); });
  member.assignment = in.text();
  member.streams = read_scope(in);
  return member;
}

GroupMembership read_membership(GroupFieldReader& in) {
  GroupMembership membership{.state = static_cast<GroupState>(in.at_most(std::to_underlying(GroupState::kStable))),
                             .generation = in.number<std::int32_t>(),
                             .protocol_type = in.text(),
                             .protocol = in.text(),
                             .leader = in.text(),
                             .empty_since = TimestampUs(in.number<std::int64_t>())};
  in.list([&] {
    std::string id = in.text();
    in.require(!id.empty());
    in.require(membership.members.emplace(std::move(id), read_group_member(in)).second);
  });
  in.require(membership.generation >= 0 && membership.members.empty() == (membership.state == GroupState::kEmpty));
  return membership;
}

}  // namespace

GroupRecord marker_record() {
  return {group_record_key(GroupRecordKind::kMarker, {}), ByteVector{std::byte{kGroupValueVersion}}};
}

GroupRecord membership_record(std::string_view group, const GroupMembership* membership) {
  GroupRecord record{.key = group_record_key(GroupRecordKind::kMembership, group)};
  if (membership == nullptr) return record;
  ByteWriter out(record.value.emplace());
  out.put(kGroupValueVersion);
  out.put(std::to_underlying(membership->state));
  out.put(membership->generation);
  out.put_sized(membership->protocol_type);
  out.put_sized(membership->protocol);
  out.put_sized(membership->leader);
  out.put(membership->empty_since.value());
  out.put(narrow<std::uint32_t>(membership->members.size()));
  for (const auto& [id, member] : membership->members) {
    out.put_sized(id);
    write_group_member(out, member);
  }
  return record;
}

GroupRecord offset_record(std::string_view group, const OffsetKey& key, const CommittedOffset* offset) {
  GroupRecord record{.key = group_record_key(GroupRecordKind::kOffset, group)};
  ByteWriter key_out(record.key);
  write_offset_key(key_out, key);
  if (offset == nullptr) return record;
  ByteWriter out(record.value.emplace());
  out.put(kGroupValueVersion);
  write_committed_offset(out, *offset);
  return record;
}

Result<void> replay_group_record(Bytes key, std::optional<Bytes> value, GroupSnapshots& groups) {
  GroupFieldReader in(key);
  const auto kind = static_cast<GroupRecordKind>(in.at_most(std::to_underlying(GroupRecordKind::kOffset)));
  const std::string id = in.text();
  OffsetKey partition;
  if (kind == GroupRecordKind::kOffset) partition = read_offset_key(in);
  if (!in.finished())
    return fail(sluice::Errc::kDecode, "a consumer group record has a malformed key, or a kind that this release cannot read");
  if (kind == GroupRecordKind::kMarker) return {};

  if (!value) {
    GroupSnapshot& group = groups[id];
    if (kind == GroupRecordKind::kMembership) {
      group.membership = {};
    } else {
      group.offsets.erase(partition);
    }
    if (group.offsets.empty() && group.membership == GroupMembership()) groups.erase(id);
  } else if (kind == GroupRecordKind::kMembership) {
    SLUICE_TRY(groups[id].membership, read_group_value(*value, read_membership));
  } else {
    SLUICE_TRY(groups[id].offsets[partition], read_group_value(*value, read_committed_offset));
  }
  return {};
}

}  // namespace sluice::kafka_api
