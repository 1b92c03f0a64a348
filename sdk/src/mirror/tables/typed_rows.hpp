// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include <sluice/mirror/table_target.hpp>
#include <sluice/values/decoder.hpp>

namespace sluice::mirror {

// A table, and how its target stores the values.
struct TypedTable {
  struct Column : StoredColumn {
    std::string original = {};           // the name of its column of originals
    bool source_has_originals = false;   // the events have that column too
    Notation notation = {};              // of the events' values or their items
    values::Storage plain_storage = {};  // reads the stored values, which have no notation
  };

  TypedTable(Table definition, std::vector<StoredColumn> stored);
  // Null if the column takes the events' values unchanged.
  [[nodiscard]] const Column* find(std::string_view name) const;
  [[nodiscard]] bool has_notation() const;

  Table table;  // with the existing columns of originals
  std::map<std::string, Column, std::less<>> columns;
};

// Fields with their decoded values. Reuse it for many rows.
class TypedFields {
 public:
  struct Misfit {
    const TypedTable::Column* column;
    values::Fit fit;
    JsonValue value;

    [[nodiscard]] bool changes_key() const { return column->must_fit && fit > values::Fit::kRespelled; }
  };

  // The results are valid until the next call, and as long as both arguments.
  void decode(const TypedTable& table, std::span<const Field> fields, values::Decoder& decoder);
  // Adds a field with the original of each misfit, and a null for the other fields' existing columns of originals.
  void add_originals();

  [[nodiscard]] const std::vector<Field>& fields() const { return fields_; }
  [[nodiscard]] const std::vector<Misfit>& misfits() const { return misfits_; }

 private:
  std::vector<Field> fields_;
  std::vector<values::Value> values_;
  std::vector<Misfit> misfits_;
  std::vector<const TypedTable::Column*> exact_;
  std::string text_;
  std::string json_;
  JsonDocument originals_;
};

// Puts each original in place of its stored value, and removes the columns of originals. If `checks`, it keeps a stored value that does
// not follow from its original, because someone else has changed it. Other numbers get the source's notation back.
void restore_originals(const TypedTable& table, bool checks, RowPage& page);

}  // namespace sluice::mirror
