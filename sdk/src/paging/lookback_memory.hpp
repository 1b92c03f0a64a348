// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include <sluice/context.hpp>
#include <sluice/paging/page.hpp>

#include "lookback_window.hpp"

namespace sluice::detail {

// The part of the look-back that is not stored. It holds every loaded item above its floor, and reaches further back than the stored
// window. It owns the condition that reports a shortened look-back.
class LookbackMemory {
 public:
  LookbackMemory(Context& context, Duration lookback) : context_(context), lookback_(lookback) {}

  // Called before each request. `top` is the newest cursor that the listing has passed.
  void update(const LookbackWindow& stored, const std::optional<Cursor>& top);
  // Returns false if the item is present, lies below the floor, or has no ordered cursor.
  bool add(const Item& item);
  // The source has read its backlog.
  void note_caught_up() { has_caught_up_ = true; }

  struct Range {
    std::optional<std::int64_t> floor = {};
    std::optional<Cursor> settles = {};  // no item can appear below it after the sweep's start
    bool is_deep = false;                // it reaches below the stored window
  };
  // The range of a sweep that starts now. None if no sweep is needed yet.
  [[nodiscard]] std::optional<Range> start_sweep(const LookbackWindow& stored, const Cursor& top);
  void finish_sweep(const Range& range);
  [[nodiscard]] const std::optional<Cursor>& settled() const { return settled_; }

 private:
  void restore(const LookbackWindow& stored, const std::optional<Cursor>& top);
  void start_at(std::int64_t value);
  void postpone_deep_sweep();
  void warn(const char* text, const char* hint);

  Context& context_;
  Duration lookback_;
  std::optional<std::int64_t> floor_;
  std::set<LookbackWindow::Entry> entries_;
  std::deque<std::pair<std::uint64_t, Cursor>> tops_;  // each with the end of its look-back
  std::optional<Cursor> settled_;
  bool has_caught_up_ = false;
  std::optional<std::int64_t> backlog_end_;  // the cursor at which the source first caught up
  std::uint64_t deep_due_ns_ = 0;
  std::optional<std::uint64_t> warns_until_ns_;
};

}  // namespace sluice::detail
