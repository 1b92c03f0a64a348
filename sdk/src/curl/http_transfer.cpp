// SPDX-License-Identifier: Apache-2.0
#include "http_transfer.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <limits>
#include <system_error>

#include <sluice/system_ca.h>

namespace sluice::detail {
namespace {

constexpr std::uint64_t kDrainBytes = 1 << 20;  // read beyond max_body to keep the connection; more closes it
constexpr std::uint64_t kAnswerHeaderBytesMax = 1 << 18;

// Where the way to the server ended.
const char* hint_of(CURLcode code, int os_error) {
  switch (code) {
    case CURLE_URL_MALFORMAT:
    case CURLE_UNSUPPORTED_PROTOCOL:
      return "check that the URL has the form http://HOST/PATH or https://HOST/PATH";
    case CURLE_COULDNT_RESOLVE_HOST:
      return "check the host in the URL; if it is correct, check this machine's name server (getent hosts HOST)";
    case CURLE_COULDNT_CONNECT:
      return os_error == ECONNREFUSED ? "nothing listens there: check host and port in the URL, and that the server is running"
                                      : "check host and port in the URL, and the network route to the server";
    case CURLE_OPERATION_TIMEDOUT:
      return "check host and port in the URL, a firewall that drops packets, and whether the server hangs; if it is only slow, raise the "
             "timeouts";
    case CURLE_PEER_FAILED_VERIFICATION:
      return "if you trust this server, name the file of its CA certificate (or its self-signed certificate) in ca_file; the host in the "
             "URL must match the certificate";
    case CURLE_SSL_CACERT_BADFILE:
      return "ca_file must be a readable file of PEM certificates";
    case CURLE_SSL_CERTPROBLEM:
      return "cert_file and key_file must be readable PEM files that match; an encrypted key needs key_password";
    case CURLE_SSL_CONNECT_ERROR:
      return "check that the server uses TLS on this port, and whether it requires a client certificate (cert_file)";
    default:
      return "check the server's health, and whether a proxy or firewall closes connections";
  }
}

// With TLS 1.3 the server rejects a client certificate after the client has begun to send. libcurl reports that as an I/O error.
bool is_client_certificate_alert(std::string_view problem) {
  const std::size_t alert = problem.find(" alert ");
  return alert != problem.npos && (problem.find("certificate", alert) != problem.npos || problem.find("unknown ca", alert) != problem.npos);
}

bool failed_before_sending(CURLcode code) {
  switch (code) {
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_URL_MALFORMAT:
    case CURLE_COULDNT_RESOLVE_HOST:
    case CURLE_COULDNT_RESOLVE_PROXY:
    case CURLE_COULDNT_CONNECT:
    case CURLE_SSL_CONNECT_ERROR:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_SSL_CERTPROBLEM:
      return true;
    default:
      return false;
  }
}

HttpFault fault_of(CURLcode code, bool sent_anything) {
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE) return HttpFault::kUntrustedServer;
  return sent_anything || code == CURLE_SEND_ERROR || code == CURLE_SSL_CONNECT_ERROR ? HttpFault::kBroken : HttpFault::kUnreachable;
}

// Without one curl would claim that the body is a web form.
bool name_content_type(const HttpRequest& request, HeaderList& headers) {
  const auto is_content_type = [](const HttpHeader& header) { return is_same_http_header(header.name, "Content-Type"); };
  return std::any_of(request.headers.begin(), request.headers.end(), is_content_type) || headers.add_line("Content-Type:");
}

}  // namespace

