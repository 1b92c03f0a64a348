// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <google/protobuf/dynamic_message.h>

#include "runtime/modules/registry/schemas/protobuf.hpp"

namespace sluice::registry::schemas {

// Throws FormatError if a text has grown too large. Full names make it longer than its source.
void check_printed_size(std::size_t bytes);
// A string literal. UTF-8 stays as it is, because Confluent's clients read an escaped byte as a character.
[[nodiscard]] std::string quote_proto(std::string_view text);
// Prefixes every line with two spaces, and ends the last line.
[[nodiscard]] std::string indent_proto(std::string_view text);

// Turns the options of a pool's descriptors back into text. Throws FormatError.
class ProtoOptionPrinter {
 public:
  explicit ProtoOptionPrinter(const pb::DescriptorPool& pool) : pool_(pool) {}

  // One `name = value` for each option. An option that no file of the pool declares has no name, and is omitted.
  [[nodiscard]] std::vector<std::string> print(const pb::Message& options);

 private:
  const pb::DescriptorPool& pool_;
  pb::DynamicMessageFactory factory_;
  std::size_t printed_bytes_ = 0;
};

}  // namespace sluice::registry::schemas
