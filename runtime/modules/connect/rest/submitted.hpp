// SPDX-License-Identifier: Apache-2.0
// What a client of Kafka Connect's API has submitted. It is stored as the note of the translated definition.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <boost/json/object.hpp>

#include "core/base/result.hpp"
#include "runtime/modules/connect/translation/keys.hpp"

namespace sluice::connect {

// A number for each Kafka topic that grows while the connector uses the topic.
using TopicProgress = std::map<std::string, std::uint64_t>;

struct Submitted {
  std::string name{};
  bool is_source = false;
  Properties config{};
  TopicProgress topics_at_reset{};
  // A source's {partition, offset} from PATCH /offsets. Often empty.
  boost::json::object start{};
};

// Errors: base.limit.
[[nodiscard]] Result<std::string> encode_submitted(const Submitted& submitted);
// Returns nothing for the note of another writer.
[[nodiscard]] std::optional<Submitted> decode_submitted(std::string_view note);

[[nodiscard]] bool is_secret_config_key(std::string_view key);
// Replaces secrets and URL credentials with "***". A value that is just one reference to a config provider stays visible.
[[nodiscard]] boost::json::object masked_config(const Properties& config);
// Replaces each masked value with its value in `stored`. Errors: http.bad_request, which names the key.
[[nodiscard]] Result<void> restore_config(Properties& config, const Properties& stored);

}  // namespace sluice::connect
