// SPDX-License-Identifier: Apache-2.0
#include <sstream>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "core/entry/limits.hpp"
#include "runtime/api/http/preview_json.hpp"
#include "runtime/api/http/record_json.hpp"
#include "runtime/app/commands/online/json_text.hpp"
#include "runtime/app/commands/online/remote.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/app/commands/transforms/dry_run.hpp"
#include "runtime/app/commands/transforms/transform_commands.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/pipeline/topic_set.hpp"

namespace sluice::app {
namespace {

Result<Record> parse_consumed_record(std::string_view line) {
  boost::system::error_code error;
  boost::json::value value = boost::json::parse(line, error);
  if (error || !value.is_object())
    return fail(Errc::kDecode, "with --records, each line must be a JSON object as `sluice consume` prints it");
  value.get_object().erase("offset");
  value.get_object().erase("timestamp");
  SLUICE_TRY(auto parsed, http::record_from_json(boost::json::serialize(value)));
  return std::move(parsed.record);
}

Result<std::vector<Record>> sample_file(const PreviewOptions& options) {
  std::vector<Record> records;
  const auto add = [&](std::string_view line) -> Result<void> {
    if (!options.records) {
      const Bytes payload = as_bytes(line);
      records.emplace_back().payload.emplace(payload.begin(), payload.end());
    } else if (!line.empty()) {
      SLUICE_TRY(Record record, parse_consumed_record(line));
      records.push_back(std::move(record));
    }
    if (records.size() == options.limit) return fail(Errc::kCancelled, "the limit is reached");
    return {};
  };
  const auto ended = read_lines(options.input, {.max_line_bytes = entry::kRecordBytesMax}, add, [] { return Result<void>{}; });
  if (!ended && records.size() < options.limit) return fail(ended.error());
  return records;
}

Result<std::vector<Record>> sample_topic(const PreviewOptions& options, const std::string& name) {
  SLUICE_TRY(const std::string target, topic_target(name));
  SLUICE_TRY(const Remote remote, Remote::find({.server = {}, .config = options.config}));
  SLUICE_TRY(const auto topic, remote.get(target));
  std::vector<Record> records;
  for (std::size_t i = 0; i < array_field(topic, "partitions").size() && records.size() < options.limit; ++i) {
    const std::string request = fmt::format("{}/records?partition={}&offset=earliest&limit={}", target, i, options.limit - records.size());
    SLUICE_TRY(const auto response, remote.fetch({.target = request}));
    std::istringstream lines(response.body);
    for (std::string line; std::getline(lines, line);) {
      SLUICE_TRY(Record record, parse_consumed_record(line));
      records.push_back(std::move(record));
    }
  }
  return records;
}

std::string payload_text(const Record& record) {
  return record.payload ? printable(as_text(*record.payload)) : "(tombstone)";
}

std::string preview_text(const Record& input, const DryRun::Report& report) {
  std::string out = fmt::format("input: {}\n", payload_text(input));
  for (const transform::StepTrace& step : report.steps) {
    for (const std::string& record : step.records) out += fmt::format("  {}: {}\n", step.step, printable(record));
    if (step.records.empty()) out += fmt::format("  {}: no records\n", step.step);
  }
  for (const auto& part : report.outputs.parts)
    out += fmt::format("output{}: {}\n", part.topic ? " to " + *part.topic : "", payload_text(part.record));
  if (report.outputs.filtered()) out += "filtered\n";
  if (report.outputs.failure) out += fmt::format("failed: {}\n", report.outputs.failure->text);
  return out + "\n";
}

}  // namespace

Result<ExitCode> preview(const Console& console, const PreviewOptions& options) {
  SLUICE_TRY(DryRun chain, DryRun::load(options.config, options.key));
  const config::StreamConfig& stream = chain.connector().streams.front();
  if (options.input.empty() && options.topic.empty()) {
    if (chain.connector().type == config::ConnectorType::kSource)
      return fail(Errc::kInvalidArgument, "preview does not start a source; give it records with --input FILE or --topic STREAM/TOPIC");
    if (pipeline::is_pattern(stream))
      return fail(Errc::kInvalidArgument, "the sink has a topic_pattern; select a topic with --topic STREAM/TOPIC");
  }
  const std::string topic = options.topic.empty() ? client::to_string(stream.name) : options.topic;
  SLUICE_TRY(const auto records, options.input.empty() ? sample_topic(options, topic) : sample_file(options));
  if (records.empty()) console.warn("there are no records to preview");
  ExitCode code = ExitCode::kOk;
  for (const Record& record : records) {
    const DryRun::Report report = chain.run(record.view(), topic.substr(topic.find('/') + 1), topic.substr(0, topic.find('/')));
    console.print(console.json() ? http::preview_json(record.view(), report.steps, report.outputs) + "\n" : preview_text(record, report));
    if (report.outputs.failure) code = ExitCode::kFailure;
  }
  for (const plugin::Condition& condition : chain.conditions()) console.warn(fmt::format("{}. {}", condition.text, condition.hint));
  return code;
}

}  // namespace sluice::app
