// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/connection_login.hpp"

#include "core/base/clock.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {

Result<void> ConnectionLogin::authenticate(const ApiKeys& keys, std::string_view authorization, Request& request) {
  const ApiKeys::Key* key = keys.authenticate(authorization);
  if (key == nullptr || established_ != key->digest) {
    established_.reset();
    // Without the port and path, the logger can suppress repeats.
    const std::string address = request.peer.substr(0, request.peer.rfind(':'));
    const auto decision = shared_login_throttle().check(address, authorization, key != nullptr, system_clock().monotonic());
    if (decision == LoginThrottle::Decision::kThrottled) {
      logging::Logger().warn("throttling logins from {} after repeated invalid API keys", address);
      return fail(Errc::kLoginThrottled, fmt::format("too many requests from {} had an invalid API key", address));
    }
    if (key == nullptr) {
      logging::Logger().warn("invalid API key from {}", address);
      return {};
    }
    established_ = key->digest;
  }
  request.role = key->role;
  request.key_name = key->name;
  request.streams = key->streams;
  return {};
}

}  // namespace sluice::http
