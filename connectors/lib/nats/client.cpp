// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/nats/client.hpp"

#include <random>
#include <utility>

#include <sluice/json_writer.hpp>

#include "connectors/lib/nats/credentials.hpp"

namespace sluice::nats {
namespace {

constexpr std::uint16_t kDefaultPort = 4222;
constexpr std::size_t kSendBytes = 32 << 10;  // the server starts on a batch while the rest is being encoded

std::string unique_inbox() {
  std::random_device device;
  return "_INBOX." + std::to_string(std::uniform_int_distribution<std::uint64_t>()(device)) + ".";
}

[[noreturn]] void throw_server_error(std::string_view reason) {
  const std::string message = "NATS reported " + std::string(reason);
  if (reason.find("Auth") != std::string_view::npos || reason.find("Permissions") != std::string_view::npos) {
    throw ConnectorError("nats.access_denied", message, {.hint = "check the credentials and the user's permissions"});
  }
  throw ConnectorError("nats.failed", message);
}

}  // namespace

void ClientSettings::validate_client() const {
  validate_broker();
  if (!credentials.empty()) (void)Credentials(credentials.reveal());
}

void write_unless_empty(std::string_view name, std::string_view value, JsonWriter& json) {
  if (!value.empty()) json.key(name).string(value);
}

Client::Client(const ClientSettings& settings, const Context& context, Inbox inbox)
    : context_(context),
      timeout_(settings.timeout),
      socket_(context, BrokerAddress::parse(settings.address, kDefaultPort), timeout_),
      inbox_(unique_inbox()) {
  const JsonValue info = parse_json(expect(Frame::Kind::kInfo).body);
  max_payload_ = parse_number(info["max_payload"].text()).value_or(SIZE_MAX);
  const bool tls_required = info["tls_required"].as_bool().value_or(false);
  if (settings.tls.enabled) {
    if (!tls_required && !info["tls_available"].as_bool().value_or(false))
      throw ConnectorError("net.tls", "the NATS server does not offer TLS");
    input_.resize(parsed_);  // plaintext must not pass for part of the TLS session
    socket_.start_tls(settings.tls);
  } else if (tls_required) {
    throw ConnectorError("net.tls", "the NATS server requires TLS", {.hint = "set tls.enabled = true"});
  }
  log_in(settings, info["nonce"].text(), inbox);
}

void Client::log_in(const ClientSettings& settings, std::string_view nonce, Inbox inbox) {
  output_ = "CONNECT ";
  JsonWriter json(output_, JsonWriter::Text::kUnchecked);
  json.begin_object().key("verbose").boolean(false).key("pedantic").boolean(false).key("headers").boolean(true);
  json.key("no_responders").boolean(true).key("lang").string("cpp");
  write_unless_empty("name", "sluice-" + std::string(context_.connector_key()), json);
  write_unless_empty("user", settings.username, json);
  write_unless_empty("pass", settings.password.reveal(), json);
  write_unless_empty("auth_token", settings.token.reveal(), json);
  if (!settings.credentials.empty()) {
    const Credentials credentials(settings.credentials.reveal());
    write_unless_empty("jwt", credentials.jwt(), json);
    if (credentials.jwt().empty()) write_unless_empty("nkey", credentials.public_key(), json);
    write_unless_empty("sig", credentials.sign(nonce), json);
  }
  json.end_object();
  output_ += "\r\n";
  if (inbox == Inbox::kWith) subscribe(inbox_ + "*");
  ping();
  expect(Frame::Kind::kPong);
}

void Client::subscribe(std::string_view subject) {
  output_.append("SUB ").append(subject).append(" 1\r\n");
}

void Client::unsubscribe() {
  output_ += "UNSUB 1\r\n";
}

void Client::ping() {
  output_ += "PING\r\n";
  ++open_pings_;
}

std::optional<Frame> Client::receive_until_pong() {
  while (open_pings_ > 0) {
    const Frame frame = expect(Frame::Kind::kPong);
    if (frame.kind == Frame::Kind::kMessage) return frame;
  }
  return std::nullopt;
}

void Client::publish(std::string_view subject, std::string_view body, std::string_view headers) {
  output_.append(headers.empty() ? "PUB " : "HPUB ").append(subject);
  queue_content(headers, body);
}

std::uint64_t Client::request(std::string_view subject, std::string_view body, std::string_view headers) {
  output_.append(headers.empty() ? "PUB " : "HPUB ").append(subject).append(" ").append(inbox_).append(std::to_string(++last_request_));
  queue_content(headers, body);
  return last_request_;
}

void Client::queue_content(std::string_view headers, std::string_view body) {
  if (!headers.empty()) output_.append(" ").append(std::to_string(headers.size()));
  output_.append(" ").append(std::to_string(headers.size() + body.size())).append("\r\n").append(headers).append(body).append("\r\n");
  if (output_.size() >= kSendBytes) flush();
}

void Client::flush() {
  socket_.write(output_);
  output_.clear();
}

std::uint64_t Client::request_id(const Frame& message) const {
  return message.subject.starts_with(inbox_) ? parse_number(message.subject.substr(inbox_.size())).value_or(0) : 0;
}

std::optional<Frame> Client::try_receive(Duration wait) {
  return next_frame(Frame::Kind::kMessage, wait);
}

Frame Client::receive() {
  return expect(Frame::Kind::kMessage);
}

Frame Client::expect(Frame::Kind kind) {
  const std::optional<Frame> frame = next_frame(kind, timeout_);
  if (!frame) socket_.fail_timeout();
  return *frame;
}

// Returns the next frame of this kind, or an earlier message.
std::optional<Frame> Client::next_frame(Frame::Kind kind, Duration wait) {
  const std::uint64_t deadline = net::deadline_after(context_, wait);
  for (;;) {
    flush();
    if (const std::optional<Frame> frame = parse_frame(std::string_view(input_).substr(parsed_))) {
      parsed_ += frame->size;
      if (frame->kind == Frame::Kind::kPong && open_pings_ > 0) --open_pings_;
      if (frame->kind == kind || frame->kind == Frame::Kind::kMessage) return frame;
      if (frame->kind == Frame::Kind::kError) throw_server_error(frame->body);
      if (frame->kind == Frame::Kind::kPing) output_ += "PONG\r\n";
      continue;
    }
    const std::string_view bytes = socket_.read_until(deadline);
    if (bytes.empty()) return std::nullopt;
    input_.erase(0, std::exchange(parsed_, 0)).append(bytes);
  }
}

JsonValue Client::parse_json(std::string_view response) {
  try {
    return document_.parse(response);
  } catch (const RecordError&) {
    throw ConnectorError("nats.failed", "a response from NATS is not JSON", {.hint = "check that only JetStream replies on this subject"});
  }
}

}  // namespace sluice::nats
