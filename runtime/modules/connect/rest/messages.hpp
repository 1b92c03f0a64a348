// SPDX-License-Identifier: Apache-2.0
// The bodies of requests and responses in Kafka Connect's API.
#pragma once

#include <boost/json.hpp>

#include "runtime/api/http/message.hpp"
#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

using Reply = Result<http::Response>;

inline constexpr std::size_t kNameInProblemBytesMax = 300;

[[nodiscard]] http::Response connect_json(const boost::json::value& body, unsigned status = 200);
[[nodiscard]] http::Response connect_error(unsigned status, std::string_view message);
[[nodiscard]] std::unexpected<Error> bad_connect_request(std::string message);

// These fail with http.bad_request.
[[nodiscard]] Result<boost::json::object> request_object(const http::Request& request, bool numbers_as_text = true);
[[nodiscard]] Result<Properties> config_from(const boost::json::object& map);
// Adds the name, or checks the one that the map has.
[[nodiscard]] Result<Properties> named_config(const boost::json::object& map, const std::string& name);
// The named configuration in the body of POST /connectors.
[[nodiscard]] Result<Properties> posted_config(boost::json::object body);

}  // namespace sluice::connect
