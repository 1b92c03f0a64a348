// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <cstdint>
#include <map>

#include "conformance_support.hpp"
#include "reconnection.hpp"

namespace sluice::testing {
namespace {

constexpr PollLimits kSmallPolls{.max_records = 5};
// Polls one after the other without records: the origin has no more. It may need one for each row that it passes over.
constexpr int kIdlePolls = 10;

// Polls as a host does, and keeps what was acknowledged.
class Collection {
 public:
  Collection(SourceSubject& subject, Findings& findings) : subject_(subject), findings_(findings) {}

  // One of `instances` that share the splits.
  bool start(std::optional<std::string> state = std::nullopt, std::size_t instance = 0, std::size_t instances = 1) {
    source_ = &subject_.make();
    source_->share_splits(instance, instances);
    const auto failure = source_->open(subject_.config(), std::move(state));
    if (failure) findings_.push_back("open failed: " + shown(*failure));
    return !failure;
  }
  // The next poll with records; nothing: there are no more, or it fails again and again.
  [[nodiscard]] std::optional<PollReport> poll(const PollLimits& limits = kSmallPolls) {
    int idle = 0;
    for (failures_ = 0; failures_ < kAttemptsMax && idle < kIdlePolls;) {
      subject_.wait_for_rows();
      PollReport polled = source_->poll(limits);
      if (!polled.records.empty()) return polled;
      if (polled.failure) {
        ++failures_;
      } else {
        if (polled.result_requested) take(polled);
        ++idle;
      }
    }
    return std::nullopt;
  }
  void take(const PollReport& polled) {
    for (const TakenRecord& record : polled.records) taken_[polled.split].push_back(record.payload.value_or(""));
    if (const auto failure = source_->ack()) findings_.push_back("on_result failed: " + shown(*failure));
  }
  void take_all(const PollLimits& limits = kSmallPolls) {
    while (const auto polled = poll(limits)) take(*polled);
  }
  // Every row once and in order, but for the first `without`.
  void expect_rows(std::size_t without = 0) {
    std::vector<std::string> rows = subject_.rows();
    rows.erase(rows.begin(), rows.begin() + static_cast<std::ptrdiff_t>(without));
    const std::vector<std::string> taken = this->taken();
    for (std::size_t i = 0; i < std::max(rows.size(), taken.size()); ++i) {
      if (i < rows.size() && i < taken.size() && rows[i] == taken[i]) continue;
      findings_.push_back("record " + std::to_string(i) + " is " + (i < taken.size() ? '"' + taken[i] + '"' : "missing") + ", row " +
                          std::to_string(without + i) + " is " + (i < rows.size() ? '"' + rows[i] + '"' : "missing"));
      return;
    }
  }

  [[nodiscard]] SourceDriver& source() { return *source_; }
  // Split after split, by name.
  [[nodiscard]] std::vector<std::string> taken() const {
    std::vector<std::string> all;
    for (const auto& [split, payloads] : taken_) all.insert(all.end(), payloads.begin(), payloads.end());
    return all;
  }
  [[nodiscard]] bool ended_in_failures() const { return failures_ == kAttemptsMax; }

 private:
  SourceSubject& subject_;
  Findings& findings_;
  SourceDriver* source_ = nullptr;
  std::map<std::string, std::vector<std::string>> taken_;  // by split; of a source without them by none
  int failures_ = 0;
};

std::vector<std::string> payloads_of(const PollReport& polled) {
  std::vector<std::string> out;
  out.reserve(polled.records.size());
  for (const TakenRecord& record : polled.records) out.push_back(record.payload.value_or(""));
  return out;
}

Findings hands_out_every_row_once(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    collection.take_all();
    collection.expect_rows();
  });
}

// Polls that end because the next record is too much, not because there are enough of them.
Findings goes_on_where_a_poll_was_full(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    PollLimits limits = kSmallPolls;
    limits.max_bytes = 2 * subject.rows().front().size();
    Collection collection(subject, findings);
    if (!collection.start()) return;
    collection.take_all(limits);
    collection.expect_rows();
  });
}

