// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>

#include "binlog/event_decoder.hpp"
#include "server/server.hpp"

namespace sluice::mysql_cdc {

// Follows the binary log from a position. A thread reads ahead, because the client library can only block.
class BinlogStream {
 public:
  BinlogStream(const Server& server, const Context& context, const Position& after);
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
  // Starts with the server's description of the file. Throws mysql::ServerError, also from `next`, if there is no such place.
  [[nodiscard]] static std::unique_ptr<BinlogReplay> at(const Server& server, const std::string& file, std::int64_t offset);
  // Nothing at the end of the log.
  [[nodiscard]] std::optional<BinlogEvent> next();

 private:
  std::unique_ptr<Connection> connection_;
  EventDecoder decoder_;
};

// The value of Bookmark::check.
[[nodiscard]] std::int64_t check_of(const BinlogEvent& event);
// Whether the user has REPLICATION SLAVE.
[[nodiscard]] bool may_dump(const Server& server);
// The transactions without a GTID that follow a file position. It stops counting at `limit`.
[[nodiscard]] std::uint64_t count_anonymous_after(const Server& server, const Position& position, std::uint64_t limit);
// The place that the setting `start_position` names, or the server's present one. Throws unless the server can start there.
[[nodiscard]] Position first_position(Server& server, const std::string& start);
// Throws unless the server can send exactly the transactions after the position. `server_name` is the server that the position was read
// from.
void check_history(Server& server, const Position& position, const std::string& server_name);
[[noreturn]] void throw_position_lost(const std::string& reason);

}  // namespace sluice::mysql_cdc
