// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <memory>
#include <utility>

namespace sluice::cdc {

// Keeps the connection that open() has checked for the first poll.
template <typename Connection>
class CheckedConnection {
 public:
  void keep(std::unique_ptr<Connection> connection) {
    connection_ = std::move(connection);
    expiry_ = std::chrono::steady_clock::now() + kLifetime;
  }
  // Returns null if there is none, or if the check may be outdated.
  [[nodiscard]] std::unique_ptr<Connection> take() {
    if (std::chrono::steady_clock::now() > expiry_) reset();
    return std::move(connection_);
  }
  void reset() { connection_.reset(); }

 private:
  static constexpr std::chrono::seconds kLifetime{5};

  std::unique_ptr<Connection> connection_;
  std::chrono::steady_clock::time_point expiry_;
};

}  // namespace sluice::cdc
