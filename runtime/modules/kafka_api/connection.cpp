// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/connection.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <boost/asio/co_spawn.hpp>

#include "runtime/base/logging.hpp"
#include "runtime/modules/kafka_api/handlers/handlers.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::chrono::milliseconds kMemoryPoll{2};
constexpr std::size_t kInputBytes = 32U << 10;
constexpr std::size_t kWriteBuffersMax = 64;
constexpr std::byte kTlsHandshakeRecord{0x16};

// A web page can reach an anonymous port, but its request starts with an HTTP method or a TLS record. Neither is a valid size.
static_assert(kFrameBytesMax < std::to_integer<std::size_t>(kTlsHandshakeRecord) << 24U);

bool starts_like_http(Bytes start) {
  return std::ranges::all_of(as_text(start), [](char c) { return c == ' ' || (c >= 'A' && c <= 'Z'); });
}

// The host that a TLS client used, so that it can verify the certificate on its next connection too.
std::string host_used_by_client(const http::Certificate& certificate, std::string server_name, const std::string& local_address,
                                bool is_named_listener) {
  if (certificate.covers(server_name)) return server_name;
  if (!server_name.empty() || certificate.covers_address(local_address)) return local_address;
  // Java sends no SNI for a name without a dot.
  if (local_address == "127.0.0.1" || local_address == "::1") return certificate.covers("localhost") ? "localhost" : local_address;
  // A client of the default listener may rely on the IP address, which earlier releases always sent.
  if (!is_named_listener) return local_address;
  for (const std::string& name : certificate.dns_names()) {
    if (!name.contains('.') && name != "localhost") return name;
  }
  return local_address;
}

}  // namespace

class Connection::Handle final : public Exchange {
 public:
  Handle(std::shared_ptr<Connection> connection, std::uint64_t number, std::size_t reserved)
      : connection_(std::move(connection)), number_(number), bytes_(reserved) {}
  Handle(const Handle&) = delete;
  Handle& operator=(const Handle&) = delete;
  ~Handle() override {
    if (bytes_ != 0) connection_->context_->produce_memory.resize(bytes_, 0);
    if (!is_finished_) Handle::close({});
  }

  void finish(ByteVector frame) override {
    is_finished_ = true;
    MemoryCharge charge(connection_->context_->response_memory, frame.capacity());
    post([connection = connection_, number = number_, frame = std::move(frame), charge = std::move(charge)]() mutable {
      connection->finish(number, std::move(frame), std::move(charge));
    });
  }

  void close(std::string reason) override {
    is_finished_ = true;
    connection_->loop_->post([connection = connection_, reason = std::move(reason)] { connection->close(reason); });
  }

  void allow_next(std::size_t bytes) override {
    connection_->context_->produce_memory.resize(bytes_.exchange(bytes), bytes);
    post([connection = connection_, number = number_, bytes] {
      Slot* slot = connection->find_slot(number);
      if (slot == nullptr) return;
      slot->allows_next = true;
      slot->bytes = bytes;
      connection->slot_bytes_ += bytes;
      connection->resume_reading(number);
      connection->dispatch_if_possible();
    });
  }

  void post(Task task) override {
    connection_->loop_->post([connection = connection_, task = std::move(task)]() mutable {
      if (connection->position_) task();
    });
  }

  void after(std::chrono::milliseconds delay, Task task) override {
    if (!connection_->position_) return;
    connection_->request_timer_.expires_after(delay);
    connection_->request_timer_.async_wait([connection = connection_, task = std::move(task)](boost::system::error_code error) mutable {
      if (!error && connection->position_) task();
    });
  }

  FetchSession& fetch_session() override { return connection_->fetch_session_; }

 private:
  const std::shared_ptr<Connection> connection_;
  const std::uint64_t number_;
  std::atomic<std::size_t> bytes_;
  std::atomic<bool> is_finished_{false};
};

Connection::Connection(std::shared_ptr<EventLoop> loop, std::shared_ptr<ConnectionContext> context,
                       boost::asio::generic::stream_protocol::socket socket, Caller caller)
    : loop_(std::move(loop)),
      context_(std::move(context)),
      transport_(std::move(socket)),
      request_timer_(loop_->io()),
      memory_timer_(loop_->io()),
      caller_(std::make_shared<const Caller>(std::move(caller))),
      fetch_session_(context_->session_memory) {}

void Connection::start() {
  position_ = loop_->add(shared_from_this());
  ++context_->counters->connections;
  if (!caller_->port->tls) return begin_requests();
  const auto credentials = context_->credentials();
  auto done = [self = shared_from_this(), credentials](const std::exception_ptr& thrown, http::Transport::Handshake result) {
    if (!thrown && result == http::Transport::Handshake::kDone) return self->begin_requests();
    self->close("its TLS handshake failed; check that it uses SSL or SASL_SSL and trusts the certificate");
  };
  boost::asio::co_spawn(loop_->io(), transport_.start_tls(*credentials->certificate), std::move(done));
}

