// SPDX-License-Identifier: Apache-2.0
#include "compression.hpp"

#include <zstd.h>

#include <algorithm>
#include <memory>

#include <sluice/gzip.hpp>

namespace sluice::s3 {
namespace {

constexpr std::size_t kSliceBytes = 8 << 20;

std::size_t checked(std::size_t result) {
  if (ZSTD_isError(result) != 0) throw std::runtime_error(std::string("zstd compression failed: ") + ZSTD_getErrorName(result));
  return result;
}

}  // namespace

std::string compress_gzip(std::string_view bytes, const Context& context) {
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += kSliceBytes) {
    context.throw_if_cancelled();
    out += gzip_compress(bytes.substr(at, kSliceBytes));
  }
  return out;
}

std::string compress_zstd(std::string_view bytes, const Context& context) {
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> stream(ZSTD_createCCtx(), ZSTD_freeCCtx);
  if (!stream) throw std::bad_alloc();
  checked(ZSTD_CCtx_setParameter(stream.get(), ZSTD_c_checksumFlag, 1));
  checked(ZSTD_CCtx_setPledgedSrcSize(stream.get(), bytes.size()));
  std::string out;
  std::string block(ZSTD_CStreamOutSize(), '\0');
  while (true) {
    context.throw_if_cancelled();
    const bool last = bytes.size() <= kSliceBytes;
    ZSTD_inBuffer input{bytes.data(), std::min(bytes.size(), kSliceBytes), 0};
    ZSTD_outBuffer output{block.data(), block.size(), 0};
    const std::size_t remaining = checked(ZSTD_compressStream2(stream.get(), &output, &input, last ? ZSTD_e_end : ZSTD_e_continue));
    bytes.remove_prefix(input.pos);
    out.append(block, 0, output.pos);
    if (last && remaining == 0) return out;
  }
}

}  // namespace sluice::s3
