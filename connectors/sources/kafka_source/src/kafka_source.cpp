// SPDX-License-Identifier: Apache-2.0
#include "kafka_source.hpp"

#include <utility>

namespace sluice::kafka {

void KafkaSource::open(std::optional<std::string_view> state) {
  context_.set_finished(false);
  has_stored_state_ = state.has_value();
  must_store_start_ = !state && settings_.start_from == QueueStart::kLatest;
  gaps_.open(state ? positions_.load(*state) : OldWarnings{});
  // A source that began without copies keeps its topics and their partitions, because its sinks depend on them.
  if (settings_.route_by_topic && can_copy_topics(context_) && (!state || positions_.copies_topics())) {
    positions_.set_copies_topics();
    copier_.emplace(context_);
  }
  connected().check_access();
  if (!has_stored_state_) consumer_->choose_first_offsets();
}

void KafkaSource::poll(const PollRequest& request, SourceWriter& writer) {
  // A failed fetch stores nothing, and the reopened source would then skip to a later end.
  if (!std::exchange(must_store_start_, false) && emitted_ == unacked_.size()) fetch(request);
  if (copier_) prepare_copies();
  if (is_one_off_) context_.set_finished(has_read_everything());
  std::size_t end = emitted_;
  for (; end < unacked_.size(); ++end) {
    if (unacked_[end].is_record && append(unacked_[end], request.partitions, writer) == AppendResult::kFull) break;
  }
  if (end == emitted_ && !positions_.is_changed()) {
    // The start offsets are stored even without records. Otherwise a restart with start_from = "latest" would skip ahead again.
    if (!has_stored_state_ && in_flight_.empty()) writer.set_state(positions_.encode());
    return;
  }
  const bool has_records = writer.expects_result();
  if (!has_records && !in_flight_.empty()) return;  // a checkpoint waits until the earlier records are acknowledged
  in_flight_.push_back({request.batch_id, end - emitted_});
  for (; emitted_ < end; ++emitted_) unacked_[emitted_].position->emitted = unacked_[emitted_].offset + 1;
  if (has_records) {
    writer.set_state(positions_.encode());
  } else {
    writer.checkpoint(positions_.encode());
  }
}

void KafkaSource::on_result(std::uint64_t batch_id, BatchResult result) {
  if (in_flight_.empty() || in_flight_.front().batch_id != batch_id) return;  // already rewound by an earlier nack
  if (result == BatchResult::kNacked) {
    in_flight_.clear();
    emitted_ = 0;
    positions_.rewind_to_acked();
    return;
  }
  for (std::size_t i = 0; i < in_flight_.front().messages; ++i) {
    unacked_.front().position->acked = unacked_.front().offset + 1;
    unacked_.pop_front();
    --emitted_;
  }
  in_flight_.pop_front();
  has_stored_state_ = true;
  if (in_flight_.empty() && (!unacked_.empty() || positions_.is_changed())) context_.wake();
}

bool KafkaSource::has_read_everything() const {
  if (copier_ && !copier_->is_idle()) return false;
  return unacked_.empty() && consumer_ && consumer_->has_reached_ends() && !gaps_.can_skip(unacked_);
}

Consumer& KafkaSource::connected() {
  if (!consumer_) consumer_ = std::make_unique<Consumer>(settings_, positions_, gaps_, context_);
  return *consumer_;
}

void KafkaSource::fetch(const PollRequest& request) {
  try {
    if (gaps_.can_skip(unacked_)) connected().skip_gaps(unacked_);
    if (consumer_ && consumer_->is_outdated()) consumer_.reset();
    connected().fetch(request, unacked_);
  } catch (const CancelledError&) {
    throw;  // close follows, and may block
  } catch (...) {
    consumer_.reset();
    throw;
  }
}

void KafkaSource::prepare_copies() {
  if (consumer_) consumer_->visit_new_listing([this](const Position& position) { copier_->note(position); });
  if (copier_->is_idle()) return;
  copier_->prepare_some(connected());
  if (!copier_->is_idle()) context_.wake();
}

AppendResult KafkaSource::append(const Message& message, std::uint32_t partitions, SourceWriter& writer) {
  headers_.clear();
  for (const auto& [name, value] : message.headers) headers_.emplace_back(name, value);
  Route route;
  if (copier_) {
    copier_->note(*message.position);
    const std::optional<std::int32_t> partition = copier_->partition_for(*message.position);
    if (!partition) return AppendResult::kFull;
    if (settings_.partitioning == Partitioning::kPreserve) route.partition = *partition;
  } else if (settings_.partitioning == Partitioning::kPreserve && partitions > 0) {
    route.partition = message.position->partition % static_cast<std::int32_t>(partitions);
  }
  return writer.append({.key = message.key,
                        .payload = message.value,
                        .headers = headers_,
                        .origin_timestamp_us = message.timestamp_us,
                        .format = static_cast<Format>(settings_.format),
                        .topic = settings_.route_by_topic ? std::string_view(message.position->sluice_topic) : std::string_view()},
                       route);
}

}  // namespace sluice::kafka
