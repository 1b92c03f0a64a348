// SPDX-License-Identifier: Apache-2.0
// The types that the generated messages use.
#pragma once

#include <array>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.hpp"

namespace sluice::kafka_api {

using Uuid = std::array<std::byte, 16>;

// The type of a response field that the listener always leaves empty or null.
struct Nothing {
  template <typename Visit, typename Self>
  static void fields(Visit& /*visit*/, Self& /*self*/, std::int16_t /*version*/) {}
};

// A request type and the versions of it that the listener serves.
struct Api {
  std::string_view name;
  std::int16_t key = 0;
  std::int16_t first = 0;
  std::int16_t last = 0;
  std::int16_t first_flexible = 0;  // from this version on, lengths are varints and structures end with tagged fields
};

// The protocol's error codes that the listener sends.
enum class ErrorCode : std::int16_t {
  kUnknownServerError = -1,
  kNone = 0,
  kOffsetOutOfRange = 1,
  kCorruptMessage = 2,
  kUnknownTopicOrPartition = 3,
  kLeaderNotAvailable = 5,
  kNotLeaderOrFollower = 6,
  kRequestTimedOut = 7,
  kMessageTooLarge = 10,
  kOffsetMetadataTooLarge = 12,
  kCoordinatorLoadInProgress = 14,
  kCoordinatorNotAvailable = 15,
  kNotCoordinator = 16,
  kInvalidTopic = 17,
  kNotEnoughReplicas = 19,
  kInvalidRequiredAcks = 21,
  kIllegalGeneration = 22,
  kInconsistentGroupProtocol = 23,
  kInvalidGroupId = 24,
  kUnknownMemberId = 25,
  kInvalidSessionTimeout = 26,
  kRebalanceInProgress = 27,
  kInvalidCommitOffsetSize = 28,
  kTopicAuthorizationFailed = 29,
  kGroupAuthorizationFailed = 30,
  kClusterAuthorizationFailed = 31,
  kInvalidTimestamp = 32,
  kUnsupportedSaslMechanism = 33,
  kIllegalSaslState = 34,
  kUnsupportedVersion = 35,
  kTopicAlreadyExists = 36,
  kInvalidPartitions = 37,
  kInvalidReplicationFactor = 38,
  kInvalidReplicaAssignment = 39,
  kInvalidConfig = 40,
  kInvalidRequest = 42,
  kPolicyViolation = 44,
  kOutOfOrderSequenceNumber = 45,
  kDuplicateSequenceNumber = 46,
  kInvalidProducerEpoch = 47,
  kInvalidTxnState = 48,
  kTransactionalIdAuthorizationFailed = 53,
  kSecurityDisabled = 54,
  kOperationNotAttempted = 55,
  kKafkaStorageError = 56,
  kSaslAuthenticationFailed = 58,
  kDelegationTokenAuthDisabled = 61,
  kDelegationTokenRequestNotAllowed = 64,
  kNonEmptyGroup = 68,
  kGroupIdNotFound = 69,
  kFetchSessionIdNotFound = 70,
  kInvalidFetchSessionEpoch = 71,
  kFencedLeaderEpoch = 74,
  kUnknownLeaderEpoch = 75,
  kUnsupportedCompressionType = 76,
  kMemberIdRequired = 79,
  kGroupMaxSizeReached = 81,
  kFencedInstanceId = 82,
  kGroupSubscribedToTopic = 86,
  kInvalidRecord = 87,
  kUnstableOffsetCommit = 88,
  kResourceNotFound = 91,
  kDuplicateResource = 92,
  kUnknownTopicId = 100,
  kTransactionalIdNotFound = 105,
  kMismatchedEndpointType = 114,
  kUnsupportedEndpointType = 115,
  kInvalidRegularExpression = 128,
};

// An error for a Kafka client. Not every response has a field for the message.
struct Refusal {
  ErrorCode code = ErrorCode::kUnknownServerError;
  std::string message{};
};
template <typename T>
using Outcome = std::expected<T, Refusal>;

[[nodiscard]] inline std::unexpected<Refusal> refuse(ErrorCode code, std::string message = {}) {
  return std::unexpected(Refusal{code, std::move(message)});
}

}  // namespace sluice::kafka_api
