// SPDX-License-Identifier: Apache-2.0
#include "runtime/transform/columns/column_edit.hpp"

#include <algorithm>

#include "runtime/transform/parsers/parsers.hpp"
#include "runtime/transform/steps/step.hpp"

namespace sluice::transform {
namespace {

using EditAction = ColumnEdit::Action;

std::string_view columns_of_parser(std::string_view type) {
  if (type == "parse_access_log") return kAccessLogColumns;
  if (type == "parse_syslog") return kSyslogColumns;
  return type == "parse_container_log" ? kContainerLogColumns : std::string_view();
}

// The result of a pattern may or may not be in ISO 8601, so it is left to the sink.
Type type_of_time_format(std::string_view format) {
  if (format == "rfc3339") return parse_type("timestamptz");
  return {.kind = format.starts_with("unix") && !format.contains('%') ? TypeKind::kInt64 : TypeKind::kUnknown};
}

class ColumnEditReader {
 public:
  ColumnEditReader(const Value& step, const StepType& type, std::vector<ColumnEdit>& edits) : options_(step, ""), edits_(edits) {
    options_.declare(type.keys);
    const Value* const on_error = step.find("on_error");
    is_certain_ = step.find("when") == nullptr && (on_error == nullptr || on_error->text() != "pass");
  }

  void read(std::string_view type) {
    if (type == "filter" || type == "set_key" || type == "route" || type == "deduplicate" || type == "sample") return;
    if (type == "add_fields" || type == "update_fields") return write_tables({"fields", "computed", "copy", "templates"});
    if (type == "delete_fields") return edit_list(EditAction::kDelete);
    if (type == "mask") return mask();
    if (type == "hash") return edit_list(EditAction::kConvert, TypeKind::kString);
    if (type == "keep_fields") return keep();
    if (type == "rename_fields") return rename();
    if (type == "cast") return cast();
    if (type == "timestamp") return write(target(), type_of_time_format(options_.text("to", "rfc3339")));
    if (type.starts_with("parse_")) return parse(columns_of_parser(type));
    if (type == "lookup") return write(options_.text("target"));
    if (type == "flatten" || (type == "split" && options_.flag("keep_parent"))) return write(options_.text("field"));
    edits_.push_back({.action = type == "unwrap_envelope" ? EditAction::kUnwrap : EditAction::kOpaque});
    if (type == "unwrap_envelope") write_tables({"copy"});
  }

 private:
  static ColumnEdit::Segments segments_of(const Path& path) { return {path.segments().begin(), path.segments().end()}; }
  Path path_of(std::string_view text) { return {text, options_, "type", Path::Matches::kMany}; }

  std::string_view target() { return options_.text("target", options_.text("field")); }

  // Only `type` applies in every edition.
  void add(EditAction action, const Path& path, TypeKind type = TypeKind::kUnknown, const Type& known = {}) {
    if (!path.in_payload()) return;
    edits_.push_back(
        {.action = path.is_payload() ? EditAction::kOpaque : action, .field = segments_of(path), .type = type, .is_certain = is_certain_});
    const Type yielded = type == TypeKind::kUnknown ? known : Type{.kind = type};
    if (yielded.kind != TypeKind::kUnknown && path.segments().size() == 1 && path.segments().front().type == Path::Segment::Type::kName)
      edits_.back().yields.push_back({.name = path.segments().front().name, .type = yielded});
  }
  void write(std::string_view path, const Type& known = {}) { add(EditAction::kWrite, path_of(path), TypeKind::kUnknown, known); }
  void write_tables(std::initializer_list<std::string_view> keys) {
    for (const std::string_view key : keys) {
      for (const auto& [target, value] : read_path_table(options_, key, Path::Matches::kMany)) add(EditAction::kWrite, target);
    }
  }
  void edit_list(EditAction action, TypeKind type = TypeKind::kUnknown) {
    for (const std::string_view text : options_.texts("fields")) add(action, path_of(text), type);
  }

