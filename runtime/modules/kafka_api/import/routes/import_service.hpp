// SPDX-License-Identifier: Apache-2.0
// Private to this folder: the handlers of the import routes, and what they share.
#pragma once

#include "core/client/client.hpp"
#include "runtime/api/http/api_json.hpp"
#include "runtime/modules/kafka_api/broker/topics.hpp"
#include "runtime/modules/kafka_api/import/routes/import_routes.hpp"

namespace sluice::app {

// Thread-safe. The calls block.
struct ImportService {
  node::Node& node;
  client::Client& client;
  kafka_api::GroupCoordinator& groups;
  std::shared_ptr<kafka_api::Topics> topics;

  // The current catalog. Fails below feature level 3.
  [[nodiscard]] Result<kafka_api::TopicSetPtr> catalog() const;
};

// One partition of one incarnation of a topic. It points into the catalog.
struct ImportPartition {
  const metadata::Topic* topic;
  std::uint32_t index;

  [[nodiscard]] static Result<ImportPartition> find(const kafka_api::TopicSet& topics, const boost::json::object& fields);
  [[nodiscard]] GroupId group() const { return topic->groups.at(index); }
};

// These fail with http.bad_request if the field is missing or has another type.
[[nodiscard]] Result<std::uint64_t> import_number(const boost::json::object& fields, std::string_view name);
[[nodiscard]] Result<std::vector<const boost::json::object*>> import_items(const boost::json::object& fields, std::string_view name);

[[nodiscard]] Result<http::Response> import_topic(const ImportService& service, const http::Request& request);
[[nodiscard]] Result<http::Response> describe_imported_topic(const ImportService& service, const http::Request& request);
[[nodiscard]] Result<http::Response> read_import_digests(const ImportService& service, const http::Request& request);
[[nodiscard]] Result<http::Response> import_records(const ImportService& service, const http::Request& request);
[[nodiscard]] Result<http::Response> import_group(const ImportService& service, const http::Request& request);

}  // namespace sluice::app