HttpTransfer::HttpTransfer(const HttpOptions& options) : options_(options), easy_(curl_easy_init()) {
  if (easy_ == nullptr) return;
  curl_easy_setopt(easy_, CURLOPT_PRIVATE, this);
  curl_easy_setopt(easy_, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(easy_, CURLOPT_QUICK_EXIT, 1L);  // do not wait for a resolver thread that hangs
  curl_easy_setopt(easy_, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(easy_, CURLOPT_FOLLOWLOCATION, 0L);
  set_tls();
  set_proxy();
  if (!options_.unix_socket.empty()) curl_easy_setopt(easy_, CURLOPT_UNIX_SOCKET_PATH, options_.unix_socket.c_str());
  if (options_.decompress) curl_easy_setopt(easy_, CURLOPT_ACCEPT_ENCODING, "");
  curl_easy_setopt(easy_, CURLOPT_UPLOAD_BUFFERSIZE, static_cast<long>(options_.upload_buffer.bytes));
  curl_easy_setopt(easy_, CURLOPT_USERAGENT, options_.user_agent.c_str());
  curl_easy_setopt(easy_, CURLOPT_TCP_KEEPALIVE, 1L);
  // A busy client would otherwise never see a host's new address. libcurl caches a lookup for just as long.
  curl_easy_setopt(easy_, CURLOPT_MAXLIFETIME_CONN, 60L);
  curl_easy_setopt(easy_, CURLOPT_ERRORBUFFER, error_text_);
  curl_easy_setopt(easy_, CURLOPT_WRITEFUNCTION, &HttpTransfer::on_body);
  curl_easy_setopt(easy_, CURLOPT_WRITEDATA, this);
  curl_easy_setopt(easy_, CURLOPT_HEADERFUNCTION, &HttpTransfer::on_header);
  curl_easy_setopt(easy_, CURLOPT_HEADERDATA, this);
  curl_easy_setopt(easy_, CURLOPT_PREREQFUNCTION, &HttpTransfer::on_connected);
  curl_easy_setopt(easy_, CURLOPT_PREREQDATA, this);
}

void HttpTransfer::set_tls() {
  curl_easy_setopt(easy_, CURLOPT_SSL_VERIFYPEER, 1L);
  curl_easy_setopt(easy_, CURLOPT_SSL_VERIFYHOST, 2L);
  if (const char* const system_cas = sluice_system_ca_file(); *system_cas != '\0') {
    curl_easy_setopt(easy_, CURLOPT_CAINFO, system_cas);
    if (options_.proxy_ca_file.empty()) curl_easy_setopt(easy_, CURLOPT_PROXY_CAINFO, system_cas);
  }
  if (!options_.ca_file.empty()) {
    curl_easy_setopt(easy_, CURLOPT_CAINFO, options_.ca_file.c_str());
    curl_easy_setopt(easy_, CURLOPT_CAPATH, nullptr);  // its default keeps the system's CAs trusted
  }
  if (options_.cert_file.empty()) return;
  curl_easy_setopt(easy_, CURLOPT_SSLCERT, options_.cert_file.c_str());
  if (!options_.key_file.empty()) curl_easy_setopt(easy_, CURLOPT_SSLKEY, options_.key_file.c_str());
  // Set even when empty: OpenSSL would otherwise prompt on the terminal.
  curl_easy_setopt(easy_, CURLOPT_KEYPASSWD, std::string(options_.key_password.reveal()).c_str());
}

void HttpTransfer::set_proxy() {
  if (!options_.proxy_from_environment) {
    // Empty values switch off http_proxy, no_proxy and related environment variables.
    curl_easy_setopt(easy_, CURLOPT_PROXY, std::string(options_.proxy.reveal()).c_str());
    curl_easy_setopt(easy_, CURLOPT_NOPROXY, "");
  }
  curl_easy_setopt(easy_, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
  if (options_.proxy_ca_file.empty()) return;
  curl_easy_setopt(easy_, CURLOPT_PROXY_CAINFO, options_.proxy_ca_file.c_str());
  curl_easy_setopt(easy_, CURLOPT_PROXY_CAPATH, nullptr);
}

void HttpTransfer::set_http_version(const HttpRequest& request) {
  const bool has_tls = request.url.starts_with("https:");
  const long http2 = has_tls ? CURL_HTTP_VERSION_2TLS : CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE;
  curl_easy_setopt(easy_, CURLOPT_HTTP_VERSION, request.http2 ? http2 : static_cast<long>(CURL_HTTP_VERSION_1_1));
  // libcurl 7.88 fails the second request on a connection that began with prior knowledge.
  const bool cannot_reuse = request.http2 && !has_tls && curl_version_info(CURLVERSION_NOW)->version_num < 0x080000;
  curl_easy_setopt(easy_, CURLOPT_FORBID_REUSE, cannot_reuse ? 1L : 0L);
}

HttpTransfer::~HttpTransfer() {
  if (easy_ != nullptr) curl_easy_cleanup(easy_);
}

bool HttpTransfer::prepare(const HttpRequest& request, std::size_t tag) {
  result_ = {};
  tag_ = tag;
  request_body_bytes_ = request.body.size();
  answer_header_bytes_ = 0;
  drained_bytes_ = 0;
  sends_ = 0;
  needs_response_body_ = request.needs_response_body;
  headers_complete_ = false;
  error_text_[0] = '\0';
  headers_.clear();
  return easy_ != nullptr ? set_request(request) : refuse("libcurl has no memory for another request");
}

void HttpTransfer::cancel(std::size_t tag) {
  tag_ = tag;
  result_ = {};
  result_.end = HttpEnd::kCancelled;
  result_.summary = result_.problem = "cancelled";
}

bool HttpTransfer::set_request(const HttpRequest& request) {
  const std::int64_t timeout_ms = remaining_ms(request.deadline_ns);
  if (timeout_ms <= 0) return refuse("the deadline had passed before the request was sent");
  curl_easy_setopt(easy_, CURLOPT_TIMEOUT_MS, static_cast<long>(timeout_ms));
  curl_easy_setopt(easy_, CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(std::max<std::int64_t>(options_.connect_timeout.count(), 1)));
  set_http_version(request);

  bool ok = headers_.add_line("Expect:");  // no waiting for 100 Continue
  for (const HttpHeader& header : request.headers) {
    if (!headers_.add(header.name, header.value)) return refuse("header \"" + std::string(header.name) + "\" has a line break or no name");
  }
  const bool has_body = !request.body.empty() || request.method == "POST" || request.method == "PUT" || request.method == "PATCH";
  if (has_body) {
    ok = ok && name_content_type(request, headers_);
    curl_easy_setopt(easy_, CURLOPT_POST, 1L);
    // A null pointer would make curl read the body from standard input.
    curl_easy_setopt(easy_, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    curl_easy_setopt(easy_, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  } else {
    curl_easy_setopt(easy_, CURLOPT_HTTPGET, 1L);
  }
  curl_easy_setopt(easy_, CURLOPT_NOBODY, request.method == "HEAD" ? 1L : 0L);
  url_.assign(request.url);
  method_.assign(request.method);
  // Newer libcurl resolves even percent-encoded dot segments, which a caller encodes to keep them literal.
  curl_easy_setopt(easy_, CURLOPT_PATH_AS_IS, request.literal_path || url_.find("/%2E") < url_.find('?') ? 1L : 0L);
  if (curl_easy_setopt(easy_, CURLOPT_URL, url_.c_str()) != CURLE_OK) return refuse("the URL is too long");
  curl_easy_setopt(easy_, CURLOPT_CUSTOMREQUEST, method_.c_str());
  curl_easy_setopt(easy_, CURLOPT_HTTPHEADER, headers_.get());
  return ok || refuse("out of memory");
}

bool HttpTransfer::refuse(std::string problem) {
  result_.summary = result_.problem = std::move(problem);
  return false;
}

std::int64_t HttpTransfer::remaining_ms(std::uint64_t deadline_ns) const {
  constexpr std::int64_t kTimeoutMaxMs = std::numeric_limits<std::int32_t>::max();  // a long on every platform
  std::int64_t ms = std::clamp<std::int64_t>(options_.total_timeout.count(), 1, kTimeoutMaxMs);
  if (deadline_ns > static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max())) return ms;
  const auto now = std::chrono::steady_clock::now().time_since_epoch();
  const auto left = std::chrono::nanoseconds(static_cast<std::int64_t>(deadline_ns)) - now;
  return std::min(ms, std::chrono::duration_cast<std::chrono::milliseconds>(left).count());
}

void HttpTransfer::finish(CURLcode code) {
  long status = 0;
  curl_easy_getinfo(easy_, CURLINFO_RESPONSE_CODE, &status);
  curl_off_t body_bytes = 0;
  curl_easy_getinfo(easy_, CURLINFO_SIZE_UPLOAD_T, &body_bytes);
  const bool sent_whole = static_cast<std::size_t>(body_bytes) >= request_body_bytes_;
  // A server may reject a request that it has only partly received, but it cannot accept one.
  const bool status_suffices = !needs_response_body_ && headers_complete_ && status >= (sent_whole ? 200 : 300);
  const bool cut_by_us = code == CURLE_WRITE_ERROR && result_.body_cut;
  result_.resent = sends_ > 1;
  // libcurl 7.88 reports this as a complete response with an empty body.
  if (code == CURLE_OK && !headers_complete_) {
    finish_without_response(CURLE_PARTIAL_FILE, sent_whole);
    result_.summary = result_.problem = "the connection closed before the end of the response headers";
    return;
  }
  if (code == CURLE_OK || cut_by_us || status_suffices) {
    result_.body_cut = result_.body_cut || code != CURLE_OK;
    result_.end = HttpEnd::kAnswered;
    result_.status = static_cast<int>(status);
    curl_off_t retry_after_s = 0;
    curl_easy_getinfo(easy_, CURLINFO_RETRY_AFTER, &retry_after_s);
    constexpr curl_off_t kYearS = 366L * 86'400;
    if (retry_after_s > 0) result_.retry_after = std::chrono::seconds(std::min(retry_after_s, kYearS));
    return;
  }
  finish_without_response(code, sent_whole);
}

void HttpTransfer::finish_without_response(CURLcode code, bool sent_whole) {
  long request_bytes = 0;  // headers, and what of the body went with them
  curl_easy_getinfo(easy_, CURLINFO_REQUEST_SIZE, &request_bytes);
  result_.body.clear();
  result_.summary = curl_easy_strerror(code);
  result_.problem = error_text_[0] != '\0' ? error_text_ : result_.summary;
  result_.fault = fault_of(code, request_bytes > 0);
  const bool certificate_rejected = is_client_certificate_alert(result_.problem);
  if (failed_before_sending(code) || sends_ == 0 || request_bytes == 0 || certificate_rejected) {
    result_.end = HttpEnd::kNotSent;
  } else {
    result_.end = sent_whole ? HttpEnd::kBrokenAfterSending : HttpEnd::kBrokenWhileSending;
  }
  long os_error = 0;
  curl_easy_getinfo(easy_, CURLINFO_OS_ERRNO, &os_error);
  result_.os_error = static_cast<int>(os_error);
  if (code == CURLE_COULDNT_CONNECT && os_error != 0) result_.problem += ": " + std::generic_category().message(result_.os_error);
  result_.hint = hint_of(code, result_.os_error);
  long tunnel_status = 0;
  curl_easy_getinfo(easy_, CURLINFO_HTTP_CONNECTCODE, &tunnel_status);
  if (certificate_rejected) {
    result_.hint = "the server requires a client certificate that it trusts: check cert_file and key_file";
  } else if (!options_.proxy.empty() && sends_ == 0 && tunnel_status / 100 != 2) {
    result_.hint = "check the host, port and credentials in the `proxy` setting, and that the proxy allows and can reach the server";
  }
}

int HttpTransfer::on_connected(void* self, char* /*peer_ip*/, char* /*local_ip*/, int /*peer_port*/, int /*local_port*/) noexcept {
  ++static_cast<HttpTransfer*>(self)->sends_;
  return CURL_PREREQFUNC_OK;
}

std::size_t HttpTransfer::on_body(char* data, std::size_t size, std::size_t count, void* self) noexcept {
  auto& transfer = *static_cast<HttpTransfer*>(self);
  HttpResult& result = transfer.result_;
  const std::size_t bytes = size * count;
  const std::size_t room = transfer.options_.max_body.bytes - result.body.size();
  try {
    result.body.append(data, std::min(bytes, room));
  } catch (...) {
    return CURL_WRITEFUNC_ERROR;
  }
  if (bytes <= room) return bytes;
  result.body_cut = true;
  transfer.drained_bytes_ += bytes - room;
  return transfer.drained_bytes_ > kDrainBytes ? CURL_WRITEFUNC_ERROR : bytes;
}

std::size_t HttpTransfer::on_header(char* data, std::size_t size, std::size_t count, void* self) noexcept {
  auto& transfer = *static_cast<HttpTransfer*>(self);
  const std::string_view line(data, size * count);
  if (line.starts_with("HTTP/")) transfer.headers_complete_ = false;  // the final response may follow a 1xx one
  if (line == "\r\n" || line == "\n") transfer.headers_complete_ = true;
  std::uint64_t& total = transfer.answer_header_bytes_;
  total += size * count;
  try {
    if (line.starts_with("HTTP/")) transfer.result_.header_lines.clear();
    transfer.result_.header_lines += line;
  } catch (...) {
    return 0;
  }
  return total > kAnswerHeaderBytesMax ? 0 : size * count;
}

}  // namespace sluice::detail