  // A pattern leaves a value that it does not match as it is.
  void mask() {
    const Type known{.kind = options_.find("pattern") == nullptr ? TypeKind::kString : TypeKind::kUnknown};
    for (const std::string_view text : options_.texts("fields")) write(text, known);
  }

  void parse(std::string_view columns) {
    write(target());
    const Path result = path_of(target());
    if (columns.empty() || !result.is_payload() || !result.in_payload()) return;
    edits_.back().yields = parse_table_schema(columns).columns;
    edits_.back().changes_only_yields = !path_of(options_.text("field")).is_payload();
  }

  void keep() {
    ColumnEdit edit{.action = EditAction::kKeep, .is_certain = is_certain_};
    for (const std::string_view text : options_.texts("fields")) edit.others.push_back(segments_of(path_of(text)));
    edits_.push_back(std::move(edit));
  }

  void rename() {
    for (const auto& [from, name] : read_path_table(options_, "fields", Path::Matches::kMany)) {
      const Path to = path_of(name.text());
      if (from.in_payload() && to.in_payload() && !from.is_payload() && !to.is_payload()) {
        edits_.push_back(
            {.action = EditAction::kRename, .field = segments_of(from), .others = {segments_of(to)}, .is_certain = is_certain_});
      } else {
        add(EditAction::kDelete, from);
        add(EditAction::kWrite, to);
      }
    }
  }

  // An integer can have any number of digits, so its type is left to the sink.
  void cast() {
    for (const auto& [path, name] : read_path_table(options_, "fields", Path::Matches::kMany)) {
      TypeKind type = TypeKind::kUnknown;
      if (name.text() == "string") type = TypeKind::kString;
      if (name.text() == "number") type = TypeKind::kDecimal;
      if (name.text() == "boolean") type = TypeKind::kBool;
      add(EditAction::kConvert, path, type);
    }
  }

