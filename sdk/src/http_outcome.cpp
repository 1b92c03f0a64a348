// SPDX-License-Identifier: Apache-2.0
#include "http_outcome.hpp"

#include <algorithm>
#include <array>

#include <sluice/http_client.hpp>

namespace sluice {
namespace {

constexpr std::size_t kBodyInTextBytes = 500;

struct StatusHint {
  int status;
  const char* hint;
};
constexpr auto kStatusHints = std::to_array<StatusHint>({
    {400, "the server rejected the record: compare its payload with the format that the server expects"},
    {401, "check the credentials in the configuration"},
    {402, "check the billing status and quota of the account"},
    {403, "check the credentials and their permissions"},
    {404, "check the path of the URL"},
    {405, "check the method and the path of the URL"},
    {407, "check the user name and password in the `proxy` setting"},
    {410, "the endpoint was removed: configure its new URL"},
    {413, "the request exceeds the server's size limit: lower the batch size"},
    {415, "check that the server accepts the Content-Type and the compression"},
    {421, "the server does not serve this host name: check the host in the URL"},
    {426, "the server requires another protocol: try an https:// URL"},
    {495, "the server rejected the client certificate: renew it, or check that the server trusts its CA"},
    {496, "the server requires a client certificate: set tls.cert_file and tls.key_file"},
    {497, "the port requires TLS: use an https:// URL"},
    {502, "a gateway cannot reach the service: check that the service is running"},
    {503, "the service is down or overloaded: check its health"},
    {504, "a gateway timed out waiting for the service: check its health"},
});

std::string hint_of(int status) {
  if (status >= 300 && status < 400) return "redirects are not followed: configure the URL that the server redirects to";
  const auto* found = std::find_if(kStatusHints.begin(), kStatusHints.end(), [status](const StatusHint& h) { return h.status == status; });
  return found == kStatusHints.end() ? "" : found->hint;
}

std::string_view skip_blanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

bool starts_with_markup(std::string_view text, std::string_view markup) {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c; };
  return std::ranges::equal(text.substr(0, markup.size()), markup, {}, lower, lower);
}

// The first line of text outside tags, scripts and styles. The title precedes all other text of a page.
std::string_view first_html_text(std::string_view html) {
  while (html.starts_with('<')) {
    std::size_t end = 0;
    if (html.starts_with("<!--")) end = html.find("-->");
    if (starts_with_markup(html, "<script") || starts_with_markup(html, "<style")) {
      end = html.find("</");
      while (end != std::string_view::npos && !starts_with_markup(html.substr(end + 2), html.substr(1, 5))) end = html.find("</", end + 2);
    }
    end = html.find('>', end);
    if (end == std::string_view::npos) return {};
    html = skip_blanks(html.substr(end + 1));
  }
  html = html.substr(0, html.find_first_of("<\r\n"));
  return html.substr(0, html.find_last_not_of(" \t") + 1);
}

// nginx sends its TLS errors 495 to 497 with status 400, which would blame the record. Only the page's title tells them apart.
int effective_status(const HttpResult& result) {
  if (result.status != 400) return result.status;
  const std::string title = detail::body_excerpt(result.body, kBodyInTextBytes);
  if (title == "400 The SSL certificate error") return 495;
  if (title == "400 No required SSL certificate was sent") return 496;
  if (title == "400 The plain HTTP request was sent to HTTPS port") return 497;
  return result.status;
}

Outcome outcome_of_answer(const HttpResult& result, int status, Verdict verdict) {
  Outcome outcome;
  outcome.outcome_class = verdict.outcome_class;
  outcome.scope = verdict.scope;
  outcome.code = "http.status";
  outcome.text = "the server answered " + std::to_string(result.status);
  if (const std::string excerpt = detail::body_excerpt(result.body, kBodyInTextBytes); !excerpt.empty()) outcome.text += ": " + excerpt;
  const bool is_rate_limit = result.status == 403 && result.retry_after.count() > 0;
  outcome.hint = is_rate_limit ? "the server limits the rate of requests: if this lasts, send fewer" : hint_of(status);
  outcome.http_status = status;
  outcome.retry_after = result.retry_after;
  return outcome;
}

Outcome outcome_of_failure(const HttpResult& result, TransportFailure failure, bool idempotent) {
  const Verdict verdict = classify_transport_failure(failure, idempotent);
  Outcome outcome;
  outcome.outcome_class = verdict.outcome_class;
  outcome.scope = verdict.scope;
  outcome.code = failure == TransportFailure::kNotSent ? "http.not_sent" : "http.no_answer";
  outcome.text = failure == TransportFailure::kNotSent ? "the request could not be sent: " : "no response to the request: ";
  outcome.text += result.problem;
  outcome.hint = result.hint;
  return outcome;
}

}  // namespace

std::string detail::body_excerpt(std::string_view body, std::size_t bytes_max) {
  const std::string_view start = skip_blanks(body);
  const bool is_html = starts_with_markup(start, "<!doctype html") || starts_with_markup(start, "<html");
  const std::string_view text = is_html ? first_html_text(start) : std::string_view();
  return std::string((text.empty() ? body : text).substr(0, bytes_max));
}

std::optional<Outcome> http_outcome(const HttpResult& result, bool idempotent) {
  switch (result.end) {
    case HttpEnd::kAnswered: {
      const int status = effective_status(result);
      const auto verdict = classify_http_status(status);
      return verdict ? std::optional(outcome_of_answer(result, status, *verdict)) : std::nullopt;
    }
    case HttpEnd::kNotSent:
      return outcome_of_failure(result, TransportFailure::kNotSent, idempotent);
    case HttpEnd::kBrokenWhileSending:
      return outcome_of_failure(result, TransportFailure::kBrokenWhileSending, idempotent);
    case HttpEnd::kBrokenAfterSending:
      return outcome_of_failure(result, TransportFailure::kBrokenAfterSending, idempotent);
    case HttpEnd::kCancelled:
      break;
  }
  return CancelledError().outcome();
}

}  // namespace sluice
