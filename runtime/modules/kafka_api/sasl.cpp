// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/sasl.hpp"

#include "core/base/clock.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_authenticate.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_handshake.hpp"

namespace sluice::kafka_api {

bool SaslSession::is_sasl_request(std::int16_t key) {
  return key == SaslHandshakeRequest::kApi.key || key == SaslAuthenticateRequest::kApi.key;
}

SaslSession::Step SaslSession::handle(RawCall raw, const http::ApiKeys* keys) {
  if (raw.header.key == SaslHandshakeRequest::kApi.key) return handshake(std::move(raw), keys != nullptr);
  const auto call = std::move(raw).decode<SaslAuthenticateRequest>();
  if (!call) return {};
  if (state_ != State::kToken || keys == nullptr) {
    call->respond({.error_code = ErrorCode::kIllegalSaslState, .error_message = "send SaslHandshake first, and log in only once"});
    return {.failure = "it sent SaslAuthenticate out of order"};
  }
  Step step = log_in(call->request.auth_bytes, *call->caller, *keys);
  if (step.key != nullptr) {
    call->respond({});
  } else if (is_throttled_) {
    call->exchange->close(step.failure);  // clients give up after an authentication error, but retry after a disconnection
  } else {
    call->respond({.error_code = ErrorCode::kSaslAuthenticationFailed,
                   .error_message = "Authentication failed: use the name of an API key as the user name, and its secret as the password"});
  }
  return step;
}

SaslSession::Step SaslSession::handshake(RawCall raw, bool has_keys) {
  const auto call = std::move(raw).decode<SaslHandshakeRequest>();
  if (!call) return {};
  if (!has_keys || state_ != State::kStart) {
    call->respond({.error_code = ErrorCode::kIllegalSaslState});
    if (has_keys) return {.failure = "it sent SaslHandshake twice"};
    return {.failure = call->caller->port->accepts_login ? "it uses SASL, but sluice.toml has no [[http.api_keys]]"
                                                         : "it uses SASL, but the listener has neither `tls` nor `allow_plaintext_login`"};
  }
  const bool is_plain = call->request.mechanism == "PLAIN";
  call->respond({.error_code = is_plain ? ErrorCode::kNone : ErrorCode::kUnsupportedSaslMechanism, .mechanisms = {"PLAIN"}});
  if (!is_plain) return {.failure = "it asked for a SASL mechanism other than PLAIN"};
  state_ = call->version == 0 ? State::kRawToken : State::kToken;
  return {};
}

SaslSession::Step SaslSession::handle_raw_token(Bytes token, const Caller& caller, Exchange& exchange, const http::ApiKeys& keys) {
  Step step = log_in(token, caller, keys);
  exchange.finish(ByteVector(step.key != nullptr ? sizeof(std::int32_t) : 0));
  return step;
}

// RFC 4616: an optional identity to act as, the user name and the password, separated by NUL.
SaslSession::Step SaslSession::log_in(Bytes token, const Caller& caller, const http::ApiKeys& keys) {
  state_ = State::kDone;
  const std::string_view text = as_text(token);
  const std::size_t first = text.find('\0');
  const std::size_t second = first == std::string_view::npos ? first : text.find('\0', first + 1);
  const http::ApiKeys::Key* key = nullptr;
  if (second != std::string_view::npos) {
    name_ = text.substr(first + 1, second - first - 1);
    secret_ = text.substr(second + 1);
    if (first == 0 || text.substr(0, first) == name_) key = find_again(keys);
  }
  using Decision = http::LoginThrottle::Decision;
  const Decision decision = http::shared_login_throttle().check(caller.peer.host, text, key != nullptr, system_clock().monotonic());
  if (decision == Decision::kAccepted) return {.key = key};
  name_.clear();
  secret_.clear();
  is_throttled_ = decision == Decision::kThrottled;
  // The name is not logged, because users swap it with the secret.
  return {.failure = is_throttled_ ? "its address has had too many failed logins" : "its user name or password is wrong"};
}

const http::ApiKeys::Key* SaslSession::find_again(const http::ApiKeys& keys) const {
  return keys.authenticate(name_, secret_);
}

}  // namespace sluice::kafka_api
