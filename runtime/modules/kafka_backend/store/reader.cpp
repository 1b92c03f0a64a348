// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_backend/store/reader.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

namespace sluice::store::kafka {

void Reader::read_async(PartitionRef partition, const client::ReadRequest& request, Completion<client::UndecodedRead> done) {
  auto route = topics_.route(partition);
  if (!route) return done(fail(route.error()));
  PendingRead read{*std::move(route), request, std::move(done)};
  if (const auto submitted = submit(read); !submitted) read.done(fail(submitted.error()));
}

Result<void> Reader::submit(PendingRead& read) {
  constexpr std::size_t kFetchersMax = 64;
  const bool streaming = read.request.wait_max.count() > 0;
  std::unique_ptr<Fetcher> retired;  // closes after the lock is released
  const std::lock_guard lock(mutex_);
  auto& fetchers = streaming ? streaming_ : lookups_;
  if (fetchers.size() > 1 && fetchers.back()->unused()) {
    retired = std::move(fetchers.back());
    fetchers.pop_back();
  }
  for (;;) {
    for (const auto fit : {Fetcher::Fit::kContinues, Fetcher::Fit::kBuffered, Fetcher::Fit::kNewCursor}) {
      if (std::ranges::any_of(fetchers, [&](const auto& fetcher) { return fetcher->offer(read, fit); })) return {};
    }
    if (fetchers.size() == kFetchersMax)
      return fail(client::Errc::kBusy, fmt::format("this worker already has {} readers of the partition", kFetchersMax));
    SLUICE_TRY(fetchers.emplace_back(), Fetcher::open(internal_, streaming));
  }
}

Result<Offset> Reader::offset_for_time(PartitionRef partition, TimestampUs at) {
  SLUICE_TRY(const Route route, topics_.route(partition));
  // The end comes first, so that a record appended between the two requests is not skipped.
  SLUICE_TRY(const auto end, internal_.admin().offset(route.partition, RD_KAFKA_OFFSET_END));
  SLUICE_TRY(const auto found, internal_.admin().offset(route.partition, std::max<std::int64_t>(at.value() / 1000, 0)));
  return route.from_kafka(found < 0 ? end : found);
}

}  // namespace sluice::store::kafka
