// SPDX-License-Identifier: Apache-2.0
// The base class of a source that listens on TCP or UDP. Link the CMake target sluice::sdk_listener.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/listener/session.hpp>
#include <sluice/listener/settings.hpp>
#include <sluice/source.hpp>

namespace sluice::listeners {

// What distinguishes one listener from the others.
struct Profile {
  // Runs on the loop's thread, which can outlive the derived source, so it must own what it uses.
  std::function<std::unique_ptr<Session>()> new_session{};
  std::string received_help{};      // describes the counter messages_received, which counts frames
  std::string prefix = "listener";  // of the codes and the stored state
  std::string keepalive{};          // sent every five seconds to each sender that waits
  std::string silence_hint{};       // if set, the status shows it when a new connection sends nothing for ten seconds
  bool has_udp = false;
};

// Takes one event of a frame. An event that is too large for the log becomes consecutive dead letters; see record_parts.hpp.
class EventWriter {
 public:
  // `parts_taken` lets the next poll continue after kFull.
  EventWriter(SourceWriter& writer, std::size_t& parts_taken) : writer_(writer), parts_taken_(parts_taken) {}

  [[nodiscard]] AppendResult append(const SourceRecord& record);
  [[nodiscard]] AppendResult reject(const SourceRecord& record, std::string_view reason);

 private:
  [[nodiscard]] AppendResult reject_in_parts(SourceRecord record, std::string_view reason);

  SourceWriter& writer_;
  std::size_t& parts_taken_;
};

// Keeps each frame until the log has stored its events, and then acknowledges it. Declare `drains` if a frame may lack an acknowledgement,
// and `can_wait` if it may have one. For senders that repeat a refused request, as in HTTP, use PushSource instead.
class Listener : public Source {
 public:
  ~Listener() override;

  void open(std::optional<std::string_view> state) final;
  void poll(const PollRequest& request, SourceWriter& writer) override;
  void on_result(std::uint64_t batch_id, BatchResult result) final;
  void close() final;

 protected:
  Listener(Settings settings, Profile profile, Context& context);

  // Appends, rejects or skips the first event of `rest`, which is a non-empty end of the frame's bytes, and removes it from `rest`. The
  // same event comes again after kFull or a nack.
  [[nodiscard]] virtual AppendResult emit(const Frame& frame, std::string_view& rest, EventWriter& writer) = 0;
  [[nodiscard]] const Context& context() const { return context_; }

 private:
  class Backlog;

  const Context& context_;
  std::unique_ptr<Backlog> backlog_;
};

}  // namespace sluice::listeners
