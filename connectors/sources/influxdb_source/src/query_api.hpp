// SPDX-License-Identifier: Apache-2.0
// Runs InfluxQL statements through /query, and hides how InfluxDB 1, 2 and 3 differ there.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <sluice/http/api.hpp>

namespace sluice::influxdb_source {

// InfluxDB 3 Core has refused a statement whose time range has too many files.
class TooManyFiles : public ConnectorError {
 public:
  TooManyFiles()
      : ConnectorError("influxdb.query_failed", "the query would scan more files than the server allows",
                       {.hint = "start the server with a higher --query-file-limit"}) {}
};

// The name in double quotes.
[[nodiscard]] std::string identifier(std::string_view name);
// The first series of a response, or a missing value.
[[nodiscard]] JsonValue series_of(const JsonResponse& response);

class QueryApi {
 public:
  QueryApi(const HttpApiSettings& settings, std::string database, const Context& context);

  // Returns the complete result. Throws TooManyFiles, or another ConnectorError.
  [[nodiscard]] JsonResponse run(const std::string& statement);

 private:
  [[nodiscard]] const HttpResult& get(const std::string& url);

  std::string database_;
  HttpApi api_;
  std::optional<HttpApi> token_api_;  // sends `token` with the scheme Token instead of Bearer
  bool uses_token_api_ = false;
};

}  // namespace sluice::influxdb_source
