// SPDX-License-Identifier: Apache-2.0
#include <sluice/http_download.hpp>

#include <curl/curl.h>

#include <array>
#include <memory>
#include <utility>

#include <sluice/system_ca.h>

namespace sluice {
namespace {

struct HttpDownload {
  CURL* easy;
  HttpBodyReceiver receive;

  static std::size_t on_body(char* data, std::size_t /*item_size*/, std::size_t size, void* self) {
    const auto& download = *static_cast<HttpDownload*>(self);
    curl_off_t total = 0;
    curl_easy_getinfo(download.easy, CURLINFO_CONTENT_LENGTH_DOWNLOAD_T, &total);
    return download.receive({data, size}, total > 0 ? static_cast<std::uint64_t>(total) : 0) ? size : 0;
  }
};

}  // namespace

std::string http_download(const std::string& url, const std::string& ca_file, HttpBodyReceiver receive) {
  std::array<char, CURL_ERROR_SIZE> cause{};
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> owner(curl_easy_init(), curl_easy_cleanup);
  CURL* const easy = owner.get();
  if (easy == nullptr) return "libcurl cannot be set up";
  HttpDownload download{easy, std::move(receive)};
  curl_easy_setopt(easy, CURLOPT_URL, url.c_str());
  curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy, CURLOPT_USERAGENT, "sluice");
  curl_easy_setopt(easy, CURLOPT_PROTOCOLS_STR, url.starts_with("https:") ? "https" : "http,https");
  curl_easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 1L);
  curl_easy_setopt(easy, CURLOPT_MAXREDIRS, 10L);
  curl_easy_setopt(easy, CURLOPT_FAILONERROR, 1L);
  curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT, 10L);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_LIMIT, 1L);
  curl_easy_setopt(easy, CURLOPT_LOW_SPEED_TIME, 60L);
  curl_easy_setopt(easy, CURLOPT_ERRORBUFFER, cause.data());
  curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, &HttpDownload::on_body);
  curl_easy_setopt(easy, CURLOPT_WRITEDATA, &download);
  const char* const trusted = ca_file.empty() ? sluice_system_ca_file() : ca_file.c_str();
  if (*trusted != '\0') curl_easy_setopt(easy, CURLOPT_CAINFO, trusted);
  const CURLcode code = curl_easy_perform(easy);
  if (code != CURLE_OK && code != CURLE_HTTP_RETURNED_ERROR) return cause.front() != '\0' ? cause.data() : curl_easy_strerror(code);
  long status = 0;
  curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
  return status == 200 ? "" : "the server responded with status " + std::to_string(status);
}

}  // namespace sluice
