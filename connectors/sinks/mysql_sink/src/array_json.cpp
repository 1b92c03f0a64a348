// SPDX-License-Identifier: Apache-2.0
#include "array_json.hpp"

#include <algorithm>

#include <sluice/json_document.hpp>

namespace sluice::mysql_sink {
namespace {

constexpr int kDimensionsMax = 6;

bool skip(std::string_view& text, std::string_view any_of) {
  if (text.empty() || any_of.find(text.front()) == std::string_view::npos) return false;
  text.remove_prefix(1);
  return true;
}

bool skip_digits(std::string_view& text) {
  const std::size_t count = std::min(text.find_first_not_of("0123456789"), text.size());
  text.remove_prefix(count);
  return count > 0;
}

bool is_json_number(std::string_view text) {
  skip(text, "-");
  if (!skip(text, "0") && !skip_digits(text)) return false;
  if (skip(text, ".") && !skip_digits(text)) return false;
  if (!skip(text, "eE")) return text.empty();
  skip(text, "+-");
  return skip_digits(text) && text.empty();
}

void append_element(std::string value, ArrayElement kind, std::string& out) {
  if (kind == ArrayElement::kBool) {
    out += value == "t" ? "true" : "false";
  } else if (kind == ArrayElement::kJson || (kind == ArrayElement::kNumber && is_json_number(value))) {
    out += value;
  } else {
    if (const std::size_t space = value.find(' '); kind == ArrayElement::kTimestamp && space != std::string::npos) {
      value[space] = 'T';
      if (const std::size_t zone = value.find("+00"); zone != std::string::npos) value.insert(zone + 3, ":00");
    }
    append_json_string(value, out);
  }
}

bool convert_element(std::string_view& text, ArrayElement kind, std::string& out) {
  std::string value;
  if (skip(text, "\"")) {
    while (!skip(text, "\"")) {
      skip(text, "\\");
      if (text.empty()) return false;
      value += text.front();
      text.remove_prefix(1);
    }
  } else {
    value = text.substr(0, text.find_first_of(kind == ArrayElement::kBox ? ";}" : ",}"));
    text.remove_prefix(value.size());
    if (value.empty()) return false;
    if (value == "NULL") {
      out += "null";
      return true;
    }
  }
  append_element(std::move(value), kind, out);
  return true;
}

}  // namespace

std::optional<std::string> array_to_json(std::string_view text, ArrayElement kind) {
  if (text == "{}") return "[]";
  std::string out;
  int depth = 0;
  while (true) {
    for (; skip(text, "{"); ++depth) out += '[';
    if (depth == 0 || depth > kDimensionsMax || !convert_element(text, kind, out)) return std::nullopt;
    for (; depth > 0 && skip(text, "}"); --depth) out += ']';
    if (depth == 0) return text.empty() ? std::optional(std::move(out)) : std::nullopt;
    if (!skip(text, kind == ArrayElement::kBox ? ";" : ",")) return std::nullopt;
    out += ',';
  }
}

}  // namespace sluice::mysql_sink
