// SPDX-License-Identifier: Apache-2.0
// One request on its way, on a handle of libcurl that is used again and again.
#pragma once

#include <curl/curl.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/http_client.hpp>

namespace sluice::detail {

// A list of header lines that curl reads during a transfer.
class HeaderList {
 public:
  HeaderList() = default;
  HeaderList(const HeaderList&) = delete;
  HeaderList& operator=(const HeaderList&) = delete;
  ~HeaderList() { curl_slist_free_all(list_); }

  // A line break in name or value would smuggle in another header.
  [[nodiscard]] bool add(std::string_view name, std::string_view value) {
    constexpr std::string_view kForbidden("\r\n\0", 3);
    if (name.empty() || name.find_first_of(kForbidden) != name.npos || value.find_first_of(kForbidden) != value.npos) return false;
    line_.assign(name);
    // curl's way to send a header without a value.
    if (value.empty()) {
      line_ += ';';
    } else {
      line_.append(": ").append(value);
    }
    return add_line(line_.c_str());
  }
  [[nodiscard]] bool add_line(const char* line) {
    curl_slist* longer = curl_slist_append(list_, line);
    if (longer == nullptr) return false;
    list_ = longer;
    return true;
  }
  void clear() {
    curl_slist_free_all(list_);
    list_ = nullptr;
  }
  [[nodiscard]] curl_slist* get() const { return list_; }

 private:
  curl_slist* list_ = nullptr;
  std::string line_;
};

class HttpTransfer {
 public:
  // `options` outlives it. Without memory handle() is null, and no request can be sent.
  explicit HttpTransfer(const HttpOptions& options);
  HttpTransfer(const HttpTransfer&) = delete;
  HttpTransfer& operator=(const HttpTransfer&) = delete;
  ~HttpTransfer();

  [[nodiscard]] CURL* handle() const { return easy_; }
  [[nodiscard]] std::size_t tag() const { return tag_; }
  [[nodiscard]] const HttpResult& result() const { return result_; }

  // False: the result says why it cannot be sent.
  [[nodiscard]] bool prepare(const HttpRequest& request, std::size_t tag);
  // One of both ends it.
  void finish(CURLcode code);
  void cancel(std::size_t tag);

 private:
  void set_tls();
  void set_proxy();
  void set_http_version(const HttpRequest& request);
  void finish_without_response(CURLcode code, bool sent_whole);
  bool set_request(const HttpRequest& request);
  bool refuse(std::string problem);
  [[nodiscard]] std::int64_t remaining_ms(std::uint64_t deadline_ns) const;
  static int on_connected(void* self, char* peer_ip, char* local_ip, int peer_port, int local_port) noexcept;
  static std::size_t on_body(char* data, std::size_t size, std::size_t count, void* self) noexcept;
  static std::size_t on_header(char* data, std::size_t size, std::size_t count, void* self) noexcept;

  const HttpOptions& options_;
  CURL* easy_;
  HttpResult result_;
  std::size_t tag_ = 0;
  HeaderList headers_;
  std::string url_;
  std::string method_;
  std::size_t request_body_bytes_ = 0;
  std::uint64_t drained_bytes_ = 0;
  std::uint64_t answer_header_bytes_ = 0;
  unsigned sends_ = 0;  // times that a connection was ready for this request
  bool needs_response_body_ = true;
  bool headers_complete_ = false;
  char error_text_[CURL_ERROR_SIZE] = {};
};

}  // namespace sluice::detail
