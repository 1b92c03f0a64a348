// SPDX-License-Identifier: Apache-2.0
#include "bulk_writer.hpp"

#include <algorithm>

#include "row_selector.hpp"

namespace sluice::mirror {
namespace {

class BulkRowWriter {
 public:
  BulkRowWriter(Workspace& work, const Table& table, const BulkOperation& bulk) : work_(work), table_(table), bulk_(bulk) {
    std::string assignments;
    for (const cdc::ColumnValue& set : bulk.change.values) {
      assignments.append(assignments.empty() ? "" : ",").append(cdc::json_quote(set.column)).append(":").append(set.value);
      changes_key_ = changes_key_ || std::ranges::count(key_, set.column) > 0;
    }
    assignments_ = fields_of(assigned_.parse('{' + assignments + '}'));
  }

  // An interrupted run can be repeated, because each group is durable before the rows through which it was found change.
  void run() {
    RowSelector(work_, bulk_, table_).select(changes_key_, [&](const RowSelector::Rows& rows) {
      for (const StoredRow& row : assignments_.empty() ? RowSelector::Rows() : rows) update(row);
      work_.flush();
      if (!assignments_.empty() && !changes_key_) return;
      for (const StoredRow& row : rows) {
        const std::vector<Field> key = key_of(fields_of(stored_.parse(row.values)));
        const bool stays = changes_key_ && text_of(key) == text_of(key_of(assign(key)));
        if (!stays) write(RowOperation::Kind::kDelete, row, key, {});
      }
      work_.flush();
    });
  }

 private:
  static std::string text_of(const std::vector<Field>& fields) {
    std::string text;
    append_json_object(fields, text);
    return text;
  }

  [[nodiscard]] std::vector<Field> key_of(const std::vector<Field>& row) const {
    std::vector<Field> key;
    for (const std::string& name : key_) {
      const auto field = std::ranges::find(row, name, &Field::name);
      if (field == row.end()) throw RowSelector::Incomparable();
      key.push_back(*field);
    }
    return key;
  }

  [[nodiscard]] std::vector<Field> assign(std::vector<Field> row) const {
    std::erase_if(row, [&](const Field& field) { return std::ranges::count(assignments_, field.name, &Field::name) > 0; });
    row.insert(row.end(), assignments_.begin(), assignments_.end());
    return row;
  }

  void update(const StoredRow& row) {
    const std::vector<Field> old = fields_of(stored_.parse(row.values));
    const std::vector<Field> values = assign(changes_key_ ? old : key_of(old));
    write(changes_key_ ? RowOperation::Kind::kPut : RowOperation::Kind::kUpdate, row, key_of(values), values);
  }

  void write(RowOperation::Kind kind, const StoredRow& row, const std::vector<Field>& key, const std::vector<Field>& values) {
    const RowChange change{.is_partial = kind == RowOperation::Kind::kUpdate, .source_columns = bulk_.source_columns};
    const Origin& origin = work_.origin;
    work_.write(table_, {.kind = kind,
                         .key = key,
                         .row_id = key_.empty() ? std::string_view(row.id) : std::string_view(),
                         .values = values,
                         .location = {.stream = origin.stream, .topic = origin.topic, .partition = origin.partition},
                         .offset = bulk_.offset,
                         .change = &change});
  }

  Workspace& work_;
  const Table& table_;
  const BulkOperation& bulk_;
  const std::vector<std::string> key_ = key_columns(table_);
  JsonDocument assigned_;
  JsonDocument stored_;
  std::vector<Field> assignments_;  // point into `assigned_`
  bool changes_key_ = false;
};

std::string result_pin(bool is_staged, const std::string& id) {
  return (is_staged ? "staged bulk:" : "bulk:") + id;
}

}  // namespace

bool write_bulk_rows(Workspace& work, const Table& table, const BulkOperation& operation) {
  // Such a target's reads do not see its buffered rows.
  if (work.atomicity == Atomicity::kPerTable) return false;
  const std::string& live = operation.tables.at(0)->target.table;
  // An earlier change that was applied again would undo the operation.
  work.barrier(live);
  for (const TrackedTable* const read : operation.tables) work.note_use(read->target.table);
  work.forget_pins(live, selection_pins(operation));  // of an attempt that has finished the change
  return work.pinned(live, result_pin(!table.staging_for.empty(), operation.id), [&]() -> std::string {
    try {
      BulkRowWriter(work, table, operation).run();
      return "done";
    } catch (const RowSelector::Incomparable&) {
      return "failed";
    }
  }) == "done";
}

void give_up_bulk_rows(Workspace& work, const std::string& table, const std::string& id) {
  if (work.atomicity != Atomicity::kNone) return;
  for (const bool is_staged : {false, true}) static_cast<void>(work.pinned(table, result_pin(is_staged, id), [] { return "failed"; }));
}

}  // namespace sluice::mirror
