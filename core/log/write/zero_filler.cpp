// SPDX-License-Identifier: Apache-2.0
#include "core/log/write/zero_filler.hpp"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace sluice::log {
namespace {

constexpr std::size_t kZerosBytes = 64U << 10;  // per write, so that a concurrent flush soon gets the file's lock
std::array<std::byte, kZerosBytes> zero_block;  // never modified

Result<void> write_zeros(storage::File& log, const Prewriter::Step& step) {
  for (std::uint64_t at = step.begin; at < step.end; at += kZerosBytes) {
    const std::uint64_t bytes = std::min<std::uint64_t>(kZerosBytes, step.end - at);
    SLUICE_CHECK(log.write(at, Bytes(zero_block).first(narrow<std::size_t>(bytes))));
  }
  log.start_writeback(step.begin, step.end - step.begin);
  return {};
}

}  // namespace

ZeroFiller::ZeroFiller(LogIo& io, const LogStatus& status, const SegmentList& segments, WriteScheduler& scheduler)
    : io_(io), status_(status), segments_(segments), scheduler_(scheduler), plan_(io.options().prewrite, io.options().segment_bytes) {}

std::optional<std::uint64_t> ZeroFiller::zeros_at() const {
  const std::uint64_t end = segments_.active().bytes;
  return plan_.reaches_beyond(end) ? std::optional(end) : std::nullopt;
}

void ZeroFiller::on_flush_started(std::uint64_t end, std::uint64_t bytes) {
  if (io_.options().clock == nullptr) return;
  const auto step = plan_.next(end, bytes, io_.options().clock->monotonic());
  if (!step) return;
  io_.run([log = segments_.log_file(), step] { return outcome_of_write(write_zeros(*log, *step)); },
          [this](Persisted outcome) { on_filled(std::move(outcome)); });
  watch_for_idle();
}

void ZeroFiller::on_filled(Persisted outcome) {
  plan_.on_done();
  if (!outcome) {
    if (!outcome.error().no_room) return scheduler_.fence(std::move(outcome.error().error));
    // The zeros are optional: leave the remaining space to entries.
    plan_.stop();
    trim_due_ = true;
  }
  scheduler_.pump();
}

void ZeroFiller::watch_for_idle() {
  if (!io_.has_timer() || std::exchange(watching_, true)) return;
  io_.after(kPrewriteIdle, [this, seen = flushes_] {
    watching_ = false;
    if (status_.is_abandoned()) return;
    if (flushes_ != seen) return watch_for_idle();
    trim_due_ = true;
    scheduler_.pump();
  });
}

bool ZeroFiller::start_trim() {
  if (!trim_due_ || is_filling()) return false;
  trim_due_ = false;
  const auto cut_at = zeros_at();
  if (!cut_at) {
    plan_.rest();
    return false;
  }
  trimming_ = true;
  io_.run(
      [log = segments_.log_file(), cut_at] {
        const Persisted cut = outcome_of_write(log->truncate(*cut_at));
        return cut ? outcome_of_sync(log->sync()) : cut;
      },
      [this](Persisted outcome) {
        trimming_ = false;
        // Some file systems need free space to truncate. The zeros stay then.
        if (!outcome && !outcome.error().no_room) return scheduler_.fence(std::move(outcome.error().error));
        if (outcome) plan_.rest();
        scheduler_.pump();
      });
  return true;
}

}  // namespace sluice::log
