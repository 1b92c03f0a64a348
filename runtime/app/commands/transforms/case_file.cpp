// SPDX-License-Identifier: Apache-2.0
#include "runtime/app/commands/transforms/case_file.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "codec/value/json.hpp"
#include "runtime/app/commands/online/text_input.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/config/toml/toml_reader.hpp"
#include "runtime/config/validate.hpp"

namespace sluice::app {
namespace {

constexpr std::array kExpectedLists{"expect", "expect_keys", "expect_topics", "expect_times"};

config::Schema case_file_schema() {
  using config::Kind;
  const auto strings = [](const char* name, Kind kind) {
    return config::Schema{.name = name, .kind = kind, .members = {config::Schema{}}};
  };
  config::Schema expectations{.kind = Kind::kTable, .members = {{.name = "expect_error"}}};
  for (const char* name : kExpectedLists) expectations.members.push_back(strings(name, Kind::kArray));
  config::Schema one_case{
      .kind = Kind::kTable,
      .members = {{.name = "name", .description = "a name for the report", .is_required = true},
                  {.name = "input", .description = "the input payload", .is_required = true},
                  {.name = "key"},
                  {.name = "topic"},
                  {.name = "source"},
                  {.name = "file"},
                  {.name = "now"},
                  strings("headers", Kind::kMap),
                  {.name = "sinks", .kind = Kind::kMap, .members = {expectations}}},
  };
  one_case.members.insert(one_case.members.end(), expectations.members.begin(), expectations.members.end());
  return {.kind = Kind::kTable,
          .members = {{.name = "job", .description = "the file or the name of the job to test"},
                      {.name = "connector", .description = "the key of the connector to test"},
                      {.name = "cases",
                       .kind = Kind::kArray,
                       .description = "one [[cases]] table per test",
                       .is_required = true,
                       .minimum = 1,
                       .members = {one_case}}}};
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

std::string comparable_time(const std::string& text) {
  const auto time = parse_rfc3339(text);
  return time ? format_rfc3339(*time) : text;
}

}  // namespace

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

bool has_expectation(const config::Tree& table) {
  return std::ranges::any_of(std::get<config::Tree::Table>(table.value),
                             [](const config::TreeMember& member) { return member.key.starts_with("expect"); });
}

void CaseResult::add_outputs(const DryRun::Stage& stage, TimestampUs now) {
  if (stage.outputs.failure) add_failure(stage.outputs.failure->text);
  for (const auto& [record, topic] : stage.outputs.parts) {
    lists_["expect"].emplace_back(record.payload ? as_text(*record.payload) : "");
    lists_["expect_keys"].emplace_back(record.key ? as_text(*record.key) : "");
    lists_["expect_topics"].push_back(topic.value_or(stage.topic.topic));
    lists_["expect_times"].push_back(format_rfc3339(event_time_of(record, now)));
  }
}

std::string CaseResult::compare(const config::Tree& table) const {
  const auto error = case_text(table, "expect_error");
  if (error.has_value() == (table.find("expect") != nullptr)) return "a case needs either `expect` or `expect_error`";
  for (const std::string& failure : failures_) {
    if (!error || !failure.contains(*error)) return "unexpected error: " + failure;
  }
  if (error) return failures_.empty() ? "an error was expected, but the record did not fail" : "";
  for (const std::string_view key : kExpectedLists) {
    const config::Tree* list = table.find(key);
    if (list == nullptr) continue;
    std::vector<std::string> expected;
    for (const config::Tree& item : std::get<config::Tree::Array>(list->value)) expected.push_back(std::get<std::string>(item.value));
    const std::vector<std::string> actual = lists_.contains(key) ? lists_.at(key) : std::vector<std::string>();
    const auto comparable = key == "expect_times" ? comparable_time : comparable_text;
    if (!std::ranges::equal(expected, actual, {}, comparable, comparable))
      return fmt::format("`{}` is [{}], but the result is [{}]", key, fmt::join(expected, ", "), fmt::join(actual, ", "));
  }
  return {};
}

}  // namespace sluice::app
