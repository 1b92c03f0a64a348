// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>

#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/parsers/scanner.hpp"

namespace sluice::transform {
namespace {

class KeyValueReader {
 public:
  KeyValueReader(std::string_view line, const KeyValueSyntax& syntax, Arena& arena)
      : line_(line), in_{line}, syntax_(syntax), arena_(arena) {}

  Result<Value> read() {
    bool has_pair = false;
    for (skip_padding(); !in_.rest.empty(); skip_padding()) {
      if (!at_value_separator() && in_.take(syntax_.field_separator)) continue;
      SLUICE_TRY(const Token key, token(/*is_key=*/true));
      if (!at_value_separator()) {
        SLUICE_CHECK(add_bare_word(key));
        continue;
      }
      if (key.text.empty()) return expected("a key");
      in_.take(syntax_.value_separator);
      skip_padding();
      SLUICE_TRY(const Token value, token(/*is_key=*/false));
      parsed_.append(arena_, key.text, Value::string(value.text));
      open_value_ = value.quoted ? std::nullopt : std::optional(value.text);
      has_pair = true;
    }
    if (!has_pair) return expected(fmt::format("key{}value", syntax_.value_separator));
    group_repeated(parsed_, arena_);
    return parsed_;
  }

 private:
  struct Token {
    std::string_view text;
    bool quoted = false;
  };

  [[nodiscard]] bool at_field_separator() const { return in_.rest.starts_with(syntax_.field_separator); }
  // If one separator starts with the other, the longer one counts.
  [[nodiscard]] bool at_value_separator() const {
    return in_.rest.starts_with(syntax_.value_separator) &&
           !(at_field_separator() && syntax_.field_separator.size() > syntax_.value_separator.size());
  }
  [[nodiscard]] bool at_token_end(bool is_key) const {
    return in_.rest.empty() || at_field_separator() || (is_key && at_value_separator());
  }

  // Blanks that are no separator.
  void skip_padding() {
    while ((in_.rest.starts_with(' ') || in_.rest.starts_with('\t')) && !at_token_end(/*is_key=*/true)) in_.first(1);
  }

  Result<Token> token(bool is_key) {
    const std::string_view start = in_.rest;
    if (start.empty() || !syntax_.quotes.contains(start.front())) {
      while (!at_token_end(is_key)) in_.first(1);
      return Token{trim_blanks(start.substr(0, start.size() - in_.rest.size()))};
    }
    const auto inside = in_.quoted(start.front());
    if (inside) skip_padding();
    if (!inside || !at_token_end(is_key)) return expected("a closing quote and then a separator; check `field_separator` and `quotes`");
    return Token{unescape(*inside, std::string{start.front(), '\\'}, arena_), true};
  }

  Result<void> add_bare_word(const Token& word) {
    using enum KeyValueSyntax::BareWords;
    if (syntax_.bare_words == kKey) {
      parsed_.append(arena_, word.text, Value::boolean(true));
      return {};
    }
    if (syntax_.bare_words == kFail || !open_value_) return expected(fmt::format("\"{}\" after the key", syntax_.value_separator));
    // The value grows to the end of the word, with everything between them as it was written.
    const char* const end = word.quoted ? in_.rest.data() : word.text.data() + word.text.size();
    open_value_ = std::string_view(open_value_->empty() && !word.quoted ? word.text.data() : open_value_->data(), end);
    parsed_.fields().back().value = Value::string(*open_value_);
    return {};
  }

  [[nodiscard]] std::unexpected<Error> expected(std::string_view what) const {
    return fail(Errc::kDecode, fmt::format("invalid key-value text at byte {}: expected {}", line_.size() - in_.rest.size() + 1, what));
  }

  std::string_view line_;
  Scanner in_;
  const KeyValueSyntax& syntax_;
  Arena& arena_;
  Value parsed_ = Value::object();
  std::optional<std::string_view> open_value_;  // the last value, if it is not quoted; points into the line
};

}  // namespace

Result<Value> parse_key_value(std::string_view line, const KeyValueSyntax& syntax, Arena& arena) {
  return KeyValueReader(line, syntax, arena).read();
}

}  // namespace sluice::transform
