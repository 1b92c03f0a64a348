// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/source/position_origin.hpp"

#include <algorithm>
#include <exception>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/base/checksum.hpp"
#include "runtime/base/logging.hpp"
#include "runtime/pipeline/failure.hpp"
#include "runtime/pipeline/health/host_state.hpp"
#include "runtime/pipeline/supervisor/audit.hpp"

namespace sluice::pipeline {
namespace {

constexpr const char* kOriginFormat = "v1";

// Sources can share a topic, and the Kafka back end derives a transactional id from the name.
HostState origin_state(const store::Store& store, const config::ConnectorConfig& config) {
  return {store, config.streams.front().name, fmt::format("sluice__origin_{:016x}", xxh3_64(as_bytes(config.key))), {}};
}

std::string encode_origin(const config::SourceOrigin& origin) {
  boost::json::object settings;
  for (const auto& [name, digest] : origin)
    settings[name] = boost::json::object{{"hosts", boost::json::value_from(digest.hosts)}, {"resource", digest.resource}};
  return boost::json::serialize(boost::json::object{{kOriginFormat, settings}});
}

// Another format counts as no origin, because its digests are not comparable.
config::SourceOrigin decode_origin(std::string_view text) {
  if (text.empty()) return {};
  try {
    const boost::json::value root = boost::json::parse(text);
    config::SourceOrigin origin;
    for (const auto& setting : root.at(kOriginFormat).as_object()) {
      origin[setting.key()] = {.hosts = boost::json::value_to<std::vector<std::string>>(setting.value().at("hosts")),
                               .resource = std::string(setting.value().at("resource").as_string())};
    }
    return origin;
  } catch (const std::exception&) {
    return {};
  }
}

// Host lists with a common host name replicas of one server.
bool is_same_origin(const config::OriginDigest& left, const config::OriginDigest& right) {
  return left.resource == right.resource &&
         (left.hosts == right.hosts || std::ranges::find_first_of(left.hosts, right.hosts) != left.hosts.end());
}

// Compares only the settings that both have, since a new version of a plugin may declare others.
std::vector<std::string> changed_origin_settings(const config::SourceOrigin& stored, const config::SourceOrigin& configured) {
  std::vector<std::string> changed;
  for (const auto& [name, digest] : configured) {
    if (const auto old = stored.find(name); old != stored.end() && !is_same_origin(old->second, digest)) changed.push_back(name);
  }
  return changed;
}

std::optional<plugin::Outcome> review_new_origin(const store::Store& store, const config::ConnectorConfig& config,
                                                 const std::vector<std::string>& changed) {
  const auto states = newest_source_states(store, config);
  if (!states) return to_outcome(states.error());
  if (std::ranges::all_of(states->newest, [](const auto& split) { return split.second.state_version == 0; })) return std::nullopt;
  const std::string text =
      fmt::format("the source's {} changed, so its stored position may belong to other data", fmt::join(changed, " and "));
  const std::string reset = fmt::format("To read from the beginning, run `sluice state reset {}`.", config.key);
  if (!config.safeguards.stops_at_new_origin) {
    logging::Logger(config.key).warn("{} [pipeline.origin_changed] {}", text, reset);
    return std::nullopt;
  }
  return refused(plugin::OutcomeClass::kFatal, "pipeline.origin_changed", text,
                 fmt::format("{} If the same data has only moved, run `sluice state keep {}`. Or undo the change.", reset, config.key));
}

}  // namespace

std::optional<plugin::Outcome> check_origin(const store::Store& store, const config::ConnectorConfig& config) {
  if (config.safeguards.origin.empty()) return std::nullopt;
  const auto text = origin_state(store, config).read();
  if (!text) return to_outcome(text.error());
  const config::SourceOrigin stored = decode_origin(*text);
  if (stored == config.safeguards.origin) return std::nullopt;
  if (const auto changed = changed_origin_settings(stored, config.safeguards.origin); !changed.empty()) {
    if (auto refusal = review_new_origin(store, config, changed)) return refusal;
  }
  const auto adopted = adopt_origin(store, config);
  if (adopted) return std::nullopt;
  if (!stored.empty() || !adopted.error().is(client::Errc::kPartitionLimit)) return to_outcome(adopted.error());
  // Splits of an earlier release may fill the partition, and only the running source deletes those that have ended.
  logging::Logger(config.key).warn("cannot store the origin of the position before the next start: {}", adopted.error().message());
  return std::nullopt;
}

Result<void> adopt_origin(const store::Store& store, const config::ConnectorConfig& config) {
  if (config.safeguards.origin.empty()) return {};
  SLUICE_CHECK(store.topics.describe_topic(config.streams.front().name));  // the update would create it with the wrong options
  return origin_state(store, config).update([&](std::string_view) -> Result<std::string> {
    return encode_origin(config.safeguards.origin);
  });
}

}  // namespace sluice::pipeline
