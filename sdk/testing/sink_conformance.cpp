// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "conformance_support.hpp"
#include "reconnection.hpp"

namespace sluice::testing {
namespace {

constexpr std::uint64_t kLargestBatch = 1000;                // records: batching.max_records, unless it is configured otherwise
constexpr std::size_t kLargestRecordBytes = 8 << 20;         // the most that max_record_bytes can be
constexpr std::chrono::milliseconds kSlowCallMax(50);        // deadline of a call whose answer does not come
constexpr std::chrono::milliseconds kAfterItsDeadline(100);  // when the host cancels it

// Brings records to the sink as a host does, and compares what the sink says with what the back end has.
class Delivery {
 public:
  Delivery(SinkSubject& subject, Findings& findings) : subject_(subject), findings_(findings) {}

  // A new instance, which begins with what is durable. False: it does not open.
  bool start() {
    sink_ = &subject_.make();
    sink_->keep_call_memory();
    if (const auto failure = sink_->open(subject_.config())) return report("open failed: " + shown(*failure));
    return assign();
  }
  bool assign() {
    part_.committed_next = durable_;
    ++part_.epoch;
    const AssignReport assigned = sink_->assign({part_});
    if (assigned.failure) return report("assign failed: " + shown(*assigned.failure));
    next_ = assigned.resume_next[0];
    return true;
  }
  // As a host stops: what was taken becomes durable first.
  void stop() {
    flush();
    revoke();
    if (const auto failure = sink_->close()) report("close failed: " + shown(*failure));
  }
  void revoke() {
    if (const auto failure = sink_->revoke({part_})) report("revoke failed: " + shown(*failure));
  }
  // Another owner has delivered what is below `next` and committed it.
  void pass_on(std::uint64_t next) {
    durable_ = next;
    again_.clear();
  }

  // The records up to `end`, in batches.
  void deliver(std::uint64_t end, std::uint64_t batch) {
    int attempts = 0;
    while ((next_ < end || !again_.empty()) && attempts < kAttemptsMax) {
      const std::int64_t before = settled();
      take_back();
      if (again_.empty()) {
        write(next_, std::min(next_ + batch, end));
      } else {
        const std::uint64_t offset = *again_.begin();
        again_.erase(again_.begin());
        write(offset, offset + 1);
      }
      attempts = settled() > before ? 0 : attempts + 1;
    }
    if (attempts == kAttemptsMax)
      report("no progress at offset " + std::to_string(next_) + " after " + std::to_string(attempts) + " attempts");
  }
  void flush() {
    for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
      const auto failure = sink_->flush();
      const bool came_back = take_back();
      note_durable();
      if (!failure && !came_back) return;
      deliver(next_, 1);
    }
    report("flush does not succeed");
  }

  // Everything up to `end` is durable, and the back end has it.
  void expect_all(std::uint64_t end) {
    if (durable_ < end && again_.empty())
      report("after a flush offset " + std::to_string(durable_) + " is not durable, although all below " + std::to_string(end) +
             " was taken");
    const std::vector<std::string> stored = subject_.stored();
    for (std::uint64_t offset = 0; offset < end; ++offset) {
      if (!is_settled(offset, stored)) report(payload_of(offset) + " was lost");
    }
  }
  void expect_no_repeats() {
    std::set<std::string> seen;
    for (const std::string& payload : subject_.stored()) {
      if (!seen.insert(payload).second) report("\"" + payload + "\" was stored twice, although nothing failed");
    }
  }

  // As the record after the last one, alone; what became of it.
  [[nodiscard]] std::optional<Outcome> write_next(std::string payload) {
    const WriteReport written = sink_->write(part_, {{.payload = std::move(payload), .format = Format::kText, .offset = next_}});
    if (written.failure) return written.failure;
    if (!written.failed.empty()) return written.failed[0].outcome;
    if (auto failure = sink_->flush()) return failure;
    const std::vector<ReturnedRecord> returned = sink_->take_returned();
    return returned.empty() ? std::nullopt : returned[0].failure;
  }

  [[nodiscard]] SinkDriver& sink() { return *sink_; }
  [[nodiscard]] const std::map<std::uint64_t, Outcome>& refused() const { return refused_; }

