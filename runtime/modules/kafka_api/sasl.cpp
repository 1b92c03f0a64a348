// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/sasl.hpp"

#include "core/base/clock.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_authenticate.hpp"
#include "runtime/modules/kafka_api/protocol/messages/sasl_handshake.hpp"

namespace sluice::kafka_api {
namespace {

// RFC 4616: an optional identity to act as, the user name and the password, separated by NUL.
const http::ApiKeys::Key* key_of_plain_login(std::string_view token, const http::ApiKeys& keys) {
  const std::size_t first = token.find('\0');
  const std::size_t second = first == std::string_view::npos ? first : token.find('\0', first + 1);
  if (second == std::string_view::npos) return nullptr;
  const std::string_view name = token.substr(first + 1, second - first - 1);
  return first == 0 || token.substr(0, first) == name ? keys.authenticate(name, token.substr(second + 1)) : nullptr;
}

// Every SCRAM proof differs, so a client that repeats an old password looks like a guesser. Its failures therefore count against
// its user name, and only once against its address. Names share a fixed number of throttles, whether they exist or not.
http::LoginThrottle::Decision check_scram_throttle(std::string_view address, const std::string& user, std::string_view proof,
                                                   bool is_correct) {
  static auto* const kByUser = new std::array<http::LoginThrottle, 64>;  // never destroyed, like the shared one
  const auto now = system_clock().monotonic();
  const auto decision = (*kByUser)[http::ApiKeys::digest_of(user).front() % kByUser->size()].check(address, proof, is_correct, now);
  if (decision == http::LoginThrottle::Decision::kThrottled) return decision;
  return http::shared_login_throttle().check(address, "SCRAM " + user, is_correct, now);
}

}  // namespace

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
  if (step.failure.empty()) {
    const Bytes reply = as_bytes(step.reply);
    call->respond({.auth_bytes = ByteVector(reply.begin(), reply.end())});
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
  const std::string& mechanism = call->request.mechanism;
  if (mechanism == "SCRAM-SHA-256") scram_hash_ = http::ScramHash::kSha256;
  if (mechanism == "SCRAM-SHA-512") scram_hash_ = http::ScramHash::kSha512;
  const bool is_known = scram_hash_ || mechanism == "PLAIN";
  call->respond({.error_code = is_known ? ErrorCode::kNone : ErrorCode::kUnsupportedSaslMechanism,
                 .mechanisms = {"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"}});
  if (!is_known) return {.failure = "it asked for a SASL mechanism other than PLAIN, SCRAM-SHA-256 and SCRAM-SHA-512"};
  state_ = call->version == 0 ? State::kRawToken : State::kToken;
  return {};
}

SaslSession::Step SaslSession::handle_raw_token(Bytes token, const Caller& caller, Exchange& exchange, const http::ApiKeys& keys) {
  Step step = log_in(token, caller, keys);
  ByteVector frame;
  Writer writer(frame);
  if (step.failure.empty()) writer(as_bytes(step.reply));
  exchange.finish(std::move(frame));
  return step;
}

SaslSession::Step SaslSession::log_in(Bytes token, const Caller& caller, const http::ApiKeys& keys) {
  const std::string_view text = as_text(token);
  const std::string user = scram_ ? scram_->user() : std::string();
  Step step = scram_hash_ ? continue_scram(text, keys) : Step{.key = key_of_plain_login(text, keys)};
  if (scram_) return step;
  state_ = State::kDone;
  if (!step.failure.empty()) return step;
  using Decision = http::LoginThrottle::Decision;
  const Decision decision =
      scram_hash_ ? check_scram_throttle(caller.peer.host, user, text, step.key != nullptr)
                  : http::shared_login_throttle().check(caller.peer.host, text, step.key != nullptr, system_clock().monotonic());
  if (decision == Decision::kAccepted) return step;
  is_throttled_ = decision == Decision::kThrottled;
  // The name is not logged, because users swap it with the secret.
  return {.failure = is_throttled_ ? "its address has had too many failed logins" : "its user name or password is wrong"};
}

SaslSession::Step SaslSession::continue_scram(std::string_view token, const http::ApiKeys& keys) {
  if (!scram_) {
    auto started = http::ScramExchange::start(*scram_hash_, token);
    if (!started) return {.failure = "its first SCRAM message is malformed, or asks for channel binding or another identity"};
    scram_ = std::make_unique<http::ScramExchange>(*std::move(started));
    return {.reply = scram_->challenge()};
  }
  const std::unique_ptr<http::ScramExchange> exchange = std::move(scram_);
  const http::ApiKeys::Key* key = keys.find_by_name(exchange->user());
  auto reply = exchange->finish(token, key != nullptr ? key->scram[std::to_underlying(*scram_hash_)] : http::ScramCredential());
  return reply ? Step{.key = key, .reply = *std::move(reply)} : Step{};
}

}  // namespace sluice::kafka_api
