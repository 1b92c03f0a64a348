// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/connection_login.hpp"

#include <strings.h>

#include <sluice/base64.hpp>

#include "core/base/clock.hpp"
#include "runtime/api/http/access/login_throttle.hpp"
#include "runtime/api/http/errc.hpp"
#include "runtime/base/logging.hpp"

namespace sluice::http {
namespace {

const ApiKeys::Key* key_of_basic_login(const ApiKeys& keys, std::string_view authorization) {
  constexpr std::string_view kScheme = "Basic ";
  if (authorization.size() <= kScheme.size() || strncasecmp(authorization.data(), kScheme.data(), kScheme.size()) != 0) return nullptr;
  const std::string login = base64_decode(authorization.substr(kScheme.size())).value_or("");
  const std::size_t colon = login.find(':');
  return colon == std::string::npos ? nullptr : keys.authenticate(login.substr(0, colon), login.substr(colon + 1));
}

}  // namespace

Result<void> ConnectionLogin::authenticate(const ApiKeys& keys, std::string_view authorization, bool accepts_basic, Request& request) {
  const ApiKeys::Key* key = keys.authenticate(authorization);
  if (key == nullptr && accepts_basic) key = key_of_basic_login(keys, authorization);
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
