// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/sink/delivery_marker.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/parse_number.hpp"

namespace sluice::pipeline {
namespace {

std::string delivery_marker_name(const SinkSession& session) {
  return partition::source_name(session.config().key, "#delivered");
}

// A later delivery changes the prefix, which invalidates the marker.
std::string delivery_marker_prefix(Offset start_offset, const client::Accounting& accounting) {
  return fmt::format("{} {} ", start_offset, accounting.delivered);
}

}  // namespace

Result<DeliveryMarker> DeliveryMarker::begin(SinkSession& session, client::PartitionRef partition, Offset delivered_next) {
  DeliveryMarker marker;
  marker.name_ = delivery_marker_name(session);
  SLUICE_TRY(const auto begun, session.store().states.begin_source(partition, {marker.name_, session.context().placement}));
  marker.epoch_ = begun.epoch;
  marker.sequence_ = begun.state ? begun.state->sequence : 0;
  marker.delivered_next_ = delivered_next;
  return marker;
}

Result<bool> DeliveryMarker::explains(SinkSession& session, client::PartitionRef partition, const client::GroupPosition& position,
                                      Offset sink_next) {
  SLUICE_TRY(const auto state, session.store().states.source_state(partition, delivery_marker_name(session)));
  if (!state) return false;
  if (position.accounting.delivered == 0) return true;
  const std::string prefix = delivery_marker_prefix(position.start_offset, position.accounting);
  const std::string_view value = as_text(state->bytes);
  if (!value.starts_with(prefix)) return false;
  const auto delivered_next = parse_number<std::uint64_t>(value.substr(prefix.size()));
  return delivered_next && sink_next.value() >= *delivered_next;
}

Result<std::optional<client::AppendBatch>> DeliveryMarker::prepare(Offset start_offset, const PartitionProgress::Commit& commit) {
  delivered_next_ = std::max(delivered_next_, commit.delivered_next);
  if (delivered_next_ == commit.next) return std::nullopt;
  prepared_ = fmt::format("{}{}", delivery_marker_prefix(start_offset, commit.accounting), delivered_next_);
  if (prepared_ == stored_) return std::nullopt;
  const Bytes value = as_bytes(prepared_);
  client::AppendBatch batch;
  SLUICE_CHECK(batch.set_state({.connector = name_, .sequence = ++sequence_, .bytes = ByteVector(value.begin(), value.end())}, epoch_));
  return std::optional(std::move(batch));
}

}  // namespace sluice::pipeline
