// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <mosquitto.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <sluice/queue/source.hpp>

namespace sluice::mqtt {

enum class Version : std::uint8_t { k311 = MQTT_PROTOCOL_V311, k5 = MQTT_PROTOCOL_V5 };
constexpr auto enum_names(Version /*unused*/) {
  return std::to_array<EnumName<Version>>({{"5", Version::k5}, {"3.1.1", Version::k311}});
}

// True for at most 65,535 bytes of UTF-8 without control characters.
[[nodiscard]] bool is_mqtt_string(std::string_view text);

struct ClientSettings : BrokerSettings {
  Version protocol = Version::k5;
  std::string client_id{};

  template <typename Config>
  static void bind_client(Binding<Config>& b) {
    b.template optional<Version>("protocol", &Config::protocol, Version::k5, "MQTT version.");
    bind_broker(b);
  }
  void validate_client() const;
};

// One connection, driven on the caller's thread. Failures throw ConnectorError, after which the client is unusable.
//
// libmosquitto queues the PUBACK before it delivers a message, and has no manual acknowledgement. In threaded mode, however, only
// mosquitto_loop_write sends queued packets. This class does not call it while any received message is unreleased.
class Client {
 public:
  // A positive `session_expiry` asks for a persistent session.
  Client(const ClientSettings& settings, Duration session_expiry, const Context& context);
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;
  ~Client();

  [[nodiscard]] bool session_present() const { return session_present_; }
  [[nodiscard]] bool retain_available() const { return retain_available_ != 0; }

  // Returns once the broker confirms, or a resumed session delivers a message first. In that case receive throws a later refusal.
  void subscribe(const std::vector<std::string>& filters, const std::vector<std::string>& obsolete);
  [[nodiscard]] bool subscribed() const { return subscribing_.empty(); }
  // Appends messages with their topic as the key, and any packet ID as the receipt. Waits up to `wait` for the first.
  void receive(std::size_t count, Duration wait, MessageFormat format, std::vector<QueueMessage>& out);
  // Marks received messages as stored. The PUBACKs leave once all are.
  void release(std::size_t count);

  // Queues a QoS 1 message and returns its packet ID. Throws RecordError for a message that the broker cannot accept.
  [[nodiscard]] int publish(const std::string& topic, std::string_view payload, std::span<const Header> headers, bool retain);
  // Returns the reason code.
  [[nodiscard]] int wait_for_puback(int packet_id);

 private:
  void configure(const ClientSettings& settings);
  void open_socket(const ClientSettings& settings, Duration session_expiry);
  void install_callbacks();
  void on_connect(int reason, int flags, const mosquitto_property* properties);
  void on_subscribe(int packet_id, int granted);
  void on_message(const mosquitto_message& message, const mosquitto_property* properties);
  void send_queued();
  bool step(std::uint64_t deadline_ns);
  void run_until(const std::function<bool()>& done);
  void check(int status) const;
  [[noreturn]] void fail(const std::string& reason) const;

  const Context& context_;
  BrokerAddress address_;
  Duration timeout_;
  bool connected_ = false;
  bool session_present_ = false;
  std::uint8_t retain_available_ = 1;
  std::uint32_t packet_bytes_max_ = 0;   // 0 = no limit
  std::optional<ConnectorError> error_;  // set by a callback, which must not throw
  std::string library_log_;
  std::map<int, std::string> subscribing_;  // filters by packet ID
  std::map<int, int> pubacks_;              // reason codes by packet ID
  std::vector<QueueMessage> inbox_;
  std::size_t unreleased_ = 0;
  std::shared_ptr<mosquitto> handle_;  // shared with the thread that connects
};

}  // namespace sluice::mqtt
