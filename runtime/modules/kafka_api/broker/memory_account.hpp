// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

namespace sluice::kafka_api {

// The bytes that all connections hold for one purpose. Copies share the total. Thread-safe.
class MemoryAccount {
 public:
  [[nodiscard]] std::size_t bytes() const { return *total_; }

 private:
  friend class MemoryCharge;
  std::shared_ptr<std::atomic<std::size_t>> total_ = std::make_shared<std::atomic<std::size_t>>(0);
};

// One owner's part of an account, until it is destroyed.
class MemoryCharge {
 public:
  explicit MemoryCharge(const MemoryAccount& account, std::size_t bytes = 0) : total_(account.total_) { set(bytes); }
  MemoryCharge(MemoryCharge&& other) noexcept : total_(std::move(other.total_)), bytes_(std::exchange(other.bytes_, 0)) {}
  MemoryCharge& operator=(MemoryCharge&&) = delete;
  ~MemoryCharge() { set(0); }

  void set(std::size_t bytes) {
    if (bytes != bytes_) *total_ += bytes - std::exchange(bytes_, bytes);
  }
  // The bytes of the account's other owners.
  [[nodiscard]] std::size_t others() const { return *total_ - bytes_; }

 private:
  std::shared_ptr<std::atomic<std::size_t>> total_;
  std::size_t bytes_ = 0;
};

}  // namespace sluice::kafka_api
