// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <limits>
#include <set>

#include <fmt/format.h>

#include "core/bus/address.hpp"
#include "core/bus/bus.hpp"

namespace sluice::bus {
namespace {

constexpr std::size_t kClusterNameBytesMax = 255;
constexpr std::size_t kReadBufferMin = 4U << 10;
constexpr std::size_t kReadBufferMax = 16U << 20;

template <typename... Args>
std::unexpected<Error> bad_option(fmt::format_string<Args...> text, Args&&... args) {
  return fail(Errc::kBadOptions, fmt::format(text, std::forward<Args>(args)...));
}

Result<Address> permitted_address(const Options& options, const std::string& text) {
  SLUICE_TRY(auto address, parse_address(text));
  if (options.secret.empty() && !address.is_loopback())
    return bad_option("cluster address {} is not loopback, so a cluster secret is required", text);
  return address;
}

Result<void> validate_members(const Options& options) {
  if (options.members.size() > std::numeric_limits<PeerIndex>::max()) return bad_option("the cluster has too many members");
  if (options.self >= options.members.size()) return bad_option("this node is not among the cluster members");
  std::set<std::string_view> names;
  std::set<std::string_view> addresses;
  for (const Member& member : options.members) {
    if (member.name.empty()) return bad_option("the cluster member at {:?} needs a name", member.address);
    if (!names.insert(member.name).second) return bad_option("two cluster members are named {:?}", member.name);
    SLUICE_TRY(const auto address, permitted_address(options, member.address));
    if (address.port == 0 || address.host == "0.0.0.0" || address.host == "::") {
      return bad_option("member {:?} has the wildcard address {}; use a host and port that other nodes can connect to", member.name,
                        member.address);
    }
    if (!addresses.insert(member.address).second) return bad_option("two cluster members have the address {}", member.address);
  }
  if (!options.listen.empty()) SLUICE_CHECK(permitted_address(options, options.listen));
  return {};
}

Result<void> validate_secret(std::string_view name, const std::string& secret) {
  if (secret.empty() || secret.size() >= kSecretBytesMin) return {};
  return bad_option("the {} is shorter than {} bytes; generate one with `openssl rand -hex 32`", name, kSecretBytesMin);
}

}  // namespace

Result<void> validate(const Options& options) {
  if (options.cluster.empty() || options.cluster.size() > kClusterNameBytesMax)
    return bad_option("the cluster name must have 1 to {} bytes", kClusterNameBytesMax);
  if (options.secret.empty() && !options.previous_secret.empty()) return bad_option("a previous cluster secret requires a current secret");
  SLUICE_CHECK(validate_secret("cluster secret", options.secret));
  SLUICE_CHECK(validate_secret("previous cluster secret", options.previous_secret));
  if (const std::size_t size = options.read_buffer_size; size != 0 && (size < kReadBufferMin || size > kReadBufferMax)) {
    return bad_option("message_bus.replica_read_buffer_size is {} bytes; use 0 (unbuffered) or 4 KiB to 16 MiB", size);
  }
  if (options.hello.size() > kHelloBytesMax) return bad_option("the handshake data exceeds {} bytes", kHelloBytesMax);
  if (std::min({options.control_queue_bytes, options.bulk_queue_bytes, options.unauthenticated_max}) == 0 ||
      std::min({options.reconnect_interval, options.handshake_timeout, options.silence_timeout}).count() <= 0) {
    return bad_option("message bus limits and timeouts must be greater than zero");
  }
  return validate_members(options);
}

}  // namespace sluice::bus
