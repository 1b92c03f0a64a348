// SPDX-License-Identifier: Apache-2.0
#include "core/bus/session.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace sluice::bus {

Session::Session(const LocalNode& local, std::optional<PeerIndex> dialed, ByteSource source)
    : local_(local), dialed_(dialed), input_(std::move(source)) {
  if (!dialed_) return;
  Preamble offer{.tls = !local_.credentials.keys.empty()};
  std::ranges::transform(local_.credentials.keys, offer.key_ids.begin(), &SharedKey::id);
  output_.append(encode_preamble(offer));
}

Result<void> Session::handshake() {
  if (state_ == State::kPreamble) SLUICE_CHECK(read_preamble());
  if (state_ == State::kTls) {
    SLUICE_TRY(const bool ready, tls_ ? tls_->handshake() : Result<bool>(true));
    if (ready) {
      const ByteVector data = local_.callbacks.hello ? local_.callbacks.hello() : local_.options.hello;
      SLUICE_CHECK(send_handshake(FrameKind::kHello, encode_hello(local_.options, data), State::kHello));
    }
  }
  while (state_ == State::kHello || state_ == State::kDecision) {
    const auto read = read_frame();
    if (!read) return fail(decision_ ? read.error() : decision_.error());
    const std::optional<Frame>& frame = *read;
    if (!frame) break;
    SLUICE_CHECK(on_handshake_frame(*frame));
  }
  return {};
}

Result<void> Session::read_preamble() {
  while (true) {
    SLUICE_TRY(const std::size_t count, input_.read(MutableBytes(preamble_).subspan(preamble_filled_)));
    if (count == 0) return {};
    preamble_filled_ += count;
    SLUICE_TRY(const auto theirs, decode_preamble(Bytes(preamble_).first(preamble_filled_)));
    if (theirs) return negotiate(*theirs);
  }
}

Result<void> Session::negotiate(const Preamble& theirs) {
  const std::vector<SharedKey>& keys = local_.credentials.keys;
  const bool tls = !keys.empty();
  const auto key = std::ranges::find_first_of(keys, theirs.key_ids, {}, &SharedKey::id);
  if (!dialed_) output_.append(encode_preamble({.tls = tls, .key_ids = {key != keys.end() ? key->id : 0, 0}}));
  if (theirs.oldest_version > kProtocolVersion || theirs.newest_version < kProtocolVersion) {
    return fail(Errc::kUnsupportedVersion,
                fmt::format("the peer supports protocol versions {} to {} and this node supports {}; upgrade the older node",
                            theirs.oldest_version, theirs.newest_version, kProtocolVersion));
  }
  if (theirs.tls != tls) {
    return fail(Errc::kAuthFailed,
                fmt::format("only {} has a cluster secret; set the same secret on every node", tls ? "this node" : "the peer"));
  }
  if (tls) {
    if (key == keys.end())
      return fail(Errc::kAuthFailed,
                  "the peer has a different cluster secret; check that it belongs to this cluster and has the same secret");
    tls_ = std::make_unique<TlsStream>(*key, input_, output_);
    SLUICE_CHECK(tls_->open(*local_.credentials.context, dialed_.has_value()));
  }
  state_ = State::kTls;
  return {};
}

Result<void> Session::send_handshake(FrameKind kind, ByteVector body, State next) {
  send({.kind = kind, .head = std::move(body)});
  state_ = next;
  return encrypt_batch();
}

// A refusing side still waits for the peer's decision. Closing with unread input would reset the connection and could lose the reason.
Result<void> Session::on_handshake_frame(const Frame& frame) {
  if (frame.kind != (state_ == State::kHello ? FrameKind::kHello : FrameKind::kDecision)) {
    return fail(Errc::kHandshakeFailed, "the peer sent an unexpected frame during the handshake");
  }
  if (state_ == State::kHello) {
    SLUICE_TRY(const Hello hello, decode_hello(frame.body));
    decision_ = decide(hello);
    return send_handshake(FrameKind::kDecision, encode_decision(decision_), State::kDecision);
  }
  SLUICE_TRY(const auto refusal, decode_decision(frame.body));
  if (refusal && peer_ && local_.callbacks.on_refused) local_.callbacks.on_refused(*peer_, refusal->code, refusal->message);
  if (!decision_) return decision_;
  if (refusal) return fail(Errc::kRefused, fmt::format("the peer refused this node: {} [{}]", refusal->message, refusal->code));
  // Only an admitted peer can make this node allocate large buffers.
  input_.set_capacity(local_.options.read_buffer_size);
  decoder_ = FrameDecoder(kFrameBytesMax);
  state_ = State::kEstablished;
  return {};
}

Result<void> Session::decide(const Hello& hello) {
  const Options& options = local_.options;
  SLUICE_CHECK(check_identity(options, hello, dialed_));
  peer_ = hello.sender;
  if (hello.config_epoch != options.config_epoch) {
    return fail(
        Errc::kConfigMismatch,
        fmt::format("node {} has configuration epoch {} and node {} has {}; apply the membership change to every node",
                    options.members[hello.sender].name, hello.config_epoch, options.members[options.self].name, options.config_epoch));
  }
  return local_.callbacks.admit ? local_.callbacks.admit(hello.sender, hello.data) : Result<void>();
}

Result<std::optional<Frame>> Session::read_frame() {
  while (true) {
    const MutableBytes destination = decoder_.destination();
    SLUICE_TRY(const std::size_t count, tls_ ? tls_->read(destination) : input_.read(destination));
    if (count == 0) return std::nullopt;
    SLUICE_TRY(auto frame, decoder_.advance(count));
    if (frame) return frame;
  }
}

Result<std::optional<Frame>> Session::receive() {
  SLUICE_ASSERT(established());
  SLUICE_TRY(auto frame, read_frame());
  if (frame && frame->kind != FrameKind::kData && frame->kind != FrameKind::kKeepalive) {
    return fail(Errc::kBadFrame, "the peer sent a handshake frame after the handshake");
  }
  return frame;
}

void Session::send(OutboundFrame frame) {
  WriteBuffer& buffer = tls_ ? plaintext_ : output_;
  buffer.copy(encode_frame_header(frame.kind, frame.type, frame.size()));
  buffer.append(std::move(frame.head));
  buffer.append(std::move(frame.body));
}

Result<void> Session::encrypt() {
  return output_.empty() ? encrypt_batch() : Result<void>();
}

Result<void> Session::encrypt_batch() {
  for (std::size_t budget = kWriteBatchBytes; budget > 0 && !plaintext_.empty();) {
    const Bytes segment = plaintext_.segments().front().bytes;
    const std::size_t count = std::min(budget, segment.size());
    SLUICE_CHECK(tls_->write(segment.first(count)));
    plaintext_.consume(count);
    budget -= count;
  }
  return {};
}

}  // namespace sluice::bus
