// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/group_records.hpp"

#include <fmt/format.h>

namespace sluice::kafka_api {
namespace {

enum class GroupRecordKind : std::uint8_t { kMarker = 0, kMembership = 1, kOffset = 2 };
constexpr std::uint8_t kGroupValueVersion = 1;

// Reads fields in sequence. After a failure it returns zeros, and finished() is false.
class GroupFieldReader {
 public:
  explicit GroupFieldReader(Bytes bytes) : in_(bytes) {}

  template <std::integral T>
  T number() {
    return in_.get<T>().value_or(0);
  }
  std::uint8_t at_most(std::uint8_t max) {
    const auto value = number<std::uint8_t>();
    require(value <= max);
    return valid_ ? value : std::uint8_t{0};
  }
  bool flag() { return at_most(1) == 1; }
  std::string text() { return std::string(as_text(in_.get_sized().value_or(Bytes()))); }
  template <typename ReadItem>
  void list(const ReadItem& read_item) {
    for (auto left = number<std::uint32_t>(); left > 0 && valid_ && !in_.failed(); --left) read_item();
  }
  void require(bool condition) { valid_ = valid_ && condition; }
  [[nodiscard]] bool finished() const { return valid_ && in_.finished(); }

 private:
  ByteReader in_;
  bool valid_ = true;
};

ByteVector group_record_key(GroupRecordKind kind, std::string_view group) {
  ByteVector key;
  ByteWriter out(key);
  out.put(std::to_underlying(kind));
  out.put_sized(group);
  return key;
}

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
  out.put<std::uint8_t>(member.streams.all ? 1 : 0);
  out.put(narrow<std::uint32_t>(member.streams.streams.size()));
  for (const std::string& stream : member.streams.streams) out.put_sized(stream);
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
  member.streams.all = in.flag();
  in.list([&] { member.streams.streams.insert(in.text()); });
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

CommittedOffset read_committed_offset(GroupFieldReader& in) {
  return {.incarnation = Incarnation(in.number<std::uint64_t>()),
          .offset = in.number<std::int64_t>(),
          .leader_epoch = in.number<std::int32_t>(),
          .metadata = in.text(),
          .committed_at = TimestampUs(in.number<std::int64_t>()),
          .expired = in.number<std::uint64_t>()};
}

template <typename T>
Result<T> read_group_value(Bytes value, T (*read)(GroupFieldReader&)) {
  GroupFieldReader in(value);
  if (const auto version = in.number<std::uint8_t>(); version != kGroupValueVersion) {
    return fail(sluice::Errc::kDecode, fmt::format("a consumer group record has version {}, which this release cannot read", version));
  }
  T decoded = read(in);
  if (!in.finished()) return fail(sluice::Errc::kDecode, "a consumer group record has a malformed value");
  return decoded;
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
  key_out.put_sized(key.topic.stream);
  key_out.put_sized(key.topic.topic);
  key_out.put(key.partition);
  if (offset == nullptr) return record;
  ByteWriter out(record.value.emplace());
  out.put(kGroupValueVersion);
  out.put(offset->incarnation.value());
  out.put(offset->offset);
  out.put(offset->leader_epoch);
  out.put_sized(offset->metadata);
  out.put(offset->committed_at.value());
  out.put(offset->expired);
  return record;
}

Result<void> replay_group_record(Bytes key, std::optional<Bytes> value, GroupSnapshots& groups) {
  GroupFieldReader in(key);
  const auto kind = static_cast<GroupRecordKind>(in.at_most(std::to_underlying(GroupRecordKind::kOffset)));
  const std::string id = in.text();
  OffsetKey partition;
  if (kind == GroupRecordKind::kOffset) partition = {{in.text(), in.text()}, in.number<std::int32_t>()};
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
