// SPDX-License-Identifier: Apache-2.0
#include "core/entry/codec.hpp"

#include <bit>
#include <memory>
#include <new>

#include <fmt/format.h>
#include <lz4.h>
#define ZSTD_STATIC_LINKING_ONLY  // for ZSTD_decompressContinue, which the shared library exports too
#include <zstd.h>

#include "core/entry/block_codec.hpp"
#include "core/entry/errc.hpp"

namespace sluice::entry {
namespace {

constexpr int kZstdLevel = 1;
constexpr int kBlockAcceleration = 12;

// Each thread that uses zstd keeps its contexts, because creating one costs more than compressing a small batch.
template <typename Context, Context* (*Create)(), std::size_t (*Free)(Context*)>
Context* zstd_context() {
  thread_local std::unique_ptr<Context, decltype(Free)> context(nullptr, Free);
  if (!context) context.reset(Create());
  if (!context) throw std::bad_alloc();
  return context.get();
}

std::optional<std::size_t> zstd_size(std::size_t result) {
  return ZSTD_isError(result) != 0 ? std::nullopt : std::optional(result);
}

std::optional<std::size_t> call_lz4(int (*function)(const char*, char*, int, int), Bytes input, MutableBytes output) {
  const int size =
      function(as_text(input).data(), reinterpret_cast<char*>(output.data()), narrow<int>(input.size()), narrow<int>(output.size()));
  return size <= 0 ? std::nullopt : std::optional(static_cast<std::size_t>(size));
}

// libzstd would also decode its legacy formats, and several concatenated frames.
bool is_one_zstd_frame(Bytes input) {
  return input.size() >= sizeof(std::uint32_t) && load_le<std::uint32_t>(input.data()) == ZSTD_MAGICNUMBER &&
         ZSTD_findFrameCompressedSize(input.data(), input.size()) == input.size();
}

// libzstd skips such a block when it decodes block by block, and refuses it when it decodes a whole frame. `block` has at least its header.
bool is_empty_compressed_block(Bytes block) {
  return (block[0] | std::byte{1}) == std::byte{5} && load_le<std::uint16_t>(&block[1]) == 0;
}

std::optional<std::size_t> decompress_zstd(Bytes input, MutableBytes output) {
  if (!is_one_zstd_frame(input)) return std::nullopt;
  auto* const context = zstd_context<ZSTD_DCtx, ZSTD_createDCtx, ZSTD_freeDCtx>();
  return zstd_size(ZSTD_decompressDCtx(context, output.data(), output.size(), input.data(), input.size()));
}

}  // namespace

std::optional<std::size_t> decompress_zstd_blocks(Bytes input, MutableBytes output) {
  auto* const context = zstd_context<ZSTD_DCtx, ZSTD_createDCtx, ZSTD_freeDCtx>();
  if (!is_one_zstd_frame(input) || !zstd_size(ZSTD_decompressBegin(context))) return std::nullopt;
  std::size_t size = 0;
  while (const std::size_t wanted = ZSTD_nextSrcSizeToDecompress(context)) {
    if (wanted > input.size()) return std::nullopt;
    if (ZSTD_nextInputType(context) == ZSTDnit_blockHeader && is_empty_compressed_block(input)) return std::nullopt;
    const auto added = zstd_size(ZSTD_decompressContinue(context, output.data() + size, output.size() - size, input.data(), wanted));
    if (!added) return std::nullopt;
    size += *added;
    input = input.subspan(wanted);
  }
  return size;
}

// The buffer grows with the thread's batches, because transparent huge pages make even its unwritten part resident, minutes later.
std::shared_ptr<std::byte[]> codec_scratch(std::size_t size) {
  if (size > kCodecScratchBytes) return std::make_unique_for_overwrite<std::byte[]>(size);
  thread_local std::shared_ptr<std::byte[]> reused;
  thread_local std::size_t capacity = 0;
  if (size > capacity) {
    reused = std::make_unique_for_overwrite<std::byte[]>(std::bit_ceil(size));
    capacity = std::bit_ceil(size);
  }
  return reused;
}

std::string_view to_string(Codec codec) {
  switch (codec) {
    case Codec::kNone:
      return "none";
    case Codec::kLz4:
      return "lz4";
    case Codec::kZstd:
      return "zstd";
  }
  return "unknown";
}

std::optional<std::size_t> compress(Codec codec, Bytes input, MutableBytes output) {
  if (codec == Codec::kLz4) return call_lz4(LZ4_compress_default, input, output);
  SLUICE_ASSERT(codec == Codec::kZstd, "codec {}", to_string(codec));
  auto* const context = zstd_context<ZSTD_CCtx, ZSTD_createCCtx, ZSTD_freeCCtx>();
  return zstd_size(ZSTD_compressCCtx(context, output.data(), output.size(), input.data(), input.size(), kZstdLevel));
}

std::optional<std::size_t> compress_blocks(Codec codec, Bytes input, MutableBytes output) {
  const auto accelerated = [](const char* from, char* to, int size, int capacity) {
    return LZ4_compress_fast(from, to, size, capacity, kBlockAcceleration);
  };
  return codec == Codec::kLz4 ? call_lz4(accelerated, input, output) : compress(codec, input, output);
}

Result<void> decompress(Codec codec, Bytes input, MutableBytes output) {
  const auto size = codec == Codec::kLz4 ? call_lz4(LZ4_decompress_safe, input, output) : decompress_zstd(input, output);
  if (size == output.size()) return {};
  return fail(Errc::kBadShape,
              fmt::format("the {} data of the batch does not decompress to the declared {} bytes", to_string(codec), output.size()));
}

}  // namespace sluice::entry
