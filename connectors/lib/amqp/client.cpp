// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/amqp/client.hpp"

#include <algorithm>
#include <condition_variable>
#include <utility>

namespace sluice::amqp {
namespace {

constexpr std::string_view kProtocolHeader{"AMQP\0\0\x09\x01", 8};
constexpr std::size_t kQueuedBytesMax = 32 << 10;  // the broker starts on a batch while the rest is being encoded
constexpr std::size_t kReadAheadBytesMax = 64 << 20;
constexpr Duration kWriteSlice{100};
constexpr Duration kCloseWait{2000};

ConnectorError error_of(int reply_code, amqp_bytes_t reply_text) {
  const std::string message = "the broker reported " + std::string(text_of(reply_text));
  if (reply_code == AMQP_ACCESS_REFUSED || reply_code == AMQP_NOT_ALLOWED) {
    return {"amqp.access_denied", message, {.hint = "check the credentials, the virtual host and the user's permissions"}};
  }
  if (reply_code == AMQP_NOT_FOUND) return {"amqp.not_found", message, {.hint = "create it, or check its name and the virtual host"}};
  return {"amqp.failed", message};
}

bool is_close(amqp_method_number_t id) {
  return id == AMQP_CONNECTION_CLOSE_METHOD || id == AMQP_CHANNEL_CLOSE_METHOD;
}

amqp_table_entry_t text_entry(std::string_view name, std::string_view text) {
  return {bytes_of(name), {.kind = AMQP_FIELD_KIND_UTF8, .value = {.bytes = bytes_of(text)}}};
}

amqp_table_entry_t capability(std::string_view name) {
  return {bytes_of(name), {.kind = AMQP_FIELD_KIND_BOOLEAN, .value = {.boolean = 1}}};
}

}  // namespace

Client::Client(const ClientSettings& settings, const Context& context)
    : context_(context),
      timeout_(settings.timeout),
      heartbeat_(std::chrono::ceil<std::chrono::seconds>(timeout_ / 2)),
      socket_(context, BrokerAddress::parse(settings.address, settings.tls.enabled ? 5671 : 5672), timeout_),
      output_(kProtocolHeader) {
  if (settings.tls.enabled) socket_.start_tls(settings.tls);
  heard_ns_ = context.monotonic_ns();
  log_in(settings);
  beat_due_ns_ = 0;
  open_channel();
  keeper_ = std::jthread([this](const std::stop_token& stop) { keep_alive(stop); });
}

// Closing a socket with unread input resets the connection, and the broker could then miss the last acknowledgements.
Client::~Client() {
  keeper_ = {};
  const bool is_stuck = blocked_ || !output_.empty();
  unblock();
  if (is_stuck) return;
  try {
    amqp_connection_close_t close{AMQP_REPLY_SUCCESS, bytes_of("closing"), 0, 0};
    append_method(AMQP_CONNECTION_CLOSE_METHOD, &close, output_);
    const std::uint64_t deadline = net::deadline_after(context_, kCloseWait);
    write(deadline);
    beat_due_ns_ = UINT64_MAX;
    do {
      received_.clear();
    } while (wait_for_command(deadline) && received_.back().id != AMQP_CONNECTION_CLOSE_OK_METHOD);
    unblock();
  } catch (const std::exception& error) {
    context_.log(LogLevel::kDebug, std::string("the connection did not close cleanly: ") + error.what());
  }
}

void Client::log_in(const ClientSettings& settings) {
  expect(AMQP_CONNECTION_START_METHOD);
  const std::string name = "sluice-" + std::string(context_.connector_key());
  amqp_table_entry_t capabilities[] = {capability("authentication_failure_close"), capability("connection.blocked"),
                                       capability("consumer_cancel_notify")};
  amqp_table_entry_t about[] = {text_entry("product", "Sluice"),
                                text_entry("connection_name", name),
                                {bytes_of("capabilities"), {.kind = AMQP_FIELD_KIND_TABLE, .value = {.table = {3, capabilities}}}}};
  const bool is_guest = settings.username.empty() && settings.password.empty();
  std::string login(1, '\0');
  login.append(is_guest ? "guest" : settings.username).append(1, '\0').append(is_guest ? "guest" : settings.password.reveal());
  send(AMQP_CONNECTION_START_OK_METHOD, amqp_connection_start_ok_t{{3, about}, bytes_of("PLAIN"), bytes_of(login), bytes_of("en_US")});
  const std::size_t offered = decoder_.arguments<amqp_connection_tune_t>(expect(AMQP_CONNECTION_TUNE_METHOD)).frame_max;
  if (offered != 0) frame_max_ = std::clamp<std::size_t>(offered, AMQP_FRAME_MIN_SIZE, kFrameBytesMax);
  send(AMQP_CONNECTION_TUNE_OK_METHOD,
       amqp_connection_tune_ok_t{1, static_cast<std::uint32_t>(frame_max_), static_cast<std::uint16_t>(heartbeat_.count() / 1000)});
  call(AMQP_CONNECTION_OPEN_METHOD, amqp_connection_open_t{bytes_of(settings.vhost), {}, 0});
}

void Client::open_channel() {
  call(AMQP_CHANNEL_OPEN_METHOD, amqp_channel_open_t{});
  received_.clear();
}

void Client::send_method(amqp_method_number_t id, void* arguments) {
  const std::scoped_lock lock(mutex_);
  append_method(id, arguments, output_);
  flush();
}

void Client::publish(std::string_view exchange, std::string_view routing_key, std::string_view properties, std::string_view body) {
  const std::scoped_lock lock(mutex_);
  amqp_basic_publish_t method{
      .ticket = 0, .exchange = bytes_of(exchange), .routing_key = bytes_of(routing_key), .mandatory = 1, .immediate = 0};
  append_method(AMQP_BASIC_PUBLISH_METHOD, &method, output_);
  append_content(properties, body, frame_max_, output_);
  if (output_.size() >= kQueuedBytesMax) flush();
}

Command Client::expect(amqp_method_number_t id) {
  const std::scoped_lock lock(mutex_);
  flush();
  for (std::size_t index = 0;; ++index) {
    if (index == received_.size()) await_command();
    if (received_[index].id == id || is_close(received_[index].id)) return take(index);
  }
}

std::optional<Command> Client::try_receive(Duration wait) {
  const std::scoped_lock lock(mutex_);
  flush();
  if (received_.empty() && !wait_for_command(net::deadline_after(context_, wait))) return std::nullopt;
  return take(0);
}

Command Client::receive() {
  const std::scoped_lock lock(mutex_);
  flush();
  if (received_.empty()) await_command();
  return take(0);
}

// Throws if the broker has closed the connection or the channel with this command.
Command Client::take(std::size_t index) {
  Command command = std::move(received_[index]);
  received_.erase(received_.begin() + static_cast<std::ptrdiff_t>(index));
  if (command.id == AMQP_CONNECTION_CLOSE_METHOD) {
    const auto& close = decoder_.arguments<amqp_connection_close_t>(command);
    throw error_of(close.reply_code, close.reply_text);
  }
  if (command.id != AMQP_CHANNEL_CLOSE_METHOD) return command;
  amqp_channel_close_ok_t closed{};
  append_method(AMQP_CHANNEL_CLOSE_OK_METHOD, &closed, output_);
  flush();
  const auto& close = decoder_.arguments<amqp_channel_close_t>(command);
  throw ChannelClosed(error_of(close.reply_code, close.reply_text), close.reply_code);
}

// Reads whenever it cannot write, because the broker may be waiting to send, or may have announced that it blocks the connection.
void Client::flush() {
  std::uint64_t deadline = net::deadline_after(context_, timeout_);
  while (!output_.empty()) {
    const bool has_written = write(net::deadline_after(context_, kWriteSlice));
    if (has_written || blocked_) deadline = net::deadline_after(context_, timeout_);
    if (has_written) continue;
    while (read(0)) parse();
    if (context_.monotonic_ns() > deadline) socket_.fail_timeout();
  }
}

// Waits for the timeout, which starts again while the connection is blocked.
void Client::await_command() {
  for (;;) {
    const std::uint64_t blocks = blocks_ - (blocked_ ? 1 : 0);
    if (wait_for_command(net::deadline_after(context_, timeout_))) return;
    if (blocks_ == blocks) socket_.fail_timeout();
  }
}

// Returns whether received_ has grown.
bool Client::wait_for_command(std::uint64_t deadline_ns) {
  const std::size_t before = received_.size();
  for (parse(); received_.size() == before; parse()) {
    beat();
    if (!read(std::min(deadline_ns, beat_due_ns_)) && context_.monotonic_ns() >= deadline_ns) return false;
  }
  return true;
}

void Client::parse() {
  while (std::optional<Command> command = reader_.next()) {
    if (command->id == AMQP_CONNECTION_BLOCKED_METHOD) {
      blocked_ = true;
      ++blocks_;
      const std::string reason(text_of(decoder_.arguments<amqp_connection_blocked_t>(*command).reason));
      context_.set_condition({.code = "amqp.blocked",
                              .text = "the broker has blocked publishers: " + reason,
                              .hint = "consume its queues, or give it more memory or disk space"});
    } else if (command->id == AMQP_CONNECTION_UNBLOCKED_METHOD) {
      unblock();
    } else {
      received_.push_back(std::move(*command));
    }
  }
}

void Client::unblock() {
  if (std::exchange(blocked_, false)) context_.clear_condition("amqp.blocked");
}

bool Client::read(std::uint64_t deadline_ns) {
  const std::string_view bytes = socket_.read_until(deadline_ns);
  if (bytes.empty()) {
    if (context_.monotonic_ns() > time_after_ns(heard_ns_, 2 * heartbeat_)) socket_.fail_timeout();
    return false;
  }
  heard_ns_ = context_.monotonic_ns();
  reader_.append(bytes);
  return true;
}

bool Client::write(std::uint64_t deadline_ns) {
  const std::size_t written = socket_.write_until(std::string_view(output_).substr(sent_), deadline_ns);
  sent_ += written;
  if (sent_ == output_.size()) output_.erase(0, std::exchange(sent_, 0));
  return written > 0;
}

// Sends a heartbeat if one is due, without waiting.
void Client::beat() {
  if (context_.monotonic_ns() < beat_due_ns_) return;
  beat_due_ns_ = net::deadline_after(context_, heartbeat_ / 4);
  if (output_.empty()) append_heartbeat(output_);
  write(0);
}

// It also reads, because RabbitMQ drops a connection on which it cannot send for 30 seconds.
void Client::keep_alive(const std::stop_token& stop) {
  std::condition_variable_any stopped;
  std::unique_lock lock(mutex_);
  try {
    while (!stopped.wait_for(lock, stop, heartbeat_ / 4, [&] { return stop.stop_requested(); })) {
      beat();
      while (reader_.buffered() < kReadAheadBytesMax && read(0)) continue;
    }
  } catch (const std::exception& error) {
    context_.log(LogLevel::kDebug, error.what());  // the next call finds the same failure
  }
}

}  // namespace sluice::amqp
