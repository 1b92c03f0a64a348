// SPDX-License-Identifier: Apache-2.0
// Groups as JSON and as Prometheus text. Pure.
#pragma once

#include <boost/json/object.hpp>

#include "runtime/modules/kafka_api/groups/admin/group_lag.hpp"

namespace sluice::kafka_api {

[[nodiscard]] boost::json::object group_summary_json(const std::string& id, const GroupSnapshot& group, const TopicsByName& topics);
// The summary with members and partitions.
[[nodiscard]] boost::json::object group_json(const std::string& id, const GroupSnapshot& group, const TopicsByName& topics);
[[nodiscard]] std::string group_metrics(const GroupSnapshots& groups, const TopicsByName& topics);

}  // namespace sluice::kafka_api
