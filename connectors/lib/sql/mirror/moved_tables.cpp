// SPDX-License-Identifier: Apache-2.0
#include "connectors/lib/sql/mirror/moved_tables.hpp"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

namespace sluice::sql {
namespace {

// Nothing if the source table keeps its target. Both parts of its name may contain dots, and the schema may be missing.
std::optional<TargetName> changed_target(MirrorTarget& target, const SinkSettings& settings, std::string_view name, const SourceRow& row) {
  std::optional<TargetName> found;
  for (std::size_t dot = name.find('.');; dot = name.find('.', dot + 1)) {
    const bool has_schema = dot != std::string_view::npos;
    const TargetName now = target.target_of(name.substr(0, has_schema ? dot : 0), settings.table_or(name.substr(has_schema ? dot + 1 : 0)));
    if (now.label() == row.target) return std::nullopt;
    if (!found && row.target.ends_with('.' + now.table)) found = now;
    if (!has_schema) return found;
  }
}

// What the sink finds at a table's new target.
enum class NewPlace : std::uint8_t { kEmpty, kMovedAlong, kOtherRows };

NewPlace examine_place(MirrorTarget& target, const TargetName& now, const SourceRow& row) {
  const TargetName before{.schema = row.target.substr(0, row.target.size() - now.table.size() - 1), .table = now.table};
  try {
    if (target.inspect(now).identity.empty()) return NewPlace::kEmpty;
    if (std::ranges::count(row.left_behind, now.label()) == 0 && target.inspect(before).identity.empty()) return NewPlace::kMovedAlong;
    return target.is_empty(now) ? NewPlace::kEmpty : NewPlace::kOtherRows;
  } catch (const OutcomeError& error) {
    if (!target.is_table_fault(error)) throw;
    return NewPlace::kOtherRows;
  }
}

// Debezium's snapshot deletes no row, so it completes only a table that was empty.
mirror::Mark moved_mark(const std::string& name, const SourceRow& row, const std::string& before, bool is_empty) {
  return {.copy = moved_copy(name, row),
          .code = mirror::kIncompleteCode,
          .text = fmt::format("table {} may lack rows of {}, because the sink has written them to {}", row.target, name, before),
          .hint = is_empty
                      ? "Request a snapshot of the table from the source. The end of an initial or blocking snapshot ends this warning."
                      : "Unless the table is complete, empty it and request a snapshot of it from the source.",
          .is_uncertain = true};
}

}  // namespace

mirror::Copy moved_copy(const std::string& name, const SourceRow& row) {
  return {.source = fmt::format("{} in {}", name, row.target)};
}

// Each mark goes before its row, which a crash would otherwise leave unmarked.
void mark_moved_tables(Tracking& tracking, const SinkSettings& settings) {
  MirrorTarget& target = *tracking.sql->mirror();
  for (const auto& [name, text] : tracking.sources.list("")) {
    const SourceRow before = SourceRow::decode(name, text);
    const std::optional<TargetName> now = changed_target(target, settings, name, before);
    if (!now) continue;
    const NewPlace place = examine_place(target, *now, before);
    SourceRow row = before;
    row.target = now->label();
    if (place != NewPlace::kMovedAlong) {
      row.refill = place == NewPlace::kEmpty ? SourceRow::Refill::kAwaited : SourceRow::Refill::kNone;
      if (std::ranges::count(row.left_behind, before.target) == 0) row.left_behind.push_back(before.target);
    }
    if (!row.left_behind.empty() && (place != NewPlace::kMovedAlong || tracking.marks.find_incomplete(moved_copy(name, before))))
      tracking.marks.add(moved_mark(name, row, row.left_behind.back(), row.refill != SourceRow::Refill::kNone));
    tracking.marks.clear(moved_copy(name, before));
    tracking.marks.before_commit();
    tracking.sources.update(name, row.encode());
  }
}

// The member `source.snapshot` marks a table's first and last row. Its only row has just the second mark.
SourceRow::Refill refill_after(const SourceRow& row, const Record& record, const RowChange& change) {
  using Refill = SourceRow::Refill;
  if (row.refill == Refill::kNone || !change.is_snapshot_row) return row.refill;
  JsonDocument document;
  const JsonValue root = document.parse(record.payload_or_empty());
  const std::string_view place = (root["op"].exists() ? root : root["payload"])["source"]["snapshot"].text();
  if (place.starts_with("first")) return Refill::kBegun;
  if (place.starts_with("last")) return row.refill == Refill::kStartMissed ? Refill::kAwaited : Refill::kNone;
  return place == "true" && row.refill == Refill::kAwaited ? Refill::kStartMissed : row.refill;
}

}  // namespace sluice::sql
