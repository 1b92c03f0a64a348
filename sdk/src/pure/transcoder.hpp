// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <iconv.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace sluice::detail {

// Detection reads this many bytes, or up to the first LF byte if that comes earlier: a short first line must not wait for a second one.
inline constexpr std::size_t kDetectionBytes = 10;

// How an encoding writes the characters that delimit a line.
struct TextLayout {
  std::string_view name;
  std::string_view bom;
  std::string_view newline;  // one code unit
  std::string_view carriage_return;
};

// Chooses the encoding of one input and converts its text to UTF-8.
class Transcoder {
 public:
  // `encoding` is a LineOptions::encoding and `head` is the start of the input. Throws TextError.
  Transcoder(std::string_view encoding, std::string_view head);
  Transcoder(const Transcoder&) = delete;
  Transcoder& operator=(const Transcoder&) = delete;
  ~Transcoder();

  [[nodiscard]] const TextLayout& layout() const { return layout_; }
  [[nodiscard]] std::size_t unit_bytes() const { return layout_.newline.size(); }
  [[nodiscard]] bool binary() const { return binary_; }
  // The result is valid until the next call, and no longer than `bytes` is.
  [[nodiscard]] std::string_view to_utf8(std::string_view bytes) { return converter_ == nullptr ? bytes : convert(bytes); }

 private:
  [[nodiscard]] std::string_view convert(std::string_view bytes);

  TextLayout layout_;
  bool binary_ = false;
  iconv_t converter_ = nullptr;
  std::string converted_;
};

}  // namespace sluice::detail
