// SPDX-License-Identifier: Apache-2.0
// Reads the configurations of connectors and workers in the forms that people keep them in.
#include <algorithm>
#include <cctype>

#include <fmt/format.h>
#include <boost/json.hpp>
#include <sluice/line_decoder.hpp>
#include <sluice/utf8.hpp>

#include "runtime/base/properties_file.hpp"
#include "runtime/base/text.hpp"
#include "runtime/modules/connect/translation/json_numbers.hpp"
#include "runtime/modules/connect/translation/translate.hpp"

namespace sluice::connect {
namespace {

using PropertiesOrProblem = std::expected<Properties, std::string>;

constexpr std::size_t kShownNameBytesMax = 100;

std::expected<std::string, std::string> decoded_config_text(std::string_view bytes) try {
  if (bytes.size() > kConfigBytesMax) return std::unexpected(fmt::format("the text is larger than {} KiB", kConfigBytesMax >> 10U));
  // Java's own encoding for properties is ISO-8859-1.
  std::string text = decode_text(bytes, is_utf8(bytes) || bytes.contains('\0') ? "auto" : "ISO-8859-1");
  if (text.contains('\0')) return std::unexpected("the file is binary; it must be JSON or Java properties");
  return text;
} catch (const TextError& error) {
  return std::unexpected(error.what());
}

bool looks_like_json(std::string_view text) {
  text = trimmed(text);
  return text.starts_with('{') || text.starts_with('[') || text.starts_with("//") || text.starts_with("/*");
}

std::expected<boost::json::value, std::string> parse_config_json(std::string_view text) {
  boost::json::parse_options options;
  options.allow_comments = true;
  options.allow_trailing_commas = true;
  boost::json::parser parser({}, options);
  boost::system::error_code error;
  const std::string_view accepted = text.substr(0, parser.write(text, error));
  if (!error) {
    boost::json::value parsed = boost::json::parse(with_quoted_numbers(text), error, {}, options);
    if (!error) return parsed;
  }
  return std::unexpected(fmt::format("line {} is not valid JSON: {}", std::ranges::count(accepted, '\n') + 1, error.message()));
}

PropertiesOrProblem parse_config_properties(std::string_view text) {
  const auto parsed = parse_properties_file(text);
  if (!parsed) return std::unexpected(std::string(parsed.error().message()));
  return Properties(parsed->begin(), parsed->end());
}

// Debezium's image has these variables without the prefix.
bool is_worker_variable(std::string_view name) {
  return name.starts_with("CONNECT_") || name == "KEY_CONVERTER" || name == "VALUE_CONVERTER";
}

std::string_view without_quotes_and_comment(std::string_view text) {
  text = trimmed(text);
  if (text.starts_with('"') || text.starts_with('\'')) return text.substr(1, text.find(text.front(), 1) - 1);
  return trimmed(text.substr(0, text.find(" #")));
}

// Finds NAME=VALUE in an env file or a script, and NAME: VALUE or - NAME=VALUE in a Compose file.
std::expected<std::map<std::string, std::string>, std::string> find_worker_variables(std::string_view text) {
  std::map<std::string, std::string> variables;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find_first_of("\r\n"), text.size());
    std::string_view line = trimmed(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with("export ")) line = trimmed(line.substr(7));
    if (line.starts_with("- ")) line = without_quotes_and_comment(line.substr(2));
    const std::size_t separator = line.find_first_of("=:");
    const std::string name(trimmed(line.substr(0, separator)));
    if (separator == std::string_view::npos || !is_worker_variable(name)) continue;
    const std::string_view value = without_quotes_and_comment(line.substr(separator + 1));
    if (variables.try_emplace(name, value).first->second != value && name.contains("CONVERTER"))
      return std::unexpected(fmt::format("{} has two values; keep the lines of one worker", clean_text(name, kShownNameBytesMax)));
  }
  return variables;
}

// Returns the size of the string, comment or single character at the start of `json`.
std::size_t json_token_size(std::string_view json) {
  if (json.starts_with("//")) return std::min(json.find('\n'), json.size());
  if (json.starts_with("/*")) return std::min(json.find("*/", 2), json.size() - 2) + 2;
  if (!json.starts_with('"')) return 1;
  std::size_t at = 1;
  while (at < json.size() && json[at] != '"') at += json[at] == '\\' ? 2U : 1U;
  return std::min(at + 1, json.size());
}

}  // namespace

