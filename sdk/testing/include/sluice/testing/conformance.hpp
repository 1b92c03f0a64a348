// SPDX-License-Identifier: Apache-2.0
// What every connector must do, as a suite that runs on yours with one line:
//
//     struct MySinkSubject : sluice::testing::SinkSubjectOf<MySink> { … };
//     SLUICE_SINK_CONFORMANCE(MySinkConformance, MySinkSubject);
//
// A subject is the connector together with a back end, or an origin, that the suite can look into and make fail: a fake, or the real one
// behind something that fails on demand. The suite does what a host does, and judges by what the back end has in the end.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

#include <sluice/testing/connection_faults.hpp>
#include <sluice/testing/sink_driver.hpp>
#include <sluice/testing/source_driver.hpp>

namespace sluice::testing {

// What does not hold, one sentence each; empty: the connector passes.
using Findings = std::vector<std::string>;

// What a subject's other end is not able to do. Of a case that needs it there is no test for that subject: none passes without judging.
enum Lack : std::uint32_t {
  kNoLook = 1U << 0,              // sinks: nobody can see what has been stored
  kNoFailures = 1U << 1,          // fail_store, fail_request
  kNoHanging = 1U << 2,           // hang, wait_until_hanging, let_go
  kNoRefusals = 1U << 3,          // sinks: refuse
  kNoUnreadable = 1U << 4,        // sources: spoil
  kNoOlderStates = 1U << 5,       // sources: older_states; known from the descriptor
  kNoSplits = 1U << 7,            // sources: the origin is a whole; known from the class, and to be said if it is so by configuration
  kOwnPositions = 1U << 6,        // sinks: where records go on is not for the host to say; known from the descriptor
  kNoConnectionFaults = 1U << 8,  // implied unless the subject derives from WithProxy or WithFakeConnection
};

// A connector and what it stands before. Made anew for each case. What a subject says that it lacks it need not define.
class ConformanceSubject {
 public:
  ConformanceSubject() = default;
  ConformanceSubject(const ConformanceSubject&) = delete;
  ConformanceSubject& operator=(const ConformanceSubject&) = delete;
  virtual ~ConformanceSubject() = default;

  // A valid configuration, a JSON object.
  [[nodiscard]] virtual std::string config() const { return "{}"; }
  // Destroys the instance, if there is one. The suite does so before the subject ends, and with it what the instance stands on.
  virtual void discard() = 0;

  // Requests that begin from now on hang: until they are cancelled, until their deadline, or until let_go.
  virtual void hang() { undefined("hang"); }
  // Whether one hangs; waits for it at most this long. [any thread]
  [[nodiscard]] virtual bool wait_until_hanging(std::chrono::milliseconds /*wait_max*/) { undefined("wait_until_hanging"); }
  // Ends the hanging: what hung is not done, what comes next is answered again. [any thread]
  virtual void let_go() { undefined("let_go"); }
  // How long a call may take until its request is at the back end, and how long the recovery from a connection failure may take.
  [[nodiscard]] virtual std::chrono::milliseconds reach_max() const { return kReachMax; }

  static constexpr std::chrono::milliseconds kReachMax{10'000};

 protected:
  [[noreturn]] static void undefined(const char* function) {
    throw std::logic_error(std::string("the subject does not define ") + function + ", and does not say that it lacks it");
  }
};

// A sink and its back end.
class SinkSubject : public ConformanceSubject {
 public:
  // A new instance on the same back end, not open yet. The one before it is destroyed.
  virtual SinkDriver& make() = 0;
  // The payloads that the back end has for good, in the order in which it took them, repeats included.
  [[nodiscard]] virtual std::vector<std::string> stored() { undefined("stored"); }

  // Of the stores that follow, the n-th (from 0) fails once, as if the back end were busy.
  virtual void fail_store(std::size_t /*n*/) { undefined("fail_store"); }
  // A store with this payload in it is refused, however often it comes.
  virtual void refuse(const std::string& /*payload*/) { undefined("refuse"); }
};

// A state as an older version of the source wrote it, after it had handed out the first `rows` rows.
struct OlderState {
  std::uint32_t version;
  std::string bytes;
  std::size_t rows;
};

// A source and its origin, which has at least 12 rows.
class SourceSubject : public ConformanceSubject {
 public:
  // A new instance on the same origin, not open yet. The one before it is destroyed.
  virtual SourceDriver& make() = 0;
  // The payloads of all rows, each another one, in the order of the origin; with splits, those of one after the other, by name.
  [[nodiscard]] virtual std::vector<std::string> rows() = 0;

