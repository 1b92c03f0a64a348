// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/listeners/listener.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace sluice::listeners {
namespace {

// The state is the profile's prefix and one of these. Each batch of a drain stores the second, and the final, empty poll replaces it.
constexpr const char* kUsualState = " gaps\n";
constexpr const char* kDrainingState = " draining\n";

}  // namespace

Listener::Listener(Settings settings, Profile profile, Context& context)
    : settings_(std::move(settings)),
      profile_(std::move(profile)),
      context_(context),
      inbox_(context, context.counter("messages_received", profile_.received_help), settings_.queue_bytes.bytes),
      gaps_(context, settings_, profile_.prefix + ".dropped",
            std::string(profile_.has_udp ? "for UDP, raise net.core.rmem_max and queue_bytes; for a stop, " : "") +
                "check shutdown_deadline and the lag") {}

void Listener::open(std::optional<std::string_view> state) {
  const bool drain_unfinished = state && state->starts_with(profile_.prefix + kDrainingState);
  if (state && !state->starts_with(profile_.prefix + kUsualState) && !drain_unfinished) {
    throw FatalError("push_source.state", "another source has stored a state under this connector key",
                     {.hint = "Run `sluice state reset`."});
  }
  if (state) gaps_.restore(state->substr(state->find('\n') + 1));
  has_state_ = state.has_value();
  loop_.emplace(settings_, profile_, context_, inbox_, gaps_);
  // After the loop has started, so that repeated attempts to open count the gap once.
  if (drain_unfinished) gaps_.add("the last stop ended before the received messages were stored, so some may be lost");
  context_.log(LogLevel::kInfo, fmt::format("listening on {} port {}", settings_.address, settings_.port));
}

void Listener::poll(const PollRequest& request, SourceWriter& writer) {
  if (request.draining) loop_->finish();
  do {
    if (has_emitted_all() && inbox_.take_all(pending_)) loop_->resume();
    emit_frames(writer);
  } while (request.draining && writer.handed_out() == 0 && has_emitted_all() && inbox_.wait());
  const bool drain_unfinished = request.draining && (!pending_.empty() || context_.cancelled());
  has_state_ = has_state_ || drain_unfinished;
  if (has_state_) writer.set_state(profile_.prefix + (drain_unfinished ? kDrainingState : kUsualState));
}

void Listener::emit_frames(SourceWriter& writer) {
  Position next = emitted_;
  while (next.frame - stored_.frame < pending_.size()) {
    const Frame& frame = pending_[next.frame - stored_.frame];
    std::string_view rest = std::string_view(frame.bytes).substr(next.offset);
    if (!rest.empty() && emit(frame, rest, writer) == AppendResult::kFull) break;
    next = rest.empty() ? Position{.frame = next.frame + 1} : Position{.frame = next.frame, .offset = frame.bytes.size() - rest.size()};
  }
  emitted_ = next;
  // A frame without records is stored as soon as the frames before it are.
  if (writer.handed_out() > 0) {
    batch_ends_.push_back(next);
  } else if (!batch_ends_.empty()) {
    batch_ends_.back() = next;
  } else {
    settle(next);
  }
}

void Listener::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  // After a nack, the host also nacks every later batch before it polls again.
  if (result == BatchResult::kAcked) {
    settle(batch_ends_.front());
  } else {
    emitted_ = stored_;
  }
  batch_ends_.pop_front();
}

void Listener::settle(Position end) {
  std::vector<Acknowledgement> due;
  for (; stored_.frame < end.frame; ++stored_.frame) {
    Frame& frame = pending_.front();
    if (!frame.acknowledgement.empty()) due.push_back({frame.connection, std::move(frame.acknowledgement)});
    pending_.pop_front();
  }
  stored_ = end;
  if (!due.empty()) loop_->acknowledge(std::move(due));
}

void Listener::close() {
  loop_.reset();
  inbox_.take_all(pending_);
  const auto lost = std::ranges::count_if(pending_, [](const Frame& frame) { return frame.acknowledgement.empty(); });
  if (lost > 0) context_.log(LogLevel::kWarn, fmt::format("{} received messages were not stored before the stop", lost));
}

}  // namespace sluice::listeners
