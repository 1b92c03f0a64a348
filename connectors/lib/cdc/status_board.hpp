// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include <sluice/context.hpp>

namespace sluice::cdc {

// The conditions and table states that a source shows. Only differences are sent to the host.
class StatusBoard {
 public:
  using Conditions = std::map<std::pair<std::string, std::string>, Condition>;  // by code and subject
  using Tables = std::map<std::string, TableStatus>;

  explicit StatusBoard(const Context& context) : context_(context) {}

  // Replaces everything that was shown.
  void show(Conditions conditions, Tables tables);
  // Empty if the table is not shown.
  [[nodiscard]] std::string state_of(const std::string& label) const;

 private:
  const Context& context_;
  Conditions conditions_;
  Tables tables_;
};

}  // namespace sluice::cdc
