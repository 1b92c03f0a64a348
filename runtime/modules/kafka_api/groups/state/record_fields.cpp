// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/record_fields.hpp"

#include <utility>

namespace sluice::kafka_api {

ByteVector group_record_key(GroupRecordKind kind, std::string_view id) {
  ByteVector key;
  ByteWriter out(key);
  out.put(std::to_underlying(kind));
  out.put_sized(id);
  return key;
}

void write_scope(ByteWriter& out, const StreamScope& scope) {
  out.put<std::uint8_t>(scope.all ? 1 : 0);
  out.put(narrow<std::uint32_t>(scope.streams.size()));
  for (const std::string& stream : scope.streams) out.put_sized(stream);
}

void write_offset_key(ByteWriter& out, const OffsetKey& key) {
  out.put_sized(key.topic.stream);
  out.put_sized(key.topic.topic);
  out.put(key.partition);
}

void write_committed_offset(ByteWriter& out, const CommittedOffset& offset) {
  out.put(offset.incarnation.value());
  out.put(offset.offset);
  out.put(offset.leader_epoch);
  out.put_sized(offset.metadata);
  out.put(offset.committed_at.value());
  out.put(offset.expired);
}

StreamScope read_scope(GroupFieldReader& in) {
  StreamScope scope{.all = in.flag()};
  in.list([&] { scope.streams.insert(in.text()); });
  return scope;
}

OffsetKey read_offset_key(GroupFieldReader& in) {
  return {{in.text(), in.text()}, in.number<std::int32_t>()};
}

CommittedOffset read_committed_offset(GroupFieldReader& in) {
  return {.incarnation = Incarnation(in.number<std::uint64_t>()),
          .offset = in.number<std::int64_t>(),
          .leader_epoch = in.number<std::int32_t>(),
          .metadata = in.text(),
          .committed_at = TimestampUs(in.number<std::int64_t>()),
          .expired = in.number<std::uint64_t>()};
}

}  // namespace sluice::kafka_api
