// SPDX-License-Identifier: Apache-2.0
// Topic options in requests and responses.
#pragma once

#include <boost/json.hpp>

#include "core/client/topic.hpp"

namespace sluice::http {

// Returns `options` with the fields of a request. An absent or null field changes nothing, except that null removes a limit.
[[nodiscard]] Result<client::TopicOptions> with_option_fields(client::TopicOptions options, const boost::json::object& body);
// Returns `options` with the request's `kafka_configs`, in which null resets a config.
[[nodiscard]] Result<client::TopicOptions> with_kafka_configs(client::TopicOptions options, const boost::json::object& body);
// Reads the options back from a topic's description, without its Kafka configs.
[[nodiscard]] Result<client::TopicOptions> described_options(const boost::json::value& topic);

}  // namespace sluice::http
