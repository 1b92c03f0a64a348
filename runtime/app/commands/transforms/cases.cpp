// SPDX-License-Identifier: Apache-2.0
// `sluice test`: compares the output of a connector's transforms with the cases in a TOML file.
#include <algorithm>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "codec/value/json.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/app/commands/transforms/dry_run.hpp"
#include "runtime/app/commands/transforms/transform_commands.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::app {
namespace {

config::Schema case_file_schema() {
  using config::Kind;
  const auto strings = [](const char* name, Kind kind) {
    return config::Schema{.name = name, .kind = kind, .members = {config::Schema{}}};
  };
  const config::Schema one_case{
      .kind = Kind::kTable,
      .members = {{.name = "name", .description = "a name for the report", .is_required = true},
                  {.name = "input", .description = "the input payload", .is_required = true},
                  {.name = "key"},
                  {.name = "topic"},
                  strings("headers", Kind::kMap),
                  strings("expect", Kind::kArray),
                  strings("expect_keys", Kind::kArray),
                  strings("expect_topics", Kind::kArray),
                  {.name = "expect_error"}},
  };
  return {.kind = Kind::kTable,
          .members = {{.name = "connector", .description = "the key of the connector to test", .is_required = true},
                      {.name = "cases",
                       .kind = Kind::kArray,
                       .description = "one [[cases]] table per test",
                       .is_required = true,
                       .minimum = 1,
                       .members = {one_case}}}};
}

Result<config::Tree> read_case_file(const std::string& path) {
  SLUICE_TRY(const std::string text, read_document(path));
  auto tree = config::parse_toml(text, path);
  if (!tree) return fail(config::Errc::kInvalid, config::to_string(tree.error()));
  std::vector<config::Finding> findings;
  config::validate(*tree, case_file_schema(), "", findings);
  if (!findings.empty()) return fail(config::Errc::kInvalid, config::joined(findings));
  return *std::move(tree);
}

std::optional<std::string> case_text(const config::Tree& table, std::string_view key) {
  const config::Tree* value = table.find(key);
  return value == nullptr ? std::nullopt : std::optional(std::get<std::string>(value->value));
}

void sort_fields(const transform::Value& value) {
  std::ranges::sort(value.fields(), {}, &transform::Field::name);
  for (const transform::Field& field : value.fields()) sort_fields(field.value);
  for (const transform::Value& item : value.items()) sort_fields(item);
}

// JSON is compared without regard to spacing and field order. Other text is compared as it is.
std::string comparable_text(const std::string& text) {
  transform::Arena arena;
  const auto value = transform::parse_json(text, arena);
  if (!value) return text;
  sort_fields(*value);
  std::string out;
  return transform::write_json(*value, out) ? out : text;
}

// Returns the difference, or an empty string.
std::string compare_outputs(const config::Tree& test, const pipeline::RecordOutputs& outputs, const std::string& topic) {
  std::map<std::string_view, std::vector<std::string>> actual;
  for (const auto& part : outputs.parts) {
    actual["expect"].emplace_back(part.record.payload ? as_text(*part.record.payload) : "");
    actual["expect_keys"].emplace_back(part.record.key ? as_text(*part.record.key) : "");
    actual["expect_topics"].push_back(part.topic.value_or(topic));
  }
  for (const std::string_view key : {"expect", "expect_keys", "expect_topics"}) {
    const config::Tree* list = test.find(key);
    if (list == nullptr) continue;
    std::vector<std::string> expected;
    for (const config::Tree& item : std::get<config::Tree::Array>(list->value)) expected.push_back(std::get<std::string>(item.value));
    if (!std::ranges::equal(expected, actual[key], {}, comparable_text, comparable_text))
      return fmt::format("`{}` is [{}], but the result is [{}]", key, fmt::join(expected, ", "), fmt::join(actual[key], ", "));
  }
  return {};
}

// Returns why the case fails, or an empty string.
std::string run_case(DryRun& chain, const config::Tree& test) {
  const auto error = case_text(test, "expect_error");
  if (error.has_value() == (test.find("expect") != nullptr)) return "a case needs either `expect` or `expect_error`";
  const std::string payload = case_text(test, "input").value_or("");
  const auto key = case_text(test, "key");
  const std::string topic = case_text(test, "topic").value_or(chain.connector().streams.front().name.topic);
  Headers headers;
  if (const config::Tree* table = test.find("headers")) {
    for (const config::TreeMember& header : std::get<config::Tree::Table>(table->value)) {
      if (const auto added = headers.add(header.key, as_bytes(std::get<std::string>(header.value.value))); !added)
        return added.error().to_string();
    }
  }
  RecordView record{};
  record.payload = as_bytes(payload);
  if (key) record.key = as_bytes(*key);
  record.headers = headers.view();
  const DryRun::Report report = chain.run(record, topic);
  if (const auto& failure = report.outputs.failure)
    return error && failure->text.contains(*error) ? "" : "unexpected error: " + failure->text;
  return error ? "an error was expected, but the record did not fail" : compare_outputs(test, report.outputs, topic);
}

}  // namespace

Result<ExitCode> test_transforms(const Console& console, const std::filesystem::path& config, const std::vector<std::string>& paths) {
  std::size_t passed = 0;
  boost::json::array failures;
  for (const std::string& path : paths) {
    SLUICE_TRY(const config::Tree file, read_case_file(path));
    SLUICE_TRY(DryRun chain, DryRun::load(config, case_text(file, "connector").value_or("")));
    for (const config::Tree& test : std::get<config::Tree::Array>(file.find("cases")->value)) {
      const std::string name = printable(case_text(test, "name").value_or(""));
      const std::string problem = printable(run_case(chain, test));
      if (problem.empty()) {
        ++passed;
        continue;
      }
      failures.emplace_back(boost::json::object{{"name", name}, {"file", path}, {"line", test.origin.line}, {"message", problem}});
      if (!console.json()) console.print(fmt::format("{}: FAILED {}: {}\n", printable(config::to_string(test.origin)), name, problem));
    }
  }
  console.print_result(boost::json::object{{"passed", passed}, {"failures", failures}},
                       fmt::format("{} passed, {} failed\n", passed, failures.size()));
  return failures.empty() ? ExitCode::kOk : ExitCode::kFailure;
}

}  // namespace sluice::app
