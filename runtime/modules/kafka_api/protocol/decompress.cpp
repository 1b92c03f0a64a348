// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/decompress.hpp"

#include <memory>

#include <fmt/format.h>
#include <lz4frame.h>
#include <snappy.h>
#include <zstd.h>
#include <sluice/gzip.hpp>

#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::string_view kXerialMagic{"\x82SNAPPY\0", 8};
constexpr std::size_t kXerialHeaderBytes = 16;

std::unexpected<Refusal> inflates_too_far(std::size_t bytes_max) {
  return refuse(ErrorCode::kMessageTooLarge, fmt::format("the batch decompresses to more than {} bytes; send smaller batches", bytes_max));
}

// The checksum matched, so a retry would fail again: kCorruptMessage is retriable and must not be used.
std::unexpected<Refusal> not_compressed_with(std::string_view codec) {
  return refuse(ErrorCode::kInvalidRecord, fmt::format("the batch is not valid {} data", codec));
}

struct Progress {
  std::size_t consumed = 0;
  std::size_t produced = 0;
  bool ends_frame = false;
};

// Calls `step(input, output)`, which returns nothing on an error, until the input is used up.
template <typename Step>
Outcome<std::string> inflate_stream(std::string_view codec, Bytes input, std::size_t bytes_max, Step step) {
  // Growing copies the output, so the first size is generous. Pages that are not written do not become resident.
  std::string out;
  const auto grow = [&](std::size_t wanted) {
    const std::size_t size = std::min(bytes_max + 1, wanted);
    out.resize_and_overwrite(size, [size](char*, std::size_t) { return size; });
  };
  grow(std::max<std::size_t>(8 * input.size(), 4096));
  for (std::size_t size = 0;;) {
    if (size == out.size()) grow(2 * size);
    const std::optional<Progress> progress = step(input, std::span(out).subspan(size));
    if (!progress) return not_compressed_with(codec);
    input = input.subspan(progress->consumed);
    size += progress->produced;
    if (size > bytes_max) return inflates_too_far(bytes_max);
    if (input.empty() && progress->ends_frame) {
      out.resize(size);
      return out;
    }
    if (progress->consumed == 0 && progress->produced == 0) return not_compressed_with(codec);
  }
}

Outcome<std::string> inflate_gzip(Bytes input, std::size_t bytes_max) {
  try {
    return gzip_decompress(as_text(input), bytes_max);
  } catch (const GzipError& error) {
    return error.cause() == GzipError::Cause::kTooLarge ? inflates_too_far(bytes_max) : not_compressed_with("gzip");
  }
}

Outcome<void> append_snappy_block(std::string& out, Bytes block, std::size_t bytes_max) {
  const std::string_view text = as_text(block);
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(text.data(), text.size(), &size)) return not_compressed_with("Snappy");
  if (size > bytes_max - out.size()) return inflates_too_far(bytes_max);
  if (size / 32 > text.size()) return not_compressed_with("Snappy");  // the format's best ratio is about 21
  out.resize(out.size() + size);
  if (!snappy::RawUncompress(text.data(), text.size(), out.data() + out.size() - size)) return not_compressed_with("Snappy");
  return {};
}

// librdkafka sends one raw block. Java and kafka-python frame their blocks as the xerial library does.
Outcome<std::string> inflate_snappy(Bytes input, std::size_t bytes_max) {
  std::string out;
  const bool framed = as_text(input).starts_with(kXerialMagic);
  Reader reader(input);
  if (framed) reader.take(kXerialHeaderBytes);
  while (!reader.rest().empty()) {
    const auto appended = append_snappy_block(out, reader.take(framed ? reader.get<std::uint32_t>() : input.size()), bytes_max);
    if (!appended) return std::unexpected(appended.error());
  }
  return out;
}

Outcome<std::string> inflate_lz4(Bytes input, std::size_t bytes_max) {
  LZ4F_dctx* made = nullptr;
  if (LZ4F_isError(LZ4F_createDecompressionContext(&made, LZ4F_VERSION)) != 0) throw std::bad_alloc();
  const std::unique_ptr<LZ4F_dctx, decltype(&LZ4F_freeDecompressionContext)> context(made, LZ4F_freeDecompressionContext);
  return inflate_stream("LZ4", input, bytes_max, [&](Bytes from, std::span<char> to) -> std::optional<Progress> {
    Progress progress{.consumed = from.size(), .produced = to.size()};
    const std::size_t hint = LZ4F_decompress(context.get(), to.data(), &progress.produced, from.data(), &progress.consumed, nullptr);
    progress.ends_frame = hint == 0;
    return LZ4F_isError(hint) != 0 ? std::nullopt : std::optional(progress);
  });
}

Outcome<std::string> inflate_zstd(Bytes input, std::size_t bytes_max) {
  thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> kContext(ZSTD_createDCtx(), ZSTD_freeDCtx);
  if (!kContext) throw std::bad_alloc();
  ZSTD_DCtx_reset(kContext.get(), ZSTD_reset_session_only);
  return inflate_stream("zstd", input, bytes_max, [&](Bytes from, std::span<char> to) -> std::optional<Progress> {
    ZSTD_inBuffer in{from.data(), from.size(), 0};
    ZSTD_outBuffer out{to.data(), to.size(), 0};
    const std::size_t hint = ZSTD_decompressStream(kContext.get(), &out, &in);
    return ZSTD_isError(hint) != 0 ? std::nullopt : std::optional(Progress{in.pos, out.pos, hint == 0});
  });
}

}  // namespace

Outcome<std::string> decompress(int codec, Bytes input, std::size_t bytes_max) {
  switch (codec) {
    case 1:
      return inflate_gzip(input, bytes_max);
    case 2:
      return inflate_snappy(input, bytes_max);
    case 3:
      return inflate_lz4(input, bytes_max);
    case 4:
      return inflate_zstd(input, bytes_max);
    default:
      return refuse(ErrorCode::kUnsupportedCompressionType, fmt::format("compression codec {} is unknown", codec));
  }
}

}  // namespace sluice::kafka_api
