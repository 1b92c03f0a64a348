// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/missed_starts.hpp"

#include <charconv>

#include <fmt/format.h>

#include <sluice/json_writer.hpp>

#include "connectors/lib/sql/mirror/moved_tables.hpp"
#include "connectors/lib/sql/text.hpp"

namespace sluice::sql {
namespace {

std::string gap_note(std::string_view partition, std::string_view job) {
  return fmt::format("missed start of {} in {}", partition, job);
}

// Where the target has a topic's tables.
struct Placement {
  bool is_tracked = false;    // in the schema that the sink writes
  bool is_elsewhere = false;  // the sink has written at least one of them to another schema
};

// Empty for MySQL's configured database. Both parts of the source's name may contain dots.
std::string source_schema_of(const TrackedTable& table) {
  const std::string& name = table.source;
  if (name.ends_with('.' + table.target.table)) return name.substr(0, name.size() - table.target.table.size() - 1);
  return name == table.target.table || name.find('.') == std::string::npos ? "" : name.substr(0, name.find('.'));
}

// A sink also has no offset after it got a new key, or after the operator deleted the offsets for a seek.
Placement find_placement(Session& sql, std::string_view connector, const std::string& topic, const std::string& job, bool schema_changed) {
  const std::string pattern = sql.literal(fmt::format("%{}%", cdc::json_quote(topic)));
  Placement placement;
  bool has_retired = false;
  bool has_live = false;
  for (const auto& row : sql.query(fmt::format("SELECT state, connector FROM {} WHERE CONCAT(state) LIKE {}", kTablesTable, pattern))) {
    const TrackedTable table = TrackedTable::decode(row[0]);
    if (table.topic != topic || table.is_foreign_to(job)) continue;
    (table.retired ? has_retired : has_live) = true;
    if (table.retired) continue;
    // While the setting stays the same, the target's schema is the better guide, because a transform may have chosen it.
    const TargetName now = sql.mirror()->target_of(schema_changed ? source_schema_of(table) : table.target.schema, table.target.table);
    // An operator may have moved the table along with the setting.
    if (now.schema == table.target.schema || (!table.identity.empty() && sql.mirror()->inspect(now).identity == table.identity)) {
      placement.is_tracked = true;
      if (!schema_changed) break;
    } else if (row[1] == connector) {
      placement.is_elsewhere = true;
    }
  }
  if (!has_live) placement.is_tracked = has_retired;
  return placement;
}

// A table's own topic ends in schema.table. MySQL has the database there, with which its publication ends.
bool is_own_topic(std::string_view topic, const cdc::TableInfo& info) {
  if (info.atomic) return false;
  if (!info.schema.empty()) return topic.ends_with(info.label());
  const std::string database = info.publication.substr(info.publication.rfind('/') + 1);
  return topic.ends_with(fmt::format("{}.{}", database.substr(0, database.size() - 1), info.name));
}

}  // namespace

std::string MissedStarts::Gap::encode() const {
  std::string text;
  JsonWriter json(text, JsonWriter::Text::kUnchecked);
  json.begin_object().key("confirmed").boolean(confirmed).key("begun").strings(begun).end_object();
  return text;
}

MissedStarts::Gap MissedStarts::Gap::decode(std::string_view text) {
  JsonDocument document;
  const JsonValue root = document.parse(text);
  Gap gap{.confirmed = root["confirmed"].as_bool().value_or(true)};
  for (const JsonValue id : root["begun"]) gap.begun.emplace(id.text());
  return gap;
}

void MissedStarts::assign(const Assignment& part, bool is_new) {
  if (part.stream() == "dlq") return;  // a redrive starts at any offset
  SqlNotes& notes = tracking_.partitions;
  const std::string topic = fmt::format("{}/{}", part.stream(), part.topic());
  const std::string partition = partition_name(part);
  const std::string note = gap_note(partition, tracking_.job);
  // Each change of the setting `schema` is reported once, so that the operator can clear the warning.
  const std::string schema_note = fmt::format("schema of {} in {}", partition, tracking_.job);
  const std::string schema = cdc::json_quote(tracking_.sql->mirror()->configured_schema());
  const bool schema_changed = notes.get(schema_note).value_or(cdc::json_quote("")) != schema;
  if (is_new && part.committed_next() == 0) {
    notes.set(note, std::nullopt);
  } else if (is_new || schema_changed) {
    const Placement placement = find_placement(*tracking_.sql, tracking_.context.connector_key(), topic, tracking_.job, schema_changed);
    if (is_new && !placement.is_tracked) notes.lock(note, Gap().encode());
    if (schema_changed && placement.is_elsewhere) notes.set(note, Gap().encode());
  }
  if (schema_changed && (!is_new || part.committed_next() > 0)) mark_moved_tables(tracking_, settings_);
  if (schema_changed) notes.set(schema_note, schema);
  const mirror::Copy copy{.source = partition};
  if (!notes.get(note)) {
    tracking_.marks.clear(copy);
    return tracking_.marks.before_commit();
  }
  gaps_.insert(partition);
  if (tracking_.marks.has_incomplete(copy)) return;
  tracking_.marks.add({.copy = copy,
                       .code = mirror::kIncompleteCode,
                       .text = fmt::format("the target did not receive the start of topic {}, so it may lack tables and rows", topic),
                       .hint = "Run `sluice connector snapshot SOURCE '*'` with the key of the source, unless the target is complete.",
                       .is_uncertain = true});
}

void MissedStarts::accept(const mirror::Mark& mark) {
  if (mark.is_uncertain) tracking_.partitions.set(gap_note(mark.copy.source, tracking_.job), std::nullopt);
}

void MissedStarts::observe(const Batch& batch) {
  Session& sql = *tracking_.sql;
  const std::string partition = partition_name(batch);
  const std::string note = gap_note(partition, tracking_.job);
  const auto stored = tracking_.partitions.get(note);
  const Gap before = stored ? Gap::decode(*stored) : Gap();
  Gap gap = before;
  bool closed = !stored;
  for (std::uint32_t i = 0; i < batch.size() && !closed; ++i) {
    try {
      closed = closes(gap, *sql.mirror(), batch[i], batch.topic());
    } catch (const OutcomeError& error) {
      // The write reports a bad record or table.
      if (!sql.mirror()->is_table_fault(error)) throw;
      gap.confirmed = true;
    }
  }
  if (closed) {
    tracking_.partitions.set(note, std::nullopt);
    tracking_.marks.clear({.source = partition});
    tracking_.marks.before_commit();
    gaps_.erase(partition);
  } else if (gap != before) {
    tracking_.partitions.update(note, gap.encode());
  }
}

bool MissedStarts::closes(Gap& gap, MirrorTarget& target, const Record& record, std::string_view topic) {
  const cdc::TableInfo* const info = header_or_empty(record, cdc::kTableHeader).empty() ? nullptr : sources_.read(record);
  if (info != nullptr && cdc::Marker::of(record).kind == cdc::Marker::Kind::kMerge) return true;
  if (info != nullptr && info->markers && info->version != 0) {
    gap.confirmed = true;
    const cdc::Marker::Kind marker = cdc::Marker::of(record).kind;
    if (marker == cdc::Marker::Kind::kGone) gap.begun.erase(info->id);
    if (marker != cdc::Marker::Kind::kBegin) return marker == cdc::Marker::Kind::kGone && is_own_topic(topic, *info);
    gap.begun.insert(info->id);
    const std::string_view digits = header_or_empty(record, cdc::kTableCountHeader);
    std::size_t count = is_own_topic(topic, *info) ? 1 : SIZE_MAX;  // release 0.2.0 sends none
    std::from_chars(digits.data(), digits.data() + digits.size(), count);
    return gap.begun.size() >= count;
  }
  if (gap.confirmed || (info != nullptr && info->phase == cdc::Phase::kPending)) return false;
  // The topic marks no snapshots. Rows in the target mean that the sink continues a dump or another consumer's work.
  ChangeEventReader reader(std::string(tracking_.dialect.record_error), KeyChanges::kDeleteAndInsert);
  const ChangeEvent* const event = reader.read(record);
  if (event == nullptr) return false;
  gap.confirmed = true;
  const TargetName table = target.target_of(event->schema, settings_.table_or(event->table));
  return !target.inspect(table).identity.empty() && !target.is_empty(table);
}

}  // namespace sluice::sql
