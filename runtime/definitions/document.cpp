// SPDX-License-Identifier: Apache-2.0
#include "runtime/definitions/document.hpp"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <utility>

#include <fmt/format.h>

#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/tree_json.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::definitions {
namespace json = boost::json;
namespace {

using config::Tree;

constexpr int kDefinitionDepthMax = 20;
constexpr std::size_t kDefinitionTextBytesMax = 256U << 10;  // with comments and white space

// Drops null members. Returns the first problem that keeps the value from being both TOML and JSON.
std::optional<std::string> normalize(json::value& value, const std::string& path, int depth) {
  if (depth > kDefinitionDepthMax) return fmt::format("`{}` is nested deeper than {} levels", path, kDefinitionDepthMax);
  if (value.is_null()) return fmt::format("`{}` is null; remove the item", path);
  if (value.is_uint64() && std::in_range<std::int64_t>(value.get_uint64())) value = static_cast<std::int64_t>(value.get_uint64());
  if (value.is_uint64() || (value.is_double() && !std::isfinite(value.get_double())))
    return fmt::format("`{}` must be a finite number or a signed 64-bit integer", path);
  if (auto* object = value.if_object()) {
    json::object kept;
    for (auto& member : *object) {
      if (member.value().is_null()) continue;
      if (auto problem = normalize(member.value(), config::member_path(path, member.key()), depth + 1)) return problem;
      kept[member.key()] = std::move(member.value());
    }
    *object = std::move(kept);
  } else if (auto* items = value.if_array()) {
    for (std::size_t i = 0; i < items->size(); ++i) {
      if (auto problem = normalize((*items)[i], config::item_path(path, i), depth + 1)) return problem;
    }
  }
  return std::nullopt;
}

std::expected<json::value, config::Finding> parse_json_text(std::string_view text, const std::string& name) {
  json::parser parser;
  boost::system::error_code error;
  const std::string_view accepted = text.substr(0, parser.write(text, error));
  if (!error) return parser.release();
  const auto line = static_cast<std::uint32_t>(std::ranges::count(accepted, '\n') + 1);
  const auto column = static_cast<std::uint32_t>(accepted.substr(accepted.rfind('\n') + 1).size() + 1);
  return std::unexpected(config::error_at({name, line, column, {}}, "not valid JSON: " + error.message()));
}

std::string toml_string(std::string_view text) {
  std::string out;
  for (const char c : json::serialize(json::string_view(text))) out += c == '\x7f' ? "\\u007f" : std::string(1, c);
  return out;
}

std::string toml_pair(const json::key_value_pair& member) {
  return toml_key(member.key()) + " = " + toml_value(member.value());
}

}  // namespace

std::string Document::text(std::string_view key) const {
  const json::value* value = values.if_contains(key);
  return value != nullptr && value->is_string() ? std::string(value->get_string()) : std::string();
}

Tree Document::tree() const {
  return config::json_to_tree(values, positions);
}

std::expected<Document, config::Finding> parse_document(const json::value& input, const std::string& name) {
  Document out;
  out.positions.origin.file = name;
  const auto refuse = [origin = out.positions.origin](std::string message) {
    return std::unexpected(config::error_at(origin, std::move(message)));
  };
  json::value value = input;
  if (input.is_string()) {
    std::string_view text = input.get_string();
    if (text.size() > kDefinitionTextBytesMax) return refuse("the text is larger than the limit of 256 KiB");
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    if (const std::size_t first = text.find_first_not_of(" \t\r\n"); first != std::string_view::npos && text[first] == '{') {
      auto parsed = parse_json_text(text, name);
      if (!parsed) return std::unexpected(std::move(parsed).error());
      value = *std::move(parsed);
    } else {
      auto parsed = config::parse_toml(text, name);
      if (!parsed) return std::unexpected(std::move(parsed).error());
      out.positions = *std::move(parsed);
      value = config::tree_to_json(out.positions);
    }
  }
  if (!value.is_object()) return refuse("a definition must be a JSON object or a string of TOML");
  if (auto problem = normalize(value, "", 0)) return refuse(*std::move(problem));
  out.values = std::move(value.get_object());
  if (to_toml(out.values).size() > kDefinitionBytesMax) return refuse("the definition is larger than the limit of 32 KiB");
  return out;
}

Result<Document> require_document(const json::value& input, const std::string& name) {
  auto parsed = parse_document(input, name);
  if (!parsed) return fail(config::Errc::kInvalid, config::to_string(parsed.error()));
  return *std::move(parsed);
}

std::string toml_key(std::string_view key) {
  const bool bare = std::ranges::all_of(key, [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; });
  return bare && !key.empty() ? std::string(key) : toml_string(key);
}

std::string toml_value(const json::value& value) {
  std::vector<std::string> parts;
  if (const auto* object = value.if_object()) {
    std::ranges::transform(*object, std::back_inserter(parts), toml_pair);
    return parts.empty() ? "{}" : fmt::format("{{ {} }}", fmt::join(parts, ", "));
  }
  if (const auto* items = value.if_array()) {
    std::ranges::transform(*items, std::back_inserter(parts), toml_value);
    return fmt::format("[{}]", fmt::join(parts, ", "));
  }
  if (value.is_string()) return toml_string(value.get_string());
  if (!value.is_double()) return json::serialize(value);
  const std::string number = fmt::format("{}", value.get_double());
  return number.find_first_of(".e") == std::string::npos ? number + ".0" : number;
}

std::string to_toml(const json::object& values) {
  std::string scalars;
  std::string tables;
  const auto add_table = [&](const std::string& header, const json::object& table) {
    tables += fmt::format("\n[{}]\n", header);
    for (const auto& member : table) tables += toml_pair(member) + "\n";
  };
  for (const auto& member : values) {
    const json::array* items = member.value().if_array();
    if (member.value().is_object()) {
      add_table(toml_key(member.key()), member.value().get_object());
    } else if (items != nullptr && !items->empty() && std::ranges::all_of(*items, &json::value::is_object)) {
      for (const json::value& item : *items) add_table(fmt::format("[{}]", toml_key(member.key())), item.get_object());
    } else {
      scalars += toml_pair(member) + "\n";
    }
  }
  return scalars + tables;
}

}  // namespace sluice::definitions
