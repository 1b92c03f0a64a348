// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/avro_codecs.hpp"

#include <fmt/format.h>
#include <snappy-c.h>
#include <zlib.h>

#include <cstdint>
#include <memory>
#include <stdexcept>

#include "connectors/lib/readers/decompressor.hpp"

namespace sluice::readers {
namespace {

constexpr std::size_t kAvroOutputStepBytes = 16 * 1024;

void require_block_size(std::size_t bytes) {
  if (bytes > kAvroBlockBytesMax) throw std::runtime_error("its data is larger than the limit of 128 MiB");
}

// Calls `read` until it leaves space unused.
template <typename Read>
std::string collect_block(const Read& read) {
  std::string data;
  for (std::size_t added = kAvroOutputStepBytes; added == kAvroOutputStepBytes;) {
    const std::size_t size = data.size();
    data.resize(size + kAvroOutputStepBytes);
    added = read(data.data() + size, kAvroOutputStepBytes);
    data.resize(size + added);
    require_block_size(data.size());
  }
  return data;
}

std::string copy_block(std::string_view block) {
  return std::string(block);
}

// Python's writers leave bytes of a zlib checksum after the stream. They are ignored.
std::string inflate_block(std::string_view block) {
  z_stream stream{};
  if (inflateInit2(&stream, -MAX_WBITS) != Z_OK) throw std::bad_alloc();
  const std::unique_ptr<z_stream, decltype(&inflateEnd)> owner(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(block.data()));  // zlib does not write to it
  stream.avail_in = static_cast<uInt>(block.size());
  int result = Z_OK;
  std::string data = collect_block([&](char* out, std::size_t capacity) {
    stream.next_out = reinterpret_cast<Bytef*>(out);
    stream.avail_out = static_cast<uInt>(capacity);
    result = inflate(&stream, Z_NO_FLUSH);
    return capacity - stream.avail_out;
  });
  if (result != Z_STREAM_END) throw std::runtime_error("its deflate data is invalid");
  return data;
}

// A big-endian CRC-32 of the data follows the compressed bytes.
std::string unsnap_block(std::string_view block) {
  const std::string_view packed = block.substr(0, block.size() < 4 ? 0 : block.size() - 4);
  std::size_t size = 0;
  if (snappy_validate_compressed_buffer(packed.data(), packed.size()) != SNAPPY_OK ||
      snappy_uncompressed_length(packed.data(), packed.size(), &size) != SNAPPY_OK) {
    throw std::runtime_error("its snappy data is invalid");
  }
  require_block_size(size);
  std::string data(size, '\0');
  std::uint32_t checksum = 0;
  for (const char byte : block.substr(packed.size())) checksum = checksum << 8 | static_cast<unsigned char>(byte);
  if (snappy_uncompress(packed.data(), packed.size(), data.data(), &size) != SNAPPY_OK ||
      crc32_z(0, reinterpret_cast<const Bytef*>(data.data()), data.size()) != checksum) {
    throw std::runtime_error("its checksum does not match");
  }
  return data;
}

std::string unzstd_block(std::string_view block) {
  Decompressor decompressor(Compression::kZstd);
  std::string data = collect_block([&](char* out, std::size_t capacity) { return decompressor.read(block, out, capacity); });
  if (!decompressor.complete()) throw std::runtime_error("its zstd data is truncated");
  return data;
}

}  // namespace

AvroCodec find_avro_codec(std::string_view name) {
  if (name == "null") return copy_block;
  if (name == "deflate") return inflate_block;
  if (name == "snappy") return unsnap_block;
  if (name == "zstandard") return unzstd_block;
  throw std::runtime_error(
      fmt::format("the codec {:?} is not supported; write the file with null, deflate, snappy or zstandard", name.substr(0, 40)));
}

}  // namespace sluice::readers
