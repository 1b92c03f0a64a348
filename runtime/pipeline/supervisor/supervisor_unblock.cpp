// SPDX-License-Identifier: Apache-2.0
#include <chrono>

#include <fmt/format.h>

#include "runtime/pipeline/sink/blocking_record.hpp"
#include "runtime/pipeline/supervisor/supervisor_impl.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kUnblockWaitMax{30};
constexpr std::chrono::milliseconds kUnblockWaitStep{100};

Error unfinished_search(const ConnectorStatus& status, const BlockingRecord::Search& search) {
  if (!search.obstacle.empty()) return {Errc::kNotUnblocked, fmt::format("{} is still blocked: {}", status.key, search.obstacle)};
  const std::string progress =
      search.record ? fmt::format("found the record at offset {}, but has not committed its dead letter", search.record->offset)
                    : "did not reach a record that fails in the same way";
  const std::string cause = status.last_error ? "; its last error: " + status.last_error->text : "";
  return {Errc::kNotUnblocked, fmt::format("{} {} within {} s{}", status.key, progress, kUnblockWaitMax.count(), cause)};
}

}  // namespace

Result<std::optional<UnblockedRecord>> Supervisor::unblock(const std::string& key, const std::stop_token& stop) {
  std::optional<Crew> searching;
  const auto begun = impl_->move(key, [&](const Crew& crew, bool& restarts) -> Result<void> {
    if (crew.config().type != config::ConnectorType::kSink)
      return fail(sluice::Errc::kInvalidArgument, fmt::format("{} is a source; only a sink can be unblocked", key));
    if (crew.paused()) return fail(Errc::kAlreadyPaused, fmt::format("{} is paused; resume it first", key));
    if (!crew.blocking_record().has_failed_write()) return fail(Errc::kNotBlocked, fmt::format("no failed write blocks {}", key));
    if (!crew.blocking_record().begin_search()) return fail(Errc::kBusy, fmt::format("{} is already being unblocked", key));
    searching = crew;
    restarts = !crew.blocking_record().wait({});
    return {};
  });
  if (!searching) return fail(begun.error());

  const Instant deadline = impl_->now() + kUnblockWaitMax;
  bool has_ended = !begun;
  while (!has_ended && !stop.stop_requested() && impl_->now() < deadline) has_ended = searching->blocking_record().wait(kUnblockWaitStep);
  const BlockingRecord::Search search = searching->blocking_record().end_search();
  if (!begun) return fail(begun.error());
  if (!search.is_complete) return fail(unfinished_search(searching->snapshot(), search));
  if (!search.is_stored) return std::nullopt;

  // The failure has stopped the sink or made it back off. Other workers may still be in the first restart.
  for (const auto& runner : searching->runners()) runner->wait_restarted(deadline);
  const std::lock_guard moving(impl_->move_mutex);
  if (const auto restarted = impl_->restart(key); !restarted) {
    return fail(Errc::kNotUnblocked, fmt::format("offset {} is now a dead letter, but {} needs a restart: {}", search.record->offset, key,
                                                 restarted.error().message()));
  }
  return search.record;
}

}  // namespace sluice::pipeline
