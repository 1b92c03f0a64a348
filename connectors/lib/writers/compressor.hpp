// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include <sluice/settings/output_format.hpp>

namespace sluice::writers {

// Writes one gzip member or one zstd frame, because some readers stop after the first.
class Compressor {
 public:
  // `compression` is not kNone.
  [[nodiscard]] static std::unique_ptr<Compressor> make(Compression compression);

  Compressor() = default;
  Compressor(const Compressor&) = delete;
  Compressor& operator=(const Compressor&) = delete;
  virtual ~Compressor() = default;

  // Appends to `out`. If the first call is also the last, a zstd frame states its size. After CancelledError, the object is unusable.
  virtual void compress(std::string_view bytes, bool is_last, const std::stop_token& stop, std::string& out) = 0;
};

}  // namespace sluice::writers
