// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <deque>

#include "connectors/lib/parquet/bridge.h"
#include "connectors/lib/parquet/column_bytes.hpp"
#include "connectors/lib/parquet/file_layout.hpp"
#include "connectors/lib/parquet/row.hpp"

namespace sluice::parquet {

// Collects rows in Arrow's memory layout. A column is filled with nulls only when it next gets a value, so absent fields cost no time.
class RowGroup {
 public:
  explicit RowGroup(SchemaPtr schema) { extend(std::move(schema)); }

  // Switches to a later copy of the schema. Integers become doubles where it says so.
  void extend(SchemaPtr schema);
  // The row must have been converted with schema().
  void append(const Row& row);
  // Keeps the memory for the next rows, which would otherwise fault in each page again.
  void clear();

  [[nodiscard]] const SchemaPtr& schema() const { return schema_; }
  [[nodiscard]] std::size_t rows() const { return buffers_[kRoot].length; }
  // The size of the buffers, with the nulls that are not filled in yet.
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  friend class ExportedRows;

  struct Buffers {
    std::size_t length = 0;
    std::size_t width = 0;         // of a value of fixed width
    std::size_t member_bytes = 0;  // what a value adds to this column and to the members of a struct
    bool has_offsets = false;
    bool is_member = false;  // of a struct
    ColumnId parent = kRoot;
    std::string validity{};  // a bit for each value
    ColumnBytes values{};
    std::vector<std::int32_t> offsets{};  // where each value starts, in `values` or in the first child
  };

  [[nodiscard]] std::int32_t end_offset(ColumnId id) const;
  void fill_nulls(ColumnId id, std::size_t length);
  [[nodiscard]] std::size_t expected_length(ColumnId id) const;

  SchemaPtr schema_;
  std::vector<Buffers> buffers_;
  std::size_t bytes_ = 0;
};

// Describes a row group in Arrow's C data interface. It borrows the buffers, and the group must be cleared afterwards.
class ExportedRows {
 public:
  explicit ExportedRows(RowGroup& group, const FileLayout& layout = {});

  [[nodiscard]] ArrowSchema* schema() { return &nodes_.front().schema; }
  [[nodiscard]] ArrowArray* array() { return &nodes_.front().array; }

 private:
  struct Node {
    ArrowSchema schema{};
    ArrowArray array{};
    std::string format{};
    std::vector<const void*> buffers{};
    std::vector<ArrowSchema*> child_schemas{};
    std::vector<ArrowArray*> child_arrays{};
  };

  Node& add_node(Node* parent, const char* name, std::string format, std::size_t length, std::vector<const void*> buffers);
  void add_column(Node* parent, ColumnId id, const FileLayout& layout);
  void add_nulls(Node* parent, const char* name, const Type& type, std::size_t length);

  RowGroup& group_;
  std::deque<Node> nodes_;
  std::deque<std::vector<std::uint64_t>> zeros_;
};

}  // namespace sluice::parquet
