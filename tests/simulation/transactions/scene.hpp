// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/base/clock.hpp"
#include "core/base/random.hpp"

namespace sluice::sim::transactions {

using Ms = std::chrono::milliseconds;
using Counts = std::map<std::string_view, std::uint64_t>;

inline constexpr std::size_t kPartitions = 3;
inline constexpr std::size_t kTransactionalIds = 3;
inline constexpr std::size_t kCoordinatorNodes = 2;

// A rule of docs/internals/transactions.md that the simulation's own wiring ignores.
enum class BrokenRule : std::uint8_t {
  kNone,
  kStepsFollowTheirRecords,
  kRepliesWaitForAnAppend,
  kOffsetsJoinTheDecision,
  kBackupAbortsLaterCommits,
  kBackupCutsDecisionsBeforeRecords,
  kCoordinatorSweeps,
  kOlderConnectionsClose,
  kConnectionsOfEarlierTermsClose,
};

struct Violation {
  enum class Kind : std::uint8_t {
    kAbortedRead,  // a reader saw a record or an offset that no producer asked to commit
    kTorn,         // a transaction is partly visible
    kLostCommit,   // an acknowledged transaction is not completely visible
    kStuck,        // without faults, a stable offset, a reader or a producer does not advance
    kUnexpected,   // any other wrong result or error
  };
  Kind kind = Kind::kUnexpected;
  std::string message{};
};

// The time, the randomness and the network of one seed.
class Scene {
 public:
  using Task = std::move_only_function<void()>;
  template <typename T>
  using Reply = std::function<void(T)>;

  Scene(std::uint64_t seed, BrokenRule broken) : random(seed), broken_(broken) {}

  [[nodiscard]] bool breaks(BrokenRule rule) const { return broken_ == rule; }
  [[nodiscard]] bool chance(std::uint64_t percent) { return random.below(100) < percent; }
  [[nodiscard]] Ms up_to(std::uint64_t ms) { return Ms(random.below(ms + 1)); }
  // Returns true, and counts the fault, in `percent` of the calls while faults are on.
  [[nodiscard]] bool fault(std::string_view name, std::uint64_t percent) {
    if (!has_faults || !chance(percent)) return false;
    count(name);
    return true;
  }
  void count(std::string_view name) { ++counts[name]; }
  void violate(Violation::Kind kind, std::string message) {
    if (!violation) violation = {kind, std::move(message)};
  }

  void after(std::chrono::nanoseconds delay, Task task) { tasks_.emplace(clock.monotonic() + delay, std::move(task)); }
  // Runs tasks for that long, or until the first violation.
  void pass(Ms time) {
    const Clock::Monotonic end = clock.monotonic() + time;
    while (!violation && !tasks_.empty() && tasks_.begin()->first <= end) {
      auto next = tasks_.extract(tasks_.begin());
      clock.advance(next.key() - clock.monotonic());
      next.mapped()();
    }
    clock.advance(end - clock.monotonic());
  }
  void drop_tasks() { tasks_.clear(); }

  // Sends a request. `done` gets nothing after a timeout, and the request may then still arrive, seconds later.
  template <typename T>
  void call(std::function<void(Reply<T>)> serve, Reply<std::optional<T>> done) {
    if (fault("requests that time out", 5)) {
      after(Ms(20) + up_to(100), [done = std::move(done)] { done(std::nullopt); });
      if (chance(80)) after(up_to(chance(50) ? 20 : 3000), [serve = std::move(serve)] { serve([](const T&) {}); });
      return;
    }
    after(up_to(20), [this, serve = std::move(serve), done = std::move(done)] {
      serve([this, done, served_by = cluster](T result) {
        after(up_to(20), [this, done, served_by, result = std::move(result)] {
          done(served_by == cluster ? std::optional<T>(std::in_place, result) : std::nullopt);
        });
      });
    });
  }

  SeededRandom random;
  ManualClock clock;
  std::uint64_t cluster = 1;  // the id, which a restore changes
  bool has_faults = true;
  Counts counts;
  std::optional<Violation> violation;

 private:
  BrokenRule broken_;
  std::multimap<Clock::Monotonic, Task> tasks_;
};

}  // namespace sluice::sim::transactions
