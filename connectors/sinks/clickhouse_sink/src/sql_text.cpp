// SPDX-License-Identifier: Apache-2.0
#include "sql_text.hpp"

#include <algorithm>

namespace sluice::clickhouse_sink {
namespace {

std::string quote_with(char quote, std::string_view text) {
  std::string quoted(1, quote);
  for (const char c : text) {
    if (c == quote || c == '\\') quoted += '\\';
    quoted += c;
  }
  return quoted + quote;
}

// Removes the quoted text at the start of `text`, and returns it without quotes and escapes.
std::string take_quoted(std::string_view& text) {
  constexpr std::string_view kLetters = "0bfnrt";
  constexpr std::string_view kControls("\0\b\f\n\r\t", kLetters.size());
  std::string content;
  std::size_t at = 1;
  for (; at < text.size() && text[at] != text.front(); ++at) {
    const std::size_t control = text[at] == '\\' && at + 1 < text.size() ? kLetters.find(text[++at]) : std::string_view::npos;
    content += control == std::string_view::npos ? text[at] : kControls[control];
  }
  text.remove_prefix(std::min(at + 1, text.size()));
  return content;
}

}  // namespace

std::string quote_identifier(std::string_view name) {
  return quote_with('`', name);
}

std::string quote_literal(std::string_view text) {
  return quote_with('\'', text);
}

std::string_view take_all(std::string_view& text, std::string_view set) {
  const std::string_view taken = text.substr(0, text.find_first_not_of(set));
  text.remove_prefix(taken.size());
  return taken;
}

std::size_t find_outer(std::string_view text, std::string_view mark) {
  int depth = 0;
  for (std::string_view rest = text; !rest.empty();) {
    if (depth == 0 && rest.starts_with(mark)) return text.size() - rest.size();
    const char c = rest.front();
    if (c == '\'' || c == '`' || c == '"') {
      static_cast<void>(take_quoted(rest));
      continue;
    }
    if (c == '(' || c == '[') ++depth;
    if (c == ')' || c == ']') --depth;
    rest.remove_prefix(1);
  }
  return std::string_view::npos;
}

std::vector<std::string_view> split_list(std::string_view list) {
  std::vector<std::string_view> items;
  while (!list.empty()) {
    take_all(list, " \n");
    items.push_back(list.substr(0, find_outer(list, ",")));
    list.remove_prefix(std::min(items.back().size() + 1, list.size()));
  }
  return items;
}

std::vector<std::string_view> arguments_of(std::string_view text) {
  const std::size_t open = find_outer(text, "(");
  if (open == std::string_view::npos) return {};
  text.remove_prefix(open + 1);
  return split_list(text.substr(0, find_outer(text, ")")));
}

std::string take_element_name(std::string_view& element) {
  std::string name;
  if (element.starts_with('`') || element.starts_with('"') || element.starts_with('\'')) {
    name = take_quoted(element);
  } else if (const std::size_t space = element.find(' '); space < element.find('(')) {
    name = element.substr(0, space);
    element.remove_prefix(space);
  }
  take_all(element, " ");
  return name;
}

std::string_view engine_clause(std::string_view engine, std::string_view keyword) {
  const std::size_t start = find_outer(engine, keyword);
  if (start == std::string_view::npos) return {};
  engine.remove_prefix(start + keyword.size());
  for (const char* next : {" PRIMARY KEY ", " ORDER BY ", " SAMPLE BY ", " TTL ", " SETTINGS "})
    engine = engine.substr(0, find_outer(engine, next));
  return engine;
}

}  // namespace sluice::clickhouse_sink
