// SPDX-License-Identifier: Apache-2.0
#include "typed_rows.hpp"

#include <algorithm>
#include <list>

#include <sluice/compare/value_form.hpp>
#include <sluice/values/notation.hpp>

namespace sluice::mirror {
namespace {

// The original of a list is JSON, unless the event had PostgreSQL's text.
JsonValue container_of(JsonValue original, JsonDocument& document) {
  if (!original.text().starts_with('[') && original.text() != "null") return original;
  try {
    return document.parse(original.text());
  } catch (const RecordError&) {
    return original;
  }
}

void append_in_notation(JsonValue stored, Notation notation, std::string& out) {
  if (stored.is_null()) return stored.append_json(out);
  if (stored.kind() != JsonKind::kArray) return append_json_string(values::in_notation(stored.text(), notation), out);
  out += '[';
  for (const JsonValue item : stored) append_in_notation(item, notation, out += out.ends_with('[') ? "" : ",");
  out += ']';
}

class OriginalRestorer {
 public:
  OriginalRestorer(const TypedTable& table, bool checks) : table_(table), checks_(checks) {}

  [[nodiscard]] std::string restore(std::string_view stored) {
    std::map<std::string_view, JsonValue> changes;  // a missing value removes the field
    std::list<std::string> texts;
    std::list<JsonDocument> containers;
    const JsonValue row = row_.parse(stored);
    for (const auto& [name, column] : table_.columns) {
      if (column.notation && row[name].exists()) {
        std::string& json = texts.emplace_back();
        // A target may return a list as PostgreSQL's text.
        const bool is_array_text = column.storage.kind == TypeKind::kList && row[name].kind() == JsonKind::kString;
        const JsonValue numbers =
            is_array_text ? containers.emplace_back().parse(texts.emplace_back(stored_text(row[name], column.plain_storage))) : row[name];
        append_in_notation(numbers, column.notation, json);
        changes[name] = containers.emplace_back().parse(json);
      }
      if (!column.has_originals || column.source_has_originals) continue;
      const JsonValue original = row[column.original];
      changes.emplace(column.original, JsonValue());
      if (original.kind() != JsonKind::kString) continue;
      const JsonValue value = column.storage.kind >= TypeKind::kList ? container_of(original, containers.emplace_back()) : original;
      if (!checks_ || stored_text(value, column.storage) == stored_text(row[name], column.plain_storage)) changes[name] = value;
    }
    std::vector<Field> fields;
    for (const JsonValue field : row) {
      if (!changes.contains(field.key())) fields.push_back({.name = field.key(), .value = field});
    }
    for (const auto& [name, value] : changes) {
      if (value.exists()) fields.push_back({.name = name, .value = value});
    }
    std::string restored;
    append_json_object(fields, restored);
    return restored;
  }

 private:
  [[nodiscard]] std::string stored_text(JsonValue field, const values::Storage& storage) {
    static_cast<void>(decoder_.decode(field, storage, /*has_database_text=*/true, value_));
    std::string text;
    values::append_json(value_, values::JsonStyle::kNative, text);
    std::string canonical;
    compare::append_canonical(compare::Form::kJson, text, canonical);
    return canonical;
  }

  const TypedTable& table_;
  const bool checks_;
  JsonDocument row_;
  values::Decoder decoder_;
  values::Value value_;
};

}  // namespace

TypedTable::TypedTable(Table definition, std::vector<StoredColumn> stored) : table(std::move(definition)) {
  for (StoredColumn& each : stored) {
    Column column{std::move(each)};
    column.original = values::original_column(column.name);
    column.plain_storage = column.storage;
    if (const auto source = std::ranges::find(table.columns, column.name, &TableColumn::name); source != table.columns.end())
      column.storage = values::with_notation(column.storage, source->type);
    column.notation = (column.storage.kind == TypeKind::kList ? column.storage.children.at(0) : column.storage).notation;
    column.source_has_originals = std::ranges::count(table.columns, column.original, &TableColumn::name) > 0;
    if (column.source_has_originals) {
      column.has_originals = true;
    } else if (column.has_originals) {
      table.columns.push_back({.name = column.original, .type = {.kind = TypeKind::kString}});
    }
    columns.emplace(column.name, column);
  }
}

bool TypedTable::has_notation() const {
  return std::ranges::any_of(columns, [](const auto& entry) { return static_cast<bool>(entry.second.notation); });
}

const TypedTable::Column* TypedTable::find(std::string_view name) const {
  const auto found = columns.find(name);
  return found == columns.end() ? nullptr : &found->second;
}

void TypedFields::decode(const TypedTable& table, std::span<const Field> fields, values::Decoder& decoder) {
  fields_.assign(fields.begin(), fields.end());
  if (values_.size() < fields.size()) values_.resize(fields.size());
  misfits_.clear();
  exact_.clear();
  for (std::size_t i = 0; i < fields_.size(); ++i) {
    const TypedTable::Column* const column = table.find(fields_[i].name);
    if (column == nullptr) continue;
    const values::Fit fit = decoder.decode(fields_[i].value, column->storage, /*has_database_text=*/true, values_[i]);
    fields_[i].typed = &values_[i];
    if (fit != values::Fit::kExact) {
      misfits_.push_back({.column = column, .fit = fit, .value = fields_[i].value});
    } else if (column->has_originals && !column->source_has_originals) {
      exact_.push_back(column);
    }
  }
}

void TypedFields::add_originals() {
  if (misfits_.empty() && exact_.empty()) return;
  json_ = "[null";
  for (const Misfit& misfit : misfits_) {
    text_.clear();
    values::append_original(misfit.value, text_);
    append_json_string(text_, json_ += ',');
  }
  auto item = originals_.parse(json_ += ']').begin();
  for (const TypedTable::Column* const column : exact_) fields_.push_back({.name = column->original, .value = *item});
  for (const Misfit& misfit : misfits_) {
    const Field original{.name = misfit.column->original, .value = *++item};
    // The source's own original is closer to the truth.
    const auto own = std::ranges::find(fields_, original.name, &Field::name);
    if (own == fields_.end()) {
      fields_.push_back(original);
    } else if (own->value.is_null()) {
      *own = original;
    }
  }
}

void restore_originals(const TypedTable& table, bool checks, RowPage& page) {
  OriginalRestorer restorer(table, checks);
  const bool has_notation = table.has_notation();
  for (StoredRow& row : page.rows) {
    if (has_notation || row.values.find(values::kOriginalPrefix) != std::string::npos) row.values = restorer.restore(row.values);
  }
}

}  // namespace sluice::mirror
