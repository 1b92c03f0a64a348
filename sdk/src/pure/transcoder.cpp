// SPDX-License-Identifier: Apache-2.0
#include "transcoder.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>

#include <sluice/line_decoder.hpp>

namespace sluice::detail {
namespace {

using std::string_view_literals::operator""sv;

constexpr TextLayout kByteLayout{"", "", "\n", "\r"};
constexpr TextLayout kUtf8Layout{"UTF8", "\xEF\xBB\xBF", "\n", "\r"};
constexpr TextLayout kUtf16LeLayout{"UTF16LE", "\xFF\xFE", "\n\0"sv, "\r\0"sv};
constexpr TextLayout kUtf16BeLayout{"UTF16BE", "\xFE\xFF", "\0\n"sv, "\0\r"sv};
// UTF-32LE precedes UTF-16LE because their BOMs start alike.
constexpr std::array kUnicodeLayouts{kUtf8Layout, TextLayout{"UTF32LE", "\xFF\xFE\0\0"sv, "\n\0\0\0"sv, "\r\0\0\0"sv},
                                     TextLayout{"UTF32BE", "\0\0\xFE\xFF"sv, "\0\0\0\n"sv, "\0\0\0\r"sv}, kUtf16LeLayout, kUtf16BeLayout};

std::string canonical_encoding(std::string_view encoding) {
  std::string name;
  for (const char c : encoding) {
    if (c != '-' && c != '_') name.push_back(c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c);
  }
  return name == "UTF16" || name == "UTF32" ? name + "LE" : name;
}

// ASCII text in UTF-16 has a NUL in every second byte.
bool looks_like_utf16(std::string_view head, std::size_t nul_parity) {
  for (std::size_t i = 0; i < head.size(); ++i) {
    const bool is_text = (head[i] >= ' ' && head[i] <= '~') || head[i] == '\t' || head[i] == '\r' || head[i] == '\n';
    if (i % 2 == nul_parity ? head[i] != '\0' : !is_text) return false;
  }
  return head.size() >= 5;
}

TextLayout choose_layout(const std::string& name, std::string_view head) {
  for (const TextLayout& layout : kUnicodeLayouts) {
    if (head.starts_with(layout.bom)) return layout;
  }
  for (const TextLayout& layout : kUnicodeLayouts) {
    if (name == layout.name) return layout;
  }
  if (name != "AUTO") return kByteLayout;
  if (looks_like_utf16(head, 1)) return kUtf16LeLayout;
  return looks_like_utf16(head, 0) ? kUtf16BeLayout : kUtf8Layout;
}

iconv_t open_converter(std::string_view encoding) {
  // To iconv, an empty name means the locale's encoding and a slash starts options.
  if (!encoding.empty() && encoding.find_first_of("/\0"sv) == std::string_view::npos) {
    for (const std::string& name : {std::string(encoding), canonical_encoding(encoding)}) {
      if (name.empty()) continue;
      iconv_t converter = ::iconv_open("UTF-8", name.c_str());
      if (reinterpret_cast<std::intptr_t>(converter) != -1) return converter;
    }
  }
  throw TextError(TextError::Cause::kUnknownEncoding,
                  "unknown encoding \"" + std::string(encoding) + "\"; use \"auto\", \"binary\" or a name listed by `iconv -l`");
}

}  // namespace

Transcoder::Transcoder(std::string_view encoding, std::string_view head) : layout_(kByteLayout) {
  const std::string name = canonical_encoding(encoding);
  binary_ = name == "BINARY";
  if (binary_) return;
  head = head.substr(0, kDetectionBytes);
  if (const std::size_t newline = head.find('\n'); newline != std::string_view::npos) head = head.substr(0, newline + 1);
  if (const std::string_view format = detect_compression(head); !format.empty()) {
    throw TextError(TextError::Cause::kCompressed, "the content is compressed (" + std::string(format) + "), not text");
  }
  layout_ = choose_layout(name, head);
  if (layout_.name == kUtf8Layout.name) return;
  converter_ = open_converter(layout_.name.empty() ? encoding : layout_.name);
  if (convert(layout_.newline) != "\n") {
    ::iconv_close(converter_);
    throw TextError(TextError::Cause::kUnknownEncoding,
                    "the encoding \"" + std::string(encoding) + "\" is not supported: it is not UTF-16, UTF-32 or ASCII-compatible");
  }
}

Transcoder::~Transcoder() {
  if (converter_ != nullptr) ::iconv_close(converter_);
}

std::string_view Transcoder::convert(std::string_view bytes) {
  converted_.clear();
  char* in = const_cast<char*>(bytes.data());  // iconv does not write to it
  std::size_t left = bytes.size();
  std::array<char, 4096> block;
  for (bool flushed = false; !flushed;) {
    // A last call without input emits a buffered character and resets the shift state.
    flushed = left == 0;
    char* out = block.data();
    std::size_t space = block.size();
    const bool invalid =
        ::iconv(converter_, flushed ? nullptr : &in, &left, &out, &space) == static_cast<std::size_t>(-1) && errno != E2BIG;
    converted_.append(block.data(), block.size() - space);
    if (!invalid) continue;
    converted_.append("\xEF\xBF\xBD");
    const std::size_t skipped = std::min(left, unit_bytes());
    in += skipped;
    left -= skipped;
  }
  return converted_;
}

}  // namespace sluice::detail
