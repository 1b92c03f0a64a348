// SPDX-License-Identifier: Apache-2.0
#include "runtime/pipeline/transforms/lost_changes.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <boost/json.hpp>

#include "runtime/base/text.hpp"
#include "runtime/base/time_format.hpp"
#include "runtime/pipeline/dead_letters/dead_letter.hpp"
#include "runtime/pipeline/dead_letters/dead_letter_writer.hpp"
#include "runtime/pipeline/transforms/json_member.hpp"
#include "runtime/transform/changes/change_records.hpp"
#include "runtime/transform/json.hpp"

namespace sluice::pipeline {
namespace {

// No connector key has two consecutive underscores.
constexpr const char* kLostChangesSource = "sluice__lost_changes";
constexpr const char* kLostChangeCode = "pipeline.change_not_transformed";
constexpr std::size_t kLostTablesMax = 500;
constexpr std::size_t kLostNameBytesMax = 256;
// A worker on another node may have cleared an entry.
constexpr std::chrono::seconds kLostChangesRefresh{30};
constexpr std::chrono::seconds kLostChangesRetry{10};

std::string member_text(const transform::Value& object, std::string_view name) {
  return clean_text(member_or_null(object, name).text(), kLostNameBytesMax);
}

bool has_outbox_step(const config::ConnectorConfig& config) {
  transform::Arena arena;
  const transform::Value steps =
      member_or_null(transform::parse_json(config.transforms_json, arena).value_or(transform::Value()), "transforms");
  return std::ranges::any_of(steps.items(), [](const auto& step) { return member_or_null(step, "type").text() == "route_outbox"; });
}

}  // namespace

LostChanges::LostChanges(const store::Store& store, const Clock& clock, const config::ConnectorConfig& config)
    : store_(store),
      clock_(clock),
      connector_(config.key),
      acknowledged_us_(config.failure.gaps_acknowledged_before.value()),
      has_transforms_(!config.transforms_json.empty()),
      routes_outbox_(has_outbox_step(config)),
      finder_(config) {}

// The name of an outbox's loss does not start with a connector's key and a space, so omit_dropped_tables() keeps it.
std::string LostChanges::Loss::name() const {
  return source.empty() && is_lasting ? table : source + (is_outbox ? '/' : ' ') + table;
}

void LostChanges::observe(const RecordView& record, bool lost, std::vector<Observation>& out) {
  const auto capture = record.headers.find(transform::kCaptureHeader);
  const auto header = capture ? capture : record.headers.find("sluice.table");
  if (!header && lost && record.payload) out.push_back({.table_header = {}, .lost = true, .foreign = record});
  if (!header) return;
  const std::string_view payload = as_text(record.payload.value_or(Bytes()));
  const bool removes = lost && capture && (payload.contains(R"("op":"d")") || payload.contains(R"("op":"t")"));
  const bool gone = !record.payload && as_text(record.headers.find("sluice.marker").value_or(Bytes())).starts_with("gone");
  if (!out.empty() && !gone && !removes && out.back().lost == lost && out.back().table_header == as_text(*header)) return;
  out.push_back({as_text(*header), lost, gone, removes});
}

LostChanges::Losses LostChanges::decode(const std::optional<client::SourceState>& state) {
  Losses losses;
  if (!state) return losses;
  transform::Arena arena;
  const transform::Value list = transform::parse_json(as_text(state->bytes), arena).value_or(transform::Value());
  for (const transform::Value& item : list.items()) {
    const auto text = [&](std::string_view name) { return std::string(member_or_null(item, name).text()); };
    const Loss loss{text("table"),
                    text("source"),
                    text("origin"),
                    member_or_null(item, "version").to_int64().value_or(0),
                    member_or_null(item, "since_us").to_int64().value_or(0),
                    member_or_null(item, "needs_truncate").is_true(),
                    member_or_null(item, "is_lasting").is_true(),
                    member_or_null(item, "is_outbox").is_true()};
    losses[loss.name()] = loss;
  }
  return losses;
}

std::string LostChanges::encode(const Losses& losses) {
  boost::json::array items;
  for (const auto& [name, loss] : losses) {
    items.emplace_back(boost::json::object{{"table", loss.table},
                                           {"source", loss.source},
                                           {"origin", loss.origin},
                                           {"version", loss.version},
                                           {"since_us", loss.since_us},
                                           {"needs_truncate", loss.needs_truncate},
                                           {"is_lasting", loss.is_lasting},
                                           {"is_outbox", loss.is_outbox}});
  }
  return boost::json::serialize(items);
}

std::int64_t LostChanges::unacknowledged_now_us() const {
  return std::max(clock_.wall().value(), acknowledged_us_);
}

bool LostChanges::make_lasting(Losses& losses) const {
  bool changed = false;
  for (auto& [name, loss] : losses) {
    if (std::exchange(loss.is_lasting, true)) continue;
    loss.since_us = unacknowledged_now_us();
    changed = true;
  }
  return changed;
}

void LostChanges::add_lasting(const std::string& source, const std::string& table, Losses& losses) const {
  std::erase_if(losses, [this](const auto& entry) { return is_acknowledged(entry.second); });
  Loss loss{.table = table, .source = source, .since_us = unacknowledged_now_us(), .is_lasting = true, .is_outbox = routes_outbox_};
  if (losses.size() >= kLostTablesMax && !losses.contains(loss.name())) loss.table = loss.source = "";
  losses[loss.name()] = loss;
}

bool LostChanges::apply(const std::vector<Observation>& observations, const std::set<std::string>& foreign_tables, Losses& losses) const {
  for (const std::string& table : foreign_tables) add_lasting("", table, losses);
  bool changed = !foreign_tables.empty();
  transform::Arena arena;
  for (const Observation& seen : observations) {
    if (seen.foreign || (!seen.lost && losses.empty())) continue;
    const auto info = transform::parse_json(seen.table_header, arena);
    if (!info || info->find("name") == nullptr) continue;
    const std::string schema = member_text(*info, "schema");
    Loss loss{fmt::format("{}{}{}", schema, schema.empty() ? "" : ".", member_text(*info, "name")),
              member_text(*info, "connector"),
              member_text(*info, "origin"),
              member_or_null(*info, "version").to_int64().value_or(0),
              clock_.wall().value(),
              seen.removes_rows};
    if (seen.lost && routes_outbox_) {
      add_lasting(loss.source, loss.table, losses);
      changed = true;
      continue;
    }
    const std::string name = loss.name();
    const auto known = losses.find(name);
    const bool is_newer = known == losses.end() || loss.origin != known->second.origin || loss.version > known->second.version;
    const bool had_removal = known != losses.end() && known->second.needs_truncate;
    const bool keeps_rows = had_removal && info->find("markers") != nullptr;  // the member is present only if it is false
    loss.needs_truncate = loss.needs_truncate || keeps_rows;
    const bool was_lasting = known != losses.end() && known->second.is_lasting;
    if (seen.lost && (is_newer || was_lasting || (seen.removes_rows && !had_removal)) &&
        (known != losses.end() || losses.size() < kLostTablesMax)) {
      losses[name] = std::move(loss);
      changed = true;
    } else if (!seen.lost && known != losses.end() && ((is_newer && !keeps_rows) || seen.table_is_gone)) {
      losses.erase(known);
      changed = true;
    }
  }
  return changed;
}

Result<void> LostChanges::load() {
  const auto read = refresh();
  load_again_at_ = read ? Clock::Monotonic::max() : clock_.monotonic() + kLostChangesRetry;
  // An offline dead-letter partition is reported elsewhere, and must not stop the connector.
  if (!read && !is_out_of_use(read.error())) return fail(read.error());
  Losses losses = copy();
  if (has_transforms_ || !make_lasting(losses)) return {};
  // A sink must start even if the disk is full. The next start repeats the write.
  if (!update([this](Losses& stored) { return make_lasting(stored); })) replace(std::move(losses));
  return {};
}

void LostChanges::load_if_missed() {
  const Clock::Monotonic due = load_again_at_;
  if (due != Clock::Monotonic::max() && clock_.monotonic() >= due) std::ignore = load();
}

Result<void> LostChanges::refresh() {
  const std::lock_guard lock(store_mutex_);
  if (read_at_ && (clock_.monotonic() - *read_at_ < kLostChangesRefresh || copy().empty())) return {};
  const auto topic = store_.topics.describe_topic(dead_letter_topic(connector_));
  if (!topic && !topic.error().is(client::Errc::kTopicNotFound)) return fail(topic.error());
  if (topic) {
    SLUICE_TRY(const auto state, store_.states.source_state(topic->partitions.front().ref, kLostChangesSource));
    replace(decode(state));
  }
  read_at_ = clock_.monotonic();
  return {};
}

Result<void> LostChanges::note(const std::vector<Observation>& observations) {
  std::vector<RecordView> foreign;
  for (const Observation& seen : observations) {
    if (seen.foreign) foreign.push_back(*seen.foreign);
  }
  SLUICE_TRY(const auto foreign_tables, finder_.tables_of(foreign));
  if (foreign_tables.empty() && foreign.size() == observations.size()) return {};
  // A failed read is repeated with the next batch, and a write reads the list anyway.
  std::ignore = refresh();
  if (Losses trial = copy(); !apply(observations, foreign_tables, trial)) return {};
  return update([&](Losses& stored) { return apply(observations, foreign_tables, stored); });
}

Result<void> LostChanges::update(const std::function<bool(Losses&)>& edit) {
  const std::lock_guard lock(store_mutex_);
  auto topic = store_.topics.describe_topic(dead_letter_topic(connector_));
  if (!topic && topic.error().is(client::Errc::kTopicNotFound)) topic = store_.topics.create_topic(dead_letter_topic(connector_), {});
  if (!topic) return fail(topic.error());
  const client::PartitionRef partition = topic->partitions.front().ref;
  SLUICE_TRY(const auto begun, store_.states.begin_source(partition, {kLostChangesSource}));
  Losses losses = decode(begun.state);
  if (edit(losses)) {
    const std::string text = encode(losses);
    const Bytes bytes = as_bytes(text);
    client::AppendBatch batch;
    SLUICE_CHECK(batch.set_state({.connector = kLostChangesSource,
                                  .state_version = 1,
                                  .sequence = begun.state ? begun.state->sequence + 1 : 1,
                                  .bytes = ByteVector(bytes.begin(), bytes.end())},
                                 begun.epoch));
    SLUICE_CHECK(store_.writer.append(partition, std::move(batch)));
  }
  replace(std::move(losses));
  return {};
}

LostChanges::Losses LostChanges::copy() const {
  const std::lock_guard lock(mutex_);
  return losses_;
}

void LostChanges::replace(Losses losses) {
  const std::lock_guard lock(mutex_);
  losses_ = std::move(losses);
}

std::string LostChanges::hint_for(const Loss& loss) const {
  std::string hint =
      has_transforms_ ? fmt::format("Fix the transform; `sluice dlq list {}` shows the errors of dead letters. ", connector_) : "";
  if (loss.is_outbox) {
    hint += "Publish the missing messages again.";
  } else if (loss.source.empty() && loss.is_lasting) {
    hint += "Empty the table's copy, and have Debezium take a snapshot of it.";
  } else {
    hint += fmt::format("{} `sluice connector snapshot {} {}`{}.", has_transforms_ ? "Then run" : "Run", loss.source, loss.table,
                        has_transforms_ ? ", which clears this warning" : "");
    if (loss.needs_truncate) hint += R"( A delete was lost, so the source needs `debezium.skipped_operations = "none"`.)";
  }
  if (!loss.is_lasting) return hint;
  return fmt::format(R"({} Then set `failure.acknowledge_gaps_before = "{}"`.)", hint, format_rfc3339(TimestampUs(loss.since_us + 1)));
}

std::vector<plugin::Condition> LostChanges::conditions() const {
  std::vector<plugin::Condition> all;
  for (const auto& [name, loss] : copy()) {
    if (is_acknowledged(loss)) continue;
    all.push_back(
        {.code = kLostChangeCode,
         .subject = name,
         .text = loss.table.empty()
                     ? "a transform failed on a record whose table is unknown, so the destination may lack a change"
                     : fmt::format("a transform failed on a change of table {}, so the destination lacks that change", loss.table),
         .hint = hint_for(loss),
         .since = TimestampUs(loss.since_us)});
  }
  return all;
}

void LostChanges::omit_dropped_tables(std::vector<plugin::Condition>& conditions,
                                      const std::function<std::vector<plugin::TableStatus>(const std::string&)>& tables_of) {
  // A list may quote a name that has other characters.
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '.';
  };
  std::map<std::string, std::vector<plugin::TableStatus>> lists;
  std::erase_if(conditions, [&](const plugin::Condition& condition) {
    const std::size_t space = condition.subject.find(' ');
    if (condition.code != kLostChangeCode || space == std::string::npos) return false;
    const std::string table = condition.subject.substr(space + 1);
    const auto [list, is_new] = lists.try_emplace(condition.subject.substr(0, space));
    if (is_new) list->second = tables_of(list->first);
    return !list->second.empty() && std::ranges::all_of(table, is_plain) &&
           std::ranges::count(list->second, table, &plugin::TableStatus::name) == 0;
  });
}

}  // namespace sluice::pipeline
