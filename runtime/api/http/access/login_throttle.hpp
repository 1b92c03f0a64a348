// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace sluice::http {

// Limits how fast one address can try different credentials. Thread-safe; it never sleeps.
//
// An address may fail kBurst times, and then once per kInterval. While it is over that limit, all its logins are throttled, even correct
// ones: the response then says nothing about the credential, so parallel connections do not speed up guessing. A correct login does not
// reset the count. Repeating a wrong credential counts once, so a client with an outdated key does not lock out others at its address.
// An IPv6 /64 network counts as one address.
//
// A listener does not call check() for a connection that has already authenticated with the same key. Established clients thus keep
// working while their address is throttled.
class LoginThrottle {
 public:
  static constexpr int kBurst = 10;
  static constexpr std::chrono::seconds kInterval{2};
  static constexpr std::size_t kAddressesMax = 4096;  // one more evicts the address with the fewest recent failures

  enum class Decision : std::uint8_t {
    kAccepted,
    kRejected,
    kThrottled,  // refuse without revealing whether the credential is correct; the client may retry after kInterval
  };

  // Call it after verifying a login and before responding. `address` is an IP address without a port, `credential` is everything that the
  // client presented, and `now` is a monotonic time. Only a hash of a wrong credential is kept.
  [[nodiscard]] Decision check(std::string_view address, std::string_view credential, bool is_correct, std::chrono::nanoseconds now);

  [[nodiscard]] std::size_t tracked_addresses() const;

 private:
  struct WrongCredential {
    std::uint64_t hash = 0;
    int attempts = 0;
  };
  struct Failures {
    std::chrono::nanoseconds forgiven_at{0};  // each counted failure adds kInterval
    std::vector<WrongCredential> recent{};    // at most kBurst, oldest first
  };

  Failures& track(const std::string& network);

  mutable std::mutex mutex_;
  std::map<std::string, Failures> failures_;
};

// The throttle that all listeners of this process share, so that a second port does not double the rate of guesses.
[[nodiscard]] LoginThrottle& shared_login_throttle();

}  // namespace sluice::http
