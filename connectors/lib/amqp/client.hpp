// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "connectors/lib/amqp/frames.hpp"
#include "connectors/lib/net/socket.hpp"

namespace sluice::amqp {

struct ClientSettings : BrokerSettings {
  std::string vhost{};

  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template optional<std::string>("vhost", &Config::vhost, "/", {.min = 1, .max = kShortStringMax}, "Virtual host.");
    bind_broker(b);
  }
};

// The broker has refused a request and closed the channel. The client stays usable after open_channel.
class ChannelClosed : public ConnectorError {
 public:
  ChannelClosed(const ConnectorError& error, int code) : ConnectorError(error), reply_code(code) {}

  int reply_code;
};

// An authenticated connection with one channel. Failures throw ConnectorError, after which the client is unusable.
//
// A thread of its own keeps the connection alive between calls, so back pressure does not make the broker drop it. While the broker blocks
// the connection, the client shows the condition amqp.blocked, and waits for as long as heartbeats arrive. [worker]
class Client {
 public:
  Client(const ClientSettings& settings, const Context& context);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  // Discards the unread commands of the previous channel.
  void open_channel();
  // Sends a method that has no response, or returns the response of one that has. Method is the structure of `id`.
  template <typename Method>
  void send(amqp_method_number_t id, Method method) {
    send_method(id, &method);
  }
  template <typename Method>
  Command call(amqp_method_number_t id, Method method) {
    send_method(id, &method);
    return expect(id + 1);
  }
  // Queues a message, which the broker returns if no queue takes it.
  void publish(std::string_view exchange, std::string_view routing_key, std::string_view properties, std::string_view body);

  // Sends the queued messages and returns the next command that is no response, or nothing after `wait`.
  [[nodiscard]] std::optional<Command> try_receive(Duration wait);
  // The same, but fails after the timeout.
  [[nodiscard]] Command receive();
  [[nodiscard]] bool has_received() const { return !received_.empty(); }

  [[nodiscard]] std::size_t frame_max() const { return frame_max_; }

 private:
  void log_in(const ClientSettings& settings);
  void send_method(amqp_method_number_t id, void* arguments);
  Command expect(amqp_method_number_t id);
  void keep_alive(const std::stop_token& stop);

  // These need mutex_.
  Command take(std::size_t index);
  void flush();
  void await_command();
  [[nodiscard]] bool wait_for_command(std::uint64_t deadline_ns);
  void parse();
  void unblock();
  [[nodiscard]] bool read(std::uint64_t deadline_ns);
  bool write(std::uint64_t deadline_ns);
  void beat();

  const Context& context_;
  const Duration timeout_;
  const Duration heartbeat_;  // whole seconds
  std::size_t frame_max_ = kFrameBytesMax;
  std::deque<Command> received_;
  Decoder decoder_;
  bool blocked_ = false;
  std::uint64_t blocks_ = 0;  // how often the broker has blocked the connection

  std::mutex mutex_;  // guards the members below
  net::Socket socket_;
  CommandReader reader_;
  std::string output_;
  std::size_t sent_ = 0;  // bytes of output_
  std::uint64_t heard_ns_ = 0;
  std::uint64_t beat_due_ns_ = UINT64_MAX;
  std::jthread keeper_;
};

}  // namespace sluice::amqp
