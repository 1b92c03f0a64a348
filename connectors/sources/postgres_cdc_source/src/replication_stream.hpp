// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>

#include "cdc_config.hpp"

namespace sluice::postgres {

// The replication connection. A thread sends status updates, so that the server keeps the connection open while the daemon does not poll.
class ReplicationStream {
 public:
  ReplicationStream(const CdcConfig& config, const Context& context, const Connection::Options& server, std::uint64_t start_lsn);

  // The next message, valid until the next call. Nothing if none arrives before the deadline.
  // Until `gather_until_ns`, a gap in a fast stream is waited out even after the deadline.
  [[nodiscard]] std::optional<std::string_view> read(std::uint64_t deadline_ns, std::uint64_t gather_until_ns);
  // Lets the server discard the transactions that commit before `lsn`.
  void confirm(std::uint64_t lsn);
  // Asks the server for a keepalive message, which tells how far it has read.
  void request_position();

 private:
  [[nodiscard]] std::optional<std::string_view> try_read();
  void send_status(bool request_reply = false);

  const Context& context_;
  std::mutex mutex_;  // guards libpq calls and confirmed_
  Connection connection_;
  std::uint64_t confirmed_ = 0;
  std::size_t burst_ = 0;  // messages since the last pause
  std::unique_ptr<char, void (*)(void*)> message_{nullptr, PQfreemem};
  std::jthread heartbeat_;
};

}  // namespace sluice::postgres
