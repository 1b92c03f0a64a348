// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/connector_class.hpp"

#include <fmt/format.h>

#include "runtime/modules/connect/smt/settings.hpp"
#include "runtime/store/kafka/names.hpp"
#include "runtime/transform/java_regex.hpp"

namespace sluice::connect {

boost::json::value json_converter(bool schemas_enable) {
  if (schemas_enable) return "JsonConverter";
  return boost::json::object{{"type", "JsonConverter"}, {"schemas.enable", false}};
}

boost::json::object stream_entry(Keys& keys, std::string_view key, std::string_view kafka_name) {
  if (const auto name = store::kafka::from_kafka_name(kafka_name, "")) return {{"stream", name->stream}, {"topic", name->topic}};
  keys.refuse(key, "a topic's name must have 1 to 249 letters, digits, dots, hyphens or underscores, and cannot be an internal topic's");
  return {};
}

std::optional<std::string> re2_pattern(Keys& keys, std::string_view key, std::string_view java_pattern) {
  auto translated = transform::in_re2_syntax(java_pattern);
  if (!translated) {
    keys.refuse(key, "a regular expression cannot have a nested character class, an intersection, an octal escape or the flag U");
    return std::nullopt;
  }
  if (const RE2 pattern(*translated, RE2::Quiet); !pattern.ok()) {
    keys.refuse(key, fmt::format("the regular expression is not supported: {}. RE2 has no lookaround, backreferences or possessive "
                                 "quantifiers",
                                 pattern.error()));
    return std::nullopt;
  }
  return translated;
}

boost::json::object& subtable(boost::json::object& parent, std::string_view name) {
  boost::json::value& member = parent[name];
  return member.is_object() ? member.get_object() : member.emplace_object();
}

void add_libpq_option(std::string& connection, std::string_view name, std::string_view value) {
  connection += fmt::format("{}{}='", connection.empty() ? "" : " ", name);
  for (const char c : value) connection.append(c == '\'' || c == '\\' ? 1 : 0, '\\').push_back(c);
  connection += '\'';
}

std::string milliseconds_text(std::int64_t milliseconds) {
  return fmt::format("{}ms", milliseconds);
}

}  // namespace sluice::connect
