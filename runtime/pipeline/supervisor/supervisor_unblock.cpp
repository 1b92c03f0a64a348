// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "runtime/pipeline/sink/blocking_record.hpp"
#include "runtime/pipeline/supervisor/supervisor_impl.hpp"

namespace sluice::pipeline {
namespace {

constexpr std::chrono::seconds kUnblockWaitMax{30};
constexpr std::chrono::milliseconds kUnblockWaitStep{100};

Error unfinished_search(const ConnectorStatus& status, const std::optional<UnblockedRecord>& found) {
  const std::string progress = found ? fmt::format("found the record at offset {}, but has not committed its dead letter", found->offset)
                                     : "did not reach a record that fails";
  const std::string cause = status.last_error ? "; its last error: " + status.last_error->text : "";
  return {Errc::kBusy, fmt::format("{} {} within {} s{}", status.key, progress, kUnblockWaitMax.count(), cause)};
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
    restarts = true;
    return {};
  });
  if (!searching) return fail(begun.error());

  BlockingRecord& blocking = searching->blocking_record();
  bool has_ended = false;
  for (auto left = kUnblockWaitMax / kUnblockWaitStep; begun && !has_ended && left > 0 && !stop.stop_requested(); --left)
    has_ended = blocking.wait(kUnblockWaitStep);
  const std::optional<UnblockedRecord> found = blocking.end_search();
  if (!begun) return fail(begun.error());
  if (!has_ended) return fail(unfinished_search(searching->snapshot(), found));
  if (!found) return std::nullopt;
  if (found->is_change_event) {
    return fail(
        sluice::Errc::kInvalidArgument,
        fmt::format(
            "offset {} of {}, partition {}, is a change event, and a copy of its table would be wrong without it; fix its error: {}",
            found->offset, client::to_string(found->topic), found->partition, found->problem.text));
  }

  // The failure has stopped the sink or made it back off. A restart that is already under way is as good.
  const std::lock_guard moving(impl_->move_mutex);
  if (const auto restarted = impl_->restart(key); !restarted && !restarted.error().is(Errc::kBusy)) return fail(restarted.error());
  return found;
}

}  // namespace sluice::pipeline
