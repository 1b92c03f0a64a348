// SPDX-License-Identifier: Apache-2.0
#include "runtime/base/secret_masker.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <numeric>
#include <utility>

#include <sluice/base64.hpp>

#include "runtime/base/text.hpp"
#include "runtime/base/url_secrets.hpp"

namespace sluice {
namespace {

constexpr std::size_t kCommonWordBytesMax = 8;
constexpr std::size_t kFragmentBytesMin = 4;   // of a secret before a cut, and of one that is searched in base64
constexpr std::size_t kPrefixBytesMin = 12;    // of a secret anywhere in a message
constexpr std::size_t kExcerptBytesMin = 100;  // a message of this length may end with an excerpt that a connector has cut
constexpr std::size_t kSecretLineBytesMin = 16;
constexpr int kEscapeLevelsMax = 3;

struct Unescaped {
  std::size_t consumed = 1;
  std::string bytes{};
};

std::string utf8_of_code_point(std::uint32_t code) {
  if (code < 0x80) return {static_cast<char>(code)};
  const unsigned tail = code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  std::string out{static_cast<char>((0xFF80U >> tail) | (code >> (6 * tail)))};
  for (unsigned i = tail; i > 0; --i) out += static_cast<char>(0x80U | ((code >> (6 * (i - 1))) & 0x3FU));
  return out;
}

// Whether `text` has exactly `digits` digits at `at`.
bool read_escape_digits(std::string_view text, std::size_t at, std::size_t digits, int base, std::uint32_t& value) {
  if (at + digits > text.size() || digits == 0) return false;
  const char* const end = text.data() + at + digits;
  const auto result = std::from_chars(text.data() + at, end, value, base);
  return result.ec == std::errc() && result.ptr == end;
}

Unescaped unescape_backslash(std::string_view text) {
  std::uint32_t code = 0;
  if (text[1] == 'x' && read_escape_digits(text, 2, 2, 16, code)) return {4, {static_cast<char>(code)}};
  if (text[1] == 'u' && read_escape_digits(text, 2, 4, 16, code)) {
    std::uint32_t low = 0;
    if (code >> 10U != 0x36 || !text.substr(6).starts_with("\\u") || !read_escape_digits(text, 8, 4, 16, low))
      return {6, utf8_of_code_point(code)};
    return {12, utf8_of_code_point(0x10000 + ((code & 0x3FFU) << 10U) + (low & 0x3FFU))};
  }
  constexpr std::string_view kNames = "nrt\\\"'/";
  constexpr std::string_view kValues = "\n\r\t\\\"'/";
  const std::size_t index = kNames.find(text[1]);
  return index == std::string_view::npos ? Unescaped{1, "\\"} : Unescaped{2, {kValues[index]}};
}

Unescaped unescape_entity(std::string_view text) {
  using Entity = std::pair<std::string_view, char>;
  constexpr std::array<Entity, 5> kEntities{{{"&amp;", '&'}, {"&lt;", '<'}, {"&gt;", '>'}, {"&quot;", '"'}, {"&apos;", '\''}}};
  for (const auto& [name, value] : kEntities) {
    if (text.starts_with(name)) return {name.size(), {value}};
  }
  const std::size_t end = text.substr(0, 10).find(';');
  const bool hex = text.starts_with("&#x");
  const std::size_t start = hex ? 3 : 2;
  std::uint32_t code = 0;
  if (text.starts_with("&#") && end != std::string_view::npos && read_escape_digits(text, start, end - start, hex ? 16 : 10, code))
    return {end + 1, utf8_of_code_point(code)};
  return {1, "&"};
}

Unescaped unescape_first(std::string_view text) {
  std::uint32_t code = 0;
  if (text[0] == '%' && read_escape_digits(text, 1, 2, 16, code)) return {3, {code == '+' ? ' ' : static_cast<char>(code)}};
  if (text[0] == '\\' && text.size() > 1) return unescape_backslash(text);
  if (text[0] == '&') return unescape_entity(text);
  return {1, {text[0] == '+' ? ' ' : text[0]}};  // a form encodes a space as +
}

// A text with escapes removed. Byte i comes from the original's bytes at origins[i]; the last origin is the original's size.
struct UnescapedText {
  explicit UnescapedText(std::string_view original) : text(original), origins(original.size() + 1) {
    std::iota(origins.begin(), origins.end(), std::size_t{0});
  }

  // Removes one level of escapes. Returns false if there was none.
  bool unescape() {
    if (text.find_first_of("%\\&+") == std::string::npos) return false;
    std::string next;
    std::vector<std::size_t> next_origins;
    for (std::size_t at = 0; at < text.size();) {
      const Unescaped first = unescape_first(std::string_view(text).substr(at));
      next += first.bytes;
      next_origins.resize(next.size(), origins[at]);
      at += first.consumed;
    }
    next_origins.push_back(origins.back());
    origins = std::move(next_origins);
    return std::exchange(text, next) != next;
  }