Findings repeats_what_was_not_taken(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    while (const auto lost = collection.poll()) {
      if (const auto failure = collection.source().nack()) findings.push_back("on_result failed: " + shown(*failure));
      auto again = collection.poll();
      for (; again && again->split != lost->split; again = collection.poll()) collection.take(*again);
      if (!again || payloads_of(*again) != payloads_of(*lost)) {
        findings.emplace_back("after a nack the next poll emitted different records: the source advanced its cursor in poll");
        return;
      }
      collection.take(*again);
    }
    collection.expect_rows();
  });
}

Findings continues_after_its_state(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    while (const auto polled = collection.poll()) {
      collection.take(*polled);
      if (!collection.start(collection.source().stored_state())) return;
    }
    collection.expect_rows();
  });
}

Findings begins_anew_without_an_acknowledgement(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    (void)collection.poll();
    if (!collection.start(collection.source().stored_state())) return;
    collection.take_all();
    collection.expect_rows();
  });
}

Findings loses_nothing_where_a_request_fails(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    for (std::size_t n = 0; n < 4; ++n) {
      Collection collection(subject, findings);
      if (!collection.start()) return;
      subject.fail_request(n);
      collection.take_all();
      collection.expect_rows();
    }
  });
}

// The rows [from, end) cannot be read; all others come.
Findings goes_on_past(SourceSubject& subject, std::size_t from, std::size_t end) {
  return judged([&](Findings& findings) {
    const std::vector<std::string> rows = subject.rows();
    for (std::size_t i = from; i < end; ++i) subject.spoil(i);
    Collection collection(subject, findings);
    if (!collection.start()) return;
    collection.take_all();
    const std::vector<std::string> taken = collection.taken();
    for (std::size_t i = 0; i < rows.size(); ++i) {
      if ((i >= from && i < end) || std::find(taken.begin(), taken.end(), rows[i]) != taken.end()) continue;
      findings.push_back("row " + std::to_string(i) +
                         (collection.ended_in_failures() ? " is never reached" : " was lost without an error") + ", because a row from " +
                         std::to_string(from) + " on cannot be read");
      return;
    }
  });
}

Findings loses_no_page_for_one_row(SourceSubject& subject) {
  return goes_on_past(subject, 7, 8);
}

Findings passes_a_page_without_a_readable_row(SourceSubject& subject) {
  return goes_on_past(subject, kSmallPolls.max_records, std::size_t{2} * kSmallPolls.max_records);
}

Findings refuses_a_state_that_is_none(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    const auto failure = subject.make().open(subject.config(), "\xff\xfe no state of any connector");
    if (!failure) findings.emplace_back("it opens with a corrupt state: that is a silent restart from the beginning");
  });
}

Findings refuses_a_newer_state(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    if (const auto polled = collection.poll()) collection.take(*polled);
    const std::string state = collection.source().stored_state().value_or("");
    const std::uint32_t newer = collection.source().state_version() + 1;
    const auto failure = subject.make().migrate_state(newer, state).second;
    if (!failure) {
      findings.push_back("it takes a state of version " + std::to_string(newer) + ", which is newer than its own");
    } else if (failure->text.find(std::to_string(newer)) == std::string::npos) {
      findings.push_back("the refusal of a state of version " + std::to_string(newer) + " does not name it: " + shown(*failure));
    }
  });
}

Findings goes_on_behind_an_older_state(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    for (const OlderState& older : subject.older_states()) {
      Collection collection(subject, findings);
      const auto [state, failure] = subject.make().migrate_state(older.version, older.bytes);
      if (failure) {
        findings.push_back("a state of version " + std::to_string(older.version) + " is refused: " + shown(*failure));
        continue;
      }
      if (!collection.start(state)) return;
      collection.take_all();
      collection.expect_rows(older.rows);
    }
  });
}

