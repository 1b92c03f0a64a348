// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/report_output.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/api/http/preview_json.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"

namespace sluice::app {
namespace {

std::string payload_text(const Record& record) {
  return record.payload ? printable(as_text(*record.payload)) : "(tombstone)";
}

std::string steps_text(const DryRun::Stage& stage, std::string_view prefix = {}) {
  std::string out;
  for (const transform::StepTrace& step : stage.steps) {
    if (!prefix.empty() && step.step == "input_format") continue;  // the source's last step has shown it
    for (const std::string& record : step.records) out += fmt::format("  {}{}: {}\n", prefix, step.step, printable(record));
    if (step.records.empty()) out += fmt::format("  {}{}: no records\n", prefix, step.step);
  }
  return out;
}

struct FailurePolicyWords {
  std::string_view name;
  std::string_view phrase;
};

FailurePolicyWords failure_policy_of(const DryRun::Stage& stage) {
  if (stage.is_retried) return {"retry", "retries the record"};
  if (stage.connector->failure.record == config::Disposition::kStop) return {"stop", "stops"};
  if (stage.connector->failure.record == config::Disposition::kSkip) return {"skip", "skips the record"};
  return {"dead_letter", "makes a dead letter"};
}

// Empty if the stage has outputs.
std::string lost_record_text(const DryRun::Stage& stage) {
  if (stage.outputs.filtered()) return fmt::format("{} drops the record\n", stage.connector->key);
  if (!stage.outputs.failure) return {};
  return fmt::format("{} {}: {}\n", stage.connector->key, failure_policy_of(stage).phrase, printable(stage.outputs.failure->text));
}

// Names the topic, the key and the time only if they are not the usual ones.
std::string delivery_text(const DryRun::Stage& delivery, const DryRun::Stage& first) {
  std::string out;
  for (const auto& [record, routed] : delivery.outputs.parts) {
    std::vector<std::string> facts;
    if (routed || delivery.topic != first.topic) facts.push_back("topic " + printable(routed.value_or(delivery.topic.topic)));
    if (record.key != first.input.key) facts.push_back(record.key ? "key " + printable(as_text(*record.key)) : "no key");
    if (record.origin_timestamp.value() != 0) facts.push_back("time " + format_rfc3339(record.origin_timestamp));
    const std::string details = facts.empty() ? "" : fmt::format(" ({})", fmt::join(facts, ", "));
    out += fmt::format("{} gets{}: {}\n", delivery.connector->key, details, payload_text(record));
  }
  return out;
}

// The members of the stage's object. They are joined as text, because parsing the steps again would round their numbers.
std::string stage_members(const DryRun::Stage& stage) {
  const std::string object = http::preview_json(stage.input.view(), stage.steps, stage.outputs);
  const std::string policy = stage.outputs.failure ? fmt::format("\"{}\"", failure_policy_of(stage).name) : "null";
  return fmt::format(R"({},"on_failure":{})", object.substr(1, object.size() - 2), policy);
}

std::string delivery_json(const DryRun::Stage& delivery, TimestampUs now) {
  boost::json::array times;
  boost::json::array topics;
  for (const auto& part : delivery.outputs.parts) {
    times.emplace_back(format_rfc3339(event_time_of(part.record, now)));
    topics.emplace_back(part.topic.value_or(delivery.topic.topic));
  }
  std::string out = boost::json::serialize(boost::json::object{{"sink", delivery.connector->key}, {"topics", topics}, {"times", times}});
  out.back() = ',';
  return out + stage_members(delivery) + "}";
}

}  // namespace

std::string connector_report_text(const DryRun::Report& report) {
  const pipeline::RecordOutputs& outputs = report.first.outputs;
  std::string out = fmt::format("input: {}\n{}", payload_text(report.first.input), steps_text(report.first));
  for (const auto& part : outputs.parts)
    out += fmt::format("output{}: {}\n", part.topic ? " to " + *part.topic : "", payload_text(part.record));
  if (outputs.filtered()) out += "filtered\n";
  if (outputs.failure) out += fmt::format("failed: {}\n", outputs.failure->text);
  if (!report.deliveries.empty() && !outputs.parts.empty() && !report.first.connector->event_json.empty())
    out += delivery_text(report.deliveries.front(), report.first) + lost_record_text(report.deliveries.front());
  return out + "\n";
}

std::string job_report_text(const DryRun::Report& report, const std::vector<std::string>& sinks) {
  std::string out =
      fmt::format("input: {}\n{}{}", payload_text(report.first.input), steps_text(report.first), lost_record_text(report.first));
  for (const std::string& sink : sinks) {
    const std::size_t size = out.size();
    for (const DryRun::Stage& delivery : report.deliveries) {
      if (delivery.connector->key != sink) continue;
      out += steps_text(delivery, sink + " ") + delivery_text(delivery, report.first) + lost_record_text(delivery);
    }
    if (out.size() == size && !report.first.outputs.parts.empty()) out += fmt::format("{} does not read the record's topic\n", sink);
  }
  return out + "\n";
}

std::string dry_run_json(const DryRun::Report& report, TimestampUs now) {
  std::vector<std::string> sinks;
  sinks.reserve(report.deliveries.size());
  for (const DryRun::Stage& delivery : report.deliveries) sinks.push_back(delivery_json(delivery, now));
  return fmt::format("{{{},\"sinks\":[{}]}}\n", stage_members(report.first), fmt::join(sinks, ","));
}

}  // namespace sluice::app
