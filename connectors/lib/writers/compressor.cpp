// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/compressor.hpp"

#define ZLIB_CONST
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <new>
#include <stdexcept>

#include <sluice/outcome.hpp>

namespace sluice::writers {
namespace {

// The input between two checks for a stop.
constexpr std::size_t kSliceBytes = 8 << 20;
using CompressedBlock = std::array<char, 64 << 10>;

class GzipCompressor final : public Compressor {
 public:
  GzipCompressor() {
    constexpr int kGzipWindowBits = MAX_WBITS + 16;  // adding 16 selects the gzip wrapper
    constexpr int kMemoryLevel = 8;
    if (deflateInit2(&stream_, Z_BEST_SPEED, Z_DEFLATED, kGzipWindowBits, kMemoryLevel, Z_DEFAULT_STRATEGY) != Z_OK) throw std::bad_alloc();
  }
  ~GzipCompressor() override { deflateEnd(&stream_); }

  void compress(std::string_view bytes, bool is_last, const std::stop_token& stop, std::string& out) override {
    for (bool is_done = false; !is_done;) {
      if (stop.stop_requested()) throw CancelledError();
      const std::size_t offered = std::min(bytes.size(), kSliceBytes);
      stream_.next_in = reinterpret_cast<const Bytef*>(bytes.data());
      stream_.avail_in = static_cast<uInt>(offered);
      stream_.next_out = reinterpret_cast<Bytef*>(block_.data());
      stream_.avail_out = static_cast<uInt>(block_.size());
      const int status = deflate(&stream_, is_last && offered == bytes.size() ? Z_FINISH : Z_NO_FLUSH);
      if (status == Z_STREAM_ERROR) throw std::runtime_error("gzip compression failed");
      bytes.remove_prefix(offered - stream_.avail_in);
      out.append(block_.data(), block_.size() - stream_.avail_out);
      is_done = is_last ? status == Z_STREAM_END : bytes.empty();
    }
  }

 private:
  z_stream stream_{};
  CompressedBlock block_{};
};

class ZstdCompressor final : public Compressor {
 public:
  ZstdCompressor() {
    if (!stream_) throw std::bad_alloc();
    checked(ZSTD_CCtx_setParameter(stream_.get(), ZSTD_c_checksumFlag, 1));
  }

  void compress(std::string_view bytes, bool is_last, const std::stop_token& stop, std::string& out) override {
    if (is_last && !has_begun_) checked(ZSTD_CCtx_setPledgedSrcSize(stream_.get(), bytes.size()));
    has_begun_ = true;
    for (bool is_done = false; !is_done;) {
      if (stop.stop_requested()) throw CancelledError();
      const bool ends = is_last && bytes.size() <= kSliceBytes;
      ZSTD_inBuffer input{bytes.data(), std::min(bytes.size(), kSliceBytes), 0};
      ZSTD_outBuffer output{block_.data(), block_.size(), 0};
      const std::size_t remaining = checked(ZSTD_compressStream2(stream_.get(), &output, &input, ends ? ZSTD_e_end : ZSTD_e_continue));
      bytes.remove_prefix(input.pos);
      out.append(block_.data(), output.pos);
      is_done = is_last ? ends && remaining == 0 : bytes.empty();
    }
  }

 private:
  static std::size_t checked(std::size_t result) {
    if (ZSTD_isError(result) != 0) throw std::runtime_error(std::string("zstd compression failed: ") + ZSTD_getErrorName(result));
    return result;
  }

  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> stream_{ZSTD_createCCtx(), ZSTD_freeCCtx};
  CompressedBlock block_{};
  bool has_begun_ = false;
};

}  // namespace

std::unique_ptr<Compressor> Compressor::make(Compression compression) {
  if (compression == Compression::kGzip) return std::make_unique<GzipCompressor>();
  return std::make_unique<ZstdCompressor>();
}

}  // namespace sluice::writers
