// SPDX-License-Identifier: Apache-2.0
#include "object_reader.hpp"

#include <utility>

namespace sluice::s3 {
namespace {

constexpr std::size_t kOutputBytes = 256 << 10;
// A line cut here exceeds the largest max_record_bytes (8 MiB) even in UTF-32, so the daemon never takes it for a whole record.
constexpr std::size_t kLineBytesMax = 33 << 20;

}  // namespace

ObjectReader::ObjectReader(Client& client, ObjectInfo object, std::uint64_t start, const std::string& encoding)
    : client_(client),
      object_(std::move(object)),
      start_(start),
      lines_({.max_line_bytes = kLineBytesMax, .cut_long_lines = true, .encoding = encoding}) {}

const DecodedLine* ObjectReader::peek() {
  while (!line_ || line_->end_offset <= start_) {
    line_ = lines_.next();
    if (!line_) return nullptr;
  }
  return &*line_;
}

bool ObjectReader::fill() {
  if (finished_) return false;
  if (input_.empty() && !output_pending_ && downloaded_ < object_.size) download();
  if (!input_.empty() || output_pending_) {
    lines_.feed(gzip_ || zstd_ ? decompress() : std::exchange(input_, {}));
  } else if (downloaded_ >= object_.size) {
    if (inside_frame_) throw std::runtime_error("the compressed data is truncated");
    lines_.finish();
    finished_ = true;
  }
  return true;
}

void ObjectReader::download() {
  const bool first = downloaded_ == 0;
  range_ = client_.read(object_, downloaded_);
  input_ = range_;
  downloaded_ += range_.size();
  if (!first) return;
  const std::string_view compression = detect_compression(range_);
  if (compression == "gzip") {
    gzip_ = std::make_unique<GzipDecoder>();
  } else if (compression == "zstd" || range_.starts_with("\x50\x2A\x4D\x18")) {  // pzstd starts with a skippable frame
    zstd_.reset(ZSTD_createDCtx());
    if (!zstd_) throw std::bad_alloc();
  } else if (start_ > downloaded_) {
    lines_.resume(range_, start_);
    downloaded_ = start_;
    input_ = {};
  }
}

std::string_view ObjectReader::decompress() {
  output_.resize(kOutputBytes);
  std::size_t size = 0;
  if (gzip_) {
    size = gzip_->read(input_, output_.data(), output_.size());
    inside_frame_ = !gzip_->complete();
  } else {
    ZSTD_inBuffer input{input_.data(), input_.size(), 0};
    ZSTD_outBuffer output{output_.data(), output_.size(), 0};
    const std::size_t result = ZSTD_decompressStream(zstd_.get(), &output, &input);
    if (ZSTD_isError(result) != 0) throw std::runtime_error(std::string("invalid zstd data: ") + ZSTD_getErrorName(result));
    input_.remove_prefix(input.pos);
    size = output.pos;
    inside_frame_ = result != 0;
  }
  output_pending_ = inside_frame_ && size == output_.size();
  return {output_.data(), size};
}

}  // namespace sluice::s3