  std::string text;
  std::vector<std::size_t> origins;
};

bool is_base64_digit(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '+' || c == '/';
}

// A URL or a connection string starts with text that is not secret, and so does "user:password".
std::size_t distinctive_prefix_bytes(std::string_view secret) {
  const bool is_settings = secret.find('=') < secret.find(' ') && secret.contains(' ');
  if (secret.contains("://") || secret.starts_with('/') || is_settings) return secret.size();
  return std::min(secret.size(), secret.find_first_of(": ") + 1 + kPrefixBytesMin);
}

// Whether `rest`, which follows the start of a secret, shows that the secret was cut there. The cut may have split an escape.
bool follows_cut(std::string_view rest, bool may_end_cut) {
  constexpr std::size_t kEscapeBytesMax = 12;
  if (rest.starts_with("...") || rest.starts_with(kCutMark)) return true;
  return may_end_cut && (rest.empty() || (rest.size() < kEscapeBytesMax && std::string_view("%\\&").contains(rest[0])));
}

void mark_bytes(std::vector<bool>& marks, std::size_t from, std::size_t to) {
  for (std::size_t i = from; i < to; ++i) marks[i] = true;
}

// A connector may obtain a token at run time, such as through OAuth 2.
void mark_bearer_tokens(std::string_view text, std::vector<bool>& marks) {
  constexpr std::string_view kScheme = "Bearer ";
  for (std::size_t at = text.find(kScheme); at != std::string_view::npos; at = text.find(kScheme, at)) {
    at += kScheme.size();
    std::size_t end = at;
    while (end < text.size() && (is_base64_digit(text[end]) || std::string_view("-._~").contains(text[end]))) ++end;
    const bool has_digit = text.substr(at, end - at).find_first_of("0123456789") != std::string_view::npos;
    if (end - at >= (has_digit ? 1U : 2U) * kCommonWordBytesMax) mark_bytes(marks, at, end);
  }
}

bool continues_word(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_';
}

// Whether `before` ends like `password=`, `"token": "` or `Bearer `.
bool ends_with_credential_name(std::string_view before) {
  constexpr std::size_t kContextBytes = 32;
  constexpr std::array<std::string_view, 11> kNames{"auth", "basic",      "bearer", "code", "key", "otp",
                                                    "pass", "passphrase", "passwd", "pin",  "pwd"};
  before.remove_prefix(before.size() - std::min(before.size(), kContextBytes));
  before = before.substr(0, before.find_last_not_of(" =:\"'`") + 1);
  std::string name;
  for (; !before.empty() && std::isalpha(static_cast<unsigned char>(before.back())) != 0; before.remove_suffix(1))
    name.insert(name.begin(), static_cast<char>(std::tolower(before.back())));
  return is_secret_name(name) || std::ranges::count(kNames, name) > 0;
}

bool stands_as_credential(std::string_view text, std::size_t from, std::size_t to) {
  const auto splits_word = [&](std::size_t at) {
    return at > 0 && at < text.size() && continues_word(text[at - 1]) && continues_word(text[at]);
  };
  if (splits_word(from) || splits_word(to)) return false;
  const std::string_view before = text.substr(0, from);
  return (before.ends_with(':') && text.substr(to).starts_with('@')) || ends_with_credential_name(before);
}

// Marks each word that consists only of marked bytes and `parts`. Several secrets can form one word.
void mark_whole_words(std::string_view text, const std::vector<bool>& parts, std::vector<bool>& marks) {
  for (std::size_t from = 0, to = 0; from < text.size(); from = ++to) {
    bool is_covered = true;
    for (; to < text.size() && continues_word(text[to]); ++to) is_covered = is_covered && (parts[to] || marks[to]);
    if (is_covered) mark_bytes(marks, from, to);
  }
}

}  // namespace

SecretMasker::Match SecretMasker::match_of(std::string_view secret) {
  const bool is_number = secret.find_first_not_of("0123456789") == std::string_view::npos;
  const bool is_word = std::ranges::all_of(secret, [](char c) { return c >= 'a' && c <= 'z'; });
  if (secret.size() <= (is_number ? 3U : 2U) || secret == "true" || secret == "false") return Match::kCredential;
  return secret.size() <= kCommonWordBytesMax && (is_number || is_word) ? Match::kWholeWord : Match::kAnywhere;
}

SecretMasker::SecretMasker(std::span<const std::string> secrets) {
  for (const std::string& secret : secrets) add(secret);
}

void SecretMasker::add(const std::string& secret) {
  if (secret.empty() || !known_.insert(secret).second) return;
  add_forms(secret);
  // A parser quotes one line of a key file.
  for (std::string_view rest = secret; secret.contains('\n') && !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find_first_of("\r\n"));
    if (line.size() >= kSecretLineBytesMin && !line.starts_with("---")) add_forms(line);
    rest.remove_prefix(std::min(line.size() + 1, rest.size()));
  }
}

