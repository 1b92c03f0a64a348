// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <sluice/json_document.hpp>
#include <sluice/json_writer.hpp>

#include "connectors/lib/nats/protocol.hpp"
#include "connectors/lib/net/socket.hpp"

namespace sluice::nats {

struct ClientSettings : BrokerSettings {
  Secret token{};
  Secret credentials{};

  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template optional<Secret>("token", &Config::token, Secret(), "Authentication token.");
    b.template optional<Secret>("credentials", &Config::credentials, Secret(), "Content of a `.creds` file, or an NKey seed.");
    bind_broker(b);
  }
  void validate_client() const;
};

// Writes a member of the open object, unless the value is empty.
void write_unless_empty(std::string_view name, std::string_view value, JsonWriter& json);

// An authenticated connection with at most one subscription. Failures throw ConnectorError, after which the client is unusable. A returned
// frame or JSON value is valid until the next one.
class Client {
 public:
  // Requests need the inbox, which is the subscription for all responses.
  enum class Inbox : bool { kWithout, kWith };

  Client(const ClientSettings& settings, const Context& context, Inbox inbox = Inbox::kWith);

  // For a client without an inbox. Both take effect with the next ping.
  void subscribe(std::string_view subject);
  void unsubscribe();
  // The server responds after it has processed the earlier operations, and sent the messages that it had accepted for this client.
  void ping();
  // Returns the next message that precedes the response to the last ping, or nothing once that has arrived. Fails after the timeout.
  [[nodiscard]] std::optional<Frame> receive_until_pong();

  // Both queue a message. The caller has validated the subject. Requests get consecutive IDs from 1.
  void publish(std::string_view subject, std::string_view body, std::string_view headers = {});
  std::uint64_t request(std::string_view subject, std::string_view body, std::string_view headers = {});
  // The ID of the request that a message responds to, or 0.
  [[nodiscard]] std::uint64_t request_id(const Frame& message) const;

  // Sends the queued messages and returns the next message, or nothing after `wait`.
  [[nodiscard]] std::optional<Frame> try_receive(Duration wait);
  // The same, but fails after the timeout.
  [[nodiscard]] Frame receive();

  [[nodiscard]] JsonValue parse_json(std::string_view response);
  // The server's limit for the headers and payload of one message.
  [[nodiscard]] std::size_t max_payload() const { return max_payload_; }

 private:
  void log_in(const ClientSettings& settings, std::string_view nonce, Inbox inbox);
  [[nodiscard]] std::optional<Frame> next_frame(Frame::Kind kind, Duration wait);
  Frame expect(Frame::Kind kind);
  void queue_content(std::string_view headers, std::string_view body);
  void flush();

  const Context& context_;
  Duration timeout_;
  net::Socket socket_;
  std::string inbox_;
  std::uint64_t last_request_ = 0;
  std::uint64_t open_pings_ = 0;
  std::size_t max_payload_ = 0;
  std::string output_;
  std::string input_;
  std::size_t parsed_ = 0;  // bytes of input_
  JsonDocument document_;
};

}  // namespace sluice::nats
