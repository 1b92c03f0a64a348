// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/sink_batch.hpp"

#include <sluice/abi/kafka_topic.h>

namespace sluice::pipeline {

namespace {

sluice_bytes abi_bytes(Bytes bytes) {
  return {reinterpret_cast<const std::uint8_t*>(bytes.data()), bytes.size()};
}
sluice_text abi_text(std::string_view text) {
  return {text.data(), text.size()};
}

}  // namespace

const sluice_batch& SinkBatch::fill(const plugin::Assignment& to, const LaneBatch& batch,
                                    const std::map<Offset, DeadLetterReason>& origins) {
  records_.clear();
  headers_.clear();
  ranges_.clear();
  event_payloads_.reset();
  for (const client::LogBlock& block : batch.blocks) {
    client::LogRecord carrier{block.offset, block.timestamp, {}};
    carrier.record.id = block.first_id();
    carrier.record.payload = block.bytes();
    add_record(carrier, carrier.record);
    ranges_.push_back({block.first_row, block.rows});
  }
  for (std::size_t i = 0; i < batch.items.size(); ++i) {
    const client::LogRecord& from = *batch.items[i].record;
    const auto retried = origins.find(from.offset);
    const std::string_view topic = retried != origins.end() ? retried->second.source.topic.topic : to.topic.topic;
    if (batch.outputs.empty()) {
      // The headers follow the payload, which nothing has read lately.
      constexpr std::size_t kPrefetchDistance = 8;
      const std::size_t ahead = std::min(i + kPrefetchDistance, batch.items.size() - 1);
      __builtin_prefetch(batch.items[ahead].record->record.headers.encoded().data());
      add_event(topic, from, from.record);
      continue;
    }
    const auto& parts = batch.outputs[i]->parts;
    for (std::uint32_t part = 0; part < parts.size(); ++part) {
      const auto& routed = parts[part].topic;
      add_event(topic, from, parts[part].record.view(), routed ? std::string_view(*routed) : std::string_view());
      records_.back().part_index = part;
      if (parts.size() > 1) records_.back().flags |= SLUICE_RECORD_IS_PART;
    }
  }
  if (!headers_.empty()) lay_headers();
  if (!origins.empty()) lay_origins(origins);

  batch_ = {};
  batch_.struct_size = sizeof(sluice_batch);
  batch_.record_stride = sizeof(sluice_record);
  batch_.cluster_id_low = cluster_id_.low;
  batch_.cluster_id_high = cluster_id_.high;
  batch_.stream = abi_text(to.topic.stream);
  batch_.topic = abi_text(to.topic.topic);
  batch_.partition = to.partition.value();
  batch_.record_count = narrow<std::uint32_t>(records_.size());
  batch_.incarnation = to.incarnation.value();
  batch_.epoch = to.epoch.value();
  batch_.records = records_.data();
  return batch_;
}

void SinkBatch::add_event(std::string_view topic, const client::LogRecord& from, const RecordView& content, std::string_view routed_topic) {
  if (events_ == nullptr) return add_record(from, content, routed_topic);
  add_record(from, events_->of_topic(topic).apply(content, from.timestamp, event_payloads_), routed_topic);
}

void SinkBatch::add_record(const client::LogRecord& from, const RecordView& content, std::string_view routed_topic) {
  sluice_record& record = records_.emplace_back();
  record.struct_size = sizeof(sluice_record);
  record.format = content.format;
  record.schema_id = content.schema_id;
  record.id_low = content.id.low;
  record.id_high = content.id.high;
  if (content.key) {
    record.flags |= SLUICE_RECORD_HAS_KEY;
    record.key = abi_bytes(*content.key);
  }
  if (content.payload) {
    record.flags |= SLUICE_RECORD_HAS_PAYLOAD;
    record.payload = abi_bytes(*content.payload);
  }
  constexpr std::string_view kRouteHeader = SLUICE_KAFKA_TOPIC_HEADER;
  std::string_view last_name;
  for (const HeaderView header : content.headers) {
    last_name = header.name;
    sluice_header& added = headers_.emplace_back();  // copying a temporary would stall on its stores
    added.name = abi_text(header.name);
    added.value = abi_bytes(header.value);
    ++record.header_count;
  }
  // A producer must not be able to choose the table or index by sending this header.
  if (!routed_topic.empty() || last_name == kRouteHeader) {
    headers_.push_back({abi_text(kRouteHeader), abi_bytes(as_bytes(routed_topic))});
    ++record.header_count;
  }
  record.origin_timestamp_us = content.origin_timestamp.value();
  record.offset = from.offset.value();
  record.timestamp_us = from.timestamp.value();
}

void SinkBatch::lay_headers() {
  // Only now does the vector stay where it is.
  const sluice_header* at = headers_.data();
  for (sluice_record& record : records_) {
    if (record.header_count > 0) record.headers = at;
    at += record.header_count;
  }
}

void SinkBatch::lay_origins(const std::map<Offset, DeadLetterReason>& origins) {
  origins_.clear();
  origins_.reserve(records_.size());
  for (sluice_record& record : records_) {
    const auto found = origins.find(Offset(record.offset));
    if (found == origins.end()) continue;
    const Coordinates& from = found->second.source;
    origins_.push_back({.struct_size = sizeof(sluice_origin),
                        .partition = from.partition.value(),
                        .cluster_id_low = from.cluster_id.low,
                        .cluster_id_high = from.cluster_id.high,
                        .stream = abi_text(from.topic.stream),
                        .topic = abi_text(from.topic.topic),
                        .incarnation = from.incarnation.value(),
                        .offset = from.offset.value()});
    record.origin = &origins_.back();
  }
}

}  // namespace sluice::pipeline
