// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <sluice/context.hpp>
#include <sluice/mirror/target.hpp>

namespace sluice::mirror {

// Logs what a target table does not keep. Each message appears once, although a transaction can be repeated.
class LossLog {
 public:
  explicit LossLog(const Context& context) : context_(context) {}

  void note_replaced_rows(const TargetName& target);
  // `columns` are the source's, and the target has just followed them.
  void note_types(Target& target, const TargetName& name, const std::vector<TrackedColumn>& columns);
  // Takes the value of kCollationsHeader, after the target has followed the table.
  void note_collations(Target& target, const TrackedTable& table, std::string_view collations);

 private:
  void log_once(LogLevel level, const std::string& text);

  const Context& context_;
  std::set<std::string> logged_;
};

}  // namespace sluice::mirror
