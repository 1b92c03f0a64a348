// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <set>
#include <stdexcept>

#include "conformance_support.hpp"
#include "reconnection.hpp"

namespace sluice::testing {
namespace {

// Delivers batches through connection failures. A reopened sink gets the records that were not durable again.
class ReconnectingDelivery : public Reconnection {
 public:
  explicit ReconnectingDelivery(SinkSubject& subject) : Reconnection(subject), back_end_(subject) {}

  void add_batch() {
    for (int i = 0; i < 5; ++i) unsent_.insert(end_++);
  }
  // Makes the next call. Returns true if every record is durable.
  bool step() {
    if (must_open()) {
      open();
    } else if (!is_assigned_) {
      assign();
    } else {
      unsent_.empty() ? flush() : write();
      take_results();
    }
    return part_.committed_next == end_;
  }
  // Adds a batch, and returns when the sink has accepted it.
  void write_batch() {
    add_batch();
    repeat([this] { return step() || unsent_.empty(); }, "the sink does not recover");
  }
  // Adds a batch, and returns when it is durable.
  void deliver_batch() {
    add_batch();
    repeat([this] { return step(); }, "the sink does not recover");
  }
  void expect_no_loss() {
    expect_connection();
    const std::vector<std::string> stored = back_end_.stored();
    for (std::uint64_t offset = 0; offset < end_; ++offset) {
      if (std::find(stored.begin(), stored.end(), payload_of(offset)) != stored.end()) continue;
      throw std::runtime_error(payload_of(offset) + " was lost: the sink reported it as durable, but the back end does not have it");
    }
  }

 private:
  void open() {
    sink_ = &back_end_.make();
    sink_->keep_call_memory();
    is_assigned_ = false;
    note_open(sink_->open(back_end_.config()));
  }
  void assign() {
    ++part_.epoch;
    const AssignReport assigned = sink_->assign({part_});
    is_assigned_ = note_call(assigned.failure);
    if (!is_assigned_) return;
    unsent_.clear();
    for (std::uint64_t offset = assigned.resume_next[0]; offset < end_; ++offset) unsent_.insert(offset);
  }
  void write() {
    const std::uint64_t first = *unsent_.begin();
    std::vector<TestRecord> records;
    for (std::uint64_t offset = first; unsent_.contains(offset); ++offset) {
      records.push_back({.payload = payload_of(offset), .format = Format::kText, .offset = offset});
    }
    const WriteReport written = sink_->write(part_, records);
    unsent_.erase(unsent_.begin(), unsent_.lower_bound(written.accepted_next));
    for (const RecordFailure& failed : written.failed) {
      note_call(failed.outcome);
      unsent_.insert(first + failed.index);
    }
    note_call(written.failure);
  }
  void flush() { note_call(sink_->flush()); }
  void take_results() {
    for (const ReturnedRecord& record : sink_->take_returned()) {
      note_call(record.failure);
      unsent_.insert(record.offset);
    }
    part_.committed_next = std::min(sink_->durable_next(part_), unsent_.empty() ? end_ : *unsent_.begin());
    if (part_.committed_next == end_) note_success();
  }

  SinkSubject& back_end_;
  SinkDriver* sink_ = nullptr;
  TestPartition part_;
  bool is_assigned_ = false;
  std::uint64_t end_ = 0;
  std::set<std::uint64_t> unsent_;
};

}  // namespace

Findings survives_an_idle_disconnect(SinkSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingDelivery delivery(subject);
    delivery.deliver_batch();
    delivery.faults().drop_connections();
    delivery.deliver_batch();
    // A sink that buffers has unflushed records at the second disconnect.
    delivery.write_batch();
    delivery.faults().drop_connections();
    delivery.deliver_batch();
    delivery.expect_no_loss();
  });
}

Findings survives_a_disconnect_during_a_call(SinkSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingDelivery delivery(subject);
    delivery.deliver_batch();
    delivery.faults().lose_next_request();
    delivery.deliver_batch();
    delivery.faults().lose_next_response();
    delivery.deliver_batch();
    delivery.expect_no_loss();
    delivery.expect_lost_message();
  });
}

Findings starts_with_the_server_down(SinkSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingDelivery delivery(subject);
    delivery.faults().set_server_down(true);
    delivery.add_batch();
    delivery.step();
    // A sink that opens without its server also gets assign, write and flush.
    for (int call = 0; call < 3 && !delivery.must_open(); ++call) delivery.step();
    delivery.faults().set_server_down(false);
    delivery.deliver_batch();
    delivery.expect_no_loss();
  });
}

}  // namespace sluice::testing
