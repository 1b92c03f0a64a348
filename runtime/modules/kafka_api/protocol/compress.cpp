// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/protocol/compress.hpp"

#include <isa-l/igzip_lib.h>
#include <lz4frame.h>
#include <snappy.h>

#include "core/base/vector_registers.hpp"
#include "runtime/modules/kafka_api/protocol/wire.hpp"

namespace sluice::kafka_api {
namespace {

constexpr std::string_view kXerialHeader{"\x82SNAPPY\0\0\0\0\1\0\0\0\1", 16};
constexpr std::size_t kXerialBlockBytes = 32U << 10;

// ISA-L is several times faster than zlib.
std::string deflate_gzip(Bytes input) {
  thread_local std::vector<std::uint8_t> tables(ISAL_DEF_LVL1_DEFAULT);
  const auto stream = std::make_unique_for_overwrite<isal_zstream>();
  isal_deflate_stateless_init(stream.get());
  stream->level = 1;
  stream->level_buf = tables.data();
  stream->level_buf_size = narrow<std::uint32_t>(tables.size());
  stream->gzip_flag = IGZIP_GZIP;
  stream->end_of_stream = 1;
  stream->next_in = const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(input.data()));
  stream->avail_in = stream->avail_out = narrow<std::uint32_t>(input.size());
  std::string out;
  out.resize_and_overwrite(input.size(), [&](char* to, std::size_t) {
    stream->next_out = reinterpret_cast<std::uint8_t*>(to);
    return clearing_vector_registers(isal_deflate_stateless(stream.get())) == COMP_OK ? stream->total_out : 0;
  });
  return out;
}

std::string deflate_snappy(std::string_view input) {
  std::string out(kXerialHeader);
  std::string block;
  for (std::size_t at = 0; at < input.size(); at += kXerialBlockBytes) {
    snappy::Compress(input.data() + at, std::min(kXerialBlockBytes, input.size() - at), &block);
    std::array<std::byte, sizeof(std::uint32_t)> size{};
    store_be(size.data(), narrow<std::uint32_t>(block.size()));
    out.append(as_text(size)).append(block);
  }
  return out;
}

std::string deflate_lz4(Bytes input) {
  LZ4F_preferences_t preferences{};
  preferences.frameInfo.blockMode = LZ4F_blockIndependent;  // the Java client rejects linked blocks
  const std::size_t bound = LZ4F_compressFrameBound(input.size(), &preferences);
  std::string out;
  out.resize_and_overwrite(bound, [&](char* to, std::size_t) {
    const std::size_t size = LZ4F_compressFrame(to, bound, input.data(), input.size(), &preferences);
    return LZ4F_isError(size) != 0 ? 0 : size;
  });
  return out;
}

std::string deflate_zstd(Bytes input) {
  std::string out;
  out.resize_and_overwrite(input.size(), [&](char* to, std::size_t) {
    return entry::compress(entry::Codec::kZstd, input, {reinterpret_cast<std::byte*>(to), input.size()}).value_or(0);
  });
  return out;
}

}  // namespace

std::string compress_records(KafkaCodec codec, Bytes input) {
  switch (codec) {
    case KafkaCodec::kGzip:
      return deflate_gzip(input);
    case KafkaCodec::kSnappy:
      return deflate_snappy(as_text(input));
    case KafkaCodec::kLz4:
      return deflate_lz4(input);
    case KafkaCodec::kZstd:
      return deflate_zstd(input);
    case KafkaCodec::kNone:
      break;
  }
  return {};
}

}  // namespace sluice::kafka_api