  // For origins that push: returns once the source has been handed what comes next, or when there is no more. Called before each poll.
  virtual void wait_for_rows() {}

  // Of the requests to the origin that follow, the n-th (from 0) fails once.
  virtual void fail_request(std::size_t /*n*/) { undefined("fail_request"); }
  // The row cannot be made a record any more: it is cut, no valid text, of an unknown shape. Comes for several rows.
  virtual void spoil(std::size_t /*row*/) { undefined("spoil"); }
  // At least one of each version that was ever released.
  [[nodiscard]] virtual std::vector<OlderState> older_states() { undefined("older_states"); }
  // Its `drains` and `node_local` decide whether the daemon reopens the source.
  [[nodiscard]] virtual sluice::Descriptor source_descriptor() const { return {}; }
};

template <typename Subject>
struct ConformanceCase {
  const char* name;
  std::uint32_t not_with;  // each Lack with which it has nothing to judge by
  Findings (*judge)(Subject& subject);

  [[nodiscard]] Findings run(Subject& subject) const {
    const Findings findings = judge(subject);
    subject.discard();
    return findings;
  }
};
[[nodiscard]] std::span<const ConformanceCase<SinkSubject>> sink_cases();
[[nodiscard]] std::span<const ConformanceCase<SourceSubject>> source_cases();

// Those of `all` that can judge a subject of this type.
template <typename Subject, typename Case>
[[nodiscard]] std::vector<Case> cases_for(std::span<const Case> all) {
  const std::uint32_t lacks = Subject::kLacks | (std::derived_from<Subject, ConnectedSubject> ? 0U : kNoConnectionFaults);
  std::vector<Case> out;
  for (const Case& one : all) {
    if ((one.not_with & lacks) == 0) out.push_back(one);
  }
  return out;
}

// Of a connector class, without a library around it.
template <typename T, std::uint32_t lacks = 0>
class SinkSubjectOf : public SinkSubject {
 public:
  static constexpr std::uint32_t kLacks = lacks | (T::kDescriptor.own_positions ? kOwnPositions : 0U);

  SinkDriver& make() override { return *sink_.emplace(); }
  void discard() override { sink_.reset(); }

 private:
  std::optional<SinkOf<T>> sink_;
};
template <typename T, std::uint32_t lacks = 0>
class SourceSubjectOf : public SourceSubject {
 public:
  static constexpr std::uint32_t kLacks =
      lacks | (T::kDescriptor.state_version == 1 ? kNoOlderStates : 0U) | (std::derived_from<T, SplitSource> ? 0U : kNoSplits);

  SourceDriver& make() override { return *source_.emplace(); }
  void discard() override { source_.reset(); }
  [[nodiscard]] sluice::Descriptor source_descriptor() const override { return T::kDescriptor; }

 protected:
  // Of the instance made last.
  [[nodiscard]] TestHost& host() { return source_->host(); }

 private:
  std::optional<SourceOf<T>> source_;
};

}  // namespace sluice::testing

// NOLINTBEGIN(bugprone-macro-parentheses): names of types take none.
#define SLUICE_CONFORMANCE(suite, subject_type, base, cases)                                      \
  class suite : public ::testing::TestWithParam<::sluice::testing::ConformanceCase<base>> {};     \
  TEST_P(suite, Holds) {                                                                          \
    subject_type subject;                                                                         \
    for (const std::string& finding : GetParam().run(subject)) ADD_FAILURE() << finding;          \
  }                                                                                               \
  INSTANTIATE_TEST_SUITE_P(                                                                       \
      Conformance, suite, ::testing::ValuesIn(::sluice::testing::cases_for<subject_type>(cases)), \
      [](const ::testing::TestParamInfo<::sluice::testing::ConformanceCase<base>>& of_case) { return of_case.param.name; })
// NOLINTEND(bugprone-macro-parentheses)

// In a file that includes <gtest/gtest.h>: one test for each case that can judge the subject.
#define SLUICE_SINK_CONFORMANCE(suite, subject_type) \
  SLUICE_CONFORMANCE(suite, subject_type, ::sluice::testing::SinkSubject, ::sluice::testing::sink_cases())
#define SLUICE_SOURCE_CONFORMANCE(suite, subject_type) \
  SLUICE_CONFORMANCE(suite, subject_type, ::sluice::testing::SourceSubject, ::sluice::testing::source_cases())
