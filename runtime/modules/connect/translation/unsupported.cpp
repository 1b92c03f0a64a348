// SPDX-License-Identifier: Apache-2.0
#include <array>

#include <fmt/format.h>

#include "runtime/base/text.hpp"
#include "runtime/modules/connect/translation/shared_keys.hpp"

namespace sluice::connect {
namespace {

constexpr std::size_t kShownClassBytesMax = 200;

struct MissingClass {
  std::string_view pattern;
  std::string_view missing;
};

// The first match applies.
constexpr auto kMissingClasses = std::to_array<MissingClass>({
    {"*SqlServer*", "Sluice has no SQL Server connector"},
    {"*Oracle*", "Sluice has no Oracle connector"},
    {"*Cassandra*", "Sluice has no Cassandra connector"},
    {"com.datastax.*", "Sluice has no Cassandra connector"},
    {"*BigQuery*", "Sluice has no BigQuery connector"},
    {"*Snowflake*", "Sluice has no Snowflake connector"},
    {"*Mqtt*", "Sluice translates only Confluent's MQTT connectors and Lenses' source; its own are mqtt_source and mqtt_sink"},
    {"*ClickHouse*", "Sluice translates only ClickHouse's own sink connector"},
    {"*Redis*", "Sluice does not translate this class; its own connectors are redis_source and redis_sink"},
    {"*Http*", "Sluice does not translate this class; its own connectors are http_source and http_sink"},
    {"*Mirror*Connector", "Sluice does not translate this class; `sluice import kafka --follow` copies a Kafka cluster"},
    {"*", "Sluice does not translate this class, and cannot load Java classes"},
});

}  // namespace

std::string unsupported_class_reason(std::string_view name) {
  const std::string shown = clean_text(name, kShownClassBytesMax);
  const auto* known = kMissingClasses.begin();
  while (!matches_pattern(known->pattern, name)) ++known;
  return fmt::format(
      "{} is not supported. {}. Run it unchanged on a stock Connect worker: give it the [kafka_api] address as bootstrap.servers, "
      "and set connect_api.worker to its URL",
      shown, known->missing);
}

}  // namespace sluice::connect
