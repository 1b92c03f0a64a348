// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <boost/asio/io_context.hpp>

#include "core/bus/address.hpp"
#include "core/bus/connection.hpp"

namespace sluice::bus {

// The IP addresses of one member. Lookups run in the background, so a DNS outage does not delay reconnecting to a known address.
class EndpointCache {
 public:
  EndpointCache(boost::asio::io_context& io, Address address, bool loopback_only)
      : resolver_(io), address_(std::move(address)), loopback_only_(loopback_only) {
    ErrorCode not_literal;
    const auto ip = boost::asio::ip::make_address(address_.host, not_literal);
    if (not_literal) return;
    endpoints_.emplace_back(ip, address_.port);
    refresh_at_ = Time::time_point::max();
  }

  // Returns the known addresses in turn, and starts a lookup if one is due.
  [[nodiscard]] Result<Tcp::endpoint> next() {
    if (Time::now() >= refresh_at_) refresh();
    if (endpoints_.empty()) return fail(Errc::kUnreachable, fmt::format("cannot resolve {}: {}", address_.host, failure_));
    return endpoints_[attempts_++ % endpoints_.size()];
  }

 private:
  static constexpr std::chrono::seconds kRefreshInterval{1};

  void refresh() {
    refresh_at_ = Time::time_point::max();
    resolver_.async_resolve(address_.host, std::to_string(address_.port), Tcp::resolver::numeric_service,
                            [this](ErrorCode error, const Tcp::resolver::results_type& results) {
                              refresh_at_ = Time::now() + kRefreshInterval;
                              failure_ = error ? error.message() : "it has no loopback address, so a cluster secret is required";
                              if (error) return;
                              endpoints_.clear();
                              for (const auto& result : results) {
                                if (!loopback_only_ || result.endpoint().address().is_loopback()) endpoints_.push_back(result.endpoint());
                              }
                            });
  }

  Tcp::resolver resolver_;
  Address address_;
  bool loopback_only_;
  std::vector<Tcp::endpoint> endpoints_;
  std::size_t attempts_ = 0;
  Time::time_point refresh_at_;
  std::string failure_ = "the DNS lookup has not finished";  // why endpoints_ is empty
};

}  // namespace sluice::bus
