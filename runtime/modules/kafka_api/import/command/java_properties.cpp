// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/kafka_api/import/command/java_properties.hpp"

#include <optional>

#include "runtime/base/properties_file.hpp"
#include "runtime/modules/kafka_api/import/command/errc.hpp"

namespace sluice::app {
namespace {

// Removes a word or a quoted string. Nothing if there is none.
std::optional<std::string> take_jaas_word(std::string_view& text) {
  skip_property_blanks(text);
  if (!text.starts_with('"') && !text.starts_with('\'')) {
    const std::string word(text.substr(0, text.find_first_of(" \t\f\r\n=;")));
    text.remove_prefix(word.size());
    return word.empty() ? std::nullopt : std::optional(word);
  }
  std::string out;
  for (std::size_t i = 1; i < text.size(); ++i) {
    if (text[i] == text.front()) {
      text.remove_prefix(i + 1);
      return out;
    }
    const bool escaped = text[i] == '\\' && i + 1 < text.size();
    out += escaped ? unescaped_property_char(text[++i]) : text[i];
  }
  return std::nullopt;
}

}  // namespace

Result<JavaProperties> parse_java_properties(std::string_view text) {
  auto properties = parse_properties_file(text);
  if (!properties) return fail(ImportErrc::kSettings, std::string(properties.error().message()));
  return properties;
}

Result<JaasLogin> parse_jaas_login(std::string_view text) {
  const auto malformed = [] {
    return fail(ImportErrc::kSettings,
                R"(sasl.jaas.config must look like `...PlainLoginModule required username="NAME" password="SECRET";`. If it has several )"
                "lines, end all but the last with a backslash");
  };
  const auto module = take_jaas_word(text);
  if (!module || !take_jaas_word(text)) return malformed();
  JaasLogin login{.module = *module};
  for (skip_property_blanks(text); text != ";"; skip_property_blanks(text)) {
    const auto name = take_jaas_word(text);
    skip_property_blanks(text);
    if (!name || !text.starts_with('=')) return malformed();
    text.remove_prefix(1);
    const auto value = take_jaas_word(text);
    if (!value) return malformed();
    login.options[*name] = *value;
  }
  return login;
}

}  // namespace sluice::app
