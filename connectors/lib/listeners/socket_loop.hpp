// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "connectors/lib/listeners/inbox.hpp"
#include "connectors/lib/listeners/session.hpp"
#include "connectors/lib/listeners/settings.hpp"

namespace sluice::listeners {

// What distinguishes one listener from the others.
struct Profile {
  // Runs on the loop's thread, which can outlive the derived source, so it must own what it uses.
  std::function<std::unique_ptr<Session>()> new_session{};
  std::string received_help{};      // describes the counter messages_received, which counts frames
  std::string prefix = "listener";  // of the codes and the stored state
  std::string keepalive{};          // sent every five seconds to each sender that waits
  bool has_udp = false;
};

struct Acknowledgement {
  std::uint64_t connection = 0;
  std::string bytes{};
};

// Receives frames over UDP, TCP and TLS on its own thread until it is destroyed. It reads nothing while the inbox is full, which pushes
// back on TCP senders. The constructor throws ConnectorError. The other functions do not wait.
class SocketLoop {
 public:
  SocketLoop(const Settings& settings, const Profile& profile, const Context& context, Inbox& inbox, GapReport& gaps);
  ~SocketLoop();

  // Call it after emptying a full inbox.
  void resume();
  // Takes those of stored frames, in the order of the frames. Skips a connection that has closed.
  void acknowledge(std::vector<Acknowledgement> acknowledgements);
  // Stops listening. A sender that uses acknowledgements gets those that are due, and will repeat the rest. Any other sender is asked to
  // disconnect. Ends the inbox once everything that those senders have written is in it.
  void finish();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::listeners
