// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/groups/state/consumer_protocol.hpp"

#include <bit>

#include "core/base/bytes.hpp"
#include "runtime/modules/kafka_api/broker/topics.hpp"

namespace sluice::kafka_api {
namespace {

// Returns 0 once the reader has failed.
template <std::unsigned_integral T>
T next_big_endian(ByteReader& in) {
  return std::byteswap(in.get<T>().value_or(0));
}

std::optional<client::TopicName> next_topic_name(ByteReader& in) {
  const auto name = in.get_bytes(next_big_endian<std::uint16_t>(in));
  if (!name) return std::nullopt;
  auto topic = to_sluice_name(as_text(*name));
  return topic ? std::optional(*std::move(topic)) : std::nullopt;
}

// Every version of both messages starts with a version number and an array of topics.
std::uint32_t next_topic_count(ByteReader& in) {
  next_big_endian<std::uint16_t>(in);
  return next_big_endian<std::uint32_t>(in);
}

}  // namespace

std::optional<std::set<client::TopicName>> subscribed_topics(std::string_view protocol_type, const GroupMember& member) {
  if (protocol_type != kConsumerProtocolType) return std::nullopt;
  std::set<client::TopicName> topics;
  for (const GroupProtocol& protocol : member.protocols) {
    ByteReader in(as_bytes(protocol.metadata));
    for (std::uint32_t left = next_topic_count(in); left > 0 && !in.failed(); --left) {
      if (auto topic = next_topic_name(in)) topics.insert(*std::move(topic));
    }
    if (in.failed()) return std::nullopt;
  }
  return topics;
}

std::set<OffsetKey> assigned_partitions(std::string_view protocol_type, const GroupMember& member) {
  if (protocol_type != kConsumerProtocolType) return {};
  std::set<OffsetKey> partitions;
  ByteReader in(as_bytes(member.assignment));
  for (std::uint32_t topics = next_topic_count(in); topics > 0 && !in.failed(); --topics) {
    const auto topic = next_topic_name(in);
    for (auto left = next_big_endian<std::uint32_t>(in); left > 0 && !in.failed(); --left) {
      const auto index = next_big_endian<std::uint32_t>(in);
      if (topic && index < client::kPartitionsMax) partitions.insert({*topic, static_cast<std::int32_t>(index)});
    }
  }
  if (in.failed()) partitions.clear();
  return partitions;
}

}  // namespace sluice::kafka_api
