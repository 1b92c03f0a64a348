// SPDX-License-Identifier: Apache-2.0
#include "core/log/repair/log_scrubber.hpp"

#include <utility>

#include "core/log/repair/mend.hpp"

namespace sluice::log {

template <typename T, typename Job>
void LogScrubber::run_on_sealed(Op first_op, T if_gone, Completion<T> done, Job job) {
  if (auto error = status_.rejection()) return done(fail(std::move(*error)));
  const Segment* const segment = segments_.find(first_op);
  if (segment == nullptr || !roller_.is_sealed(*segment)) return done(std::move(if_gone));
  const SealedSegment sealed{io_.directory() + "/" + segment_name(first_op), segment->page, segment->end, segment->bytes};
  io_.run([&storage = io_.storage(), sealed, job = std::move(job)] { return job(storage, sealed); },
          [this, first_op, if_gone = std::move(if_gone), done = std::move(done)](Result<T> outcome) mutable {
            if (auto error = status_.rejection()) return done(fail(std::move(*error)));
            if (segments_.find(first_op) == nullptr) return done(std::move(if_gone));
            done(std::move(outcome));
          });
}

void LogScrubber::scrub(const ScrubPlace& from, std::uint64_t bytes_max, Completion<ScrubStep> done) {
  ScrubStep finished;
  finished.next = from;
  finished.at_end = true;
  run_on_sealed(from.segment, std::move(finished), std::move(done),
                [from, bytes_max](storage::Storage& storage, const SealedSegment& segment) {
                  return scrub_segment(storage, segment, from, bytes_max);
                });
}

void LogScrubber::mend(const ScrubPlace& at, std::vector<entry::SharedEntry> entries, Completion<bool> done) {
  run_on_sealed(at.segment, true, std::move(done),
                [at, entries = std::move(entries)](storage::Storage& storage, const SealedSegment& segment) {
                  return mend_damage(storage, segment, at, entries);
                });
}

}  // namespace sluice::log