void Connection::begin_requests() {
  const auto credentials = context_->credentials();
  Caller caller = *caller_;
  caller.key.role = caller.port->role_without_login(credentials->keys.has_value());
  if (caller.port->tls) {
    caller.local.host =
        host_used_by_client(*credentials->certificate, transport_.server_name(), caller.local.host, !caller.port->name.empty());
  }
  caller_ = std::make_shared<const Caller>(std::move(caller));
  read_size();
}

void Connection::close(std::string_view reason) {
  if (!position_) return;
  if (!reason.empty()) {
    ++context_->counters->rejected_connections;
    const std::string& listener = caller_->port->name;
    logging::Logger().warn("closed the connection of the Kafka client at {}{}: {}", caller_->peer.host,
                           listener.empty() ? "" : " on the listener " + listener, reason);
  }
  --context_->counters->connections;
  transport_.close();
  context_->on_close();
  request_timer_.cancel();
  memory_timer_.cancel();
  loop_->remove(*std::exchange(position_, std::nullopt));
}

void Connection::check_timeouts() {
  const Time now = std::chrono::steady_clock::now();
  if (!is_logged_in() && now - opened_at_ > kLoginTimeout) return close("it did not log in in time");
  const bool transfers = is_writing_ || (frame_ && !frame_is_complete_);
  if (transfers && now - active_at_ > kTransferTimeout) return close("it stopped in the middle of a request or response");
  if (!slots_.empty()) return;
  const bool is_stale = !frame_ && caller_->connected_at < context_->stale_before();
  if (now - active_at_ > (is_stale ? kStaleIdleTimeout : kIdleTimeout)) close();
}

void Connection::check_key() {
  const auto credentials = context_->credentials();
  if (!credentials->keys || !is_logged_in()) return;
  if (caller_->key.name.empty() && caller_->port->anonymous_role != http::Role::kAnonymous) return;
  const http::ApiKeys::Key* key = credentials->keys->find_by_name(caller_->key.name);
  if (key == nullptr || key->digest != caller_->key.digest || key->role != caller_->key.role || key->streams != caller_->key.streams)
    close("its API key was changed or revoked");
}

void Connection::read_into(MutableBytes buffer, void (Connection::*then)()) {
  if (!position_) return;
  const std::size_t buffered = std::min(buffer.size(), unread_.size());
  std::copy_n(unread_.begin(), buffered, buffer.begin());
  unread_ = unread_.subspan(buffered);
  buffer = buffer.subspan(buffered);
  if (buffer.empty()) return (this->*then)();
  const bool reads_ahead = input_ && buffer.size() < kInputBytes;
  const auto done = [self = shared_from_this(), buffer, then, reads_ahead](boost::system::error_code error, std::size_t bytes) {
    if (error) return self->close();
    self->active_at_ = std::chrono::steady_clock::now();
    if (reads_ahead) self->unread_ = {self->input_.get(), bytes};
    self->read_into(buffer.subspan(reads_ahead ? 0 : bytes), then);
  };
  transport_.async_read_some(
      reads_ahead ? boost::asio::buffer(input_.get(), kInputBytes) : boost::asio::buffer(buffer.data(), buffer.size()), done);
}

void Connection::read_size() {
  read_into(size_bytes_, &Connection::read_body);
}

void Connection::read_body() {
  frame_size_ = load_be<std::uint32_t>(size_bytes_.data());
  const std::size_t limit = is_logged_in() ? kFrameBytesMax : kLoginFrameBytesMax;
  if (frame_size_ > limit) {
    if (size_bytes_.front() == kTlsHandshakeRecord) return close("it uses TLS, but the listener does not");
    if (starts_like_http(size_bytes_)) return close("it sent an HTTP request");
    return close(fmt::format("its request has {} bytes; the limit is {}", frame_size_, limit));
  }
  active_at_ = std::chrono::steady_clock::now();
  // Pages become resident only as the client fills them.
  frame_ = std::make_unique_for_overwrite<std::byte[]>(frame_size_);
  read_into({frame_.get(), frame_size_}, &Connection::on_frame);
}

void Connection::on_frame() {
  context_->counters->received_bytes += size_bytes_.size() + frame_size_;
  frame_is_complete_ = true;
  dispatch_if_possible();
}

