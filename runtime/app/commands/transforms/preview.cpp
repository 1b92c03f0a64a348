// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <sstream>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/entry/limits.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/app/commands/transforms/dry_run.hpp"
#include "runtime/app/commands/transforms/report_output.hpp"
#include "runtime/app/commands/transforms/source_sample.hpp"
#include "runtime/app/commands/transforms/transform_commands.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/changes/json_fields.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

using PreviewInputs = std::vector<DryRun::Input>;

// A pipe may never end, and a record can have many lines.
constexpr std::size_t kPipedSampleBytesMax = 16U << 20;

Result<DryRun::Input> parse_consumed_record(std::string_view line) {
  boost::system::error_code error;
  boost::json::value value = boost::json::parse(line, error);
  if (error || !value.is_object())
    return fail(Errc::kDecode, "with --records, each line must be a JSON object as `sluice consume` prints it");
  const auto stored_at = parse_rfc3339(changes::text_of(value, "timestamp"));
  value.get_object().erase("offset");
  value.get_object().erase("timestamp");
  SLUICE_TRY(auto parsed, http::record_from_json(boost::json::serialize(value)));
  return DryRun::Input{.record = std::move(parsed.record), .read_at = stored_at ? std::optional(*stored_at) : std::nullopt};
}

// Stops after the line for which `add` returns false.
Result<void> read_sample_lines(const std::string& file, const std::function<Result<bool>(std::string_view)>& add) {
  bool has_enough = false;
  const auto on_line = [&](std::string_view line) -> Result<void> {
    SLUICE_TRY(const bool wants_more, add(line));
    has_enough = !wants_more;
    if (has_enough) return fail(Errc::kCancelled, "the limit is reached");
    return {};
  };
  const auto ended = read_lines(file, {.max_line_bytes = entry::kRecordBytesMax}, on_line, [] { return Result<void>{}; });
  return has_enough ? Result<void>() : ended;
}

Result<PreviewInputs> sample_file(const PreviewOptions& options) {
  PreviewInputs inputs;
  SLUICE_CHECK(read_sample_lines(options.input, [&](std::string_view line) -> Result<bool> {
    if (!options.records) {
      const Bytes payload = as_bytes(line);
      inputs.emplace_back().record.payload.emplace(payload.begin(), payload.end());
    } else if (!line.empty()) {
      SLUICE_TRY(DryRun::Input input, parse_consumed_record(line));
      inputs.push_back(std::move(input));
    }
    return inputs.size() < options.limit;
  }));
  return inputs;
}

Result<PreviewInputs> sample_topic(const PreviewOptions& options, const std::filesystem::path& config_file, const std::string& name) {
  SLUICE_TRY(const std::string target, topic_target(name));
  SLUICE_TRY(const Remote remote, Remote::find({.server = {}, .config = config_file}));
  SLUICE_TRY(const auto topic, remote.get(target));
  PreviewInputs inputs;
  for (std::size_t i = 0; i < array_field(topic, "partitions").size() && inputs.size() < options.limit; ++i) {
    const std::string request = fmt::format("{}/records?partition={}&offset=earliest&limit={}", target, i, options.limit - inputs.size());
    SLUICE_TRY(const auto response, remote.fetch({.target = request}));
    std::istringstream lines(response.body);
    for (std::string line; std::getline(lines, line);) {
      SLUICE_TRY(DryRun::Input input, parse_consumed_record(line));
      inputs.emplace_back(std::move(input)).is_stored = true;
    }
  }
  return inputs;
}

Result<SampleFile> sample_as_file(const std::string& input, const SourceSample& source) {
  std::error_code ignored;
  if (input != "-" && std::filesystem::is_regular_file(input, ignored)) {
    const std::filesystem::path file = std::filesystem::absolute(input, ignored);
    return SampleFile{.shown_path = file.lexically_normal().string(), .file = std::filesystem::canonical(file, ignored)};
  }
  SampleFile sample{.shown_path = source.usual_path()};
  SLUICE_CHECK(read_sample_lines(input, [&](std::string_view line) -> Result<bool> {
    return sample.content.append(line).append("\n").size() < kPipedSampleBytesMax;
  }));
  return sample;
}

