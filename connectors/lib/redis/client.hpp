// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <hiredis/hiredis.h>

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "connectors/lib/net/socket.hpp"

namespace sluice::redis {

// In a stream entry, these fields carry a record's headers and mark a tombstone.
inline constexpr std::string_view kHeaderFieldPrefix = "header.";
inline constexpr std::string_view kTombstoneField = "sluice.tombstone";

struct ClientSettings : BrokerSettings {
  std::uint32_t database = 0;

  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template optional<std::uint32_t>("database", &Config::database, 0, {.min = 0, .max = 65'535}, "Database number.");
    bind_broker(b);
  }
};

using Command = std::vector<std::string_view>;
using Reply = std::unique_ptr<redisReply, void (*)(void*)>;

[[nodiscard]] inline std::string_view text(const redisReply& reply) {
  return {reply.str, reply.len};
}
// Empty unless the reply is an array.
[[nodiscard]] inline std::span<redisReply* const> elements(const redisReply& reply) {
  return {reply.element, reply.elements};
}
// Throws ConnectorError if there is no such element.
[[nodiscard]] const redisReply& element(const redisReply& reply, std::size_t index);
[[nodiscard]] inline bool is_error(const redisReply& reply, std::string_view prefix = {}) {
  return reply.type == REDIS_REPLY_ERROR && text(reply).starts_with(prefix);
}
// Throws ConnectorError if the reply is an error.
void check(const redisReply& reply, std::string_view action);

// An authenticated connection. hiredis parses the replies but does not own the socket, because version 0.14 has no TLS.
class Client {
 public:
  Client(const ClientSettings& settings, const Context& context);

  // Arguments are length-prefixed, so they may hold any bytes.
  void queue(const Command& command);
  // Sends the queued commands and returns the next reply, which may be an error. `blocks_for` extends the timeout.
  [[nodiscard]] Reply next_reply(Duration blocks_for = {});
  // Runs one command, and throws if it fails.
  Reply call(const Command& command, Duration blocks_for = {});

 private:
  const Context& context_;
  Duration timeout_;
  net::Socket socket_;
  std::unique_ptr<redisReader, void (*)(redisReader*)> reader_{redisReaderCreate(), redisReaderFree};
  std::string output_;
};

}  // namespace sluice::redis
