// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <sluice/blocks/block.hpp>
#include <sluice/mirror/row_change.hpp>

#include "../../json_tree.hpp"

namespace sluice::mirror {

// Gives the changes of one template from their cells, exactly as a ChangeDecoder gives them from their JSON.
class ChangeModel {
 public:
  explicit ChangeModel(const Context& context) : decoder_("", context) {}

  // Decodes a probe, which has a distinct number for each cell. `record` supplies the headers, which must outlive the model.
  // Returns false unless each cell is a whole value of a row, a position or a time, so that it cannot affect the other members.
  [[nodiscard]] bool learn(const blocks::Template& shape, sluice_record record);
  // Returns null if a cell is not a valid JSON scalar. The caller may edit the result, which is valid until the next call.
  [[nodiscard]] RowChange* read(std::span<const blocks::Cell> cells, std::uint64_t offset);

 private:
  [[nodiscard]] bool bind_to_cells(std::vector<Field>& fields, std::size_t columns);

  ChangeDecoder decoder_;  // owns the texts of `model_`
  RowChange model_;
  RowChange change_;
  detail::JsonTree values_;           // a node for each field
  std::vector<std::size_t> columns_;  // of each node
  std::vector<JsonKind> kinds_;       // of the current cells
  std::size_t commit_column_ = 0;
  std::size_t index_column_ = 0;
};

}  // namespace sluice::mirror
