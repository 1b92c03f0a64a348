// SPDX-License-Identifier: Apache-2.0
#include <sluice/gzip.hpp>

#define ZLIB_CONST
#include <zlib.h>

#include <algorithm>
#include <array>
#include <new>

namespace sluice {
namespace {

constexpr int kGzipWindowBits = MAX_WBITS + 16;  // adding 16 selects the gzip wrapper
constexpr int kGzipMemoryLevel = 8;
constexpr std::size_t kZlibMaxStepBytes = std::size_t{1} << 30;  // zlib counts in 32 bits
using GzipBlock = std::array<char, 16 * 1024>;

struct ZlibStep {
  int status;
  std::size_t written;
};

ZlibStep run_zlib(int (*function)(z_streamp, int), z_stream& stream, int flush, std::string_view& input, char* out, std::size_t capacity) {
  const auto offered = static_cast<uInt>(std::min(input.size(), kZlibMaxStepBytes));
  const auto space = static_cast<uInt>(std::min(capacity, kZlibMaxStepBytes));
  stream.next_in = reinterpret_cast<const Bytef*>(input.data());
  stream.avail_in = offered;
  stream.next_out = reinterpret_cast<Bytef*>(out);
  stream.avail_out = space;
  const int status = function(&stream, flush);
  if (status == Z_MEM_ERROR) throw std::bad_alloc();
  input.remove_prefix(offered - stream.avail_in);
  return {status, space - stream.avail_out};
}

}  // namespace

std::string gzip_compress(std::string_view bytes, int level) {
  z_stream stream{};
  if (deflateInit2(&stream, std::clamp(level, 1, 9), Z_DEFLATED, kGzipWindowBits, kGzipMemoryLevel, Z_DEFAULT_STRATEGY) != Z_OK) {
    throw std::bad_alloc();
  }
  const std::unique_ptr<z_stream, int (*)(z_streamp)> cleanup(&stream, deflateEnd);
  std::string out;
  GzipBlock block;
  while (true) {
    const int flush = bytes.size() > kZlibMaxStepBytes ? Z_NO_FLUSH : Z_FINISH;
    const ZlibStep step = run_zlib(deflate, stream, flush, bytes, block.data(), block.size());
    out.append(block.data(), step.written);
    if (step.status == Z_STREAM_END) return out;
  }
}

std::string gzip_decompress(std::string_view compressed, std::size_t max_bytes) {
  GzipDecoder decoder;
  std::string out;
  GzipBlock block;
  while (const std::size_t written = decoder.read(compressed, block.data(), block.size())) {
    if (written > max_bytes - out.size()) {
      throw GzipError(GzipError::Cause::kTooLarge, "the gzip data expands to more than " + std::to_string(max_bytes) + " bytes");
    }
    out.append(block.data(), written);
  }
  if (!decoder.complete()) throw GzipError(GzipError::Cause::kTruncated, "the gzip data is truncated");
  return out;
}

GzipDecoder::GzipDecoder() : stream_(std::make_unique<z_stream>()) {
  if (inflateInit2(stream_.get(), kGzipWindowBits) != Z_OK) throw std::bad_alloc();
}

GzipDecoder::~GzipDecoder() {
  inflateEnd(stream_.get());
}

std::size_t GzipDecoder::read(std::string_view& input, char* out, std::size_t capacity) {
  std::size_t written = 0;
  while (written < capacity) {
    if (complete_) {
      // Block-oriented tools pad the last member with zeros.
      input.remove_prefix(std::min(input.find_first_not_of('\0'), input.size()));
      if (input.empty()) break;
      inflateReset(stream_.get());
    }
    const ZlibStep step = run_zlib(inflate, *stream_, Z_NO_FLUSH, input, out + written, capacity - written);
    written += step.written;
    complete_ = step.status == Z_STREAM_END;
    if (step.status == Z_BUF_ERROR) break;
    if (step.status != Z_OK && !complete_) {
      const std::string reason = stream_->msg != nullptr ? stream_->msg : zError(step.status);
      throw GzipError(GzipError::Cause::kCorrupt, "the data is not valid gzip: " + reason);
    }
  }
  return written;
}

}  // namespace sluice
