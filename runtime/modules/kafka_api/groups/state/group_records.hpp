// SPDX-License-Identifier: Apache-2.0
// The records of the internal topic that stores groups. docs/internals/consumer-groups.md specifies them.
#pragma once

#include "core/base/bytes.hpp"
#include "runtime/modules/kafka_api/groups/state/group_types.hpp"

namespace sluice::kafka_api {

struct GroupRecord {
  ByteVector key{};
  std::optional<ByteVector> value{};  // absent for a tombstone
  bool joins_next = false;            // the next record must be in the same batch

  friend bool operator==(const GroupRecord&, const GroupRecord&) = default;
};

// A record without meaning. Committing it proves that its writer still leads the partition.
[[nodiscard]] GroupRecord marker_record();
// A null `membership` or `offset` gives a tombstone.
[[nodiscard]] GroupRecord membership_record(std::string_view group, const GroupMembership* membership);
[[nodiscard]] GroupRecord offset_record(std::string_view group, const OffsetKey& key, const CommittedOffset* offset);

// Applies one record to `groups`, or fails with base.decode and changes nothing.
[[nodiscard]] Result<void> replay_group_record(Bytes key, std::optional<Bytes> value, GroupSnapshots& groups);

}  // namespace sluice::kafka_api
