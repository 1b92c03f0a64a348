// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include <sluice/change_event.hpp>
#include <sluice/context.hpp>

namespace sluice::cdc {

// Notices Debezium events that no input format has converted. Their decimals and bytes are base64, and their times are numbers.
class EncodingCheck {
 public:
  explicit EncodingCheck(const Context& context) : context_(context) {}

  void check(const Record& record, const ChangeEvent& event);
  // For a record that is not a change event, but may be the row of one.
  void check_row(const Record& record);

 private:
  void check_untyped_integer(const Record& record);
  void warn(const std::string& text, const std::string& hint);

  const Context& context_;
  bool warned_ = false;
  bool warned_of_integer_ = false;
  JsonDocument document_;
};

}  // namespace sluice::cdc