std::string with_quoted_numbers(std::string_view json) {
  std::string out;
  while (!json.empty()) {
    const bool is_number = std::string_view("-0123456789").contains(json.front());
    const std::string_view token = json.substr(0, is_number ? json.find_first_not_of("+-.0123456789Ee") : json_token_size(json));
    const std::string_view quote = is_number ? "\"" : "";
    out.append(quote).append(token).append(quote);
    json.remove_prefix(token.size());
  }
  return out;
}

std::expected<Properties, std::string> properties_from_json(const boost::json::value& json) {
  if (!json.is_object()) return std::unexpected("a configuration must be one JSON object");
  const boost::json::value* nested = json.get_object().if_contains("config");
  const bool is_request = nested != nullptr && !json.get_object().contains("connector.class");
  if (is_request && !nested->is_object()) return std::unexpected("\"config\" must be a JSON object");
  const boost::json::object& members = is_request ? nested->get_object() : json.get_object();
  if (members.size() > kConfigKeysMax) return std::unexpected(fmt::format("there are more than {} keys", kConfigKeysMax));
  Properties out;
  for (const auto& member : members) {
    const boost::json::value& value = member.value();
    if (value.is_structured()) {
      return std::unexpected(fmt::format("the value of \"{}\" must be a string, a number or a boolean; write a list as \"a,b\"",
                                         clean_text(member.key(), kShownNameBytesMax)));
    }
    if (value.is_string()) {
      out[member.key()] = std::string(value.get_string());
    } else if (!value.is_null()) {
      out[member.key()] = value.is_double() ? fmt::format("{}", value.get_double()) : boost::json::serialize(value);
    }
  }
  if (const boost::json::value* name = json.get_object().if_contains("name"); is_request && name != nullptr && !name->is_null()) {
    if (!name->is_string()) return std::unexpected("\"name\" must be a string");
    const std::string_view text = trimmed(name->get_string());
    if (trimmed(out.try_emplace("name", text).first->second) != text) return std::unexpected(R"("name" differs from the name in "config")");
  }
  return out;
}

Properties worker_from_variables(const std::map<std::string, std::string>& variables) {
  Properties out;
  for (const auto& [name, value] : variables) {
    if (!is_worker_variable(name)) continue;
    const bool has_prefix = name.starts_with("CONNECT_");
    std::string key;
    for (std::string_view rest = std::string_view(name).substr(has_prefix ? 8 : 0); !rest.empty();) {
      // One, two and three underscores stand for '.', '_' and '-'.
      const std::size_t underscores = std::min({rest.find_first_not_of('_'), rest.size(), std::size_t{3}});
      key += underscores > 0 ? "._-"[underscores - 1] : static_cast<char>(std::tolower(static_cast<unsigned char>(rest.front())));
      rest.remove_prefix(std::max<std::size_t>(underscores, 1));
    }
    if (has_prefix || !out.contains(key)) out[key] = value;
  }
  return out;
}

std::expected<ConfigFile, std::string> read_config(std::string_view bytes) {
  const auto text = decoded_config_text(bytes);
  if (!text) return std::unexpected(text.error());
  const bool is_json = looks_like_json(*text);
  const auto json = parse_config_json(is_json ? std::string_view(*text) : "{}");
  if (!json) return std::unexpected(json.error());
  auto config = is_json ? properties_from_json(*json) : parse_config_properties(*text);
  if (!config) return std::unexpected(config.error());
  const boost::json::value* state = json->get_object().if_contains("initial_state");
  return ConfigFile{*std::move(config), state == nullptr || state->is_null() || *state == "RUNNING" || *state == "running"};
}

std::expected<Properties, std::string> read_worker(std::string_view bytes) {
  const auto text = decoded_config_text(bytes);
  if (!text) return std::unexpected(text.error());
  if (looks_like_json(*text)) {
    const auto json = parse_config_json(*text);
    return json ? properties_from_json(*json) : std::unexpected(json.error());
  }
  const auto variables = find_worker_variables(*text);
  if (!variables) return std::unexpected(variables.error());
  return variables->empty() ? parse_config_properties(*text) : worker_from_variables(*variables);
}

}  // namespace sluice::connect
