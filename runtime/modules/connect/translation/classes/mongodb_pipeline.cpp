// SPDX-License-Identifier: Apache-2.0
#include "runtime/modules/connect/translation/classes/mongodb_pipeline.hpp"

#include <algorithm>
#include <cctype>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>

namespace sluice::connect {
namespace {

constexpr std::size_t kPipelineDepthMax = 90;

std::string_view take_pipeline_word(std::string_view& text) {
  const auto is_part = [](unsigned char c) { return std::isalnum(c) != 0 || c == '$' || c == '_'; };
  const std::string_view word(text.begin(), std::ranges::find_if_not(text, is_part));
  text.remove_prefix(word.size());
  return word;
}

// Takes a literal that ends with its first character, and returns its content with the escapes.
std::optional<std::string_view> take_pipeline_literal(std::string_view& text) {
  for (std::size_t at = 1; at < text.size(); at += text[at] == '\\' ? 2U : 1U) {
    if (text[at] != text.front()) continue;
    const std::string_view content = text.substr(1, at - 1);
    text.remove_prefix(at + 1);
    return content;
  }
  return std::nullopt;
}

void append_pipeline_string(std::string_view content, std::string& out) {
  out += '"';
  for (std::size_t at = 0; at < content.size(); ++at) {
    const bool is_escape = content[at] == '\\';
    if (is_escape) ++at;
    if (content[at] == '"' || (is_escape && content[at] != '\'')) out += '\\';
    out += content[at];
  }
  out += '"';
}

// The C driver accepts only a string after "$regex".
void append_pipeline_regex(std::string_view pattern, std::string_view options, std::string& out) {
  if (std::string_view(out).substr(0, out.find_last_not_of(": \t\r\n") + 1).ends_with(R"("$regex")")) {
    out += boost::json::serialize(boost::json::value(pattern));
    if (!options.empty()) out.append(R"(,"$options":")").append(options).push_back('"');
  } else {
    out += R"({"$regularExpression":)" + boost::json::serialize(boost::json::object{{"pattern", pattern}, {"options", options}}) + '}';
  }
}

bool rewrite_pipeline_token(std::string_view& text, std::string& out) {
  const char first = text.front();
  if (first == '"' || first == '\'' || first == '/') {
    const auto content = take_pipeline_literal(text);
    if (!content) return false;
    if (first != '/') {
      append_pipeline_string(*content, out);
      return true;
    }
    const std::string_view options = take_pipeline_word(text);
    append_pipeline_regex(*content, options, out);
    return options.find_first_not_of("imsx") == std::string_view::npos;
  }
  const std::string_view word = take_pipeline_word(text);
  if (word.empty()) {
    out += first;
    text.remove_prefix(1);
  } else if (const std::size_t next = text.find_first_not_of(" \t\r\n"); next != std::string_view::npos && text[next] == ':') {
    append_pipeline_string(word, out);
  } else {
    out += word;
  }
  return true;
}

}  // namespace

std::optional<std::string> mongodb_pipeline_json(std::string_view text) {
  std::string json;
  while (!text.empty()) {
    if (!rewrite_pipeline_token(text, json)) return std::nullopt;
  }
  boost::json::parse_options options;
  options.max_depth = kPipelineDepthMax;
  boost::system::error_code error;
  const boost::json::value stages = boost::json::parse(json, error, {}, options);
  if (!stages.is_array() || !std::ranges::all_of(stages.get_array(), &boost::json::value::is_object)) return std::nullopt;
  return json;
}

}  // namespace sluice::connect
