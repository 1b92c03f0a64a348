// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/mqtt/client.hpp"

#include <mqtt_protocol.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/x509.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdlib>
#include <utility>

#include "connectors/lib/net/waiting.hpp"

namespace sluice::mqtt {
namespace {

constexpr std::uint16_t kPlainPort = 1883;
constexpr std::uint16_t kTlsPort = 8883;
constexpr int kKeepaliveSeconds = 60;
constexpr int kQos = 1;
constexpr std::uint16_t kReceiveMaximum = 10'000;
constexpr Duration kCloseWait{300};
constexpr const char* kTlsHint = "check the tls settings and the names in the broker's certificate";

struct Properties {
  Properties() = default;
  Properties(const Properties&) = delete;
  Properties& operator=(const Properties&) = delete;
  ~Properties() { mosquitto_property_free_all(&list); }

  mosquitto_property* list = nullptr;
};

Client& client_of(void* self) {
  return *static_cast<Client*>(self);
}

const char* c_str_or_null(const std::string& text) {
  return text.empty() ? nullptr : text.c_str();
}

std::string adopt_string(char* text) {
  const std::unique_ptr<char, void (*)(void*)> owner(text, std::free);
  return text != nullptr ? text : "";
}

void set_tcp_option(int fd, int option, int value) {
  setsockopt(fd, IPPROTO_TCP, option, &value, sizeof value);
}

// The size of a section together with its variable-length size prefix.
std::size_t with_length_prefix(std::size_t bytes) {
  std::size_t total = bytes + 1;
  while ((bytes >>= 7) > 0) ++total;
  return total;
}

}  // namespace

bool is_mqtt_string(std::string_view text) {
  return text.empty() ||
         (text.size() <= UINT16_MAX && mosquitto_validate_utf8(text.data(), static_cast<int>(text.size())) == MOSQ_ERR_SUCCESS);
}

void ClientSettings::validate_client() const {
  validate_broker();
  if (!is_mqtt_string(client_id)) throw ConfigError("/client_id", "client_id is too long or contains a control character");
  if (protocol == Version::k311 && username.empty() && !password.empty())
    throw ConfigError("/username", "MQTT 3.1.1 needs a username with a password");
}

Client::Client(const ClientSettings& settings, Duration session_expiry, const Context& context)
    : context_(context),
      address_(BrokerAddress::parse(settings.address, settings.tls.enabled ? kTlsPort : kPlainPort)),
      timeout_(settings.timeout) {
  static const int initialized = mosquitto_lib_init();
  check(initialized);
  handle_.reset(mosquitto_new(settings.client_id.c_str(), /*clean_session=*/session_expiry.count() == 0, nullptr), mosquitto_destroy);
  if (!handle_) check(MOSQ_ERR_ERRNO);
  configure(settings);
  open_socket(settings, session_expiry);
  install_callbacks();
  run_until([this] { return connected_; });
  library_log_.clear();
  mosquitto_log_callback_set(handle_.get(), nullptr);  // with a callback, the library formats a line for every packet
}

// Closing a socket with unread input resets the connection, which can discard the last PUBACKs. So the input is drained first.
Client::~Client() {
  const int fd = mosquitto_socket(handle_.get());
  if (fd < 0 || shutdown(fd, SHUT_WR) != 0) return;
  const std::uint64_t deadline = net::deadline_after(context_, kCloseWait);
  std::array<char, 16 << 10> discarded{};
  pollfd watched{.fd = fd, .events = POLLIN, .revents = 0};
  while (!context_.cancelled() && context_.monotonic_ns() < deadline && ::poll(&watched, 1, static_cast<int>(kCloseWait.count())) > 0) {
    if (recv(fd, discarded.data(), discarded.size(), MSG_DONTWAIT) <= 0) break;
  }
}

void Client::configure(const ClientSettings& settings) {
  mosquitto* handle = handle_.get();
  check(mosquitto_threaded_set(handle, true));
  check(mosquitto_int_option(handle, MOSQ_OPT_PROTOCOL_VERSION, static_cast<int>(settings.protocol)));
  check(mosquitto_int_option(handle, MOSQ_OPT_TCP_NODELAY, 1));
  check(mosquitto_int_option(handle, MOSQ_OPT_RECEIVE_MAXIMUM, kReceiveMaximum));
  check(mosquitto_username_pw_set(handle, c_str_or_null(settings.username), c_str_or_null(std::string(settings.password.reveal()))));
  const TlsSettings& tls = settings.tls;
  if (!tls.enabled) return;
  const auto never_prompt = [](char*, int, int, void*) { return 0; };
  const char* system_cas = std::getenv(X509_get_default_cert_dir_env());  // NOLINT(concurrency-mt-unsafe): nothing sets it
  if (system_cas == nullptr || *system_cas == '\0') system_cas = X509_get_default_cert_dir();
  // Red Hat's systems have only a file.
  const char* const system_file = std::getenv(X509_get_default_cert_file_env());  // NOLINT(concurrency-mt-unsafe): as above
  const std::string ca_file = tls.ca_file.empty() && system_file != nullptr && ::access(system_file, R_OK) == 0 ? system_file : tls.ca_file;
  if (mosquitto_tls_set(handle, c_str_or_null(ca_file), tls.ca_file.empty() ? system_cas : nullptr, c_str_or_null(tls.cert_file),
                        c_str_or_null(tls.key_file), never_prompt) != MOSQ_ERR_SUCCESS) {
    throw ConnectorError("net.tls", "cannot read tls.ca_file, tls.cert_file or tls.key_file",
                         {.hint = "check their paths and permissions"});
  }
}

// Only the blocking connect accepts MQTT 5 properties. It can outlive this object, so its log goes to data that it owns.
void Client::open_socket(const ClientSettings& settings, Duration session_expiry) {
  struct Attempt {
    Properties properties;
    std::string log;
    int status = MOSQ_ERR_SUCCESS;
    int error_number = 0;
  };
  const auto attempt = std::make_shared<Attempt>();
  if (settings.protocol == Version::k5) {
    const auto seconds = static_cast<std::uint32_t>(std::chrono::ceil<std::chrono::seconds>(session_expiry).count());
    check(mosquitto_property_add_int32(&attempt->properties.list, MQTT_PROP_SESSION_EXPIRY_INTERVAL, seconds));
  }
  const auto connect = [attempt, handle = handle_, to = address_] {
    mosquitto_user_data_set(handle.get(), &attempt->log);
    mosquitto_log_callback_set(handle.get(), [](mosquitto*, void* log, int level, const char* line) noexcept {
      if (level == MOSQ_LOG_ERR) static_cast<std::string*>(log)->append(" ").append(line);
    });
    attempt->status =
        mosquitto_connect_bind_v5(handle.get(), to.host.c_str(), to.port, kKeepaliveSeconds, nullptr, attempt->properties.list);
    attempt->error_number = errno;
    mosquitto_log_callback_set(handle.get(), nullptr);
  };
  if (!net::run_interruptibly(context_, net::deadline_after(context_, timeout_), connect)) fail("connecting timed out");
  library_log_ = attempt->log;
  errno = attempt->error_number;
  check(attempt->status);
}

void Client::install_callbacks() {
  mosquitto* handle = handle_.get();
  mosquitto_user_data_set(handle, this);
  mosquitto_log_callback_set(handle, [](mosquitto*, void* self, int level, const char* line) noexcept {
    if (level == MOSQ_LOG_ERR) client_of(self).library_log_.append(" ").append(line);
  });
  mosquitto_connect_v5_callback_set(handle, [](mosquitto*, void* self, int reason, int flags, const mosquitto_property* list) noexcept {
    client_of(self).on_connect(reason, flags, list);
  });
  mosquitto_disconnect_callback_set(handle, [](mosquitto*, void* self, int reason) noexcept {
    if (reason < MQTT_RC_UNSPECIFIED) return;
    client_of(self).error_ = ConnectorError("mqtt.failed", std::string("the broker disconnected: ") + mosquitto_reason_string(reason));
  });
  mosquitto_subscribe_callback_set(handle, [](mosquitto*, void* self, int id, int count, const int* granted) noexcept {
    client_of(self).on_subscribe(id, count > 0 ? granted[0] : MQTT_RC_UNSPECIFIED);
  });
  mosquitto_message_v5_callback_set(handle, [](mosquitto*, void* self, const mosquitto_message* message,
                                               const mosquitto_property* list) noexcept { client_of(self).on_message(*message, list); });
  mosquitto_publish_v5_callback_set(handle, [](mosquitto*, void* self, int id, int reason, const mosquitto_property*) noexcept {
    client_of(self).pubacks_[id] = reason;
  });
}

void Client::on_connect(int reason, int flags, const mosquitto_property* properties) {
  connected_ = reason == 0;
  session_present_ = (flags & 1) != 0;
  mosquitto_property_read_byte(properties, MQTT_PROP_RETAIN_AVAILABLE, &retain_available_, false);
  mosquitto_property_read_int32(properties, MQTT_PROP_MAXIMUM_PACKET_SIZE, &packet_bytes_max_, false);
  if (connected_) return;
  const std::string message = "the broker at " + address_.to_string() + " refused the connection: " +
                              (reason < MQTT_RC_UNSPECIFIED ? mosquitto_connack_string(reason) : mosquitto_reason_string(reason));
  const bool denied = reason == CONNACK_REFUSED_BAD_USERNAME_PASSWORD || reason == CONNACK_REFUSED_NOT_AUTHORIZED ||
                      reason == MQTT_RC_BAD_USERNAME_OR_PASSWORD || reason == MQTT_RC_NOT_AUTHORIZED;
  error_ = denied ? ConnectorError("mqtt.access_denied", message, {.hint = "check `username` and `password`"})
                  : ConnectorError("mqtt.failed", message, {.hint = "check `protocol` and client_id"});
}

void Client::on_subscribe(int packet_id, int granted) {
  if (granted >= MQTT_RC_UNSPECIFIED) {
    error_ = ConnectorError("mqtt.access_denied",
                            "the broker refused the subscription to " + subscribing_[packet_id] + ": " + mosquitto_reason_string(granted));
  } else if (granted < kQos) {
    error_ = ConnectorError("mqtt.failed", "the broker grants only QoS 0 for " + subscribing_[packet_id] + ", which can lose messages");
  }
  subscribing_.erase(packet_id);
}

void Client::on_message(const mosquitto_message& message, const mosquitto_property* properties) {
  ++unreleased_;
  QueueMessage& out = inbox_.emplace_back();
  out.key = message.topic;
  if (message.qos > 0) out.receipt = std::to_string(message.mid);
  out.payload = std::string_view(static_cast<const char*>(message.payload), static_cast<std::size_t>(message.payloadlen));
  for (bool skip_first = false;; skip_first = true) {
    char* name = nullptr;
    char* value = nullptr;
    properties = mosquitto_property_read_string_pair(properties, MQTT_PROP_USER_PROPERTY, &name, &value, skip_first);
    if (properties == nullptr) break;
    out.headers.emplace_back(adopt_string(name), adopt_string(value));
  }
  if (message.retain) out.headers.emplace_back("mqtt.retained", "true");
}

void Client::subscribe(const std::vector<std::string>& filters, const std::vector<std::string>& obsolete) {
  // New filters go first, so that a topic that both kinds match is never unsubscribed.
  int id = 0;
  for (const std::string& filter : filters) {
    check(mosquitto_subscribe_v5(handle_.get(), &id, filter.c_str(), kQos, MQTT_SUB_OPT_SEND_RETAIN_NEW, nullptr));
    subscribing_[id] = filter;
  }
  mosquitto_unsubscribe_callback_set(handle_.get(),
                                     [](mosquitto*, void* self, int done) noexcept { client_of(self).subscribing_.erase(done); });
  for (const std::string& filter : obsolete) {
    check(mosquitto_unsubscribe(handle_.get(), &id, filter.c_str()));
    subscribing_[id] = filter;
  }
  run_until([this] { return subscribed() || !inbox_.empty(); });
}

void Client::receive(std::size_t count, Duration wait, MessageFormat format, std::vector<QueueMessage>& out) {
  const std::uint64_t deadline = net::deadline_after(context_, wait);
  do {
    for (QueueMessage& message : inbox_) out.emplace_back(std::move(message)).format = format;
    inbox_.clear();
  } while (unreleased_ < count && step(unreleased_ == 0 ? deadline : 0));
  check(mosquitto_loop_misc(handle_.get()));
}

void Client::release(std::size_t count) {
  unreleased_ -= count;
  if (unreleased_ == 0) send_queued();
}

int Client::publish(const std::string& topic, std::string_view payload, std::span<const Header> headers, bool retain) {
  Properties properties;
  std::size_t property_bytes = 0;
  for (const Header& header : headers) {
    const std::string name(header.name());
    if (!is_mqtt_string(name) || !is_mqtt_string(header.value())) {
      throw RecordError("mqtt.record_rejected", "header " + name + " is not printable UTF-8 of at most 65,535 bytes",
                        {.hint = "remove the header, or set forward_headers = false"});
    }
    check(mosquitto_property_add_string_pair(&properties.list, MQTT_PROP_USER_PROPERTY, name.c_str(), std::string(header.value()).c_str()));
    property_bytes += 1 + (2 + name.size()) + (2 + header.value().size());
  }
  // The library's own check is a few bytes short, and a broker disconnects on an oversized packet.
  const std::size_t bytes = 1 + with_length_prefix((2 + topic.size()) + 2 + with_length_prefix(property_bytes) + payload.size());
  if (packet_bytes_max_ > 0 && bytes > packet_bytes_max_) {
    throw RecordError("mqtt.record_rejected",
                      "the packet has " + std::to_string(bytes) + " bytes, and the broker accepts " + std::to_string(packet_bytes_max_));
  }
  int id = 0;
  check(mosquitto_publish_v5(handle_.get(), &id, topic.c_str(), static_cast<int>(payload.size()), payload.data(), kQos, retain,
                             properties.list));
  return id;
}

int Client::wait_for_puback(int packet_id) {
  run_until([&] { return pubacks_.contains(packet_id); });
  return pubacks_.extract(packet_id).mapped();
}

// The library writes each packet separately. Corking joins them into full segments.
void Client::send_queued() {
  if (!mosquitto_want_write(handle_.get())) return;
  set_tcp_option(mosquitto_socket(handle_.get()), TCP_CORK, 1);
  check(mosquitto_loop_write(handle_.get(), 1));
  set_tcp_option(mosquitto_socket(handle_.get()), TCP_CORK, 0);
}

// Sends what may be sent, waits for the socket and reads. Returns false at the deadline.
bool Client::step(std::uint64_t deadline_ns) {
  const bool may_send = unreleased_ == 0;
  if (may_send) send_queued();
  const int fd = mosquitto_socket(handle_.get());
  if (fd < 0) check(MOSQ_ERR_CONN_LOST);
  if (deadline_ns != 0) set_tcp_option(fd, TCP_QUICKACK, 1);  // Mosquitto uses Nagle's algorithm, so a delayed ACK stalls it for 40 ms
  const int events =
      net::wait_for_socket(context_, fd, POLLIN | (may_send && mosquitto_want_write(handle_.get()) ? POLLOUT : 0), deadline_ns);
  if (events == 0) return false;
  check(mosquitto_loop_read(handle_.get(), 1));
  if (!connected_ && (events & POLLHUP) != 0) check(MOSQ_ERR_CONN_LOST);  // the library ignores a reset during the TLS handshake
  return true;
}

void Client::run_until(const std::function<bool()>& done) {
  const std::uint64_t deadline = net::deadline_after(context_, timeout_);
  while (!done()) {
    if (context_.monotonic_ns() >= deadline || !step(deadline)) fail("no response within " + format_duration(timeout_));
  }
}

void Client::check(int status) const {
  if (error_) throw ConnectorError(*error_);
  if (status == MOSQ_ERR_SUCCESS) return;
  if (status == MOSQ_ERR_TLS || !library_log_.empty()) {
    throw ConnectorError("net.tls", "TLS with " + address_.to_string() + " failed." + library_log_, {.hint = kTlsHint});
  }
  fail(mosquitto_strerror(status));
}

void Client::fail(const std::string& reason) const {
  throw ConnectorError("net.unavailable", "the connection to " + address_.to_string() + " failed: " + reason,
                       {.hint = "check the broker, its address and the `tls` settings, and that no other client uses the same client_id"});
}

}  // namespace sluice::mqtt
