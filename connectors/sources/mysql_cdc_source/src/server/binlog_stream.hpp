// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>

#include "binlog/event_decoder.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// Follows the binary log from a GTID position. A thread reads ahead, because the client library can only block.
class BinlogStream {
 public:
  BinlogStream(const Server& server, const Context& context, const GtidSet& after);
  BinlogStream(const BinlogStream&) = delete;
  BinlogStream& operator=(const BinlogStream&) = delete;
  ~BinlogStream() { connection_->interrupt(); }

  // The result is valid until the next call. Nothing if no event has arrived.
  [[nodiscard]] std::optional<BinlogEvent> next();
  void wait(std::uint64_t deadline_ns);

 private:
  void receive(const std::stop_token& stop);

  const Context& context_;
  const std::unique_ptr<Connection> connection_;
  EventDecoder decoder_;
  std::string taken_;
  std::string_view unread_;  // of taken_

  std::mutex mutex_;  // guards received_ and error_
  std::condition_variable_any changed_;
  std::string received_;  // events, each after its length
  std::exception_ptr error_;
  std::jthread receiver_;
};

// Reads the binary log again from a bookmark, on a connection of its own.
class BinlogReplay {
 public:
  // Starts after the bookmark's event. Null if the server does not have that event.
  [[nodiscard]] static std::unique_ptr<BinlogReplay> open(const Server& server, const Bookmark& mark);
  // Nothing at the end of the log.
  [[nodiscard]] std::optional<BinlogEvent> next();

 private:
  std::unique_ptr<Connection> connection_;
  EventDecoder decoder_;
};

// The value of Bookmark::check.
[[nodiscard]] std::int64_t check_of(const BinlogEvent& event);
// Throws unless the server can send exactly the transactions after the position. `server_name` is the server that the position was read
// from.
void check_history(Server& server, const Position& position, const std::string& server_name);
[[noreturn]] void throw_position_lost(const std::string& reason);

}  // namespace sluice::mysql_cdc
