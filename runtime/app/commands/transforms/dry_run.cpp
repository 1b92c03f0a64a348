// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/dry_run.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "runtime/config/transform_config.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

Result<const config::ConnectorConfig*> chosen_source(const DryRunSelection& selection, const std::string& name) {
  std::vector<std::string> names;
  const config::ConnectorConfig* chosen = nullptr;
  for (const config::ConnectorConfig& connector : selection.connectors) {
    if (connector.type != config::ConnectorType::kSource) continue;
    names.push_back(connector.key.substr(connector.key.starts_with(selection.job + "_") ? selection.job.size() + 1 : 0));
    if (name.empty() || name == names.back() || name == connector.key) chosen = &connector;
  }
  if (chosen != nullptr && (names.size() == 1 || !name.empty())) return chosen;
  return fail(Errc::kInvalidArgument, fmt::format("name one source of `{}` with --source, or with `source` in a test case: {}",
                                                  selection.job, fmt::join(names, ", ")));
}

client::TopicName stored_topic_of(const pipeline::RecordOutputs::Part& part, const client::TopicName& usual) {
  if (!part.topic) return usual;
  return client::parse_topic_name(*part.topic).value_or(client::TopicName{usual.stream, *part.topic});
}

}  // namespace

Result<DryRun> DryRun::create(const DryRunSelection& selection, const std::string& source) {
  DryRun out;
  out.is_job_ = !selection.job.empty();
  if (!out.is_job_ && !source.empty()) return fail(Errc::kInvalidArgument, "a source can be chosen only in a job");
  if (out.is_job_) {
    SLUICE_TRY(const config::ConnectorConfig* const chosen, chosen_source(selection, source));
    SLUICE_CHECK(out.add_end(*chosen));
  }
  for (const config::ConnectorConfig& connector : selection.connectors) {
    if (!out.is_job_ || connector.type == config::ConnectorType::kSink) SLUICE_CHECK(out.add_end(connector));
  }
  return out;
}

Result<void> DryRun::add_end(const config::ConnectorConfig& connector) {
  End& end = ends_.emplace_back();
  end.config = connector;
  end.notices = std::make_unique<pipeline::StepNotices>(connector.secrets);
  end.events = transform::EventRule::for_sink(connector.event_json);
  if (connector.transforms_json.empty()) return {};
  SLUICE_TRY(end.chain, config::make_chain(connector));
  return {};
}

std::vector<std::string> DryRun::sink_keys() const {
  std::vector<std::string> keys;
  for (const End& end : ends_) {
    if (end.config.type == config::ConnectorType::kSink) keys.push_back(end.config.key);
  }
  return keys;
}

DryRun::Stage DryRun::End::pass(const RecordView& record, const client::TopicName& topic) const {
  Stage stage{.connector = &config, .input = Record::copy_of(record), .topic = topic};
  stage.outputs.parts.push_back({.record = Record::copy_of(record)});
  return stage;
}

DryRun::Stage DryRun::End::apply_steps(const RecordView& record, const client::TopicName& topic, TimestampUs now) const {
  if (!chain) return pass(record, topic);
  Stage stage{.connector = &config, .input = Record::copy_of(record), .topic = topic};
  const transform::RunOptions options{
      .topic = topic.topic, .stream = topic.stream, .trace = true, .stored_at = {&now, 1}, .is_repeatable = true};
  chain->run({&record, 1}, options, [&](std::size_t, const transform::Transformed& result) {
    stage.outputs = pipeline::check_outputs(result, topic.topic, config);
    stage.steps = result.trace;
    stage.is_retried = result.failure && result.failure->error.kind() == ErrorKind::kRetry;
    notices->note(result.tolerated, {});
  });
  return stage;
}

DryRun::Stage DryRun::End::deliver(const Stage& stage, TimestampUs now) const {
  Stage out{.connector = &config, .input = stage.input, .topic = stage.topic, .steps = stage.steps, .is_retried = stage.is_retried};
  if (stage.outputs.failure) out.outputs.failure = std::make_unique<plugin::Outcome>(*stage.outputs.failure);
  transform::EventRule* const rule = events ? &events->of_topic(stage.topic.topic) : nullptr;
  if (rule != nullptr && rule->skips_blank_lines() && transform::is_blank_text(stage.input.view())) return out;
  transform::Arena arena;
  for (const auto& part : stage.outputs.parts) {
    const RecordView record = part.record.view();
    out.outputs.parts.push_back({Record::copy_of(rule != nullptr ? rule->apply(record, now, arena) : record), part.topic});
  }
  return out;
}

DryRun::Report DryRun::run(const Input& input, const client::TopicName& topic, TimestampUs now) {
  now = input.read_at.value_or(now);
  const End& first = ends_.front();
  const RecordView record = input.record.view();
  Report report{.first = {.connector = &first.config, .input = input.record, .topic = topic}};
  if (input.rejection) {
    report.first.outputs.failure = std::make_unique<plugin::Outcome>(
        plugin::Outcome{.code = {}, .text = *input.rejection, .hint = {}, .pointer = {}, .retry_after = {}});
    return report;
  }
  report.first = is_job_ && input.is_stored ? first.pass(record, topic) : first.apply_steps(record, topic, now);
  if (first.config.type == config::ConnectorType::kSink) report.deliveries.push_back(first.deliver(report.first, now));
  for (const End& sink : std::span(ends_).subspan(1)) {
    for (const auto& part : report.first.outputs.parts) {
      const client::TopicName stored_in = stored_topic_of(part, topic);
      if (!pipeline::to_known_sink(sink.config).reads(stored_in)) continue;
      report.deliveries.push_back(sink.deliver(sink.apply_steps(part.record.view(), stored_in, now), now));
    }
  }
  return report;
}

std::vector<plugin::Condition> DryRun::conditions() {
  std::vector<plugin::Condition> all;
  for (const End& end : ends_) {
    if (!end.chain) continue;
    end.notices->note(end.chain->take_field_reports(), {});
    for (plugin::Condition& condition : end.notices->conditions()) {
      if (is_job_) condition.text = fmt::format("{}: {}", end.config.key, condition.text);
      all.push_back(std::move(condition));
    }
  }
  return all;
}

}  // namespace sluice::app
