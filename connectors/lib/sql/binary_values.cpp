// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/binary_values.hpp"

#include <fmt/format.h>

#include <sluice/base64.hpp>

namespace sluice::sql {

bool is_bytea_text(std::string_view text) {
  return text.starts_with("\\x") && text.size() % 2 == 0 && text.find_first_not_of("0123456789abcdef", 2) == std::string_view::npos;
}

void Base64Warning::check(std::string_view table, const Field& field) {
  if (field.value.kind() != JsonKind::kString) return;
  const std::string_view text = field.value.text();
  if (text.empty() || text.starts_with('\\')) return;
  const std::string column = fmt::format("{}.{}", table, field.name);
  if (shown_.contains(column) || !base64_decode(text)) return;
  shown_.insert(column);
  context_.set_condition({.code = code_,
                          .subject = column,
                          .text = fmt::format("the binary column {} gets text that looks like base64, and stores it undecoded", column),
                          .hint = "Set connect_types = true in the Avro or Protobuf input_format, or use connect_json for Kafka Connect's "
                                  "JSON. Then write the rows again."});
}

}  // namespace sluice::sql
