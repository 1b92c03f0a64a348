// SPDX-License-Identifier: Apache-2.0
#include "runtime/api/http/access/login_throttle.hpp"

#include <algorithm>
#include <cstring>

#include <arpa/inet.h>
#include <netinet/in.h>

#include "runtime/api/http/access/api_keys.hpp"

namespace sluice::http {
namespace {

// One host usually controls a whole IPv6 /64. An IPv4 client of a dual-stack listener appears as ::ffff:a.b.c.d.
std::string network_of(std::string_view address) {
  const std::string text(address.substr(0, address.find('%')));
  in6_addr v6{};
  if (inet_pton(AF_INET6, text.c_str(), &v6) != 1 && inet_pton(AF_INET6, ("::ffff:" + text).c_str(), &v6) != 1) return "?" + text;
  return {reinterpret_cast<const char*>(v6.s6_addr), IN6_IS_ADDR_V4MAPPED(&v6) ? sizeof v6 : sizeof v6 / 2};
}

// Cryptographic, because a guess that collides with an earlier one would not be counted.
std::uint64_t credential_hash(std::string_view credential) {
  std::uint64_t hash = 0;
  std::memcpy(&hash, ApiKeys::digest_of(credential).data(), sizeof hash);
  return hash;
}

}  // namespace

LoginThrottle::Decision LoginThrottle::check(std::string_view address, std::string_view credential, bool is_correct,
                                             std::chrono::nanoseconds now) {
  const std::string network = network_of(address);
  const std::uint64_t hash = credential_hash(credential);
  const std::lock_guard lock(mutex_);
  const auto known = failures_.find(network);
  if (known != failures_.end() && known->second.forgiven_at - now > (kBurst - 1) * kInterval) return Decision::kThrottled;
  if (is_correct) return Decision::kAccepted;

  Failures& failures = track(network);
  if (failures.forgiven_at <= now) failures = {.forgiven_at = now};
  if (const auto repeated = std::ranges::find(failures.recent, hash, &WrongCredential::hash); repeated != failures.recent.end()) {
    if (repeated->attempts == kBurst) return Decision::kThrottled;
    repeated->attempts += 1;
    return Decision::kRejected;
  }
  if (failures.recent.size() == kBurst) failures.recent.erase(failures.recent.begin());
  failures.recent.push_back({.hash = hash, .attempts = 1});
  failures.forgiven_at += kInterval;
  return Decision::kRejected;
}

LoginThrottle::Failures& LoginThrottle::track(const std::string& network) {
  if (failures_.size() >= kAddressesMax && !failures_.contains(network)) {
    failures_.erase(std::ranges::min_element(failures_, {}, [](const auto& entry) { return entry.second.forgiven_at; }));
  }
  return failures_[network];
}

std::size_t LoginThrottle::tracked_addresses() const {
  const std::lock_guard lock(mutex_);
  return failures_.size();
}

LoginThrottle& shared_login_throttle() {
  static LoginThrottle* const throttle = new LoginThrottle;  // never destroyed: a listener may run until the process ends
  return *throttle;
}

}  // namespace sluice::http
