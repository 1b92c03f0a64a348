// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/taps/secret_mask.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cctype>

#include <fmt/format.h>

#include "connectors/lib/taps/json_text.hpp"

namespace sluice::taps {
namespace {

constexpr std::size_t kSecretBytesMin = 4;  // shorter values occur in ordinary text

bool suggests_credential(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (std::isalnum(static_cast<unsigned char>(c)) != 0) letters += static_cast<char>(std::tolower(c));
  }
  constexpr std::array kParts{"secret", "passw", "passphrase", "privatekey", "credential", "authorization", "cookie", "serviceaccount"};
  constexpr std::array kEndings{"token", "tokens", "key", "pwd", "pass", "pem", "connectionstring", "dsn"};
  constexpr std::array kColumns{"primarykey", "replicationkey", "cursorkey", "partitionkey", "sortkey"};
  const auto ends = [&](const char* ending) { return letters.ends_with(ending); };
  return std::ranges::any_of(kParts, [&](const char* part) { return letters.find(part) != std::string::npos; }) ||
         (std::ranges::any_of(kEndings, ends) && std::ranges::none_of(kColumns, ends));
}

std::string percent_encoded(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool is_plain = std::isalnum(byte) != 0 || c == '-' || c == '.' || c == '_' || c == '~';
    out += is_plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return out;
}

// As Python prints a string in single quotes.
std::string python_escaped(std::string_view text) {
  std::string out;
  for (const char c : text) out.append(c == '\\' || c == '\'' ? "\\" : "").push_back(c);
  return out;
}

// As Python's json module writes a string.
std::string ascii_json(std::string_view text) {
  const std::string quoted = json_string(text);
  std::string out;
  for (std::size_t at = 1; at + 1 < quoted.size();) {
    const auto lead = static_cast<unsigned char>(quoted[at++]);
    const int length = std::countl_one(lead);
    unsigned code = lead & (0x7FU >> length);
    for (int i = 1; i < length && at + 1 < quoted.size(); ++i) code = code << 6U | (static_cast<unsigned char>(quoted[at++]) & 0x3FU);
    if (length == 0) {
      out += static_cast<char>(lead);
    } else if (code < 0x10000) {
      out += fmt::format("\\u{:04x}", code);
    } else {
      out += fmt::format("\\u{:04x}\\u{:04x}", 0xD7C0 + (code >> 10U), 0xDC00 + (code & 0x3FFU));
    }
  }
  return out;
}

// Whether the secret is a short word or number that is only part of a longer one at `at`, as "test" is in "latest".
bool is_inside_word(std::string_view secret, std::string_view text, std::size_t at) {
  constexpr std::size_t kWordBytesMax = 8;
  const auto has_only = [&](std::string_view characters) { return secret.find_first_not_of(characters) == std::string_view::npos; };
  if (secret.size() > kWordBytesMax || !(has_only("0123456789") || has_only("abcdefghijklmnopqrstuvwxyz"))) return false;
  const auto is_word = [&](std::size_t i) {
    return i < text.size() && (std::isalnum(static_cast<unsigned char>(text[i])) != 0 || text[i] == '_');
  };
  // The last character of an escape, such as \n or %3D, belongs to no word.
  const bool follows_escape = (at >= 2 && text[at - 2] == '\\') || (at >= 3 && text[at - 3] == '%');
  return (at > 0 && is_word(at - 1) && !follows_escape) || is_word(at + secret.size());
}

std::string_view url_password(std::string_view text) {
  const std::size_t scheme = text.find("://");
  const std::size_t at = text.rfind('@');
  const std::size_t colon = scheme == std::string_view::npos ? scheme : text.find(':', scheme + 1);
  return at != std::string_view::npos && colon < at ? text.substr(colon + 1, at - colon - 1) : std::string_view();
}

}  // namespace

void SecretMask::add(std::string_view secret) {
  while (!secret.empty()) {
    const std::string_view line = secret.substr(0, secret.find_first_of("\r\n"));
    secret.remove_prefix(std::min(secret.size(), line.size() + 1));
    if (line.size() < kSecretBytesMin || line == "true" || line == "false") continue;
    const std::string quoted = json_string(line);
    secrets_.insert(
        {std::string(line), quoted.substr(1, quoted.size() - 2), percent_encoded(line), python_escaped(line), ascii_json(line)});
  }
}

void SecretMask::add_config(JsonValue value, bool is_secret) {
  if (value.kind() == JsonKind::kString || value.kind() == JsonKind::kNumber) {
    if (is_secret) add(value.text());
    add(url_password(value.text()));
  }
  for (const JsonValue child : value) add_config(child, is_secret || suggests_credential(child.key()));
}

std::string SecretMask::apply(std::string_view text, std::size_t bytes_max) const {
  const auto continues_character = [](char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80U; };
  for (int i = 0; i < 3 && bytes_max > 0 && bytes_max < text.size() && continues_character(text[bytes_max]); ++i) --bytes_max;
  std::string out;
  std::size_t masked_until = 0;
  for (std::size_t at = 0; at < std::min(text.size(), bytes_max); ++at) {
    const bool was_masked = at < masked_until;
    for (const std::string& secret : secrets_) {
      if (text[at] == secret.front() && text.substr(at).starts_with(secret) && !is_inside_word(secret, text, at))
        masked_until = std::max(masked_until, at + secret.size());
    }
    if (at >= masked_until) out += text[at];
    if (at < masked_until && !was_masked) out += "***";
  }
  return text.size() > bytes_max ? out + "..." : out;
}

}  // namespace sluice::taps
