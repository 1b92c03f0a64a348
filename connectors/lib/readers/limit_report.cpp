// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/readers/limit_report.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace sluice::readers {

std::size_t joined_bytes_max(const Options& options) {
  constexpr std::size_t kRecordPayloadBytesMax = (8U << 20) - (64U << 10);
  return std::min<std::size_t>(options.lines.max_line_bytes, kRecordPayloadBytesMax);
}

std::string_view size_limit_name(const Options& options) {
  return options.has_line_setting ? "`max_line_bytes`" : "the size limit";
}

std::optional<Condition> split_warning(std::string_view prefix, std::string_view input, const Record& record) {
  if (record.follows_detected_list) {
    return Condition{
        .code = fmt::format("{}.record_split", prefix),
        .text = fmt::format("{} has gained a second JSON document, and the first one was delivered as the objects of its list, without its "
                            "other fields",
                            input),
        .hint = "Set `array_field = \".\"` to keep each document whole, or set it to the name of the list."};
  }
  if (record.split_by.empty()) return std::nullopt;
  return Condition{
      .code = fmt::format("{}.record_split", prefix),
      .text = fmt::format("records that exceed {} were split, the last one in {} at byte {}", record.split_by, input, record.end_offset),
      .hint = record.split_by.starts_with('`') ? "Check that these lines belong together, and raise the limit to keep them in one record."
                                               : "Check the input for a quote or a message that never ends."};
}

void report_limit(const Context& context, const Condition& warning) {
  if (context.is_one_off()) {
    context.set_condition(warning);
  } else {
    context.raise_condition(warning);
  }
}

}  // namespace sluice::readers
