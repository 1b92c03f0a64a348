// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <zstd.h>

#include <memory>
#include <optional>
#include <stdexcept>

#include <sluice/gzip.hpp>
#include <sluice/line_decoder.hpp>

#include "connectors/lib/s3/client.hpp"

namespace sluice::s3 {

// Reads the lines of a non-empty object with range requests, in bounded memory. Detects gzip and zstd by content.
// A failed request throws OutcomeError and can be retried. Undecodable content throws std::runtime_error and ends the reader's use.
class ObjectReader {
 public:
  // `start` is 0 or the end_offset of an earlier line.
  ObjectReader(Client& client, ObjectInfo object, std::uint64_t start, const std::string& encoding);

  // Returns the same line until pop(). Null means that fill() is needed, or that the object has ended.
  [[nodiscard]] const DecodedLine* peek();
  void pop() { line_.reset(); }
  // Decodes one more chunk, with at most one request. Returns false once every line has been returned.
  [[nodiscard]] bool fill();

 private:
  void download();
  [[nodiscard]] std::string_view decompress();

  Client& client_;
  ObjectInfo object_;
  std::uint64_t start_;
  std::uint64_t downloaded_ = 0;
  std::string range_;
  std::string_view input_;  // the unconsumed end of range_
  std::string output_;
  std::unique_ptr<GzipDecoder> gzip_;
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> zstd_{nullptr, ZSTD_freeDCtx};
  bool inside_frame_ = false;
  bool output_pending_ = false;
  bool finished_ = false;
  LineDecoder lines_;
  std::optional<DecodedLine> line_;
};

}  // namespace sluice::s3