  Options options_;
  std::vector<ColumnEdit>& edits_;
  bool is_certain_ = true;
};

bool names_whole_column(Path::Segments path, const TableColumn& column) {
  return path.size() == 1 && path.front().type == Path::Segment::Type::kName && path.front().name == column.name;
}

// A path also matches a field whose own name has dots.
bool may_reach_column(Path::Segments path, const TableColumn& column) {
  if (path.empty() || path.front().type != Path::Segment::Type::kName) return true;
  const std::string& first = path.front().name;
  return column.name == first || column.name.starts_with(first + '.');
}

// A part of a key is no key.
void forget_table_key(TableSchema& table) {
  for (TableColumn& column : table.columns) {
    column.key = false;
    column.key_position = 0;
  }
}

// A record may lack a described column, unless that is NOT NULL or in the key.
template <typename Predicate>
void remove_table_columns(TableSchema& table, bool is_certain, Predicate is_removed) {
  if (std::ranges::any_of(table.columns, [&](const TableColumn& column) { return column.key && is_removed(column); }))
    forget_table_key(table);
  if (is_certain) std::erase_if(table.columns, is_removed);
  for (TableColumn& column : table.columns) column.not_null = column.not_null && !is_removed(column);
}

void retype_columns(TableSchema& table, const ColumnEdit& edit) {
  for (TableColumn& column : table.columns) {
    if (!may_reach_column(edit.field, column)) continue;
    if (column.key && edit.action != EditAction::kConvert) forget_table_key(table);
    column.not_null = column.not_null && edit.action == EditAction::kConvert;
    const bool stays_json = column.type.kind == TypeKind::kJson && edit.field.size() > 1 && edit.field.front().name == column.name;
    if (!stays_json) column.type = {.kind = edit.is_certain && names_whole_column(edit.field, column) ? edit.type : TypeKind::kUnknown};
  }
}

void rename_column(TableSchema& table, const ColumnEdit& edit) {
  const ColumnEdit::Segments& to = edit.others.front();
  if (edit.field == to) return;
  const bool is_plain = edit.is_certain && to.size() == 1 && to.front().type == Path::Segment::Type::kName;
  const auto is_source = [&](const TableColumn& column) { return names_whole_column(edit.field, column); };
  // A record that lacks the source keeps its own value of the target.
  if (is_plain && table.find(to.front().name) == nullptr) {
    if (const auto found = std::ranges::find_if(table.columns, is_source); found != table.columns.end()) found->name = to.front().name;
    return;
  }
  remove_table_columns(table, edit.is_certain, is_source);
  retype_columns(table, {.action = EditAction::kWrite, .field = to});
}

void edit_table(TableSchema& table, const ColumnEdit& edit) {
  if (edit.action == EditAction::kWrite || edit.action == EditAction::kConvert) return retype_columns(table, edit);
  if (edit.action == EditAction::kRename) return rename_column(table, edit);
  const auto is_removed = [&](const TableColumn& column) {
    if (edit.action == EditAction::kDelete)
      return edit.field.size() == 1 ? may_reach_column(edit.field, column) : dotted_name(edit.field) == column.name;
    return std::ranges::none_of(edit.others, [&](const ColumnEdit::Segments& kept) { return may_reach_column(kept, column); });
  };
  remove_table_columns(table, edit.is_certain, is_removed);
}

// Makes the paths of an edit of a change event relative to its rows. Returns false if it leaves the new row alone.
bool move_into_row(ColumnEdit& edit) {
  const auto enter = [](ColumnEdit::Segments& path) {
    const bool is_in_row = path.front().type == Path::Segment::Type::kEvery || path.front().name == "after";
    if (is_in_row) path.erase(path.begin());
    return is_in_row;
  };
  if (edit.action == EditAction::kKeep) return false;
  const bool has_field = enter(edit.field);
  if (edit.action != EditAction::kRename) return has_field;
  const bool has_target = enter(edit.others.front());
  if (has_target && (!has_field || edit.field.empty())) edit = {.action = EditAction::kWrite, .field = edit.others.front()};
  if (!has_target) edit.action = EditAction::kDelete;
  return has_field || has_target;
}

}  // namespace

void read_column_edits(const Value& step, std::vector<ColumnEdit>& edits) {
  const std::string_view type = step.find("type")->text();
  ColumnEditReader(step, *std::ranges::find(step_types(), type, &StepType::name), edits).read(type);
}

bool apply_column_edits(std::span<const ColumnEdit> edits, EditedRow row, TableSchema& table) {
  bool has_opaque = false;
  for (ColumnEdit edit : edits) {
    if (edit.action == EditAction::kOpaque) {
      has_opaque = true;
    } else if (edit.action != EditAction::kUnwrap) {
      if (!row.describes_inner_rows || move_into_row(edit)) edit_table(table, edit);
    } else if (std::exchange(row.was_unwrapped, false) && !std::exchange(row.describes_inner_rows, false)) {
      const TableColumn* const after = table.find("after");
      table = table_of(after != nullptr ? after->type : Type());
    }
  }
  return has_opaque;
}

TableSchema columns_known_from(std::span<const ColumnEdit> edits) {
  TableSchema table;
  for (const ColumnEdit& edit : edits) {
    if (edit.action != EditAction::kOpaque && edit.action != EditAction::kUnwrap) {
      edit_table(table, edit);
    } else if (!edit.changes_only_yields) {
      table.columns.clear();
    }
    for (const TableColumn& column : edit.yields) {
      std::erase_if(table.columns, [&](const TableColumn& earlier) { return earlier.name == column.name; });
      if (edit.is_certain) table.columns.push_back(column);
    }
    std::erase_if(table.columns, [](const TableColumn& column) { return column.type.kind == TypeKind::kUnknown; });
  }
  return table;
}

}  // namespace sluice::transform
