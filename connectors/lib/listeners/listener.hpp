// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <optional>
#include <string_view>

#include <sluice/source.hpp>

#include "connectors/lib/listeners/socket_loop.hpp"

namespace sluice::listeners {

// The base of a source that listens on a socket. It keeps each frame until the log has stored its records, and then acknowledges it.
// PushSource does not fit, because it relies on the sender to repeat what it refuses. Declare `drains` unless all frames are acknowledged.
class Listener : public Source {
 public:
  void open(std::optional<std::string_view> state) final;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) final;
  void close() final;

 protected:
  Listener(Settings settings, Profile profile, Context& context);

  // Appends or rejects the first record of `rest`, which is a non-empty end of the frame's bytes, and removes it from `rest`. The same
  // record comes again after kFull or a nack.
  [[nodiscard]] virtual AppendResult emit(const Frame& frame, std::string_view& rest, SourceWriter& writer) = 0;
  [[nodiscard]] const Context& context() const { return context_; }

 private:
  struct Position {
    std::uint64_t frame = 0;  // counted from the start of the source
    std::size_t offset = 0;
  };

  [[nodiscard]] bool has_emitted_all() const { return emitted_.frame - stored_.frame == pending_.size(); }
  void emit_frames(SourceWriter& writer);
  void settle(Position end);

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

}  // namespace sluice::listeners
