// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/properties_file.hpp"

#include <algorithm>
#include <charconv>

#include <sluice/line_decoder.hpp>

namespace sluice {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f\r\n";

// Removes the next line from `text`, with its continuations.
std::string take_property_line(std::string_view& text) {
  std::string joined;
  for (bool continues = true; continues && !text.empty();) {
    std::string_view line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(line.size());
    text.remove_prefix(text.starts_with("\r\n") ? 2 : std::min<std::size_t>(1, text.size()));
    skip_property_blanks(line);
    if (joined.empty() && (line.starts_with('#') || line.starts_with('!'))) break;
    continues = (line.size() - (line.find_last_not_of('\\') + 1)) % 2 == 1;
    joined += line.substr(0, line.size() - (continues ? 1 : 0));
  }
  return joined;
}

// Removes a run of \uXXXX escapes from `text`, which may hold surrogate pairs.
Result<std::string> take_unicode_escapes(std::string_view& text) try {
  std::string units;
  for (; text.starts_with("\\u"); text.remove_prefix(6)) {
    std::uint16_t unit = 0;
    if (text.size() < 6 || std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6)
      return fail(Errc::kInvalidArgument, "\\u must be followed by four hexadecimal digits; write a backslash as \\\\");
    units += {static_cast<char>(unit & 0xFF), static_cast<char>(unit >> 8)};
  }
  return decode_text(units, "utf-16le");
} catch (const TextError&) {
  return fail(Errc::kInvalidArgument, "a \\u escape is not a Unicode character");
}

// Removes the text up to the first unescaped delimiter, and returns it without escapes.
Result<std::string> take_property_text(std::string_view& text, std::string_view delimiters) {
  std::string out;
  while (!text.empty() && !delimiters.contains(text.front())) {
    if (text.starts_with("\\u")) {
      SLUICE_TRY(const std::string characters, take_unicode_escapes(text));
      out += characters;
      continue;
    }
    const bool escaped = text.front() == '\\' && text.size() > 1;
    out += escaped ? unescaped_property_char(text[1]) : text.front();
    text.remove_prefix(escaped ? 2 : 1);
  }
  return out;
}

}  // namespace

void skip_property_blanks(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(kPropertyBlanks), text.size()));
}

char unescaped_property_char(char escaped) {
  const std::size_t at = std::string_view("tnrf").find(escaped);
  return at == std::string_view::npos ? escaped : std::string_view("\t\n\r\f")[at];
}

Result<PropertiesFile> parse_properties_file(std::string_view text) {
  PropertiesFile properties;
  while (!text.empty()) {
    const std::string line = take_property_line(text);
    std::string_view rest = line;
    if (rest.empty()) continue;
    SLUICE_TRY(std::string name, take_property_text(rest, "=: \t\f"));
    skip_property_blanks(rest);
    if (rest.starts_with('=') || rest.starts_with(':')) rest.remove_prefix(1);
    skip_property_blanks(rest);
    SLUICE_TRY(std::string value, take_property_text(rest, ""));
    value.erase(value.find_last_not_of(kPropertyBlanks) + 1);
    properties[std::move(name)] = std::move(value);
  }
  return properties;
}

}  // namespace sluice
