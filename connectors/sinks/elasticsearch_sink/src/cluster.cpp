// SPDX-License-Identifier: Apache-2.0
#include "cluster.hpp"

#include <fmt/format.h>

#include <array>

#include <sluice/gzip.hpp>

namespace sluice::elasticsearch_sink {

std::string index_path(std::string_view index) {
  return '/' + url_encode(index);
}

bool is_refusal(const HttpResult& response) {
  return response.status == 400 || response.status == 403 || response.status == 404;
}

bool is_missing_index(const HttpResult& response) {
  return response.status == 404 && response.body.find("index_not_found_exception") != std::string::npos;
}

JsonValue parse_response(const HttpResult& response, JsonDocument& document) {
  if (is_refusal(response)) {
    throw TransientError("elasticsearch.unavailable",
                         fmt::format("a request failed with status {}: {}", response.status, response.body.substr(0, 500)),
                         {.http_status = response.status});
  }
  if (response.status != 200) throw_http_error(response);
  try {
    return document.parse(response.body);
  } catch (const RecordError&) {
    throw_http_error(response, "check that `url` is the REST endpoint of Elasticsearch or OpenSearch");
  }
}

// A mirror reads documents back, and the server accepts up to 100 MB for one.
Cluster::Cluster(const Settings& settings, const Context& context)
    : settings_(settings),
      context_(context),
      service_(settings, context.stop(), (settings.mode == Mode::kCdc ? 128 : 16) * kMiB),
      nodes_{settings.endpoint("")} {
  if (settings.sigv4) signer_.emplace(settings, context);
  service_.authorize("ApiKey", settings.api_key);
  service_.authorize("Bearer", settings.token);
  for (const std::string& url : settings.failover_urls) nodes_.push_back(url.substr(0, url.find_last_not_of('/') + 1));
}

const HttpResult& Cluster::on_any_node(HttpRequest request) {
  const std::string target(request.url);
  const auto send_to = [&](const std::string& url) -> const HttpResult& {
    request.url = url;
    return signer_ ? signer_->send(service_, request) : service_.send(request);
  };
  for (std::size_t tried = 1; tried < nodes_.size(); ++tried) {
    std::string problem;
    try {
      const HttpResult& response = send_to(nodes_[current_] + target);
      // These come from a proxy without a node, or from a node without its cluster.
      if (response.status < 502 || response.status > 504) return response;
      problem = "status " + std::to_string(response.status);
    } catch (const ConnectorError& error) {
      problem = error.what();
    }
    const std::string& failed = nodes_[current_];
    current_ = (current_ + 1) % nodes_.size();
    context_.log(LogLevel::kWarn, fmt::format("the node {} failed, trying {}: {}", failed, nodes_[current_], problem));
  }
  return send_to(nodes_[current_] + target);
}

const HttpResult& Cluster::send(std::string_view method, const std::string& target, std::string_view json_body) {
  const std::array<HttpHeader, 1> headers{{{"Content-Type", "application/json"}}};
  return on_any_node({.method = method, .url = target, .headers = std::span(headers).first(json_body.empty() ? 0 : 1), .body = json_body});
}

const HttpResult& Cluster::post(const std::string& target, std::string_view content_type, std::string_view body) {
  const std::array<HttpHeader, 2> headers{{{"Content-Type", content_type}, {"Content-Encoding", "gzip"}}};
  if (settings_.gzip) return on_any_node({.method = "POST", .url = target, .headers = headers, .body = gzip_compress(body)});
  return on_any_node({.method = "POST", .url = target, .headers = std::span(headers).first(1), .body = body});
}

}  // namespace sluice::elasticsearch_sink
