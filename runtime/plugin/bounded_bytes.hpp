// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <utility>

#include <sluice/abi/bytes.h>

#include "core/base/bytes.hpp"

namespace sluice::plugin {

// Collects what a plugin writes during one call, up to a limit.
class BoundedBytes {
 public:
  explicit BoundedBytes(std::size_t bytes_max) : bytes_max_(bytes_max) {
    writer_ = {.struct_size = sizeof(sluice_bytes_writer), .reserved = 0, .host_data = this, .write = &BoundedBytes::on_write};
  }
  BoundedBytes(const BoundedBytes&) = delete;
  BoundedBytes& operator=(const BoundedBytes&) = delete;

  [[nodiscard]] const sluice_bytes_writer* writer() const { return &writer_; }
  [[nodiscard]] bool refused() const { return refused_; }
  [[nodiscard]] ByteVector take() { return std::move(bytes_); }

 private:
  static sluice_status on_write(void* self, const void* ptr, std::uint64_t len) noexcept {
    auto& state = *static_cast<BoundedBytes*>(self);
    if (state.refused_ || (ptr == nullptr && len > 0) || len > state.bytes_max_ - state.bytes_.size()) {
      state.refused_ = true;
      return SLUICE_FAILED;
    }
    const auto* from = static_cast<const std::byte*>(ptr);
    state.bytes_.insert(state.bytes_.end(), from, from + len);
    return SLUICE_OK;
  }

  std::size_t bytes_max_;
  sluice_bytes_writer writer_{};
  ByteVector bytes_;
  bool refused_ = false;
};

}  // namespace sluice::plugin
