// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string_view>

#include "runtime/api/http/access/api_keys.hpp"
#include "runtime/api/http/message.hpp"

namespace sluice::http {

// Authenticates the requests of one HTTP connection, subject to shared_login_throttle(). Not thread-safe.
//
// The key of the connection's previous request bypasses the throttle. Any other credential ends that exemption, so a guesser who shares
// a proxy's connection with a correct client cannot use it.
class ConnectionLogin {
 public:
  // Sets the request's role, key name and streams if the Authorization header holds a valid key, and leaves the request anonymous
  // otherwise. Fails with http.login_throttled. `request.peer` must be "address:port". A Basic login has the key's name as the user.
  [[nodiscard]] Result<void> authenticate(const ApiKeys& keys, std::string_view authorization, bool accepts_basic, Request& request);

 private:
  std::optional<ApiKeys::Digest> established_;
};

}  // namespace sluice::http
