// SPDX-License-Identifier: Apache-2.0
#include "links.hpp"

#include <curl/curl.h>

#include <algorithm>
#include <memory>
#include <new>

#include <sluice/http_request_head.hpp>
#include <sluice/outcome.hpp>
#include <sluice/utf8.hpp>

namespace sluice::http_source {
namespace {

// Consumes the text up to the next ';' or ',' outside quotes, and returns it without quotes.
std::string take_link_parameter(std::string_view& rest) {
  std::string text;
  for (bool quoted = false; !rest.empty() && (quoted || (rest[0] != ';' && rest[0] != ',')); rest.remove_prefix(1)) {
    if (rest[0] == '"') {
      quoted = !quoted;
      continue;
    }
    if (quoted && rest[0] == '\\' && rest.size() > 1) rest.remove_prefix(1);
    text += rest[0];
  }
  return text;
}

bool is_next_relation(std::string_view parameter) {
  const auto sides = split_http_list(parameter, '=');
  if (sides.size() != 2 || sides[0] != "rel") return false;
  return std::ranges::count(split_http_list(sides[1], ' '), "next") > 0;
}

std::string url_part(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  if (curl_url_get(url, part, &text, flags) != CURLUE_OK) return {};
  const std::unique_ptr<char, void (*)(void*)> owner(text, curl_free);
  return text;
}

std::string origin_of(CURLU* url) {
  return url_part(url, CURLUPART_SCHEME) + "://" + url_part(url, CURLUPART_HOST) + ':' + url_part(url, CURLUPART_PORT, CURLU_DEFAULT_PORT);
}

}  // namespace

std::string_view find_next_link(std::string_view header) {
  while (true) {
    const std::size_t open = header.find('<');
    const std::size_t close = header.find('>', open);
    if (close == std::string_view::npos) return {};
    const std::string_view target = header.substr(open + 1, close - open - 1);
    header.remove_prefix(std::min(header.find_first_of(";,", close), header.size()));
    while (header.starts_with(';')) {
      header.remove_prefix(1);
      if (is_next_relation(take_link_parameter(header))) return target;
    }
  }
}

std::string resolve_link(const std::string& base, std::string_view reference) {
  const std::unique_ptr<CURLU, void (*)(CURLU*)> url(curl_url(), curl_url_cleanup);
  if (!url) throw std::bad_alloc();
  const auto go_to = [&](const std::string& text) {
    if (is_utf8(text) && text.find('\0') == std::string::npos && curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0) == CURLUE_OK)
      return;
    throw ConnectorError("http.invalid_response", "the link to the next page is not a valid URL");
  };
  go_to(base);
  const std::string origin = origin_of(url.get());
  go_to(std::string(reference));
  if (const std::string other = origin_of(url.get()); curl_strequal(other.c_str(), origin.c_str()) == 0) {
    throw ConnectorError("http.invalid_response", "the link to the next page leads to " + other + " instead of " + origin,
                         {.hint = "links to another origin are not followed: set url to the address that the server uses in its links"});
  }
  for (const CURLUPart part : {CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_FRAGMENT}) curl_url_set(url.get(), part, nullptr, 0);
  return url_part(url.get(), CURLUPART_URL);
}

}  // namespace sluice::http_source
