// SPDX-License-Identifier: Apache-2.0
// Compares two graphs of types, which may be recursive, in bounded time and stack.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace sluice::registry::schemas {

// Cuts the middle out of a message that quotes too much of a schema.
[[nodiscard]] std::string abridged(std::string message);

// Proves goals of the form "`reader` can read `writer`". `Goal` has two pointers with those names.
// A goal that was seen before is assumed to hold, which is what makes recursive types compatible.
// Required subgoals go on a work list; only a choice between alternatives uses the stack.
template <typename Goal>
class Proof {
 public:
  virtual ~Proof() = default;

  // The reasons why the goal does not hold. Call it once.
  [[nodiscard]] std::vector<std::string> objections(const Goal& goal) {
    try {
      todo_.push_back(goal);
      for (std::size_t i = 0; i < todo_.size() && reasons_.size() < kReasonsMax; ++i) visit(Goal(todo_[i]));
    } catch (const TooComplex&) {
      reasons_.emplace_back("TOO_COMPLEX: the schemas are too complex to compare; simplify their unions, or set the compatibility to NONE");
    }
    return std::move(reasons_);
  }

 protected:
  // Checks the goal itself with refute(), and its parts with require() or require_one().
  virtual void examine(const Goal& goal) = 0;

  void require(const Goal& goal) {
    spend(1);
    todo_.push_back(goal);
  }

  // Returns false if none holds. A single candidate is required instead, so that its own reasons are reported.
  [[nodiscard]] bool require_one(const std::vector<Goal>& candidates) {
    if (candidates.size() == 1) {
      require(candidates.front());
      return true;
    }
    for (const Goal& candidate : candidates) {
      if (holds(candidate)) return true;
    }
    return false;
  }

  // `describe` is called only if the reason will be reported.
  template <typename Describe>
  void refute(const Describe& describe) {
    refuted_ = true;
    if (depth_ == 0 && reasons_.size() < kReasonsMax) reasons_.push_back(abridged(describe()));
  }

  // Accounts for work that grows with the size of a type.
  void spend(std::size_t steps) {
    steps_ += steps;
    if (steps_ > kStepsMax) throw TooComplex();
  }

  // Tries a goal without reporting anything.
  [[nodiscard]] bool holds(const Goal& goal) {
    spend(4);
    if (failed_.contains(key(goal))) return false;
    if (++depth_ > kDepthMax) throw TooComplex();
    const std::size_t first_assumed = trail_.size();
    const std::size_t first_goal = todo_.size();
    const bool was_refuted = std::exchange(refuted_, false);
    todo_.push_back(goal);
    for (std::size_t i = first_goal; i < todo_.size() && !refuted_; ++i) visit(Goal(todo_[i]));
    const bool held = !std::exchange(refuted_, was_refuted);
    todo_.resize(first_goal);
    --depth_;
    if (held) return true;
    // What was proved on the way may rest on this goal.
    for (; trail_.size() > first_assumed; trail_.pop_back()) assumed_.erase(trail_.back());
    failed_.insert(key(goal));
    return false;
  }

 private:
  using Key = std::pair<const void*, const void*>;
  struct TooComplex {};

  static constexpr std::size_t kReasonsMax = 20;
  static constexpr std::size_t kStepsMax = 4'000'000;
  static constexpr std::size_t kDepthMax = 200;

  static Key key(const Goal& goal) { return {goal.reader, goal.writer}; }

  void visit(const Goal& goal) {
    spend(2);
    if (!assumed_.insert(key(goal)).second) return;
    trail_.push_back(key(goal));
    examine(goal);
  }

  std::vector<Goal> todo_;
  std::set<Key> assumed_;
  std::vector<Key> trail_;  // assumed_, in the order of insertion
  std::set<Key> failed_;
  std::vector<std::string> reasons_;
  std::size_t steps_ = 0;
  std::size_t depth_ = 0;
  bool refuted_ = false;
};

}  // namespace sluice::registry::schemas
