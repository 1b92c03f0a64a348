// SPDX-License-Identifier: Apache-2.0
// `sluice test`: compares what a job's sinks get, or the output of a connector's transforms, with the cases in a TOML file.
#include <algorithm>
#include <limits>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <boost/json.hpp>

#include "runtime/app/commands/transforms/case_file.hpp"
#include "runtime/app/commands/transforms/source_sample.hpp"
#include "runtime/app/commands/transforms/transform_commands.hpp"
#include "runtime/base/files.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/config/jobs/job_file.hpp"
#include "runtime/config/toml/toml_reader.hpp"

namespace sluice::app {
namespace {

// Gives the record the case's key and headers, which replace the source's.
Result<void> apply_case_metadata(const config::Tree& test, Record& record) {
  if (const auto key = case_text(test, "key")) record.key.emplace(as_bytes(*key).begin(), as_bytes(*key).end());
  const config::Tree* const table = test.find("headers");
  if (table == nullptr) return {};
  Headers headers;
  for (const HeaderView header : record.headers.view()) {
    if (table->find(header.name) == nullptr) SLUICE_CHECK(headers.add(header));
  }
  for (const config::TreeMember& header : std::get<config::Tree::Table>(table->value))
    SLUICE_CHECK(headers.add(header.key, as_bytes(std::get<std::string>(header.value.value))));
  record.headers = std::move(headers);
  return {};
}

// Runs the cases of one file. They share the steps, so `deduplicate` remembers the earlier cases.
class CaseRunner {
 public:
  explicit CaseRunner(DryRunSelection selection) : selection_(std::move(selection)) {}

  // Returns why the case fails, or an empty string. An error concerns the job.
  Result<std::string> run(const config::Tree& test) {
    SLUICE_TRY(Subject* const subject, subject_of(case_text(test, "source").value_or("")));
    const auto now = parse_rfc3339(case_text(test, "now").value_or(kDryRunTime));
    if (!now) return fmt::format("`now`: {}", now.error().message());
    if (test.find("file") != nullptr && !(subject->source && subject->source->reads_files())) return "`file` needs a job that reads files";
    if (test.find("sinks") != nullptr && !subject->run.is_job()) return "`sinks` needs a job";
    client::TopicName topic = subject->run.connector().streams.front().name;
    topic.topic = case_text(test, "topic").value_or(topic.topic);

    CaseResult alone;
    std::map<std::string, CaseResult> by_sink;
    for (const std::string& sink : subject->run.sink_keys()) by_sink[sink] = {};
    const auto inputs = inputs_of(test, *subject);
    if (!inputs && !inputs.error().is(Errc::kDecode)) return std::string(inputs.error().message());
    const auto fail_all = [&](std::string_view text) {
      for (auto& [sink, result] : by_sink) result.add_failure(std::string(text));
    };
    if (!inputs) fail_all(inputs.error().message());
    for (const DryRun::Input& input : inputs.value_or(std::vector<DryRun::Input>())) {
      const DryRun::Report report = subject->run.run(input, topic, *now);
      alone.add_outputs(report.first, *now);
      if (report.first.outputs.failure) fail_all(report.first.outputs.failure->text);
      for (const DryRun::Stage& delivery : report.deliveries) by_sink[delivery.connector->key].add_outputs(delivery, *now);
    }
    return subject->run.is_job() ? compare_sinks(test, by_sink) : alone.compare(test);
  }

 private:
  struct Subject {
    DryRun run;
    std::optional<SourceSample> source{};  // of a job
  };

  Result<Subject*> subject_of(const std::string& source) {
    if (const auto known = subjects_.find(source); known != subjects_.end()) return &known->second;
    SLUICE_TRY(DryRun run, DryRun::create(selection_, source));
    Subject subject{.run = std::move(run)};
    if (subject.run.is_job()) {
      SLUICE_TRY(subject.source, SourceSample::create(selection_.daemon, subject.run.connector()));
    }
    return &subjects_.emplace(source, std::move(subject)).first->second;
  }

  static Result<std::vector<DryRun::Input>> inputs_of(const config::Tree& test, Subject& subject) {
    const std::string text = case_text(test, "input").value_or("");
    if (subject.source && subject.source->reads_files()) {
      const SampleFile file{.shown_path = case_text(test, "file").value_or(subject.source->usual_path()),
                            .content = text.ends_with('\n') ? text : text + "\n"};
      SLUICE_TRY(SampleRecords records, subject.source->from_file(file, std::numeric_limits<std::size_t>::max()));
      for (DryRun::Input& input : records.inputs) SLUICE_CHECK(apply_case_metadata(test, input.record));
      return std::move(records.inputs);
    }
    std::vector<Record> records(1);
    records.front().payload.emplace(as_bytes(text).begin(), as_bytes(text).end());
    SLUICE_CHECK(apply_case_metadata(test, records.front()));
    if (subject.source) {
      SLUICE_TRY(records, subject.source->from_message(records.front()));
    }
    std::vector<DryRun::Input> inputs(records.size());
    for (std::size_t i = 0; i < records.size(); ++i) inputs[i].record = std::move(records[i]);
    return inputs;
  }

