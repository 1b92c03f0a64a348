// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "inbox.hpp"
#include "settings.hpp"

namespace sluice::syslog_source {

// Receives messages over UDP, TCP and TLS on its own thread until it is destroyed. The constructor throws ConnectorError.
//
// A UDP datagram is one message, even if it has several lines. rsyslog notices a closed connection, and reconnects before it writes.
class Listener {
 public:
  Listener(const Settings& settings, const Context& context, Inbox& inbox, GapReport& gaps);
  ~Listener();

  // Stops listening and asks the senders to disconnect. Ends the inbox once everything that has arrived is in it. Does not wait.
  void finish();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace sluice::syslog_source
