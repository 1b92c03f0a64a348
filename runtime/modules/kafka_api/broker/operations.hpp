// SPDX-License-Identifier: Apache-2.0
// What a caller may do, as the bit sets of Kafka's "authorized operations".
#pragma once

#include "runtime/modules/kafka_api/broker/call.hpp"

namespace sluice::kafka_api {

// The bits of Kafka's AclOperation.
namespace acl {
inline constexpr std::int32_t kRead = 1 << 3;
inline constexpr std::int32_t kWrite = 1 << 4;
inline constexpr std::int32_t kCreate = 1 << 5;
inline constexpr std::int32_t kDelete = 1 << 6;
inline constexpr std::int32_t kAlter = 1 << 7;
inline constexpr std::int32_t kDescribe = 1 << 8;
inline constexpr std::int32_t kClusterAction = 1 << 9;
inline constexpr std::int32_t kDescribeConfigs = 1 << 10;
inline constexpr std::int32_t kAlterConfigs = 1 << 11;
inline constexpr std::int32_t kIdempotentWrite = 1 << 12;
}  // namespace acl

// For a topic that the caller can see.
[[nodiscard]] inline std::int32_t topic_operations(const Caller& caller) {
  return acl::kRead | acl::kDescribe | acl::kDescribeConfigs | (caller.key.role >= http::Role::kReadWrite ? acl::kWrite : 0) |
         (caller.key.role >= http::Role::kAdmin ? acl::kCreate | acl::kDelete | acl::kAlter | acl::kAlterConfigs : 0);
}

// For a group that the caller can see.
[[nodiscard]] inline std::int32_t group_operations(const Caller& caller) {
  return acl::kRead | acl::kDescribe | acl::kDescribeConfigs |
         (caller.key.role >= http::Role::kAdmin ? acl::kDelete | acl::kAlterConfigs : 0);
}

[[nodiscard]] inline std::int32_t cluster_operations(const Caller& caller) {
  const bool owns_cluster = caller.key.role >= http::Role::kAdmin && caller.key.streams.empty();
  return acl::kDescribe | acl::kDescribeConfigs | (caller.key.role >= http::Role::kReadWrite ? acl::kIdempotentWrite : 0) |
         (owns_cluster ? acl::kCreate | acl::kAlter | acl::kClusterAction | acl::kAlterConfigs : 0);
}

}  // namespace sluice::kafka_api
