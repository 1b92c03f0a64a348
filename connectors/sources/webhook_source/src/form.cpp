// SPDX-License-Identifier: Apache-2.0
#include "form.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <sluice/utf8.hpp>

namespace sluice::webhook_source {
namespace {

std::string decode_form_text(std::string_view text) {
  std::string out;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char* const digits = text.data() + i + 1;
    unsigned char byte = 0;
    if (text[i] == '%' && text.size() - i > 2 && std::from_chars(digits, digits + 2, byte, 16).ptr == digits + 2) {
      out += static_cast<char>(byte);
      i += 2;
    } else {
      out += text[i] == '+' ? ' ' : text[i];
    }
  }
  return out;
}

}  // namespace

FormFields decode_form(std::string_view text) {
  FormFields fields;
  while (!text.empty()) {
    const std::string_view pair = text.substr(0, text.find('&'));
    text.remove_prefix(std::min(pair.size() + 1, text.size()));
    if (pair.empty()) continue;
    const std::string_view name = pair.substr(0, pair.find('='));
    fields.emplace_back(decode_form_text(name), decode_form_text(pair.substr(std::min(name.size() + 1, pair.size()))));
  }
  return fields;
}

std::optional<std::string> form_to_json(std::string_view text) {
  // curl labels every body as a form, but a real one has these characters escaped.
  if (text.find('=') == std::string_view::npos || text.find_first_of(" \r\n\"<") != std::string_view::npos) return std::nullopt;
  boost::json::object object;
  for (const auto& [name, value] : decode_form(text)) {
    if (!is_utf8(name) || !is_utf8(value)) return std::nullopt;
    boost::json::value& field = object[name];
    if (field.is_null()) {
      field = value;
    } else if (field.is_string()) {
      field = boost::json::array{field, value};
    } else {
      field.get_array().emplace_back(value);
    }
  }
  return boost::json::serialize(object);
}

}  // namespace sluice::webhook_source