void Connection::dispatch_if_possible() {
  if (!frame_is_complete_ || !position_ || !failure_.empty()) return;
  const bool is_produce = frame_size_ >= sizeof kProduceKey && load_be<std::int16_t>(frame_.get()) == kProduceKey;
  if (!slots_.empty()) {
    const bool has_space = slots_.size() < kConnectionRequestsInFlightMax && slot_bytes_ < kConnectionBytesInFlightMax;
    if (!is_produce || !has_space || !slots_.back().allows_next) return;
  }
  if (is_produce && !context_->produce_memory.try_reserve(frame_size_)) return retry_dispatch_later();
  if (!input_ && !slots_.empty() && frame_size_ < kInputBytes) input_ = std::make_unique_for_overwrite<std::byte[]>(kInputBytes);
  frame_is_complete_ = false;
  const std::shared_ptr<const std::byte[]> frame = std::move(frame_);
  // A producer with acks=0 may disconnect right after its request. Reading on would close the connection before the batch is queued.
  if (is_produce) paused_for_ = first_slot_ + slots_.size();
  dispatch(frame, {frame.get(), frame_size_}, is_produce ? frame_size_ : 0);
  if (!is_produce) read_size();
}

void Connection::retry_dispatch_later() {
  memory_timer_.expires_after(kMemoryPoll);
  memory_timer_.async_wait([self = shared_from_this()](boost::system::error_code error) {
    if (!error) self->dispatch_if_possible();
  });
}

void Connection::resume_reading(std::uint64_t number) {
  if (paused_for_ != number) return;
  paused_for_.reset();
  read_size();
}

void Connection::dispatch(const std::shared_ptr<const std::byte[]>& frame, Bytes bytes, std::size_t reserved) {
  const auto exchange = std::make_shared<Handle>(shared_from_this(), first_slot_ + slots_.size(), reserved);
  slots_.emplace_back();
  if (sasl_.expects_raw_token()) {
    const auto credentials = context_->credentials();
    return apply(sasl_.handle_raw_token(bytes, *caller_, *exchange, *credentials->keys));
  }
  std::optional<RequestHeader> header = decode_request_header(bytes);
  if (!header) return close("its request header is malformed");
  RawCall call{*std::move(header), caller_, exchange, frame};
  if (call.header.key == kApiVersionsKey) return serve_api_versions(context_->dispatcher, std::move(call));
  if (SaslSession::is_sasl_request(call.header.key)) {
    const auto credentials = context_->credentials();
    return apply(sasl_.handle(std::move(call), credentials->keys && caller_->port->accepts_login ? &*credentials->keys : nullptr));
  }
  if (!is_logged_in()) return close("it did not log in; configure SASL with the mechanism PLAIN or SCRAM and an API key");
  context_->dispatcher.dispatch(std::move(call));
}

void Connection::apply(const SaslSession::Step& step) {
  failure_ = step.failure;
  if (step.key == nullptr) return;
  Caller caller = *caller_;
  caller.key = *step.key;
  caller_ = std::make_shared<const Caller>(std::move(caller));
}

Connection::Slot* Connection::find_slot(std::uint64_t number) {
  return number < first_slot_ ? nullptr : &slots_[number - first_slot_];
}

void Connection::finish(std::uint64_t number, ByteVector response, MemoryCharge charge) {
  Slot* slot = find_slot(number);
  if (slot == nullptr || slot->is_finished) return;
  slot->response = std::move(response);
  slot->charge.emplace(std::move(charge));
  slot->is_finished = true;
  request_timer_.cancel();
  resume_reading(number);
  active_at_ = std::chrono::steady_clock::now();
  if (!is_writing_) on_written(0);
}

void Connection::on_written(std::size_t bytes) {
  context_->counters->sent_bytes += bytes;
  written_ += bytes;
  while (!slots_.empty() && slots_.front().is_finished && written_ >= slots_.front().response.size()) {
    written_ -= slots_.front().response.size();
    slot_bytes_ -= slots_.front().bytes;
    slots_.pop_front();
    ++first_slot_;
  }
  if (slots_.empty() && !failure_.empty()) return close(failure_);
  write_finished();
  dispatch_if_possible();
}

void Connection::write_finished() {
  std::vector<boost::asio::const_buffer> buffers;
  for (const Slot& slot : slots_) {
    if (!slot.is_finished || buffers.size() == kWriteBuffersMax) break;
    buffers.push_back(boost::asio::buffer(slot.response) + (buffers.empty() ? written_ : 0));
  }
  is_writing_ = !buffers.empty();
  if (!is_writing_) return;
  transport_.async_write_some(buffers, [self = shared_from_this()](boost::system::error_code error, std::size_t bytes) {
    if (error || !self->position_) return self->close();
    self->active_at_ = std::chrono::steady_clock::now();
    self->on_written(bytes);
  });
}

}  // namespace sluice::kafka_api
