// SPDX-License-Identifier: Apache-2.0
#include <sluice/listener/source.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "socket_loop.hpp"

namespace sluice::listeners {
namespace {

// The state is the profile's prefix and one of these. A drain stores the second for as long as its end would lose a frame.
constexpr const char* kUsualState = " gaps\n";
constexpr const char* kDrainingState = " draining\n";

}  // namespace

// The frames between the socket and the log.
class Listener::Backlog {
 public:
  Backlog(Listener& source, Settings settings, Profile profile, Context& context);

  void open(std::optional<std::string_view> state);
  void poll(const PollRequest& request, SourceWriter& writer);
  void on_result(BatchResult result);
  void close();

 private:
  struct Position {
    std::uint64_t frame = 0;  // counted from the start of the source
    std::size_t offset = 0;
    std::size_t parts = 0;  // of the event at `offset`, see EventWriter
  };

  [[nodiscard]] bool has_emitted_all() const { return emitted_.frame - stored_.frame == pending_.size(); }
  void emit_frames(SourceWriter& writer);
  void settle(Position end);

  Listener& source_;
  const Settings settings_;
  const Profile profile_;
  const Context& context_;
  Inbox inbox_;
  GapReport gaps_;
  bool has_state_ = false;
  std::deque<Frame> pending_;  // starts with the frame of `stored_`
  Position stored_;
  Position emitted_;
  std::deque<Position> batch_ends_;
  std::optional<SocketLoop> loop_;
};

Listener::Backlog::Backlog(Listener& source, Settings settings, Profile profile, Context& context)
    : source_(source),
      settings_(std::move(settings)),
      profile_(std::move(profile)),
      context_(context),
      inbox_(context, context.counter("messages_received", profile_.received_help), settings_.queue_bytes.bytes),
      gaps_(context, settings_, profile_.prefix + ".dropped",
            std::string(profile_.has_udp ? "for UDP, raise net.core.rmem_max and queue_bytes; for a stop, " : "") +
                "check shutdown_deadline and the lag") {}

void Listener::Backlog::open(std::optional<std::string_view> state) {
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

void Listener::Backlog::poll(const PollRequest& request, SourceWriter& writer) {
  if (request.draining) loop_->finish();
  do {
    if (has_emitted_all() && inbox_.take_all(pending_)) loop_->resume();
    emit_frames(writer);
  } while (request.draining && writer.handed_out() == 0 && has_emitted_all() && inbox_.wait());
  const bool drain_unfinished = request.draining && (std::ranges::any_of(pending_, is_only_copy) || inbox_.may_yield_only_copies());
  has_state_ = has_state_ || drain_unfinished;
  if (has_state_) writer.set_state(profile_.prefix + (drain_unfinished ? kDrainingState : kUsualState));
}

void Listener::Backlog::emit_frames(SourceWriter& writer) {
  Position next = emitted_;
  EventWriter events(writer, next.parts);
  while (next.frame - stored_.frame < pending_.size()) {
    const Frame& frame = pending_[next.frame - stored_.frame];
    std::string_view rest = std::string_view(frame.bytes).substr(next.offset);
    if (!rest.empty() && source_.emit(frame, rest, events) == AppendResult::kFull) break;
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

void Listener::Backlog::on_result(BatchResult result) {
  // After a nack, the host also nacks every later batch before it polls again.
  if (result == BatchResult::kAcked) {
    settle(batch_ends_.front());
  } else {
    emitted_ = stored_;
  }
  batch_ends_.pop_front();
}

void Listener::Backlog::settle(Position end) {
  std::vector<Acknowledgement> due;
  for (; stored_.frame < end.frame; ++stored_.frame) {
    Frame& frame = pending_.front();
    if (!frame.acknowledgement.empty()) due.push_back({frame.connection, std::move(frame.acknowledgement)});
    pending_.pop_front();
  }
  stored_ = end;
  if (!due.empty()) loop_->acknowledge(std::move(due));
}

void Listener::Backlog::close() {
  loop_.reset();
  inbox_.take_all(pending_);
  const auto lost = std::ranges::count_if(pending_, is_only_copy);
  if (lost > 0) context_.log(LogLevel::kWarn, fmt::format("{} received messages were not stored before the stop", lost));
}

Listener::Listener(Settings settings, Profile profile, Context& context)
    : context_(context), backlog_(std::make_unique<Backlog>(*this, std::move(settings), std::move(profile), context)) {}

Listener::~Listener() = default;

void Listener::open(std::optional<std::string_view> state) {
  backlog_->open(state);
}

void Listener::poll(const PollRequest& request, SourceWriter& writer) {
  backlog_->poll(request, writer);
}

void Listener::on_result(std::uint64_t /*batch_id*/, BatchResult result) {
  backlog_->on_result(result);
}

void Listener::close() {
  backlog_->close();
}

}  // namespace sluice::listeners