void SecretMasker::add_forms(std::string_view secret) {
  UnescapedText level(secret);
  for (int depth = 0; depth == 0 || (depth <= kEscapeLevelsMax && level.unescape()); ++depth) {
    // A short secret such as "+" must not mask every space.
    if (depth > 0 && level.text.size() < kFragmentBytesMin) break;
    forms_.push_back({.text = level.text,
                      .secret_bytes = secret.size(),
                      .prefix_bytes_min = distinctive_prefix_bytes(level.text),
                      .match = match_of(secret)});
  }
  // Base64 has three alignments. The digits that also depend on the neighbouring bytes are left out.
  for (std::size_t shift = 0; shift < 3 && secret.size() >= kFragmentBytesMin; ++shift) {
    const std::size_t first = (shift * 8 + 5) / 6;
    std::string digits = base64_encode(std::string(shift, ' ').append(secret)).substr(first, (shift + secret.size()) * 8 / 6 - first);
    const std::size_t prefix = std::min(digits.size(), distinctive_prefix_bytes(secret) * 4 / 3);
    forms_.push_back({.text = digits, .secret_bytes = secret.size(), .prefix_bytes_min = prefix, .is_base64 = true});
    // Unescaping turns + into a space.
    if (!digits.contains('+')) continue;
    std::ranges::replace(digits, '+', ' ');
    forms_.push_back({.text = std::move(digits), .secret_bytes = secret.size(), .prefix_bytes_min = prefix, .is_base64 = true});
  }
}

std::vector<bool> SecretMasker::find_secrets(std::string_view text, Mode mode) const {
  std::vector<bool> marks(text.size());
  std::vector<bool> word_parts(text.size());
  const bool may_end_cut = mode == Mode::kCutMessage || text.size() >= kExcerptBytesMin;
  for (const Form& form : forms_) {
    if (mode == Mode::kData && form.secret_bytes <= kCommonWordBytesMax) continue;
    const std::string_view start = std::string_view(form.text).substr(0, mode == Mode::kCutMessage ? 1 : kFragmentBytesMin);
    for (std::size_t at = text.find(start); at != std::string_view::npos; at = text.find(start, at + 1)) {
      const std::string_view rest = text.substr(at);
      const auto matched = static_cast<std::size_t>(std::ranges::mismatch(rest, form.text).in1 - rest.begin());
      // A short match can be a word that the secret starts with, such as "postgres" or a user name.
      const bool is_fragment =
          matched > kCommonWordBytesMax || (matched >= kFragmentBytesMin && matched + kCommonWordBytesMax >= form.prefix_bytes_min);
      const bool is_cut =
          (mode == Mode::kCutMessage && matched == rest.size()) || (is_fragment && follows_cut(rest.substr(matched), may_end_cut));
      if (matched < form.text.size() && (mode == Mode::kData || (matched < form.prefix_bytes_min && !is_cut))) continue;
      std::size_t from = at;
      std::size_t to = at + matched;
      if (form.match == Match::kCredential && !stands_as_credential(text, from, to)) continue;
      while (form.is_base64 && from > 0 && !marks[from - 1] && is_base64_digit(text[from - 1])) --from;
      while (form.is_base64 && to < text.size() && !marks[to] && (is_base64_digit(text[to]) || text[to] == '=')) ++to;
      mark_bytes(form.match == Match::kWholeWord ? word_parts : marks, from, to);
      if (matched == form.text.size()) at += matched - 1;
    }
  }
  mark_whole_words(text, word_parts, marks);
  if (mode != Mode::kData) mark_bearer_tokens(text, marks);
  return marks;
}

std::string SecretMasker::mask(std::string_view text, Mode mode) const {
  if (forms_.empty()) return std::string(text);
  std::vector<bool> hidden(text.size());
  UnescapedText level(text);
  for (int depth = 0; depth == 0 || (depth <= kEscapeLevelsMax && level.unescape()); ++depth) {
    const std::vector<bool> marks = find_secrets(level.text, mode);
    for (std::size_t i = 0; i < marks.size(); ++i) {
      if (marks[i]) mark_bytes(hidden, level.origins[i], level.origins[i + 1]);
    }
  }
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (!hidden[i]) {
      out += text[i];
    } else if (i == 0 || !hidden[i - 1]) {
      out += kSecretMask;
    }
  }
  return out;
}

std::string SecretMasker::mask_message(std::string_view text, bool was_cut) const {
  return mask(text, was_cut ? Mode::kCutMessage : Mode::kMessage);
}

std::string SecretMasker::mask_data(std::string_view text) const {
  return mask(text, Mode::kData);
}

}  // namespace sluice
