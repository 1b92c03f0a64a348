// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/broker/dispatcher.hpp"

namespace sluice::kafka_api {

// SASL with PLAIN or SCRAM on one connection, with the name and secret of an API key.
class SaslSession {
 public:
  // The result of a request.
  struct Step {
    const http::ApiKeys::Key* key = nullptr;  // set if the client has logged in
    std::string failure{};                    // if set, close the connection once the response is sent
    std::string reply{};                      // the token for the client
  };

  [[nodiscard]] static bool is_sasl_request(std::int16_t key);
  // After version 0 of the handshake, tokens come without a request header.
  [[nodiscard]] bool expects_raw_token() const { return state_ == State::kRawToken; }

  // `keys` is null if the port accepts no login.
  [[nodiscard]] Step handle(RawCall call, const http::ApiKeys* keys);
  [[nodiscard]] Step handle_raw_token(Bytes token, const Caller& caller, Exchange& exchange, const http::ApiKeys& keys);

 private:
  enum class State : std::uint8_t { kStart, kToken, kRawToken, kDone };

  [[nodiscard]] Step handshake(RawCall call, bool has_keys);
  [[nodiscard]] Step log_in(Bytes token, const Caller& caller, const http::ApiKeys& keys);
  [[nodiscard]] Step continue_scram(std::string_view token, const http::ApiKeys& keys);

  State state_ = State::kStart;
  bool is_throttled_ = false;
  std::optional<http::ScramHash> scram_hash_;   // absent for PLAIN
  std::unique_ptr<http::ScramExchange> scram_;  // between its two tokens
};

}  // namespace sluice::kafka_api
