// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string_view>

#include <sluice/binding.hpp>
#include <sluice/gzip.hpp>

namespace sluice::readers {

// As a setting, it tells which compressed inputs are read. kAuto means both formats.
enum class Compression : std::uint8_t { kNone, kAuto, kGzip, kZstd };

constexpr auto enum_names(Compression) {
  return std::to_array<EnumName<Compression>>(
      {{"none", Compression::kNone}, {"auto", Compression::kAuto}, {"gzip", Compression::kGzip}, {"zstd", Compression::kZstd}});
}

// Return kGzip, kZstd or kNone.
[[nodiscard]] Compression compression_of_content(std::string_view head);
[[nodiscard]] Compression compression_of_name(std::string_view name);

[[nodiscard]] inline bool includes(Compression setting, Compression format) {
  return format != Compression::kNone && (setting == format || setting == Compression::kAuto);
}

// Decompresses gzip or zstd with the contract of GzipDecoder. Errors in both formats are a GzipError.
class Decompressor {
 public:
  explicit Decompressor(Compression format);
  Decompressor(const Decompressor&) = delete;
  Decompressor& operator=(const Decompressor&) = delete;
  ~Decompressor();

  [[nodiscard]] std::size_t read(std::string_view& input, char* out, std::size_t capacity);
  [[nodiscard]] bool complete() const;

 private:
  struct Zstd;

  std::unique_ptr<GzipDecoder> gzip_;
  std::unique_ptr<Zstd> zstd_;
};

}  // namespace sluice::readers
