// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <sluice/listener/source.hpp>

#include "inbox.hpp"

namespace sluice::listeners {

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
