// SPDX-License-Identifier: Apache-2.0
#include <sluice/change/encoding_check.hpp>

#include <fmt/format.h>

#include <sluice/outcome.hpp>

namespace sluice::cdc {
namespace {

constexpr std::string_view kKeepEncodedHint =
    R"(To store the values as they are, add the transform { type = "add_fields", fields = { "$headers.sluice.values" = "raw" } }.)";

bool is_encoded_type(JsonValue schema) {
  const std::string_view type = schema["type"].text();
  if (type == "array") return is_encoded_type(schema["items"]);
  const std::string_view name = schema["name"].text();
  const bool is_time =
      name.starts_with("org.apache.kafka.connect.data.") || (name.starts_with("io.debezium.time.") && !name.ends_with("Year"));
  return type == "bytes" || (type == "struct" && name.starts_with("io.debezium.data.")) || (is_time && type.starts_with("int"));
}

// Empty if there is none.
std::string_view first_encoded_column(JsonValue envelope_schema) {
  for (const JsonValue part : envelope_schema["fields"]) {
    if (part["field"].text() != "after") continue;
    for (const JsonValue column : part["fields"]) {
      if (is_encoded_type(column)) return column["field"].text();
    }
  }
  return {};
}

}  // namespace

void EncodingCheck::check(const Record& record, const ChangeEvent& event) {
  check_untyped_integer(record);
  if (!event.source_columns.empty() || !header_or_empty(record, kValuesHeader).empty()) return;
  if (event.envelope.key() != "payload") {
    if (warned_ || !event.envelope["source"]["version"].exists()) return;
    warn("the Debezium events have no schema, so decimals and bytes may be stored as base64, and times as numbers",
         R"(Set schemas.enable=true in Kafka Connect and input_format = "connect_json" here, or connect_types = true for Avro.)");
    return;
  }
  if (warned_) return;
  const std::string_view column = first_encoded_column(document_.parse(record.payload_or_empty())["schema"]);
  if (column.empty()) return;
  const std::string text =
      fmt::format("column {} of table {} arrives in Debezium's encoding, as base64 or an epoch number", column, event.table);
  const std::string hint = R"(Add input_format = "connect_json" at the top of this sink's file.)";
  warn(text, hint + " Then empty the target and write its rows again.");
}

void EncodingCheck::check_row(const Record& record) {
  check_untyped_integer(record);
  if (warned_ || header_or_empty(record, kValuesHeader) != "connect_encoded") return;
  warn("the unwrapped rows have Debezium's encoding, so decimals and bytes are stored as base64, and times as numbers",
       R"(Add input_format = "connect_json" to the connector that runs unwrap_envelope.)");
}

void EncodingCheck::check_untyped_integer(const Record& record) {
  const std::string_view column = warned_of_integer_ ? "" : header_or_empty(record, kUntypedIntegerHeader);
  if (column.empty()) return;
  warned_of_integer_ = true;
  context_.set_condition(
      {.code = "mirror.encoded_values",
       .subject = "protobuf",
       .text = fmt::format("Debezium's Protobuf schema does not show whether int64 columns such as {} are times; a time is stored as a "
                           "number, whose unit changes with the column's precision",
                           column),
       .hint = R"(Set Debezium's time.precision.mode to isostring. If no int64 column is a time, add the transform { type = )"
               R"("delete_fields", fields = ["$headers.sluice.untyped_integer"], warn_missing = false }.)"});
}

void EncodingCheck::warn(const std::string& text, const std::string& hint) {
  warned_ = true;
  context_.set_condition({.code = "mirror.encoded_values", .text = text, .hint = fmt::format("{} {}", hint, kKeepEncodedHint)});
}

}  // namespace sluice::cdc
