// SPDX-License-Identifier: Apache-2.0
#include "log_verifier.hpp"

#include <algorithm>
#include <utility>

namespace sluice::kafka {
namespace {

// Bounds the time spent on records behind the fingerprinted ones.
constexpr int kResponsesPerPollMax = 10'000;

Properties verifier_properties(const SourceSettings& settings) {
  return settings.consumer_properties({
      // Fingerprints of uncommitted records then look like compacted ones, which is harmless.
      {"isolation.level", "read_committed"},
      {"fetch.min.bytes", "1"},
      {"max.partition.fetch.bytes", "65536"},
      {"queued.min.messages", "5000"},
      {"queued.max.messages.kbytes", "4096"},
  });
}

}  // namespace

void LogVerifier::start(std::span<Position* const> partitions, bool after_absence) {
  const Handle<PartitionList> list(rd_kafka_topic_partition_list_new(0));
  for (Position* position : partitions) {
    if (probes_.contains(position)) continue;
    const Sample& first = position->fingerprint.first;
    // The last offset may be a transaction marker.
    const std::int64_t offset = first.exists() ? first.offset : std::max<std::int64_t>(position->fetched - 2, 0);
    rd_kafka_topic_partition_list_add(list.get(), position->topic.c_str(), position->partition)->offset = offset;
    probes_[position] = {.expected = position->fingerprint,
                         .successor = std::exchange(position->candidate, {}),
                         .offset = offset,
                         .after_absence = after_absence};
  }
  if (list->cnt == 0) return;
  if (!client_) client_.emplace(RD_KAFKA_CONSUMER, settings_, Properties{}, context_, Client::Callbacks{}, verifier_properties(settings_));
  const Handle<rd_kafka_error_t> error(rd_kafka_incremental_assign(client_->get(), list.get()));
  if (error) client_->fail("verify the stored offsets", rd_kafka_error_code(error.get()));
}

LogVerifier::Findings LogVerifier::poll(int wait_ms) {
  Findings findings;
  if (!client_) return findings;
  rd_kafka_poll(client_->get(), 0);
  const Handle<PartitionList> finished(rd_kafka_topic_partition_list_new(0));
  for (int count = 0; count < kResponsesPerPollMax && !probes_.empty(); ++count) {
    const Handle<rd_kafka_message_t> response(rd_kafka_consumer_poll(client_->get(), count == 0 ? wait_ms : 0));
    if (!response) break;
    if (response->rkt == nullptr || response->partition < 0) continue;
    Position& position = positions_.at(rd_kafka_topic_name(response->rkt), response->partition);
    const auto probe = probes_.extract(&position);
    if (probe.empty()) continue;
    rd_kafka_topic_partition_list_add(finished.get(), position.topic.c_str(), position.partition);
    const bool inconclusive = is_inconclusive(position, probe.mapped(), *response);
    position.is_restored = false;
    if (!conclude(position, probe.mapped(), *response)) {
      findings.replaced.push_back(&position);
    } else if (inconclusive) {
      findings.unverified.push_back(&position);
    }
  }
  if (finished->cnt > 0) {
    const Handle<rd_kafka_error_t> error(rd_kafka_incremental_unassign(client_->get(), finished.get()));
    if (error) client_->fail("verify the stored offsets", rd_kafka_error_code(error.get()));
    client_->wake_fetchers();
  }
  return findings;
}

// Retention of the fingerprinted records raises no doubt: a new log would have to start just between them and the stored offset.
bool LogVerifier::is_inconclusive(const Position& position, const Probe& probe, const rd_kafka_message_t& response) {
  if (!probe.after_absence || position.id_confirmed || response.err != RD_KAFKA_RESP_ERR_NO_ERROR) return false;
  if (!probe.expected.first.exists()) return position.is_restored;
  return response.offset != probe.expected.first.offset && response.offset != probe.expected.second.offset;
}

bool LogVerifier::conclude(Position& position, const Probe& probe, const rd_kafka_message_t& response) {
  const bool is_record = response.err == RD_KAFKA_RESP_ERR_NO_ERROR;
  if (position.fingerprint != probe.expected) return true;
  Fingerprint next = probe.successor;
  if (!probe.expected.first.exists()) {
    if (is_record) next = {.first = Sample::of(response)};
    // The log starts later, so any record at this offset belongs to another log.
    const bool is_gone =
        response.err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET &&
        std::string_view(rd_kafka_message_errstr(&response)).find(rd_kafka_err2str(RD_KAFKA_RESP_ERR_OFFSET_OUT_OF_RANGE)) !=
            std::string_view::npos;
    if (is_gone && !next.first.exists()) next = {.first = {.offset = probe.offset}};
  } else if (is_record) {
    if (probe.expected.is_contradicted_by(Sample::of(response))) return false;
  } else if (response.err != RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET && response.err != RD_KAFKA_RESP_ERR__PARTITION_EOF) {
    if (!position.candidate.first.exists()) position.candidate = next;  // no result, so the next refresh tries again
    return true;
  }
  if (next.first.exists() && next != position.fingerprint) {
    position.fingerprint = next;
    // An older fingerprint is as good, so a newer one waits for the next records.
    if (!probe.expected.first.exists()) positions_.mark_changed();
  }
  return true;
}

}  // namespace sluice::kafka
