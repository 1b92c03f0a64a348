// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/group_commit.hpp"

#include <algorithm>
#include <utility>

namespace sluice::log {

bool GroupCommit::should_wait(bool sync_requested) {
  if (!tail_.next_queued().has(entry::flag::kMustSync)) return waits_for_end_of_turn();
  return tail_.queued() < linger_for_ && !sync_requested;
}

bool GroupCommit::waits_for_end_of_turn() {
  if (!io_.options().defer || std::exchange(turn_ended_, false)) return false;
  if (std::exchange(turn_awaited_, true)) return true;
  io_.defer([this] {
    turn_awaited_ = false;
    turn_ended_ = true;
    scheduler_.pump();
    turn_ended_ = false;
  });
  return true;
}

void GroupCommit::on_flush_started() {
  if (io_.options().clock != nullptr) flush_started_ = io_.options().clock->monotonic();
}

void GroupCommit::on_flush_ended(std::size_t released, std::size_t arrived) {
  linger_for_ = 0;
  if (io_.options().clock == nullptr || !io_.has_timer()) return;
  const auto took = io_.options().clock->monotonic() - flush_started_;
  flush_average_ = flushes_++ == 0 ? took : flush_average_ + (took - flush_average_) / 8;
  if (released <= 1 || tail_.queued() >= released + arrived || status_.is_halted()) return;
  linger_for_ = released + arrived;
  io_.after(std::min<Clock::Monotonic>(flush_average_ / 4, kLingerMax), [this, flush = flushes_] {
    if (flushes_ != flush) return;
    linger_for_ = 0;
    scheduler_.pump();
  });
}

}  // namespace sluice::log
