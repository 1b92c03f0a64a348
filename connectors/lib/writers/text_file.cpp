// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/writers/text_file.hpp"

#include <utility>

namespace sluice::writers {
namespace {

constexpr std::size_t kLargeTextBytes = 4U << 20U;

}  // namespace

TextFile::TextFile(const Options& options)
    : text_(options.is_array ? "" : options.header),
      row_end_(options.row_end),
      compression_(options.compression),
      expected_bytes_(options.expected_bytes) {
  if (options.is_array) array_.emplace(text_).begin_array();
}

void TextFile::append(std::string_view row) {
  // Each doubling would hold the text twice. Pages that stay unused cost nothing.
  if (text_.size() >= kLargeTextBytes && text_.capacity() <= expected_bytes_) text_.reserve(expected_bytes_ + kLargeTextBytes);
  if (array_) {
    array_->next_value().append("\n").append(row);
  } else {
    text_.append(row).append(row_end_);
  }
}

std::string TextFile::take_output() {
  std::string out;
  if (compression_ == Compression::kNone) {
    out = text_;
  } else {
    if (!compressor_) compressor_ = Compressor::make(compression_);
    compressor_->compress(text_, /*is_last=*/false, {}, out);
  }
  taken_bytes_ += text_.size();
  text_.clear();
  return out;
}

std::string TextFile::finish(const std::stop_token& stop) {
  if (array_) {
    text_ += '\n';
    array_->end_array();
    text_ += '\n';
    array_.reset();
  }
  if (compression_ == Compression::kNone) return std::move(text_);
  std::string out;
  out.reserve(text_.size() / 2);
  if (compressor_) {
    compressor_->compress(text_, /*is_last=*/true, {}, out);  // a stream that has begun could not start again
  } else {
    Compressor::make(compression_)->compress(text_, /*is_last=*/true, stop, out);
  }
  return out;
}

}  // namespace sluice::writers
