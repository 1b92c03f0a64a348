// SPDX-License-Identifier: Apache-2.0
// gRPC's framing of a unary call, and its status codes. Pure. [any thread]
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace sluice::otlp {

inline constexpr std::string_view kGrpcType = "application/grpc";
inline constexpr std::string_view kProtobufType = "application/x-protobuf";
inline constexpr std::string_view kJsonType = "application/json";

inline constexpr std::size_t kGrpcPrefixBytes = 5;

enum class GrpcStatus : std::uint8_t {
  kOk = 0,
  kInvalidArgument = 3,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kUnimplemented = 12,
  kUnavailable = 14,
  kUnauthenticated = 16,
};

struct GrpcMessage {
  std::string_view bytes{};
  bool is_compressed = false;
};

[[nodiscard]] std::string frame_grpc_message(GrpcMessage message);
// Throws RecordError unless the body is exactly one message.
[[nodiscard]] GrpcMessage read_grpc_message(std::string_view body);

// The first value of a Content-Type header, in lower case and without parameters.
[[nodiscard]] std::string media_type_of(std::string_view header);

}  // namespace sluice::otlp