 private:
  // Of a sink that completes later: what it did not deliver is written again, unless it was refused for good. False: nothing is.
  bool take_back() {
    for (const ReturnedRecord& record : sink_->take_returned()) {
      if (record.failure && record.failure->outcome_class == OutcomeClass::kPermanent) {
        refused_.emplace(record.offset, *record.failure);
      } else {
        again_.insert(record.offset);
      }
    }
    return !again_.empty();
  }
  void write(std::uint64_t from, std::uint64_t end) {
    std::vector<TestRecord> records;
    for (std::uint64_t offset = from; offset < end; ++offset) {
      records.push_back({.payload = payload_of(offset), .format = Format::kText, .offset = offset});
    }
    const WriteReport written = sink_->write(part_, records);
    for (const RecordFailure& failed : written.failed) {
      const std::uint64_t offset = from + failed.index;
      if (failed.outcome.outcome_class == OutcomeClass::kPermanent) {
        refused_.emplace(offset, failed.outcome);
        next_ = std::max(next_, offset + 1);
      } else {
        again_.insert(offset);
      }
    }
    for (std::uint64_t offset = from; offset < end; ++offset) {
      if (offset >= written.accepted_next && offset < next_ && !refused_.contains(offset)) again_.insert(offset);
    }
    next_ = std::max(next_, written.accepted_next);
    note_durable();
  }

  // Whatever is durable is there; what is there is in order, and was a record.
  void note_durable() {
    const std::vector<std::string> stored = subject_.stored();
    const std::uint64_t durable = sink_->durable_next(part_);
    for (; durable_ < durable && !again_.contains(durable_); ++durable_) {
      if (!is_settled(durable_, stored)) report(payload_of(durable_) + " was reported durable, and the back end does not have it");
    }
    std::map<std::string, std::uint64_t> offsets;
    for (std::uint64_t offset = 0; offset < std::max(next_, durable) + kLargestBatch; ++offset) offsets.emplace(payload_of(offset), offset);
    std::optional<std::uint64_t> newest;
    std::set<std::uint64_t> seen;
    for (const std::string& payload : stored) {
      const auto found = offsets.find(payload);
      if (found == offsets.end()) {
        report("the back end has data that matches no record; does the sink keep a pointer into a batch?");
        return;
      }
      if (!seen.insert(found->second).second) continue;
      if (newest && found->second < *newest) {
        report(payload + " came after " + payload_of(*newest) + ": the sink continued past a failed record");
        return;
      }
      newest = found->second;
    }
  }

  [[nodiscard]] std::int64_t settled() const { return static_cast<std::int64_t>(next_) - static_cast<std::int64_t>(again_.size()); }
  [[nodiscard]] bool is_settled(std::uint64_t offset, const std::vector<std::string>& stored) const {
    return refused_.contains(offset) || std::find(stored.begin(), stored.end(), payload_of(offset)) != stored.end();
  }
  // Each sentence once.
  bool report(const std::string& finding) {
    if (std::find(findings_.begin(), findings_.end(), finding) == findings_.end()) findings_.push_back(finding);
    return false;
  }

  SinkSubject& subject_;
  Findings& findings_;
  SinkDriver* sink_ = nullptr;
  TestPartition part_;
  std::uint64_t next_ = 0;
  std::uint64_t durable_ = 0;
  std::set<std::uint64_t> again_;
  std::map<std::uint64_t, Outcome> refused_;  // for good
};

Findings delivers_every_record_once(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(1, 1);
    delivery.deliver(8, 7);
    delivery.deliver(40, 32);
    delivery.flush();
    delivery.expect_all(40);
    delivery.expect_no_repeats();
  });
}

Findings takes_the_largest_batch(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(kLargestBatch, kLargestBatch);
    delivery.flush();
    delivery.expect_all(kLargestBatch);
    delivery.expect_no_repeats();
  });
}

// It may be too large for the back end; then the host must be told.
Findings takes_the_largest_record_or_refuses_it(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    const std::string largest(kLargestRecordBytes, 'x');
    const auto failure = delivery.write_next(largest);
    if (!failure && subject.stored() != std::vector<std::string>{largest}) {
      findings.push_back("a record of " + std::to_string(kLargestRecordBytes) +
                         " bytes was reported delivered, but the back end has different content");
    } else if (failure && failure->outcome_class != OutcomeClass::kPermanent) {
      findings.push_back("a record of " + std::to_string(kLargestRecordBytes) + " bytes would be retried forever: " + shown(*failure));
    }
  });
}

Findings loses_nothing_where_a_store_fails(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    std::uint64_t end = 0;
    for (std::size_t n = 0; n < 5; ++n) {
      subject.fail_store(n);
      delivery.deliver(end += 10, 5);
      delivery.flush();
    }
    delivery.expect_all(end);
  });
}

Findings reports_the_record_that_is_refused(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    subject.refuse(payload_of(3));
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(8, 8);
    delivery.flush();
    delivery.expect_all(8);
    for (const auto& [offset, outcome] : delivery.refused()) {
      if (offset != 3) findings.push_back(payload_of(offset) + " was rejected because of another record: " + shown(outcome));
    }
    if (!delivery.refused().contains(3)) findings.push_back(payload_of(3) + " was rejected permanently, but the sink did not report it");
  });
}

