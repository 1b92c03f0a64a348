// SPDX-License-Identifier: Apache-2.0
// Converts a block both from its cells and as records, for a test and a fuzzer.
#pragma once

#include <sluice/blocks/expander.hpp>
#include <sluice/outcome.hpp>

#include "connectors/lib/parquet/block_reader.hpp"
#include "connectors/lib/parquet/json_view.hpp"
#include "connectors/lib/parquet/row_group.hpp"

namespace sluice::parquet {

struct StoredBlock {
  std::string text{};  // the rejected rows, the schema, the size, and the stored rows as JSON
  std::uint32_t rows_from_cells = 0;
};

inline StoredBlock store_block(const blocks::Block& block, const SchemaPtr& schema, bool unwraps, bool reads_cells) {
  constexpr std::size_t kMaxColumns = 200;
  StoredBlock stored;
  RowGroup group(schema);
  RowConverter converter(kMaxColumns);
  BlockReader reader(kMaxColumns);
  blocks::Expander expander(block);
  JsonDocument document;
  Row model;
  bool has_model = false;
  for (std::uint32_t index = 0; index < block.rows(); ++index) {
    expander.next();
    if (const Row* const row = has_model ? reader.next() : nullptr) {
      group.append(*row);
      ++stored.rows_from_cells;
      continue;
    }
    try {
      const JsonValue payload = document.parse(expander.payload());
      const JsonValue value = unwraps ? payload["after"] : payload;
      group.extend(converter.convert(converter.convert(group.schema(), value, model), value, model));
      group.append(model);
      has_model = reads_cells && has_uniform_rows(block.shape()) && reader.start_after(block, {index, *group.schema(), model, unwraps});
    } catch (const RecordError&) {
      stored.text += "rejected " + std::to_string(index) + '\n';
      has_model = false;
    }
  }
  stored.text += group.schema()->describe(kRoot) + std::to_string(group.bytes());
  ExportedRows rows(group);
  const JsonView view(*rows.schema(), *rows.array(), nullptr);
  for (std::int64_t i = 0; i < rows.array()->length; ++i) view.append(i, document, stored.text += '\n');
  return stored;
}

}  // namespace sluice::parquet
