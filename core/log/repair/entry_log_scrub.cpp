// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <utility>

#include "core/base/mutation.hpp"
#include "core/log/entry_log_impl.hpp"
#include "core/log/repair/mend.hpp"

namespace sluice::log {

// Whether nothing is written to the segment any more, its seals included.
bool EntryLog::Impl::is_sealed(std::size_t at) const {
  const std::size_t open = unsealed_ || sealing_ ? 2 : 1;
  return at + open < segments_.size();
}

// None: it was removed.
const EntryLog::Impl::Segment* EntryLog::Impl::find_sealed(Op first_op) const {
  const auto found = std::ranges::find(segments_, first_op, [](const Segment& segment) { return segment.page.first_op; });
  if (found == segments_.end() || !is_sealed(static_cast<std::size_t>(found - segments_.begin()))) return nullptr;
  return &*found;
}

SealedSegment EntryLog::Impl::describe(const Segment& segment) const {
  return {options_.directory + "/" + segment_name(segment.page.first_op), segment.page, segment.end, segment.bytes};
}

void EntryLog::Impl::scrub(const ScrubPlace& from, std::uint64_t bytes_max, Completion<ScrubStep> done) {
  if (auto error = closed_error(); error && !SLUICE_MUTATED(kScrubAfterFence)) return done(fail(std::move(*error)));
  const auto removed = [from] {
    ScrubStep out;
    out.next = from;
    out.at_end = true;
    return out;
  };
  const Segment* const found = find_sealed(from.segment);
  if (found == nullptr) return done(removed());
  auto step = std::make_shared<ScrubStep>();
  queue_.submit(
      [&storage = storage_, segment = describe(*found), from, bytes_max, step]() -> Result<void> {
        SLUICE_TRY(*step, scrub_segment(storage, segment, from, bytes_max));
        return {};
      },
      [self = shared_from_this(), from, removed, step, done = std::move(done)](Result<void> looked) mutable {
        if (auto error = self->closed_error(); error && !SLUICE_MUTATED(kScrubAfterFence)) return done(fail(std::move(*error)));
        // Its file may have gone before the job came to it.
        if (self->find_sealed(from.segment) == nullptr && !SLUICE_MUTATED(kScrubRemovedIsDamage)) return done(removed());
        if (!looked) return done(fail(std::move(looked).error()));
        done(std::move(*step));
      });
}

// A write that fails has harmed nothing that was sound, and nothing that is acknowledged waits for it: no reason to fence.
void EntryLog::Impl::mend(const ScrubPlace& at, std::vector<entry::SharedEntry> entries, Completion<bool> done) {
  if (auto error = closed_error()) return done(fail(std::move(*error)));
  const Segment* found = find_sealed(at.segment);
  if (found == nullptr && SLUICE_MUTATED(kMendUnsealed)) found = &segments_.back();
  if (found == nullptr) return done(true);
  auto mended = std::make_shared<bool>(false);
  queue_.submit(
      [&storage = storage_, segment = describe(*found), at, entries = std::move(entries), mended]() -> Result<void> {
        SLUICE_TRY(*mended, mend_damage(storage, segment, at, entries));
        return {};
      },
      [self = shared_from_this(), at, mended, done = std::move(done)](Result<void> outcome) mutable {
        if (auto error = self->closed_error()) return done(fail(std::move(*error)));
        // Its file may have gone before the job came to it.
        if (self->find_sealed(at.segment) == nullptr) return done(true);
        if (!outcome) return done(fail(std::move(outcome).error()));
        done(*mended);
      });
}

}  // namespace sluice::log
