// SPDX-License-Identifier: Apache-2.0
#include "request_signer.hpp"

#include <algorithm>
#include <vector>

#include <sluice/values/bytes.hpp>

#include "connectors/lib/aws/responses.hpp"

namespace sluice::elasticsearch_sink {
namespace {

aws::Settings account_with_region(const Settings& settings) {
  aws::Settings account = settings.aws;
  if (account.region.empty()) account.region = domain_region(settings.url);
  account.region = aws::resolve_region(account);
  if (account.region.empty()) throw ConfigError("/aws/region", "sigv4 needs the domain's region", "set aws.region or AWS_REGION");
  return account;
}

// The sink has written the query, so each parameter has a value and valid escapes.
aws::Fields query_fields(std::string_view query) {
  aws::Fields fields;
  while (!query.empty()) {
    const std::string_view parameter = query.substr(0, query.find('&'));
    const std::string name(parameter.substr(0, parameter.find('=')));
    std::string& value = fields[name];
    for (std::size_t at = name.size() + 1; at < parameter.size(); ++at) {
      if (parameter[at] == '%' && values::decode_hex(parameter.substr(at + 1, 2), value)) {
        at += 2;
      } else {
        value += parameter[at];
      }
    }
    query.remove_prefix(std::min(parameter.size() + 1, query.size()));
  }
  return fields;
}

}  // namespace

std::string domain_region(const std::string& url) {
  const std::string origin = parse_url(url).origin;
  const std::size_t end = std::min(origin.rfind(".es.amazonaws.com"), origin.rfind(".on.aws:"));
  if (end == std::string::npos) return "";
  const std::size_t start = origin.find_last_of("./", end - 1) + 1;
  return origin.substr(start, end - start);
}

RequestSigner::RequestSigner(const Settings& settings, const Context& context)
    : settings_(settings),
      account_(account_with_region(settings)),
      credentials_(account_, settings.http_options(), context.stop(), {}, aws::TlsFiles::kForOtherServer) {}

const HttpResult& RequestSigner::send(HttpService& service, HttpRequest request) {
  std::string url(request.url.substr(0, request.url.find('?')));
  const std::size_t host = url.find("://") + 3;
  const std::size_t path = url.find('/', host);
  aws::Request signed_parts{.method = request.method,
                            .path = url.substr(path),
                            .query = query_fields(request.url.substr(std::min(url.size() + 1, request.url.size()))),
                            .body = request.body};
  std::string& name = signed_parts.headers["host"] = url.substr(host, path - host);
  if (name.ends_with(url.starts_with("https") ? ":443" : ":80")) name.erase(name.rfind(':'));
  // A tunnel to a domain in a VPC needs its own Host header.
  if (const std::string* const own = find_http_header(settings_.headers, "Host")) name = settings_.headers.at(*own).reveal();
  aws::sign(signed_parts, credentials_.get(), {.service = "es", .region = account_.region, .now = std::time(nullptr)});
  std::vector<HttpHeader> headers(request.headers.begin(), request.headers.end());
  for (const auto& [header, value] : signed_parts.headers) headers.push_back({header, value});
  if (!signed_parts.query.empty()) url += '?' + aws::encode_query(signed_parts.query);
  request.url = url;
  request.headers = headers;
  const HttpResult& response = service.send(request);
  const auto says = [&](const char* text) { return response.body.find(text) != std::string::npos; };
  // The callers would take this status for a missing privilege. The body can quote the session token.
  if (response.status == 403 && (says("security token") || says("request signature") || says("Signature ") || says("Credential should"))) {
    credentials_.invalidate();
    throw ConnectorError("elasticsearch.unavailable", "AWS rejected the signature: " + aws::describe_error(response.body, {}),
                         {.hint = "check the credentials, aws.region and this machine's clock", .http_status = response.status});
  }
  return response;
}

}  // namespace sluice::elasticsearch_sink
