// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <sluice/http/bulk.hpp>

#include "cluster.hpp"

namespace sluice::elasticsearch_sink {

// Throws RecordError for an id for which the server would reject the whole request.
void check_document_id(std::string_view id);
// Appends the first line of a bulk item.
void append_action(std::string_view action, std::string_view index, std::string_view id, std::string& out, std::string_view routing = {});

// The requests that the sink makes, and the classification of their errors.
class BulkApi {
 public:
  BulkApi(const Settings& settings, Cluster& cluster);

  // Returns the status of a refusal that may not apply to writes, or 0.
  [[nodiscard]] int probe();
  // Throws ConnectorError if the pipeline is missing, or if `index` is closed, blocked or of the wrong kind. An empty name is not checked.
  // A request that the user may not make checks nothing.
  void check_target(const std::string& index);
  // Sends the unsettled rows, each of which is one bulk item or empty. Throws at the first item that must be retried.
  // An update that finds no document is rejected with status 404.
  void send(BulkBody& body);

 private:
  void send_rows(BulkBody& body, std::uint32_t first, std::uint32_t end);
  // Throws ConnectorError unless the response is a 200 with valid JSON.
  JsonValue parse(const HttpResult& response);

  const Settings& settings_;
  Cluster& cluster_;
  bool has_several_indexes_;
  std::string bulk_target_ = "/_bulk?filter_path=items.*.status,items.*.error";
  JsonDocument response_;
};

}  // namespace sluice::elasticsearch_sink