Findings ends_a_hanging_write_at_a_cancel(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    check_cancel(subject, [&] { return delivery.write_next(payload_of(0)); }, [&] { delivery.sink().cancel(); }, findings);
  });
}

Findings loses_nothing_where_no_answer_comes(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(5, 5);
    delivery.flush();
    const auto deadline = std::chrono::steady_clock::now().time_since_epoch() + kSlowCallMax;
    delivery.sink().set_call(1, static_cast<std::uint64_t>(std::chrono::nanoseconds(deadline).count()));
    const auto hung = run_hanging(
        subject, [&] { return delivery.write_next(payload_of(5)); }, [&] { delivery.sink().cancel(); }, kAfterItsDeadline, findings);
    if (hung && !hung->outcome) findings.push_back(payload_of(5) + " was reported delivered, although the back end did not answer");
    if (!delivery.start()) return;
    delivery.deliver(10, 5);
    delivery.flush();
    delivery.expect_all(10);
  });
}

Findings begins_again_with_what_was_not_durable(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(10, 3);
    if (!delivery.start()) return;
    delivery.deliver(20, 3);
    delivery.flush();
    delivery.expect_all(20);
  });
}

Findings stops_in_order_with_data_in_flight(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(10, 3);
    delivery.stop();
    delivery.expect_all(10);
    if (!delivery.start()) return;
    delivery.deliver(20, 3);
    delivery.stop();
    delivery.expect_all(20);
    delivery.expect_no_repeats();
  });
}

Findings forgets_what_it_gave_up(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(10, 3);
    delivery.revoke();
    if (!delivery.assign()) return;
    delivery.deliver(20, 3);
    delivery.flush();
    delivery.expect_all(20);
  });
}

// A partition that was taken from it, and comes back two epochs later.
Findings stores_nothing_of_an_epoch_that_is_over(SinkSubject& subject) {
  return judged([&](Findings& findings) {
    Delivery delivery(subject, findings);
    if (!delivery.start()) return;
    delivery.deliver(10, 3);
    delivery.revoke();
    const std::size_t had = subject.stored().size();
    delivery.pass_on(20);
    if (!delivery.assign()) return;
    delivery.deliver(30, 3);
    delivery.flush();
    std::vector<std::string> expected;
    for (std::uint64_t offset = 20; offset < 30; ++offset) expected.push_back(payload_of(offset));
    std::vector<std::string> stored = subject.stored();
    stored.erase(stored.begin(), stored.begin() + static_cast<std::ptrdiff_t>(had));
    if (stored != expected)
      findings.emplace_back(
          "after the partition was reassigned, the sink did not resume at the committed offset: records that another "
          "owner had delivered were repeated, or some are missing");
  });
}

constexpr ConformanceCase<SinkSubject> kSinkCases[] = {
    {"DeliversEveryRecordOnce", kNoLook, delivers_every_record_once},
    {"TakesTheLargestBatch", kNoLook, takes_the_largest_batch},
    {"TakesTheLargestRecordOrRefusesIt", kNoLook, takes_the_largest_record_or_refuses_it},
    {"LosesNothingWhereAStoreFails", kNoLook | kNoFailures, loses_nothing_where_a_store_fails},
    {"ReportsTheRecordThatIsRefused", kNoLook | kNoRefusals, reports_the_record_that_is_refused},
    {"EndsAHangingWriteAtACancel", kNoHanging, ends_a_hanging_write_at_a_cancel},
    {"LosesNothingWhereNoAnswerComes", kNoLook | kNoHanging, loses_nothing_where_no_answer_comes},
    {"BeginsAgainWithWhatWasNotDurable", kNoLook, begins_again_with_what_was_not_durable},
    {"StopsInOrderWithDataInFlight", kNoLook, stops_in_order_with_data_in_flight},
    {"ForgetsWhatItGaveUp", kNoLook, forgets_what_it_gave_up},
    {"StoresNothingOfAnEpochThatIsOver", kNoLook | kOwnPositions, stores_nothing_of_an_epoch_that_is_over},
    {"SurvivesAnIdleDisconnect", kNoLook | kNoConnectionFaults, survives_an_idle_disconnect},
    {"SurvivesADisconnectDuringACall", kNoLook | kNoConnectionFaults, survives_a_disconnect_during_a_call},
    {"StartsWithTheServerDown", kNoLook | kNoConnectionFaults, starts_with_the_server_down},
    {"RefusesAConfigurationThatIsNone", 0, refuses_a_configuration_that_is_none},
};

}  // namespace

std::span<const ConformanceCase<SinkSubject>> sink_cases() {
  return kSinkCases;
}

}  // namespace sluice::testing
