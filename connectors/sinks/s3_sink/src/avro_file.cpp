// SPDX-License-Identifier: Apache-2.0
#include "avro_file.hpp"

#include <snappy.h>
#include <zlib.h>

#include <random>
#include <utility>

#include <sluice/change_event.hpp>
#include <sluice/gzip.hpp>

#include "connectors/lib/readers/decoder.hpp"
#include "connectors/lib/readers/detection.hpp"

namespace sluice::s3 {
namespace {

constexpr std::size_t kAvroBlockBytes = 64'000;  // as in Avro's Java library
constexpr std::size_t kAvroMarkerBytes = 16;
constexpr std::size_t kGzipHeaderBytes = 10;
constexpr std::size_t kGzipTrailerBytes = 8;

void append_avro_count(std::uint64_t count, std::string& out) {
  for (count *= 2; count >= 0x80; count >>= 7) out += static_cast<char>(count | 0x80);
  out += static_cast<char>(count);
}

void append_avro_bytes(std::string_view bytes, std::string& out) {
  append_avro_count(bytes.size(), out);
  out += bytes;
}

std::string compress_avro_block(std::string_view data, AvroCodec codec) {
  if (codec == AvroCodec::kNull) return std::string(data);
  if (codec == AvroCodec::kDeflate) {
    const std::string gzip = gzip_compress(data);
    return gzip.substr(kGzipHeaderBytes, gzip.size() - kGzipHeaderBytes - kGzipTrailerBytes);
  }
  std::string out;
  snappy::Compress(data.data(), data.size(), &out);
  const uLong checksum = crc32_z(0, reinterpret_cast<const Bytef*>(data.data()), data.size());
  for (const int shift : {24, 16, 8, 0}) out += static_cast<char>(checksum >> shift);
  return out;
}

struct AvroLineCollector final : readers::Consumer {
  std::size_t max_bytes = 0;
  std::string lines;

  bool consume(const readers::Record& record) override {
    if (lines.size() + record.text.size() >= max_bytes) throw std::runtime_error("its records are too large to compare");
    lines.append(record.text).push_back('\n');
    return true;
  }
};

}  // namespace

AvroDatum AvroDatum::of(const Record& record) {
  const AvroDatum datum{header_or_empty(record, "sluice.avro_schema"), header_or_empty(record, "sluice.avro_datum")};
  if (datum.schema.empty())
    throw RecordError("s3.no_envelope", "the record has no Avro schema", {.hint = R"(set output_format = { type = "avro_headers" })"});
  return datum;
}

AvroFileWriter::AvroFileWriter(std::string_view schema, AvroCodec codec, std::string& body) : codec_(codec) {
  std::random_device entropy;
  while (sync_.size() < kAvroMarkerBytes) sync_ += static_cast<char>(entropy());
  body += readers::kAvroMagic;
  append_avro_count(2, body);
  append_avro_bytes("avro.schema", body);
  append_avro_bytes(schema, body);
  append_avro_bytes("avro.codec", body);
  append_avro_bytes(enum_names(codec).at(static_cast<std::size_t>(codec)).name, body);
  append_avro_count(0, body);
  block_start_ = body.append(sync_).size();
}

void AvroFileWriter::append(std::string_view datum, std::string& body) {
  body += datum;
  ++block_records_;
  uncompressed_bytes_ += datum.size();
  if (body.size() - block_start_ >= kAvroBlockBytes || block_records_ >= kAvroBlockBytes) end_block(body);
}

void AvroFileWriter::end_block(std::string& body) {
  if (block_records_ == 0) return;
  const std::string block = compress_avro_block(std::string_view(body).substr(block_start_), codec_);
  body.resize(block_start_);
  append_avro_count(std::exchange(block_records_, 0), body);
  append_avro_bytes(block, body);
  block_start_ = body.append(sync_).size();
}

std::string avro_file_as_lines(std::string_view file, std::size_t max_bytes) {
  const readers::Options options;
  const auto decoder = readers::make_avro_decoder({.options = options, .head = {}, .position = {}});
  AvroLineCollector collector;
  collector.max_bytes = max_bytes;
  decoder->feed(file);
  (void)decoder->drain(collector);
  (void)decoder->flush({.end = true}, collector);
  return std::move(collector.lines);
}

}  // namespace sluice::s3
