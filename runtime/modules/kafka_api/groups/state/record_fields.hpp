// SPDX-License-Identifier: Apache-2.0
// The fields that the records of groups and transactions share.
#pragma once

#include <fmt/format.h>

#include "core/base/bytes.hpp"
#include "runtime/modules/kafka_api/groups/state/group_types.hpp"

namespace sluice::kafka_api {

enum class GroupRecordKind : std::uint8_t { kMarker = 0, kMembership = 1, kOffset = 2, kTransaction = 3 };
inline constexpr std::uint8_t kGroupValueVersion = 1;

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

[[nodiscard]] ByteVector group_record_key(GroupRecordKind kind, std::string_view id);

void write_scope(ByteWriter& out, const StreamScope& scope);
void write_offset_key(ByteWriter& out, const OffsetKey& key);
void write_committed_offset(ByteWriter& out, const CommittedOffset& offset);
[[nodiscard]] StreamScope read_scope(GroupFieldReader& in);
[[nodiscard]] OffsetKey read_offset_key(GroupFieldReader& in);
[[nodiscard]] CommittedOffset read_committed_offset(GroupFieldReader& in);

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

}  // namespace sluice::kafka_api
