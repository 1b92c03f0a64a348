// SPDX-License-Identifier: Apache-2.0
#include <sluice/testing/story.hpp>

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include <sluice/change/headers.hpp>
#include <sluice/json_writer.hpp>

#include "conformance_support.hpp"

namespace sluice::testing {
namespace {

constexpr int kStoryIdlePolls = 10;
constexpr std::int64_t kStorySecond = 1'000'000;

struct StoryStep {
  const char* name;
  StoryItem item;
  const char* advice = "";  // for a source that does not emit the item, or for the sink in a step that only sinks get
  std::optional<StoryPart> part = {};
};

std::vector<StoryStep> story_steps(const StoryOmissions& omitted, bool is_for_sink) {
  for (const auto& [part, reason] : omitted) {
    if (reason.empty()) throw std::logic_error("a part of the story is left out without a reason");
  }
  const auto now = std::chrono::duration_cast<std::chrono::seconds>(std::chrono::system_clock::now().time_since_epoch()).count();
  const auto at = [now](std::int64_t seconds) { return (now - 300 + seconds) * kStorySecond; };
  const char* const by_time = "Make the cursor the time of the last change, with Cursor::timestamp.";
  std::vector<StoryStep> steps{
      {"an item from last week", {1, "60311", "10", at(-6 * 86'400), "last week"}},
      {"an insert", {2, "10115", "10", at(0), "gift"}},
      {"an insert", {3, "80331", "10", at(10), "cancelled"}},
      {"an insert", {4, "20095", "10", at(20), "fragile"}},
      {"the text 01067 and the price 19.99", {5, "01067", "19.99", at(30), "tied"}},
      {"a second item with the same time", {6, "70173", "10", at(30), "tied"}, "Ask for `time >= cursor`, not `time > cursor`."},
      {"a late item", {7, "90402", "10", at(25), "late"}, "Set PagingOptions::cursor_lookback.", StoryPart::kLateItem},
      {"an update", {2, "50667", "10", at(40), "gift"}, by_time, StoryPart::kUpdate},
      {"a removed field", {4, "20095", "10", at(50)}, by_time, StoryPart::kRemovedField},
      {"a delete", {3}, "Emit an Item with its key and `tombstone`.", StoryPart::kDelete}};
  if (is_for_sink) {
    steps.push_back({"a row from a database, which sends its decimals as text",
                     {11, "04109", "24.50", at(60), "database"},
                     "Read the payload with JsonWriter::payload or TypedRowParser, and the key with key_id.",
                     StoryPart::kDatabaseRow});
  }
  std::erase_if(steps, [&](const StoryStep& step) { return step.part && omitted.contains(*step.part); });
  return steps;
}

// Equal numbers get equal digits.
std::string story_text(StoryItem item, const StoryOmissions& omitted) {
  if (item.price.find('.') != std::string::npos) item.price.erase(item.price.find_last_not_of('0') + 1);
  if (item.price.ends_with('.')) item.price.pop_back();
  if (omitted.contains(StoryPart::kEventTime)) item.updated = 0;
  return item.json();
}

// The versions of each item that a destination holds.
using StoryTable = std::map<std::int64_t, std::vector<std::string>>;

void apply_step(const StoryStep& step, bool replaces, const StoryOmissions& omitted, StoryTable& table) {
  if (replaces) table.erase(step.item.id);
  if (step.part != StoryPart::kDelete) table[step.item.id].push_back(story_text(step.item, omitted));
}

// Empty if the tables are equal.
std::string story_difference(StoryTable expected, StoryTable found) {
  for (const auto& entry : found) expected.try_emplace(entry.first);
  const auto list = [](std::vector<std::string>& versions) {
    std::ranges::sort(versions);
    std::string text;
    for (const std::string& version : versions) text += (text.empty() ? "" : " and ") + version;
    return text.empty() ? "nothing" : text;
  };
  for (auto& [id, versions] : expected) {
    if (list(versions) != list(found[id]))
      return "the destination has " + list(found[id]) + " for the id " + std::to_string(id) + ", but should have " + list(versions);
  }
  return {};
}

std::string story_finding(const StoryStep& step, const std::string& difference, const std::string& advice) {
  return "After " + std::string(step.name) + ", " + difference + (advice.empty() ? "." : ". ") + advice;
}

void require_success(const std::optional<Outcome>& failure, const char* call) {
  if (failure) throw std::runtime_error(std::string(call) + " failed: " + shown(*failure));
}

// What a table sink makes of a source's records.
class StoryReader {
 public:
  StoryReader(SourceSubject& subject, const SourceStory& back_end, const StoryOmissions& omitted)
      : subject_(subject), back_end_(back_end), omitted_(omitted) {}

  // Reads until the source is idle. Returns advice, or nothing if no record came.
  std::optional<std::string> restart_and_read() {
    SourceDriver& source = subject_.make();
    require_success(source.open(subject_.config(), state_), "open");
    std::optional<std::string> advice;
    for (int idle = 0, polls = 0; idle < kStoryIdlePolls; ++idle) {
      if (++polls > kAttemptsMax * kStoryIdlePolls) throw std::runtime_error("the source emits records without end");
      subject_.wait_for_rows();
      const PollReport polled = source.poll();
      require_success(polled.failure, "poll");
      if (!polled.rejected.empty()) throw std::runtime_error("an item became a dead letter: " + polled.rejected.front().reason);
      for (const TakenRecord& record : polled.records) {
        advice = take(record);
        idle = -1;
      }
      if (source.batches_in_flight() > 0) require_success(source.ack(), "on_result");
    }
    state_ = source.stored_state();
    return advice;
  }

  [[nodiscard]] StoryTable table() const {
    StoryTable table;
    for (const Row& row : rows_) table[row.item.id].push_back(story_text(row.item, omitted_));
    return table;
  }

 private:
  struct Row {
    std::optional<std::string> key;
    StoryItem item;
  };

  std::string take(const TakenRecord& record) {
    const bool is_row = std::ranges::any_of(record.headers, [](const auto& header) { return header.first == cdc::kWholeRowHeader; });
    if (is_row) std::erase_if(rows_, [&](const Row& row) { return row.key == record.key; });
    if (record.payload) {
      JsonDocument document;
      rows_.push_back({record.key, back_end_.item_of(document.parse(*record.payload))});
      rows_.back().item.has_text_price = false;  // a source may send a decimal as text
      rows_.back().item.updated = record.origin_timestamp_us;
      if (record.origin_timestamp_us == 0 && !omitted_.contains(StoryPart::kEventTime)) return "Declare `time` in Descriptor::records.";
    }
    return is_row ? "" : "If items change, declare the kind kRows and their `key` in Descriptor::records.";
  }

  SourceSubject& subject_;
  const SourceStory& back_end_;
  const StoryOmissions& omitted_;
  std::optional<std::string> state_;
  std::vector<Row> rows_;
};

// The row as postgres_source sends it.
TestRecord database_story_record(StoryItem item) {
  item.has_text_price = true;
  std::string key;
  JsonWriter(key).begin_object().key("id").number(item.id).end_object();
  TestRecord record{.key = key, .format = Format::kJson, .origin_timestamp_us = item.updated};
  record.payload = item.json();
  // integer PRIMARY KEY, text, numeric(10,2), bigint and text
  record.headers.emplace_back(cdc::kColumnsHeader,
                              R"({"id":[23,-1,1],"zip":[25,-1,0],"price":[1700,655366,0],)"  // style-allow: sample data
                              R"("updated":[20,-1,0],"note":[25,-1,0]})");
  return record;
}

TestRecord story_record(const StoryStep& step) {
  if (step.part == StoryPart::kDatabaseRow) return database_story_record(step.item);
  TestRecord record{.key = std::to_string(step.item.id), .format = Format::kJson, .origin_timestamp_us = step.item.updated};
  if (step.part != StoryPart::kDelete) record.payload = step.item.json();
  record.headers.emplace_back(cdc::kTableSchemaHeader, R"(key("id") struct<"id": auto>)");
  record.headers.emplace_back(cdc::kWholeRowHeader, "true");
  return record;
}

}  // namespace

std::string StoryItem::json() const {
  std::string text;
  JsonWriter json(text);
  json.begin_object().key("id").number(id).key("zip").string(zip).key("price");
  has_text_price ? json.string(price) : json.raw(price.empty() ? "null" : price);
  json.key("updated").number(updated);
  if (note) json.key("note").string(*note);
  json.end_object();
  return text;
}

StoryItem StoryItem::of(JsonValue object) {
  StoryItem item{.id = object["id"].as_int64().value_or(0),
                 .zip = std::string(object["zip"].text()),
                 .price = std::string(object["price"].text()),
                 .updated = object["updated"].as_int64().value_or(0),
                 .has_text_price = object["price"].kind() == JsonKind::kString};
  if (object["note"].kind() == JsonKind::kString) item.note = object["note"].text();
  return item;
}

void SourceStory::remove(std::int64_t /*id*/) {
  throw std::logic_error("the back end does not define remove; define it, or leave out StoryPart::kDelete with a reason");
}

Findings play_story(SourceSubject& subject, SourceStory& back_end, const StoryOmissions& omitted) {
  const Findings result = judged([&](Findings& findings) {
    if (subject.source_descriptor().records.deletes && omitted.contains(StoryPart::kDelete)) {
      findings.emplace_back(
          "The source declares `deletes` in Descriptor::records, but the story leaves out StoryPart::kDelete. Play the "
          "delete, or remove the declaration.");
      return;
    }
    StoryReader reader(subject, back_end, omitted);
    StoryTable expected;
    for (const StoryStep& step : story_steps(omitted, /*is_for_sink=*/false)) {
      step.part == StoryPart::kDelete ? back_end.remove(step.item.id) : back_end.put(step.item);
      apply_step(step, /*replaces=*/true, omitted, expected);
      const std::string advice = reader.restart_and_read().value_or(step.advice);
      if (const std::string difference = story_difference(expected, reader.table()); !difference.empty()) {
        findings.push_back(story_finding(step, difference, advice));
        return;
      }
    }
  });
  subject.discard();
  return result;
}

Findings play_story(SinkSubject& subject, SinkStory& back_end, const StoryOmissions& omitted) {
  const Findings result = judged([&](Findings& findings) {
    SinkDriver& sink = subject.make();
    const TestPartition partition;
    require_success(sink.open(subject.config()), "open");
    require_success(sink.assign({partition}).failure, "assign");
    StoryTable expected;
    for (const StoryStep& step : story_steps(omitted, /*is_for_sink=*/true)) {
      if (step.part == StoryPart::kDelete && !back_end.replaces_rows()) continue;
      const WriteReport report = sink.write(partition, {story_record(step)});
      require_success(report.failed.empty() ? report.failure : report.failed.front().outcome, step.name);
      require_success(sink.flush(), "flush");
      apply_step(step, back_end.replaces_rows(), omitted, expected);
      StoryTable found;
      const bool is_from_database = step.part == StoryPart::kDatabaseRow;
      for (StoryItem& item : back_end.stored_items()) {
        item.has_text_price = item.has_text_price && is_from_database;
        found[item.id].push_back(story_text(item, omitted));
      }
      if (const std::string difference = story_difference(expected, found); !difference.empty()) {
        findings.push_back(story_finding(step, difference, is_from_database ? step.advice : ""));
        return;
      }
    }
  });
  subject.discard();
  return result;
}

}  // namespace sluice::testing