  // The case's own expectations apply to each sink that has none in `sinks`.
  [[nodiscard]] std::string compare_sinks(const config::Tree& test, const std::map<std::string, CaseResult>& by_sink) const {
    std::map<std::string, const config::Tree*> expected;
    if (const config::Tree* const sinks = test.find("sinks")) {
      for (const config::TreeMember& sink : std::get<config::Tree::Table>(sinks->value)) {
        const std::string key = by_sink.contains(sink.key) ? sink.key : fmt::format("{}_{}", selection_.job, sink.key);
        if (!by_sink.contains(key)) return fmt::format("the job has no sink `{}`", sink.key);
        expected[key] = &sink.value;
      }
    }
    const bool has_usual = expected.empty() || has_expectation(test);
    std::vector<std::string> problems;
    for (const auto& [key, result] : by_sink) {
      if (!has_usual && !expected.contains(key)) continue;
      const std::string problem = result.compare(expected.contains(key) ? *expected.at(key) : test);
      if (!problem.empty()) problems.push_back(by_sink.size() > 1 ? fmt::format("{}: {}", key, problem) : problem);
    }
    return fmt::format("{}", fmt::join(problems, "; "));
  }

  DryRunSelection selection_;
  std::map<std::string, Subject> subjects_;  // by the case's `source`
};

bool names_job_to_test(const std::string& argument) {
  std::error_code ignored;
  if (!std::filesystem::exists(argument, ignored)) return argument != "-" && argument.find_first_of("./") == std::string::npos;
  if (!std::filesystem::is_regular_file(argument, ignored)) return false;
  const auto document = config::parse_toml(files::read(argument).value_or(""), argument);
  return document && document->find("cases") == nullptr && config::is_job_file(*document);
}

// A job on the command line replaces the file's `job`.
Result<DryRunSelection> select_for_cases(const std::filesystem::path& config_file, const std::string& path, const config::Tree& file,
                                         const std::optional<DryRunSelection>& given) {
  const auto connector = case_text(file, "connector");
  const auto job = case_text(file, "job");
  if (connector && !job) return select_connector(given ? given->config : config_file, *connector);
  if (given && !connector) return *given;
  if (job && !connector) return select_job(config_file, *job, std::filesystem::path(path).parent_path());
  return fail(config::Errc::kInvalid, fmt::format("{} needs either `job` or `connector`", path));
}

}  // namespace

Result<ExitCode> test_transforms(const Console& console, const std::filesystem::path& config, const std::vector<std::string>& paths) {
  std::vector<std::string> case_files = paths;
  std::optional<DryRunSelection> given;
  if (names_job_to_test(paths.front())) {
    SLUICE_TRY(given, select_job(config, paths.front()));
    case_files.erase(case_files.begin());
    std::error_code ignored;
    auto beside = std::filesystem::proximate(given->connectors.front().origin.file, ignored);
    if (case_files.empty()) case_files.push_back(beside.replace_extension(".test.toml").string());
  }
  std::size_t passed = 0;
  boost::json::array failures;
  for (const std::string& path : case_files) {
    SLUICE_TRY(const config::Tree file, read_case_file(path));
    SLUICE_TRY(DryRunSelection selection, select_for_cases(config, path, file, given));
    CaseRunner runner(std::move(selection));
    for (const config::Tree& test : std::get<config::Tree::Array>(file.find("cases")->value)) {
      const std::string name = printable(case_text(test, "name").value_or(""));
      SLUICE_TRY(const std::string difference, runner.run(test));
      if (difference.empty()) {
        ++passed;
        continue;
      }
      const std::string problem = printable(difference);
      failures.emplace_back(boost::json::object{{"name", name}, {"file", path}, {"line", test.origin.line}, {"message", problem}});
      if (!console.json()) console.print(fmt::format("{}: FAILED {}: {}\n", printable(config::to_string(test.origin)), name, problem));
    }
  }
  console.print_result(boost::json::object{{"passed", passed}, {"failures", failures}},
                       fmt::format("{} passed, {} failed\n", passed, failures.size()));
  return failures.empty() ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
