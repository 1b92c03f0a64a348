// SPDX-License-Identifier: Apache-2.0
#include "grpc.hpp"

#include <sluice/http_request_head.hpp>

#include "wire.hpp"

namespace sluice::otlp {

std::string frame_grpc_message(GrpcMessage message) {
  std::string body(1, message.is_compressed ? '\1' : '\0');
  for (const unsigned shift : {24, 16, 8, 0}) body += static_cast<char>(message.bytes.size() >> shift);
  return body.append(message.bytes);
}

GrpcMessage read_grpc_message(std::string_view body) {
  if (body.size() < kGrpcPrefixBytes || (body[0] != '\0' && body[0] != '\1')) throw_invalid("the gRPC call has no valid message prefix");
  std::size_t length = 0;
  for (const unsigned char byte : body.substr(1, 4)) length = (length << 8) | byte;
  if (length != body.size() - kGrpcPrefixBytes) throw_invalid("the gRPC call must have exactly one whole message");
  return {.bytes = body.substr(kGrpcPrefixBytes), .is_compressed = body[0] == '\1'};
}

std::string media_type_of(std::string_view header) {
  const std::vector<std::string> parts = split_http_list(header, ';');
  return parts.empty() ? "" : parts.front();
}

}  // namespace sluice::otlp
