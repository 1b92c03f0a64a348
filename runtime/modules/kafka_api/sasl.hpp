// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "runtime/modules/kafka_api/broker/dispatcher.hpp"

namespace sluice::kafka_api {

// SASL/PLAIN on one connection, with the name and secret of an API key.
class SaslSession {
 public:
  // The result of a request.
  struct Step {
    const http::ApiKeys::Key* key = nullptr;  // set if the client has logged in
    std::string failure{};                    // if set, close the connection once the response is sent
  };

  [[nodiscard]] static bool is_sasl_request(std::int16_t key);
  // After version 0 of the handshake, the next frame is a token without a request header.
  [[nodiscard]] bool expects_raw_token() const { return state_ == State::kRawToken; }

  // `keys` is null if the port accepts no login.
  [[nodiscard]] Step handle(RawCall call, const http::ApiKeys* keys);
  [[nodiscard]] Step handle_raw_token(Bytes token, const Caller& caller, Exchange& exchange, const http::ApiKeys& keys);
  // The key that the client logged in with, if `keys` still has it.
  [[nodiscard]] const http::ApiKeys::Key* find_again(const http::ApiKeys& keys) const;

 private:
  enum class State : std::uint8_t { kStart, kToken, kRawToken, kDone };

  [[nodiscard]] Step handshake(RawCall call, bool has_keys);
  [[nodiscard]] Step log_in(Bytes token, const Caller& caller, const http::ApiKeys& keys);

  State state_ = State::kStart;
  bool is_throttled_ = false;
  std::string name_;
  std::string secret_;
};

}  // namespace sluice::kafka_api
