// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/dead_letters/dead_letter_copy.hpp"

#include <tuple>

#include <fmt/format.h>

#include "core/entry/limits.hpp"
#include "runtime/store/kafka/names.hpp"

namespace sluice::pipeline {
namespace {

// The text of a transform's failure begins with the name of its step.
std::string_view connect_stage(const DeadLetterReason& reason) {
  if (reason.code != "pipeline.transform_failed") return "TASK_PUT";
  if (reason.text.starts_with("input_format")) return "VALUE_CONVERTER";
  if (reason.text.starts_with("input_key_format")) return "KEY_CONVERTER";
  return reason.text.starts_with("transforms[") ? "TRANSFORMATION" : "TASK_PUT";
}

}  // namespace

Headers dead_letter_copy_headers(const RecordView& record, const DeadLetterReason& reason, const std::string& connect_name) {
  Headers headers;
  for (const HeaderView header : record.headers) std::ignore = headers.add(header);
  if (connect_name.empty()) return headers;
  const std::size_t content_bytes = record.key.value_or(Bytes()).size() + record.payload.value_or(Bytes()).size();
  const auto add = [&](std::string_view suffix, std::string_view value) {
    const std::string name = fmt::format("__connect.errors.{}", suffix);
    const std::size_t header_bytes = headers.view().encoded().size() + HeadersView::kPrefixBytes + name.size() + value.size();
    if (content_bytes + header_bytes <= entry::kRecordBytesMax) std::ignore = headers.add(name, as_bytes(value));
  };
  add("topic", store::kafka::to_kafka_name(reason.source.topic, "").value_or(client::to_string(reason.source.topic)));
  add("partition", std::to_string(reason.source.partition.value()));
  add("offset", std::to_string(reason.source.offset.value()));
  add("connector.name", connect_name);
  add("task.id", "0");
  add("stage", connect_stage(reason));
  add("exception.class.name", reason.code);
  add("exception.message", reason.text);
  return headers;
}

}  // namespace sluice::pipeline
