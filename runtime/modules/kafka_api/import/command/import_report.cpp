// SPDX-License-Identifier: Apache-2.0
#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/app/commands/table.hpp"
#include "runtime/base/printable.hpp"
#include "runtime/modules/kafka_api/import/command/import_state.hpp"

namespace sluice::app {
namespace json = boost::json;
namespace {

constexpr const char* kSchemasAdvice =
    "Sluice's built-in schema registry does not read this topic. To use that registry, run `sluice import registry --from URL` before "
    "the clients switch";

std::string import_count(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::vector<std::string> topic_import_notes(const TopicImport& topic) {
  std::vector<std::string> notes = topic.skipped_configs;
  std::uint64_t expired = 0;
  std::int64_t missed = 0;
  for (const PartitionImport& partition : topic.partitions) {
    expired += partition.verified.expired;
    missed += partition.missed;
  }
  if (expired > 0)
    notes.push_back(fmt::format("the topic's retention has already removed {} from Sluice", import_count(expired, "record")));
  if (missed > 0)
    notes.push_back(
        fmt::format("the old cluster deleted {} before the import got there", import_count(narrow<std::size_t>(missed), "offset")));
  if (topic.keeps_configs)
    notes.emplace_back(
        "its configs were not updated: the old cluster no longer has Sluice's last record, so it may be "
        "another topic");
  if (topic.is_deleted) notes.emplace_back("it was deleted in the old cluster; Sluice keeps what was copied");
  if (topic.has_other_writer && topic.is_ok()) notes.emplace_back("Sluice has newer records, so its configs were left as they are");
  return notes;
}

class ImportReport {
 public:
  void add(const TopicImport& topic) {
    std::uint64_t records = 0;
    for (const PartitionImport& partition : topic.partitions) records += partition.verified.records;
    json::object row{{"name", topic.name}, {"partitions", topic.old_partitions}, {"records", records}};
    const std::string result =
        describe("topic " + topic.name, topic, topic.is_deleted ? "deleted" : "verified", topic_import_notes(topic), row);
    if (topic.name == "_schemas" && !topic.is_deleted) {
      lines_ += fmt::format("topic {}: {}\n", topic.name, kSchemasAdvice);
      row["notes"].get_array().emplace_back(kSchemasAdvice);
    }
    topic_table_.add({printable(topic.name), std::to_string(topic.old_partitions), std::to_string(records), result});
    topics_.push_back(std::move(row));
    if (!topic.is_deleted) ++topic_count_;
  }

  void add(const std::string& name, const GroupImport& group) {
    std::vector<std::string> notes;
    if (group.has_moved) notes.emplace_back("it has already continued in Sluice");
    if (group.has_old_members) notes.emplace_back("the old cluster still lists members; if they are running, stop them and import again");
    json::object row{{"name", printable(name)}, {"offsets", group.commits.size()}};
    const std::string result = describe("group " + name, group, "verified", notes, row);
    group_table_.add({printable(name), std::to_string(group.commits.size()), result});
    groups_.push_back(std::move(row));
  }

  Result<ExitCode> print(const Console& console, std::uint64_t copied_records) const {
    const bool complete = failed_ + behind_ == 0;
    std::string text;
    for (const std::string& part :
         {topic_table_.empty() ? "" : topic_table_.text(), group_table_.empty() ? "" : group_table_.text(), lines_}) {
      if (!part.empty()) text += part + "\n";
    }
    if (complete) {
      text += fmt::format("Imported and verified {} and {}. Clients can switch to Sluice.\n", import_count(topic_count_, "topic"),
                          import_count(groups_.size(), "group"));
    }
    console.print_result(json::object{{"complete", complete}, {"copied_records", copied_records}, {"topics", topics_}, {"groups", groups_}},
                         text);
    static_cast<void>(flush_output());
    if (failed_ > 0) return fail(ImportErrc::kIncomplete, fmt::format("the import has {}", import_count(failed_, "problem")));
    if (behind_ > 0) return fail(ImportErrc::kBehind, "the old cluster is still in use, so the copy is not final");
    return ExitCode::kOk;
  }

 private:
  // Completes the row, and returns its result.
  std::string describe(const std::string& subject, const ImportStatus& status, std::string result, const std::vector<std::string>& notes,
                       json::object& row) {
    const std::string& failure = status.problem.empty() ? status.error : status.problem;
    const std::string& problem = failure.empty() ? status.behind : failure;
    json::array problems;
    if (!problem.empty()) {
      ++(failure.empty() ? behind_ : failed_);
      result = failure.empty() ? "behind" : "failed";
      problems.emplace_back(printable(problem));
      lines_ += printable(fmt::format("{}: {}", subject, problem)) + "\n";
    }
    for (const std::string& note : notes) lines_ += printable(fmt::format("note: {}: {}", subject, note)) + "\n";
    row["result"] = result;
    row["problems"] = std::move(problems);
    row["notes"] = json::value_from(notes);
    return result;
  }

  Table topic_table_{{"TOPIC", "PARTITIONS", "RECORDS", "RESULT"}};
  Table group_table_{{"GROUP", "OFFSETS", "RESULT"}};
  json::array topics_;
  json::array groups_;
  std::string lines_;
  std::size_t topic_count_ = 0;
  std::size_t failed_ = 0;
  std::size_t behind_ = 0;
};

}  // namespace

Result<ExitCode> report_import(const Console& console, const ImportState& state) {
  ImportReport report;
  for (const auto& [name, topic] : state.topics) report.add(topic);
  for (const auto& [name, group] : state.groups) {
    if (!group.commits.empty() || !group.is_ok()) report.add(name, group);
  }
  return report.print(console, state.copied_records);
}

}  // namespace sluice::app
