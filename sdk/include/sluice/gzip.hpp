// SPDX-License-Identifier: Apache-2.0
// gzip (RFC 1952) with bounded memory. Concatenated members are read as one stream, as gunzip does.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

struct z_stream_s;

namespace sluice {

class GzipError : public std::runtime_error {
 public:
  enum class Cause : std::uint8_t { kCorrupt, kTruncated, kTooLarge };

  GzipError(Cause cause, const std::string& message) : std::runtime_error(message), cause_(cause) {}
  [[nodiscard]] Cause cause() const { return cause_; }

 private:
  Cause cause_;
};

// `level` is 1 (fastest) to 9 (smallest). The same input gives the same output.
[[nodiscard]] std::string gzip_compress(std::string_view bytes, int level = 1);

// Throws GzipError; with kTooLarge as soon as the output would exceed `max_bytes`.
[[nodiscard]] std::string gzip_decompress(std::string_view compressed, std::size_t max_bytes);

// Decompresses a stream piece by piece. Not thread-safe.
class GzipDecoder {
 public:
  GzipDecoder();
  GzipDecoder(const GzipDecoder&) = delete;
  GzipDecoder& operator=(const GzipDecoder&) = delete;
  ~GzipDecoder();

  // Consumes the front of `input` and returns the number of bytes written to `out`. Fewer than `capacity` means that more input is needed.
  // Throws GzipError with kCorrupt.
  [[nodiscard]] std::size_t read(std::string_view& input, char* out, std::size_t capacity);
  // True if the input so far ends with a whole member whose checksum matched.
  [[nodiscard]] bool complete() const { return complete_; }

 private:
  std::unique_ptr<z_stream_s> stream_;
  bool complete_ = false;
};

}  // namespace sluice