Result<PreviewInputs> sample_source(const Console& console, const PreviewOptions& options, SourceSample& source) {
  if (source.reads_files() && !options.records) {
    SLUICE_TRY(const SampleFile file, sample_as_file(options.input, source));
    SLUICE_TRY(SampleRecords records, source.from_file(file, options.limit));
    for (const plugin::Condition& condition : records.warnings) console.warn(fmt::format("{}. {}", condition.text, condition.hint));
    return std::move(records.inputs);
  }
  SLUICE_TRY(const PreviewInputs messages, sample_file(options));
  PreviewInputs inputs;
  for (const DryRun::Input& message : messages) {
    SLUICE_TRY(std::vector<Record> records, source.from_message(message.record));
    for (Record& record : records) inputs.push_back({.record = std::move(record), .read_at = message.read_at});
  }
  inputs.resize(std::min(inputs.size(), options.limit));
  return inputs;
}

Result<PreviewInputs> preview_inputs(const Console& console, const PreviewOptions& options, const DryRunSelection& selection,
                                     const config::ConnectorConfig& first, const std::string& topic) {
  if (options.input.empty() && options.topic.empty()) {
    if (first.type == config::ConnectorType::kSource)
      return fail(Errc::kInvalidArgument, "preview does not start a source; give it records with --input FILE or --topic STREAM/TOPIC");
    if (pipeline::is_pattern(first.streams.front()))
      return fail(Errc::kInvalidArgument, "the sink has a topic_pattern; select a topic with --topic STREAM/TOPIC");
  }
  if (options.input.empty()) return sample_topic(options, selection.config, topic);
  if (selection.job.empty()) return sample_file(options);
  SLUICE_TRY(SourceSample source, SourceSample::create(selection.daemon, first));
  return sample_source(console, options, source);
}

}  // namespace

Result<ExitCode> preview(const Console& console, const PreviewOptions& options) {
  SLUICE_TRY(const TimestampUs now, parse_rfc3339(options.now));
  SLUICE_TRY(const DryRunSelection selection, select_connector_or_job(options.config, options.key));
  SLUICE_TRY(DryRun run, DryRun::create(selection, options.source));
  const config::ConnectorConfig& first = run.connector();
  const std::string topic = options.topic.empty() ? client::to_string(first.streams.front().name) : options.topic;
  SLUICE_TRY(const PreviewInputs inputs, preview_inputs(console, options, selection, first, topic));
  if (inputs.empty()) console.warn("there are no records to preview");
  if (!run.is_job() && !first.loaded.job.empty() && !options.input.empty() && !console.json())
    console.print(fmt::format("Only the steps of {} run. `sluice preview {}` runs the whole job.\n\n", first.key, first.loaded.job));
  ExitCode code = ExitCode::kOk;
  for (const DryRun::Input& input : inputs) {
    const DryRun::Report report = run.run(input, {topic.substr(0, topic.find('/')), topic.substr(topic.find('/') + 1)}, now);
    if (console.json()) {
      console.print(dry_run_json(report, input.read_at.value_or(now)));
    } else {
      console.print(run.is_job() ? job_report_text(report, run.sink_keys()) : connector_report_text(report));
    }
    const auto has_failed = [](const DryRun::Stage& stage) { return stage.outputs.failure != nullptr; };
    if (has_failed(report.first) || std::ranges::any_of(report.deliveries, has_failed)) code = ExitCode::kFailure;
  }
  for (const plugin::Condition& condition : run.conditions()) console.warn(fmt::format("{}. {}", condition.text, condition.hint));
  return code;
}

}  // namespace sluice::app
