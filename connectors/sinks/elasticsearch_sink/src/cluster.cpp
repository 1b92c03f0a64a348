// SPDX-License-Identifier: Apache-2.0
#include "cluster.hpp"

#include <fmt/format.h>

namespace sluice::elasticsearch_sink {

Cluster::Cluster(const Settings& settings, const Context& context)
    : settings_(settings), context_(context), service_(settings, context.stop(), 16 * kMiB), nodes_{settings.endpoint("")} {
  service_.authorize("ApiKey", settings.api_key);
  service_.authorize("Bearer", settings.token);
  for (const std::string& url : settings.failover_urls) nodes_.push_back(url.substr(0, url.find_last_not_of('/') + 1));
}

template <typename Send>
const HttpResult& Cluster::on_any_node(const std::string& target, const Send& send_to) {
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

const HttpResult& Cluster::send(std::string_view method, const std::string& target) {
  return on_any_node(target, [&](const std::string& url) -> const HttpResult& { return service_.send({.method = method, .url = url}); });
}

const HttpResult& Cluster::post(const std::string& target, std::string_view content_type, std::string_view body) {
  return on_any_node(
      target, [&](const std::string& url) -> const HttpResult& { return post_bulk(service_, url, content_type, body, settings_.gzip); });
}

}  // namespace sluice::elasticsearch_sink
