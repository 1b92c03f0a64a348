// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/decompressor.hpp"

#include <zstd.h>

#include <string>

#include <sluice/line_decoder.hpp>

namespace sluice::readers {

Compression compression_of_content(std::string_view head) {
  const std::string_view format = detect_compression(head);
  if (format == "gzip") return Compression::kGzip;
  // pzstd starts with a skippable frame.
  return format == "zstd" || head.starts_with("\x50\x2A\x4D\x18") ? Compression::kZstd : Compression::kNone;
}

Compression compression_of_name(std::string_view name) {
  if (name.ends_with(".gz")) return Compression::kGzip;
  return name.ends_with(".zst") ? Compression::kZstd : Compression::kNone;
}

struct Decompressor::Zstd {
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context{ZSTD_createDCtx(), ZSTD_freeDCtx};
  bool complete = false;
};

Decompressor::Decompressor(Compression format) {
  if (format == Compression::kZstd) {
    zstd_ = std::make_unique<Zstd>();
    if (!zstd_->context) throw std::bad_alloc();
  } else {
    gzip_ = std::make_unique<GzipDecoder>();
  }
}

Decompressor::~Decompressor() = default;

std::size_t Decompressor::read(std::string_view& input, char* out, std::size_t capacity) {
  if (gzip_) return gzip_->read(input, out, capacity);
  ZSTD_outBuffer output{out, capacity, 0};
  // Each call stops at the end of a frame.
  while (output.pos < capacity && !(input.empty() && zstd_->complete)) {
    ZSTD_inBuffer unread{input.data(), input.size(), 0};
    const std::size_t result = ZSTD_decompressStream(zstd_->context.get(), &output, &unread);
    if (ZSTD_isError(result) != 0)
      throw GzipError(GzipError::Cause::kCorrupt, std::string("invalid zstd data: ") + ZSTD_getErrorName(result));
    input.remove_prefix(unread.pos);
    zstd_->complete = result == 0;
    if (input.empty()) break;
  }
  return output.pos;
}

bool Decompressor::complete() const {
  return gzip_ ? gzip_->complete() : zstd_->complete;
}

}  // namespace sluice::readers
