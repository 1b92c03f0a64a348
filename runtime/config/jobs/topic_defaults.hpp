// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <chrono>
#include <cstdint>

#include <boost/json/object.hpp>

namespace sluice::config {

// A job's topic keeps delivered records up to these limits by default.
inline constexpr std::uint64_t kJobRetentionBytes = 64ULL << 20;
inline constexpr std::chrono::milliseconds kJobRetentionAge = std::chrono::days(1);

// The topic options that make a job delete its delivered records.
[[nodiscard]] boost::json::object job_topic_defaults();

// Those of them that apply beside the options of a job's [topic] and of [defaults.topic]. Before edition 4, any retention key turns all
// of them off.
[[nodiscard]] boost::json::object job_topic_defaults(const boost::json::object& topic, const boost::json::object& defaults,
                                                     std::int64_t edition);

}  // namespace sluice::config
