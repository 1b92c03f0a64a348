// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/containers/xls_code_page.hpp"

#include <fmt/format.h>
#include <iconv.h>

#include <algorithm>

#include <sluice/utf8.hpp>

#include "connectors/lib/containers/container_error.hpp"

namespace sluice::containers {
namespace {

constexpr const char* kCodePageHint = "Open the file in Excel, and save it as .xlsx.";

std::string iconv_name_of(std::uint16_t code_page) {
  switch (code_page) {
    case 10000:
    case 32768:
      return "MACINTOSH";
    case 10029:
      return "MAC-CENTRALEUROPE";
    case 10079:
      return "MAC-IS";
    case 32769:
      return "CP1252";
    case 65001:
      return "UTF-8";
    default:
      return fmt::format("CP{}", code_page);
  }
}

bool is_seven_bit(std::string_view bytes) {
  return std::ranges::all_of(bytes, [](unsigned char c) { return c < 0x80; });
}

[[noreturn]] void refuse_unnamed_code_page() {
  throw ContainerError("it does not name its code page, and its text is neither UTF-8 nor clearly Windows-1252", kCodePageHint);
}

}  // namespace

void XlsCodePage::Closer::operator()(void* converter) const {
  ::iconv_close(converter);
}

void XlsCodePage::set(std::uint16_t number) {
  // ASCII and UTF-16 say nothing about a byte above 127.
  constexpr std::uint16_t kAscii = 367, kUtf16 = 1200;
  number_ = number == kAscii || number == kUtf16 ? 0 : number;
  converter_.reset();
}

std::optional<std::string> XlsCodePage::convert(std::string& bytes) {
  if (!converter_) {
    iconv_t opened = ::iconv_open("UTF-8", iconv_name_of(number_).c_str());
    if (reinterpret_cast<std::intptr_t>(opened) == -1) return std::nullopt;
    converter_.reset(opened);
  }
  std::string text(bytes.size() * 4, '\0');
  char* in = bytes.data();
  char* out = text.data();
  std::size_t left = bytes.size();
  std::size_t space = text.size();
  const bool is_valid = ::iconv(converter_.get(), &in, &left, &out, &space) != static_cast<std::size_t>(-1);
  // The converters for Hebrew and Vietnamese hold back a letter, because an accent may follow.
  ::iconv(converter_.get(), nullptr, nullptr, &out, &space);
  text.resize(text.size() - space);
  return is_valid && is_utf8(text) ? std::optional(std::move(text)) : std::nullopt;
}

std::string XlsCodePage::decode(std::string bytes) {
  if (number_ == 0 ? is_utf8(bytes) : is_seven_bit(bytes)) return bytes;
  if (number_ == 0) {
    std::string text;
    if (!western_.decode(bytes, text)) refuse_unnamed_code_page();
    has_western_ = true;
    return text;
  }
  if (std::optional<std::string> text = convert(bytes)) return std::move(*text);
  throw ContainerError(converter_ ? fmt::format("it has text that is invalid in its code page {}", number_)
                                  : fmt::format("it has text in the code page {}, which iconv does not know", number_),
                       kCodePageHint);
}

std::string XlsCodePage::decode_if_possible(std::string bytes) {
  return number_ == 0 || is_seven_bit(bytes) ? bytes : convert(bytes).value_or(bytes);
}

void XlsCodePage::check_guess() const {
  if (has_western_ && !western_.is_clear()) refuse_unnamed_code_page();
}

}  // namespace sluice::containers