// Three instances read a little, one after the other, then single ones the rest.
Findings keeps_a_state_per_split(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    std::optional<std::string> state;
    for (std::size_t instance = 0; instance < 3; ++instance) {
      if (!collection.start(state, instance, 3)) return;
      // The first one gets ahead.
      for (int polls = instance == 0 ? 2 : 1; polls > 0; --polls) {
        if (const auto polled = collection.poll()) collection.take(*polled);
      }
      state = collection.source().stored_state();
    }
    for (int instance = 0; instance < 2; ++instance) {
      if (!collection.start(state)) return;
      for (int polls = 0; polls < 2; ++polls) {
        if (const auto polled = collection.poll()) collection.take(*polled);
      }
      state = collection.source().stored_state();
    }
    if (!collection.start(state)) return;
    if (collection.source().splits().size() < 2)
      findings.emplace_back("the source has fewer than two splits, and this test needs at least two");
    collection.take_all();
    collection.expect_rows();
  });
}

Findings goes_on_while_splits_are_asked_for(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    const std::vector<std::string> splits = collection.source().splits();
    while (const auto polled = collection.poll()) {
      collection.take(*polled);
      if (const auto failure = collection.source().update_splits()) findings.push_back("list or assign failed: " + shown(*failure));
    }
    if (collection.source().splits() != splits) findings.emplace_back("two consecutive calls listed different splits");
    collection.expect_rows();
  });
}

Findings ends_a_hanging_poll_at_a_cancel(SourceSubject& subject) {
  return judged([&](Findings& findings) {
    Collection collection(subject, findings);
    if (!collection.start()) return;
    check_cancel(subject, [&] { return collection.source().poll(kSmallPolls).failure; }, [&] { collection.source().cancel(); }, findings);
  });
}

constexpr ConformanceCase<SourceSubject> kSourceCases[] = {
    {"HandsOutEveryRowOnce", 0, hands_out_every_row_once},
    {"GoesOnWhereAPollWasFull", 0, goes_on_where_a_poll_was_full},
    {"RepeatsWhatWasNotTaken", 0, repeats_what_was_not_taken},
    {"ContinuesAfterItsState", 0, continues_after_its_state},
    {"BeginsAnewWithoutAnAcknowledgement", 0, begins_anew_without_an_acknowledgement},
    {"LosesNothingWhereARequestFails", kNoFailures, loses_nothing_where_a_request_fails},
    {"LosesNoPageForOneRow", kNoUnreadable, loses_no_page_for_one_row},
    {"PassesAPageWithoutAReadableRow", kNoUnreadable, passes_a_page_without_a_readable_row},
    {"RefusesAStateThatIsNone", 0, refuses_a_state_that_is_none},
    {"RefusesANewerState", 0, refuses_a_newer_state},
    {"GoesOnBehindAnOlderState", kNoOlderStates, goes_on_behind_an_older_state},
    {"KeepsAStatePerSplit", kNoSplits, keeps_a_state_per_split},
    {"GoesOnWhileSplitsAreAskedFor", kNoSplits, goes_on_while_splits_are_asked_for},
    {"EndsAHangingPollAtACancel", kNoHanging, ends_a_hanging_poll_at_a_cancel},
    {"SurvivesAnIdleDisconnect", kNoConnectionFaults, survives_an_idle_disconnect},
    {"SurvivesADisconnectDuringACall", kNoConnectionFaults, survives_a_disconnect_during_a_call},
    {"StartsWithTheServerDown", kNoConnectionFaults, starts_with_the_server_down},
    {"RefusesAConfigurationThatIsNone", 0, refuses_a_configuration_that_is_none},
};

}  // namespace

std::span<const ConformanceCase<SourceSubject>> source_cases() {
  return kSourceCases;
}

}  // namespace sluice::testing
