// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_set>
#include <vector>

#include <sluice/json_document.hpp>

#include "schema.hpp"

namespace sluice::otlp {

// The signal of an event from split_request, or null for any other value.
[[nodiscard]] const Signal* signal_of(JsonValue event);

// Builds one request in Protobuf. Consecutive items share their resource, scope and metric if those are equal. After a RecordError, the
// request is incomplete.
class RequestBuilder {
 public:
  explicit RequestBuilder(const Signal& signal);

  // Restores the item of an event from split_request. A member that a transform has added becomes an attribute.
  void add_event(JsonValue event);
  // Adds an encoded LogRecord, whose resource has only a service name.
  void add_log_record(std::string_view service, std::string_view record);
  [[nodiscard]] std::string finish();

 private:
  // A message on the way from the request to an item.
  struct Level {
    std::uint32_t number = 0;  // of its field in the outer message
    bool is_repeated = true;
    std::string head{};     // its fields, except the children
    std::size_t start = 0;  // in request_, once it is open
  };

  void learn_members(const Message& type);
  void add_item(std::vector<Level> path);
  void close_levels(std::size_t kept);

  const Signal& signal_;
  std::unordered_set<std::string_view> known_members_;
  std::vector<Level> open_;
  std::string request_;
  std::string request_head_;
};

}  // namespace sluice::otlp
