// SPDX-License-Identifier: Apache-2.0
#include <sluice/http_request_head.hpp>

#include <algorithm>
#include <ctime>
#include <iomanip>
#include <locale>
#include <sstream>
#include <utility>

namespace sluice {
namespace {

std::string http_lower_case(std::string_view text) {
  std::string out(text);
  for (char& c : out) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  return out;
}

bool has_only_alphanumerics_and(std::string_view marks, std::string_view text) {
  return std::ranges::all_of(text, [marks](char c) {
    return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || marks.find(c) != std::string_view::npos;
  });
}

bool is_http_host(std::string_view text) {
  return has_only_alphanumerics_and("-._~%!$&'()*+,;=:[]", text);
}

}  // namespace

HttpRequestHead::HttpRequestHead(std::string_view target, unsigned version) : version_(version), target_(target) {
  const std::string start = http_lower_case(target.substr(0, 8));
  if (!start.starts_with("http://") && start != "https://") return;
  target.remove_prefix(target.find("//") + 2);
  const std::size_t end = std::min(target.find_first_of("/?"), target.size());
  authority_ = target.substr(0, end);
  target_ = target.substr(end);
  if (!target_.starts_with('/')) target_.insert(target_.begin(), '/');
}

void HttpRequestHead::add_header(std::string_view name, std::string_view value) {
  const std::string lower = http_lower_case(name);
  if (lower == "host") {
    host_ = value;
    ++host_headers_;
  } else if (lower == "transfer-encoding") {
    has_transfer_encoding_ = true;
    for (std::string& coding : split_http_list(value)) transfer_codings_.push_back(std::move(coding));
  } else if (lower == "content-encoding") {
    for (std::string& coding : split_http_list(value)) {
      // Some clients put the charset here.
      if (coding != "identity" && coding != "none" && coding != "utf-8" && coding != "utf8") content_codings_.push_back(std::move(coding));
    }
  }
}

std::optional<HttpRejection> HttpRequestHead::rejection() const {
  // RFC 9112, section 3.2.
  if (host_headers_ > 1) return HttpRejection{400, "the request has more than one Host header"};
  if (host_headers_ == 0 && version_ >= 11) return HttpRejection{400, "the request has no Host header"};
  if (!is_http_host(host_)) return HttpRejection{400, "the Host header is not a valid host and port"};
  if (authority_ && (authority_->empty() || !is_http_host(*authority_))) {
    return HttpRejection{400, "the URL in the request line has no valid host and port"};
  }
  // RFC 9112, sections 6.1 and 6.3.
  if (!has_transfer_encoding_) return std::nullopt;
  if (version_ < 11) return HttpRejection{400, "HTTP/1.0 does not allow Transfer-Encoding; send Content-Length"};
  if (transfer_codings_.empty() || transfer_codings_.back() != "chunked") {
    return HttpRejection{400, "Transfer-Encoding does not end with chunked, so the body length is unknown; send Content-Length instead"};
  }
  if (transfer_codings_.size() > 1) return HttpRejection{501, "Transfer-Encoding lists an unsupported coding before chunked"};
  return std::nullopt;
}

bool is_http_header_name(std::string_view name) {
  return !name.empty() && has_only_alphanumerics_and("!#$%&'*+-.^_`|~", name);
}

std::vector<std::string> split_http_list(std::string_view value, char separator) {
  std::vector<std::string> elements;
  while (!value.empty()) {
    const std::string_view element = value.substr(0, value.find(separator));
    value.remove_prefix(std::min(element.size() + 1, value.size()));
    const std::size_t first = element.find_first_not_of(" \t");
    if (first == std::string_view::npos) continue;
    elements.push_back(http_lower_case(element.substr(first, element.find_last_not_of(" \t") + 1 - first)));
  }
  return elements;
}

std::string format_http_date(std::chrono::system_clock::time_point time) {
  const std::time_t seconds = std::chrono::system_clock::to_time_t(time);
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::ostringstream text;
  text.imbue(std::locale::classic());
  text << std::put_time(&utc, "%a, %d %b %Y %H:%M:%S GMT");
  return text.str();
}

}  // namespace sluice
