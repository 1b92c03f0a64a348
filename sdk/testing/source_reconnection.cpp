// SPDX-License-Identifier: Apache-2.0
#include <set>

#include "conformance_support.hpp"
#include "reconnection.hpp"

namespace sluice::testing {
namespace {

// Reads rows through connection failures. A reopened source gets the stored state. Duplicates are allowed, because a broker repeats a
// message whose acknowledgement was lost.
class ReconnectingCollection : public Reconnection {
 public:
  explicit ReconnectingCollection(SourceSubject& subject) : Reconnection(subject, subject.source_descriptor()), origin_(subject) {
    for (std::string& row : subject.rows()) missing_.insert(std::move(row));
  }

  // Makes the next call.
  void step() {
    if (must_open()) {
      source_ = &origin_.make();
      note_open(source_->open(origin_.config(), state_));
    } else if (source_->batches_in_flight() > 0) {
      acknowledge();
    } else {
      poll();
    }
  }
  void open() {
    step_until([this] { return !must_open(); }, "the source does not open");
  }
  // Returns after a poll with a new row, before its acknowledgement.
  void read_batch() {
    const std::size_t before = missing_.size();
    if (before > 0) step_until([&] { return missing_.size() < before; }, "the row \"" + *missing_.begin() + "\" never arrives");
  }
  void acknowledge() {
    if (source_->batches_in_flight() > 0) note_call(source_->ack());
    state_ = source_->stored_state();
  }
  void expect_no_loss() {
    while (!missing_.empty()) read_batch();
    acknowledge();
    expect_connection();
  }

 private:
  void step_until(const std::function<bool()>& is_done, const std::string& problem) {
    const auto attempt = [&] {
      step();
      return is_done();
    };
    repeat(attempt, problem);
  }
  void poll() {
    origin_.wait_for_rows();
    const PollReport polled = source_->poll({.max_records = 3});
    if (note_call(polled.failure) && !polled.records.empty()) note_success();
    for (const TakenRecord& record : polled.records) missing_.erase(record.payload.value_or(""));
  }

  SourceSubject& origin_;
  SourceDriver* source_ = nullptr;
  std::optional<std::string> state_;
  std::set<std::string> missing_;
};

}  // namespace

Findings survives_an_idle_disconnect(SourceSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingCollection collection(subject);
    collection.open();
    collection.faults().drop_connections();
    collection.read_batch();
    collection.faults().drop_connections();
    collection.expect_no_loss();
  });
}

Findings survives_a_disconnect_during_a_call(SourceSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingCollection collection(subject);
    collection.open();
    // The response comes first, because a source may get all the rows in one.
    collection.faults().lose_next_response();
    collection.read_batch();
    collection.acknowledge();
    collection.faults().lose_next_request();
    collection.expect_no_loss();
    collection.expect_lost_message();
  });
}

Findings starts_with_the_server_down(SourceSubject& subject) {
  return judged([&](Findings& /*findings*/) {
    ReconnectingCollection collection(subject);
    collection.faults().set_server_down(true);
    collection.step();
    // A source that opens without its server also gets a poll.
    if (!collection.must_open()) collection.step();
    collection.faults().set_server_down(false);
    collection.expect_no_loss();
  });
}

}  // namespace sluice::testing
