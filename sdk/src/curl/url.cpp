// SPDX-License-Identifier: Apache-2.0
#include <sluice/http/url.hpp>

#include <curl/curl.h>

#include <memory>
#include <new>

namespace sluice {

ParsedUrl parse_url(std::string_view url, std::string_view base) {
  if (url.find('\0') != std::string_view::npos) return {.problem = "it contains a NUL byte"};
  const std::unique_ptr<CURLU, void (*)(CURLU*)> parsed(curl_url(), curl_url_cleanup);
  if (!parsed) throw std::bad_alloc();
  const auto go_to = [&](std::string_view text) {
    return curl_url_set(parsed.get(), CURLUPART_URL, std::string(text).c_str(), CURLU_NON_SUPPORT_SCHEME);
  };
  CURLUcode code = base.empty() ? CURLUE_OK : go_to(base);
  if (code == CURLUE_OK) code = go_to(url);
  if (code != CURLUE_OK) return {.problem = curl_url_strerror(code)};

  const auto get = [&](CURLUPart part, unsigned flags = 0) -> std::string {
    char* text = nullptr;
    if (curl_url_get(parsed.get(), part, &text, flags) != CURLUE_OK) return {};
    const std::unique_ptr<char, void (*)(void*)> owner(text, curl_free);
    return text;
  };
  std::string origin = get(CURLUPART_SCHEME) + "://" + get(CURLUPART_HOST) + ':' + get(CURLUPART_PORT, CURLU_DEFAULT_PORT);
  for (char& c : origin) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  for (const CURLUPart part : {CURLUPART_USER, CURLUPART_PASSWORD, CURLUPART_FRAGMENT}) curl_url_set(parsed.get(), part, nullptr, 0);
  return {.origin = origin, .text = get(CURLUPART_URL)};
}

std::string url_encode(std::string_view text) {
  constexpr std::string_view kHex = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if ((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' || c == '.' || c == '_' || c == '~') {
      out += c;
    } else {
      out += {'%', kHex[byte >> 4U], kHex[byte & 15U]};
    }
  }
  return out;
}

void append_query_parameter(std::string& url, std::string_view name, std::string_view value) {
  url += url.find('?') == std::string::npos ? '?' : '&';
  url.append(url_encode(name)).append("=").append(url_encode(value));
}

}  // namespace sluice
