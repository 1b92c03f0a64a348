// SPDX-License-Identifier: Apache-2.0
#include "runtime/changes/loss.hpp"

#include <fmt/format.h>

#include "runtime/changes/json_fields.hpp"

namespace sluice::changes {
namespace {

Loss loss_of(const boost::json::value& item) {
  return {.table = text_of(item, "table"),
          .source = text_of(item, "source"),
          .origin = text_of(item, "origin"),
          .version = integer_of(item, "version"),
          .needs_truncate = field_of(item, "needs_truncate") == true,
          .is_lasting = field_of(item, "is_lasting") == true,
          .is_outbox = field_of(item, "is_outbox") == true};
}

}  // namespace

std::string Loss::name() const {
  return source.empty() && is_lasting ? table : source + (is_outbox ? '/' : ' ') + table;
}

std::string Loss::hint(std::string_view connector, bool has_transforms) const {
  std::string text =
      has_transforms ? fmt::format("Fix the transform; `sluice dlq list {}` shows the errors of dead letters. ", connector) : "";
  if (is_outbox) {
    text += "Publish the missing messages again.";
  } else if (source.empty() && is_lasting) {
    text += "Empty the table's copy, and have Debezium take a snapshot of it.";
  } else {
    text += fmt::format("{} `sluice connector snapshot {} {}`{}.", has_transforms ? "Then run" : "Run", source, table,
                        has_transforms ? ", which clears this warning" : "");
    if (needs_truncate) text += R"( A delete was lost, so the source needs `debezium.skipped_operations = "none"`.)";
  }
  return text;
}

std::string Loss::encode() const {
  return boost::json::serialize(boost::json::object{{"table", table},
                                                    {"source", source},
                                                    {"origin", origin},
                                                    {"version", version},
                                                    {"needs_truncate", needs_truncate},
                                                    {"is_lasting", is_lasting},
                                                    {"is_outbox", is_outbox}});
}

Loss Loss::decode(std::string_view text) {
  return loss_of(parse_or_null(text));
}

std::vector<std::pair<Loss, std::int64_t>> Loss::decode_released(std::string_view text) {
  std::vector<std::pair<Loss, std::int64_t>> losses;
  const boost::json::value list = parse_or_null(text);
  if (!list.is_array()) return losses;
  for (const boost::json::value& item : list.get_array()) losses.emplace_back(loss_of(item), integer_of(item, "since_us"));
  return losses;
}

}  // namespace sluice::changes
