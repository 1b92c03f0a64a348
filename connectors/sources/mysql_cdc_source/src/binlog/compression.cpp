// SPDX-License-Identifier: Apache-2.0
#include "binlog/compression.hpp"

#include <algorithm>

#include <zlib.h>

#include "binlog/bytes.hpp"

namespace sluice::mysql_cdc {
namespace {

constexpr std::size_t kDeflateRatioMax = 1100;
constexpr std::size_t kPayloadStepBytes = 1U << 20U;
constexpr std::uint64_t kAlgorithmField = 2;
constexpr std::uint64_t kZstdAlgorithm = 0;
constexpr std::uint64_t kNoAlgorithm = 255;

}  // namespace

// The first byte has the method, a bit for a stream without zlib's header, and the size of the length.
std::string inflate_mariadb(std::string_view bytes) {
  ByteReader in(bytes);
  const std::uint32_t header = in.byte();
  const std::uint64_t size = in.big(header & 7U);
  if (header >> 4U != 8 || size > std::min(kEventBytesMax, bytes.size() * kDeflateRatioMax))
    throw Undecodable("its compression is unknown");
  std::string out(size, '\0');
  z_stream stream{};
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(in.rest().data()));
  stream.avail_in = static_cast<uInt>(in.rest().size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(size);
  if (inflateInit2(&stream, (header & 8U) != 0 ? -MAX_WBITS : MAX_WBITS) != Z_OK) throw std::bad_alloc();
  const bool complete = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.avail_out == 0;
  inflateEnd(&stream);
  if (!complete) throw Undecodable("its compressed data is corrupt");
  return out;
}

void PayloadReader::open(std::string_view body) {
  ByteReader in(body);
  std::uint64_t algorithm = kNoAlgorithm;
  while (const std::uint64_t field = in.packed()) {
    ByteReader value(in.take(in.packed()));
    if (field == kAlgorithmField) algorithm = value.packed();
  }
  if (algorithm != kZstdAlgorithm && algorithm != kNoAlgorithm) throw Undecodable("its compression is unknown");
  input_ = in.rest();
  compressed_ = algorithm == kZstdAlgorithm;
  if (!zstd_) zstd_.reset(ZSTD_createDCtx());
  if (!zstd_) throw std::bad_alloc();
  ZSTD_DCtx_reset(zstd_.get(), ZSTD_reset_session_only);
}

void PayloadReader::read(std::size_t count, std::string& out) {
  if (!compressed_) {
    out += input_.substr(0, count);
    input_.remove_prefix(std::min(count, input_.size()));
    return;
  }
  while (count > 0) {
    const std::size_t start = out.size();
    out.resize(start + std::min(count, kPayloadStepBytes));
    ZSTD_inBuffer from{.src = input_.data(), .size = input_.size(), .pos = 0};
    ZSTD_outBuffer to{.dst = out.data(), .size = out.size(), .pos = start};
    if (ZSTD_isError(ZSTD_decompressStream(zstd_.get(), &to, &from)) != 0) throw Undecodable("its compressed data is corrupt");
    input_.remove_prefix(from.pos);
    out.resize(to.pos);
    count -= to.pos - start;
    if (to.pos == start && from.pos == 0) return;
  }
}

}  // namespace sluice::mysql_cdc
